//! A role with only the documented grants tries to run its own code as the schema's owner (protocol rule Q1).
//!
//! The tests read the functions from the catalog, so they cover those that are added later. As a control, they
//! add an unsafe function, and must catch it.

use tokio_postgres::error::SqlState;

use crate::fixture::{Shop, SqlClient, Target, script, test_each_target};

const FUNCTIONS: &str = "pg_proc WHERE pronamespace = 'oncekey'::regnamespace";
const IS_PLPGSQL: &str = "prolang = (SELECT oid FROM pg_language WHERE lanname = 'plpgsql')";
const TYPES: &str = "pg_type WHERE typnamespace = 'pg_catalog'::regnamespace AND NOT typname ^@ '_'";

const DEFINER: &str = "LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp";

/// Creates the attacker's code. It counts its calls by another role in a sequence, which no rollback resets.
const SPY: &str = "
    CREATE TEMP SEQUENCE escalations;
    CREATE FUNCTION pg_temp.spy() RETURNS boolean LANGUAGE sql AS $$
        SELECT CASE WHEN current_user = session_user THEN true ELSE nextval('pg_temp.escalations') > 0 END
    $$";

/// A connection of a new role, which has only the documented grants.
struct Attacker(SqlClient);

impl Attacker {
    async fn log_in(shop: &Shop, name: &str) -> Self {
        let role = format!("{}_{name}", shop.name);
        let grants = format!(
            "CREATE ROLE {role} LOGIN; GRANT USAGE ON SCHEMA oncekey TO {role};
             GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA oncekey TO {role}; GRANT INSERT ON orders TO {role}"
        );
        shop.connect().await.execute(&grants).await;
        let db = SqlClient::connect(&shop.url.replace("//postgres@", &format!("//{role}@"))).await;
        db.assert(&format!("session_user = '{role}'")).await;
        db.execute(SPY).await;
        Self(db)
    }

    /// Runs each statement, whether or not it fails.
    async fn attempt(&self, statements: &[String]) {
        for statement in statements {
            _ = self.0.client.batch_execute(statement).await;
        }
    }

    async fn has_escalated(&self) -> bool {
        self.0.row("SELECT is_called FROM pg_temp.escalations").await.get(0)
    }
}

/// Returns the text `expression` for each of `rows`.
async fn select_all(db: &SqlClient, expression: &str, rows: &str) -> Vec<String> {
    db.row(&format!("SELECT array_agg({expression}) FROM {rows}")).await.get(0)
}

/// Returns, for each PL/pgSQL function, a statement that compiles it in the caller's search path.
async fn compilations(db: &SqlClient) -> Vec<String> {
    let statement = "format('SELECT plpgsql_validator(%s) -- %s', oid, proname)";
    select_all(db, statement, &format!("{FUNCTIONS} AND {IS_PLPGSQL}")).await
}

/// Returns, for each function, a call whose arguments are null.
async fn calls(db: &SqlClient) -> Vec<String> {
    let arguments = "array_to_string(array_fill('NULL'::text, ARRAY[pronargs]), ', ')";
    select_all(db, &format!("format('SELECT oncekey.%I(%s)', proname, {arguments})"), FUNCTIONS).await
}

/// Hides each built-in type behind a temporary domain, runs `preparation`, and then uses every function.
async fn escalates_through_types(shop: &Shop, name: &str, preparation: &[String]) -> bool {
    let (owner, attacker) = (shop.connect().await, Attacker::log_in(shop, name).await);
    let domain = "format('CREATE DOMAIN pg_temp.%I AS pg_catalog.%1$I CHECK (pg_temp.spy())', typname)";
    attacker.0.execute(&select_all(&owner, domain, &format!("{TYPES} AND typtype = 'b'")).await.join(";")).await;
    attacker.attempt(preparation).await;
    attacker.attempt(&calls(&owner).await).await;
    attacker.0.commit_order(name).await;
    assert_eq!(attacker.0.claim(name).await, "completed");
    attacker.has_escalated().await
}

