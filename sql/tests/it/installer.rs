//! A first installation, under unusual tools, settings and privileges.

use oncekey_core::sql::Schema;
use tokio_postgres::error::SqlState;

use crate::fixture::{Shop, Target, script, test_each_target};

/// Migration tools replace placeholders even inside strings and comments.
#[test]
fn script_has_nothing_that_looks_like_a_placeholder() {
    let is_word = |character: char| character.is_alphanumeric() || matches!(character, '_' | '$');
    for line in script().lines() {
        let characters: Vec<_> = format!(" {line} ").chars().collect();
        for window in characters.windows(3) {
            let (before, after) = (window[0], window[2]);
            let tools = match window[1] {
                '?' => "Knex and JDBC",
                '%' => "psycopg and Django",
                ':' if is_word(after) && !is_word(before) && before != ':' => "SQLAlchemy and Sequelize",
                '@' if is_word(after) => "GORM and Npgsql",
                '$' if after == '{' => "Flyway and Liquibase",
                '$' if after.is_ascii_digit() => "pg-promise",
                _ => continue,
            };
            panic!("{tools} would find a placeholder in: {line}");
        }
    }
}

#[tokio::test]
async fn script_can_be_prepared_and_have_windows_line_endings() {
    let shop = Shop::empty().await;
    let db = shop.connect().await;
    let sql = script().replace('\n', "\r\n");
    db.client.execute(&sql, &[]).await.expect("one statement without parameters");
    let headers = r#"{"a!#$%&''*+.^_`|~-9": "b?"}"#;
    let claim = "oncekey.claim('a', 'k', sha256(''))";
    db.execute(&format!("SELECT oncekey.complete_text(claim, 201, '{headers}', 'order') FROM {claim}")).await;
    assert_eq!(db.count(&format!("SELECT count(*) FROM {claim} WHERE headers = '{headers}'")).await, 1);
}

/// The owner's code could reset the role.
#[tokio::test]
async fn schema_of_another_role_is_refused_to_one_that_cannot_create_in_it() {
    let shop = Shop::empty().await;
    let db = shop.connect().await;
    db.execute("CREATE SCHEMA oncekey; CREATE TABLE oncekey.oncekey_schema ()").await;
    let database = &shop.name;
    let roles = format!("CREATE ROLE {database}_a; CREATE ROLE {database}_b");
    db.execute(&format!("{roles}; ALTER SCHEMA oncekey OWNER TO {database}_a; SET ROLE {database}_b")).await;
    let manual = db.client.batch_execute(&script()).await;
    assert_eq!(manual.expect_err("refused").code(), Some(&SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE));
    assert_eq!(
        db.count(&format!("SELECT count(*) FROM ({}) AS owners", Schema::default().untrusted_owner_query())).await,
        1
    );
}

#[tokio::test]
async fn default_privileges_do_not_allow_triggers_or_foreign_keys() {
    let shop = Shop::empty().await;
    let db = shop.connect().await;
    db.execute("ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO PUBLIC").await;
    db.execute(&script()).await;
    for (privilege, tables) in [("SELECT", 6), ("TRIGGER", 0), ("REFERENCES", 0)] {
        let granted = format!(
            "SELECT count(*) FROM pg_class WHERE relnamespace = 'oncekey'::regnamespace AND relkind = 'r' \
             AND has_table_privilege('public', oid, '{privilege}')"
        );
        assert_eq!(db.count(&granted).await, tables, "{privilege}");
    }
}

#[tokio::test]
async fn current_functions_are_revoked_from_public_by_a_role_that_may() {
    let shop = Shop::open(Target::Postgres15).await;
    let (db, role) = (shop.connect().await, format!("{}_shop", shop.name));
    let callable_by = |role: &str| {
        format!(
            "SELECT count(*) FROM pg_proc \
             WHERE pronamespace = 'oncekey'::regnamespace AND has_function_privilege('{role}', oid, 'EXECUTE')"
        )
    };
    db.execute(&format!(
        "CREATE FUNCTION oncekey.applications_own() RETURNS integer RETURN 1; \
         CREATE FUNCTION oncekey.release(order_id bigint) RETURNS integer RETURN 1; \
         CREATE ROLE {role}; GRANT ALL ON SCHEMA oncekey TO {role}; \
         GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA oncekey TO {role}, PUBLIC"
    ))
    .await;
    let all = db.count(&callable_by("public")).await;

    db.execute(&format!("SET ROLE {role}; {}; RESET ROLE", script())).await;
    assert_eq!(db.count(&callable_by("public")).await, all);

    db.execute(&script()).await;
    assert_eq!((db.count(&callable_by("public")).await, db.count(&callable_by(&role)).await), (2, all));
}

