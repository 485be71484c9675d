-- The gateway and the application share a database, but neither can read the other's tables.
CREATE ROLE oncekey LOGIN PASSWORD 'oncekey';
CREATE SCHEMA oncekey AUTHORIZATION oncekey;
ALTER ROLE oncekey SET search_path = oncekey;
GRANT pg_monitor TO oncekey;

CREATE ROLE shop LOGIN PASSWORD 'shop';
ALTER ROLE shop SET search_path = public, oncekey;
GRANT SELECT, INSERT ON orders TO shop;
GRANT USAGE ON SCHEMA oncekey TO shop;
-- The gateway creates `oncekey_complete` when it first starts, so grant access to it in advance.
ALTER DEFAULT PRIVILEGES FOR ROLE oncekey IN SCHEMA oncekey GRANT EXECUTE ON FUNCTIONS TO shop;