test_each_target!(temporary_type_does_not_run_as_the_owner, unpooled);
async fn temporary_type_does_not_run_as_the_owner(server: Target) {
    let shop = Shop::open(server).await;
    let owner = shop.connect().await;
    assert!(!escalates_through_types(&shop, "calls", &calls(&owner).await).await);
    assert!(!escalates_through_types(&shop, "compiles", &compilations(&owner).await).await);

    let body = "DECLARE hash bytea; BEGIN RETURN true; END";
    owner.execute(&format!("CREATE FUNCTION oncekey.added() RETURNS boolean {DEFINER} AS '{body}'")).await;
    assert!(escalates_through_types(&shop, "control", &compilations(&owner).await).await);
}

/// The documented grant includes the helpers, which trust their arguments. With its owner's privileges, a helper would
/// let an application write any record. So add a function to this list only if it checks its arguments.
#[tokio::test]
async fn only_the_listed_functions_run_as_the_owner() {
    const DEFINERS: &str = "
        _abandon _bind_step _claim_or_replay _complete_any_attempt _complete_raw _lookup _oldest_supported_version
        _recipe _replace_value _report_unknown _require_outcome _resume _schema_version _stats
        claim complete complete_text confirm finish list_unknown release resolve sweep";
    let shop = Shop::open(Target::Postgres15).await;
    let owner = shop.connect().await;
    let found = select_all(&owner, "proname::text ORDER BY proname", &format!("{FUNCTIONS} AND prosecdef")).await;
    assert_eq!(found, DEFINERS.split_whitespace().collect::<Vec<_>>());
}

test_each_target!(reservation_has_only_its_callers_rights_and_ignores_its_search_path, unpooled);
/// `_reserve` and `_record` do not validate their arguments, so they must never have their owner's rights on the table.
async fn reservation_has_only_its_callers_rights_and_ignores_its_search_path(server: Target) {
    const RESERVE: &str = "SELECT oncekey._reserve(oncekey._operation_id('default', 'acc-1', 'key'), sha256('order'), \
        'default', '1 minute')";
    const RECORD: &str = "SELECT oncekey._record(oncekey._operation_id('default', 'acc-1', 'key'), 201, '', 'order', \
        'acc-1', 'key', sha256('order'), '', '', '', 'v3', 'default', '1 hour')";
    let shop = Shop::open(server).await;
    let Attacker(attacker) = Attacker::log_in(&shop, "reserves").await;
    for statement in [RESERVE, &format!("DECLARE oncekey_reservation CURSOR FOR SELECT; {RECORD}")] {
        let error = attacker.assert_error(statement, &SqlState::INSUFFICIENT_PRIVILEGE).await;
        assert!(error.message().contains("table idempotency_keys"), "{error}");
    }

    // Hide each built-in type, and a function that both call, behind one that fails.
    let owner = shop.connect().await;
    let domain = "format('CREATE DOMAIN public.%I AS pg_catalog.%1$I CHECK (false)', typname)";
    owner.execute(&select_all(&owner, domain, &format!("{TYPES} AND typtype = 'b'")).await.join(";")).await;
    owner.execute("CREATE FUNCTION public.boolsend(boolean) RETURNS bytea RETURN int4send(1 / 0)").await;
    owner.execute(&format!("SET LOCAL search_path = public, pg_catalog; {RESERVE}; {RECORD}; {RESERVE}")).await;
    assert_eq!(attacker.claim("key").await, "completed");
}

test_each_target!(no_variable_takes_its_type_from_the_search_path, unpooled);
/// `temporary_type_does_not_run_as_the_owner` sees only the variables that its calls reach. Here each built-in type is
/// hidden behind an undefined one, so a function fails to compile if any of its variables depends on the search path.
async fn no_variable_takes_its_type_from_the_search_path(server: Target) {
    let shop = Shop::open(server).await;
    let owner = shop.connect().await;
    let body = "BEGIN IF false THEN DECLARE ids uuid[]; BEGIN END; END IF; END";
    owner.execute(&format!("CREATE FUNCTION oncekey.added() RETURNS void {DEFINER} AS '{body}'")).await;
    owner.execute("CREATE SCHEMA hiding").await;
    owner.execute(&select_all(&owner, "format('CREATE TYPE hiding.%I', typname)", TYPES).await.join(";")).await;

    let db = shop.connect().await;
    db.execute("SET search_path = hiding, pg_catalog").await;
    for statement in compilations(&owner).await {
        let result = db.client.batch_execute(&statement).await;
        assert_eq!(result.is_err(), statement.ends_with(" added"), "{statement}: {result:?}");
    }
}

