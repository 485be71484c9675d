-- The gateway and the application share a database, but neither can read the other's tables.
CREATE ROLE oncekey LOGIN PASSWORD 'oncekey';
CREATE SCHEMA oncekey AUTHORIZATION oncekey;
GRANT pg_monitor TO oncekey;

CREATE ROLE shop LOGIN PASSWORD 'shop';
GRANT CREATE ON SCHEMA public TO shop;
GRANT USAGE ON SCHEMA oncekey TO shop;
-- The gateway creates its functions when it first starts, so grant access to them in advance.
ALTER DEFAULT PRIVILEGES FOR ROLE oncekey IN SCHEMA oncekey GRANT EXECUTE ON FUNCTIONS TO shop;