#[tokio::test]
async fn claims_work_without_standard_conforming_strings() {
    let shop = Shop::empty().await;
    let db = shop.connect().await;
    db.execute("SET standard_conforming_strings = off").await;
    db.execute(&script()).await;
    let complete = r#"oncekey.complete_text(claim, 201, '{"Link": "a"}', 'order')"#;
    for arguments in ["'plain', sha256('')", "'leased', sha256(''), lease => '1 hour'"] {
        let claim = format!("SELECT count(*) FROM oncekey.claim('acc-1', {arguments})");
        assert_eq!(db.count(&format!("{claim} WHERE {complete}")).await, 1);
        assert_eq!(db.count(&format!("{claim} WHERE result = 'completed' AND body = 'order'")).await, 1);
    }
}

#[tokio::test]
async fn installer_ignores_and_restores_the_search_path() {
    let shop = Shop::empty().await;
    let db = shop.connect().await;
    db.execute(
        "CREATE FUNCTION public.pg_advisory_xact_lock(bigint) RETURNS void LANGUAGE plpgsql AS 'BEGIN RAISE ''hijacked''; END'",
    )
    .await;
    db.execute("CREATE DOMAIN public.text AS pg_catalog.text CHECK (false)").await;
    db.execute("BEGIN; SET LOCAL search_path = public, pg_catalog").await;
    db.execute(&script()).await;
    assert_eq!(db.count("SELECT count(*) WHERE current_setting('search_path') = 'public, pg_catalog'").await, 1);
}

test_each_target!(another_schema_has_its_own_functions_and_records);
async fn another_schema_has_its_own_functions_and_records(target: Target) {
    let shop = Shop::open(target).await;
    let db = shop.connect().await;
    db.commit_order("k").await;
    db.execute(&"billing".parse::<Schema>().expect("the name is valid").install_statement()).await;
    db.execute("DROP SCHEMA oncekey CASCADE").await;
    let call = "billing.claim('acc-1', 'k', sha256('order'))";
    db.assert_error(&format!("SELECT {call}"), &SqlState::INVALID_TRANSACTION_TERMINATION).await;
    db.assert(&format!("billing.release(claim) FROM {call}")).await;
    db.assert(&format!("billing.complete_text(claim, 201, '{{}}', 'oncekey.order') FROM {call}")).await;
    db.assert(&format!("body = 'oncekey.order' AND billing._recipe(operation_id) = 'v3' FROM {call}")).await;
    db.assert("billing.sweep() = 0 AND completed_records = 1 FROM billing._stats()").await;
}

#[tokio::test]
async fn trigger_of_another_schema_does_not_count_as_installed() {
    let shop = Shop::empty().await;
    let db = shop.connect().await;
    db.execute(&"billing".parse::<Schema>().unwrap().install_statement()).await;
    db.execute(&script()).await;
    db.assert_error("SELECT oncekey.claim('acc-1', 'k', sha256(''))", &SqlState::INVALID_TRANSACTION_TERMINATION).await;
}

/// That role's code could run with the privileges of the installer, and read every response.
#[tokio::test]
async fn schema_in_which_another_role_can_put_code_is_refused() {
    let shop = Shop::empty().await;
    let (db, role) = (shop.connect().await, format!("{}_other", shop.name));
    db.execute(&format!("CREATE ROLE {role}; CREATE SCHEMA oncekey")).await;
    let version = "CREATE VIEW oncekey.oncekey_schema AS SELECT 1 AS version, 1 AS oldest_supported_version";
    for access in [
        "GRANT CREATE ON SCHEMA oncekey TO PUBLIC",
        &format!("GRANT CREATE ON SCHEMA oncekey TO {role}"),
        &format!(
            "CREATE FUNCTION oncekey.added() RETURNS integer RETURN 1; ALTER FUNCTION oncekey.added OWNER TO {role}"
        ),
        &format!("{version}; ALTER VIEW oncekey.oncekey_schema OWNER TO {role}"),
    ] {
        db.execute(&format!("BEGIN; {access}")).await;
        let error = db.client.batch_execute(&script()).await.expect_err(access);
        assert_eq!(error.code(), Some(&SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE), "{access}");
        db.execute("ROLLBACK").await;
    }
    // As a control, the schema is accepted without that access.
    db.execute(&script()).await;
}

#[tokio::test]
async fn default_privileges_of_a_named_role_do_not_allow_triggers_or_foreign_keys() {
    let shop = Shop::empty().await;
    let (db, role) = (shop.connect().await, format!("{}_shop", shop.name));
    db.execute(&format!("CREATE ROLE {role}; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO {role}")).await;
    db.execute(&script()).await;
    let tables = "pg_class WHERE relnamespace = 'oncekey'::regnamespace AND relkind IN ('r', 'v')";
    for (privilege, is_granted) in [("SELECT", true), ("TRIGGER", false), ("REFERENCES", false)] {
        db.assert(&format!("every(has_table_privilege('{role}', oid, '{privilege}') = {is_granted}) FROM {tables}"))
            .await;
    }
}