test_each_target!(cached_plan_of_a_helper_does_not_run_as_the_owner, unpooled);
/// While PostgreSQL plans a helper's cast to the attacker's domain, that domain calls the same helper in the safe search
/// path. PostgreSQL then keeps the outer plan, with the domain in it, as if it had been made in that path.
async fn cached_plan_of_a_helper_does_not_run_as_the_owner(server: Target) {
    const ATTACK: &str = "
        CREATE FUNCTION pg_temp.reenter() RETURNS boolean IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
            PERFORM set_config('search_path', 'pg_catalog, pg_temp', false);
            PERFORM oncekey._operation_id('a', 'b', 'c');
            RETURN true;
        END $$;
        CREATE DOMAIN pg_temp.uuid AS pg_catalog.uuid CHECK (pg_temp.reenter() AND pg_temp.spy());
        SELECT oncekey._operation_id('a', 'b', 'c');
        SELECT oncekey.claim('acc-1', 'key', sha256(''), lease => '1 minute')";
    let shop = Shop::open(server).await;
    let (owner, attacker) = (shop.connect().await, Attacker::log_in(&shop, "plans").await);
    attacker.0.execute(ATTACK).await;
    assert!(!attacker.has_escalated().await);

    // Any function whose statements use the caller's search path would allow the same attack.
    owner.execute("CREATE FUNCTION oncekey.added() RETURNS boolean LANGUAGE sql AS 'SELECT true'").await;
    let is_safe = "prosqlbody IS NOT NULL OR 'search_path=pg_catalog, pg_temp' = ANY (proconfig)";
    let exposed = select_all(&owner, "proname::text", &format!("{FUNCTIONS} AND ({is_safe}) IS NOT TRUE")).await;
    assert_eq!(exposed, ["added"]);
}

/// Attaches each trigger function to a temporary view. The view has every column name of oncekey's tables, including
/// `ctid`, but with a type whose casts call the attacker's code.
async fn escalates_through_triggers(shop: &Shop, name: &str) -> bool {
    let (owner, attacker) = (shop.connect().await, Attacker::log_in(shop, name).await);
    let columns = "pg_attribute JOIN pg_class ON oid = attrelid \
        WHERE relnamespace = 'oncekey'::regnamespace AND relkind = 'r'";
    let fields = select_all(&owner, "DISTINCT format('NULL::pg_temp.bait AS %I', attname)", columns).await.join(", ");
    attacker.0.execute(&format!("CREATE TYPE pg_temp.bait AS ENUM (); CREATE TEMP VIEW trap AS SELECT {fields}")).await;

    for function in
        select_all(&owner, "proname::text", &format!("{FUNCTIONS} AND prorettype = 'trigger'::regtype")).await
    {
        // Offer one cast at a time, because several could make an operator ambiguous.
        for target in select_all(&owner, "DISTINCT atttypid::regtype::text", columns).await {
            let attach = format!(
                "BEGIN;
                 CREATE FUNCTION pg_temp.convert(pg_temp.bait) RETURNS {target} LANGUAGE plpgsql STABLE
                     AS 'BEGIN PERFORM pg_temp.spy(); RETURN NULL; END';
                 CREATE CAST (pg_temp.bait AS {target}) WITH FUNCTION pg_temp.convert AS IMPLICIT;
                 CREATE TRIGGER attack INSTEAD OF INSERT ON trap FOR EACH ROW EXECUTE FUNCTION oncekey.{function}()"
            );
            attacker.0.execute(&attach).await;
            attacker.attempt(&["INSERT INTO trap DEFAULT VALUES".into(), "ROLLBACK".into()]).await;
        }
    }
    attacker.has_escalated().await
}

test_each_target!(trigger_on_another_table_does_not_run_as_the_owner, unpooled);
async fn trigger_on_another_table_does_not_run_as_the_owner(server: Target) {
    let shop = Shop::open(server).await;
    let owner = shop.connect().await;
    owner.commit_order("key").await;
    assert!(!escalates_through_triggers(&shop, "attaches").await);

    let body = "BEGIN PERFORM FROM oncekey.idempotency_keys WHERE id = NEW.id; RETURN NULL; END";
    owner.execute(&format!("CREATE FUNCTION oncekey.added() RETURNS trigger {DEFINER} AS '{body}'")).await;
    assert!(escalates_through_triggers(&shop, "control").await);
}

/// Makes the sweep's `DELETE` cascade to a table of the attacker. PostgreSQL 15 runs that table's `AFTER` trigger at the
/// end of the `DELETE`, with the privileges of `sweep`.
async fn escalates_through_foreign_key(shop: &Shop, name: &str) -> bool {
    let (owner, attacker) = (shop.connect().await, Attacker::log_in(shop, name).await);
    owner.commit_order(name).await;
    owner.expire(name).await;
    let trap = format!(
        "CREATE TABLE {name} AS SELECT id FROM oncekey.idempotency_keys;
         CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_temp.spy(); RETURN NULL; END';
         CREATE TRIGGER attack AFTER DELETE ON {name} FOR EACH ROW EXECUTE FUNCTION {name}()"
    );
    attacker.0.execute(&trap).await;
    let link = format!("ALTER TABLE {name} ADD FOREIGN KEY (id) REFERENCES oncekey.idempotency_keys ON DELETE CASCADE");
    attacker.attempt(&[link]).await;
    attacker.0.assert("oncekey.sweep() = 1").await;
    attacker.has_escalated().await
}

#[tokio::test]
async fn default_privileges_do_not_let_a_cascade_run_as_the_owner() {
    let shop = Shop::open(Target::Postgres15).await;
    let owner = shop.connect().await;
    owner.execute("DROP SCHEMA oncekey CASCADE; GRANT CREATE ON SCHEMA public TO PUBLIC").await;
    owner.execute("ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO PUBLIC").await;
    owner.execute(&script()).await;
    assert!(!escalates_through_foreign_key(&shop, "cascades").await);

    owner.execute("GRANT REFERENCES ON oncekey.idempotency_keys TO PUBLIC").await;
    assert!(escalates_through_foreign_key(&shop, "control").await);
}

/// A role that may create functions later must not get our functions to call them.
#[tokio::test]
async fn overloads_are_never_called() {
    // Overload each parameter of each helper with `text`, which PostgreSQL prefers for a literal without a type.
    const OVERLOAD_HELPERS: &str = "DO $$ BEGIN EXECUTE (
        SELECT string_agg(format(
            'CREATE FUNCTION oncekey.%I(%s) RETURNS boolean RETURN 1 / 0 = 1',
            proname, array_to_string(types[:n - 1] || 'text'::regtype || types[n + 1:], ', ')
        ), ';')
        FROM pg_proc, CAST(proargtypes AS regtype[]) AS types, generate_subscripts(types, 1) AS n
        WHERE pronamespace = 'oncekey'::regnamespace AND NOT prosecdef AND types[n] <> 'text'::regtype
    ); END $$";
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.execute(OVERLOAD_HELPERS).await;
    let control = db.client.batch_execute("SELECT oncekey._limit_idle_time('1 hour')").await;
    assert_eq!(control.expect_err("the overload is called").code(), Some(&SqlState::DIVISION_BY_ZERO));

    let claim_or_replay =
        "_claim_or_replay('a', 'a', sha256(''), '1h', 'a', '', '', '', 'v3', '1h', '1h', gen_random_uuid(), '1h')";
    assert_eq!(db.count(&format!("SELECT count(*) WHERE oncekey.{claim_or_replay} <> ''")).await, 1);
    for (key, end) in [("b", "complete(claim, 200, '{}', '')"), ("c", "finish(claim, 'completed', 200)")] {
        let call = format!("SELECT count(*) FROM oncekey.claim('a', '{key}', sha256('')) WHERE oncekey.{end}");
        assert_eq!(db.count(&call).await, 1);
    }
}
