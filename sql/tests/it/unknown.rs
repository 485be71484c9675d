//! Listing, resolving and reporting unknown operations.

use oncekey_core::response::SINGLE_VALUED_HEADERS;
use tokio_postgres::error::SqlState;

use crate::calls::{
    FIRST, SECOND, claim_call, complete, complete_any_attempt_call, finish_call, lease_call, operation_id,
    resumable_call, resume_call,
};
use crate::fixture::{ISOLATION_LEVELS, Shop, SqlClient, Target, test_each_target};
use crate::records::{State, is_time_of_call};

const AS_FAILED: &str = "'failed', 'no such order', 'ada'";
const AS_COMPLETED: &str = r#"'completed', 'order exists', 'ada', 201, '{"Content-Type": "text/plain"}', 'resolved'"#;
const WITH_ERRORS: &str = "oncekey.list_unknown(include_errors => true)";
const REPORT: &str = "oncekey._report_unknown('default')";

impl SqlClient {
    /// Returns `KEY: CAUSE` for each row that a call returns, in its order.
    async fn causes(&self, call: &str) -> Vec<String> {
        let key = "(SELECT idempotency_key FROM oncekey.idempotency_keys WHERE id = operation_id)";
        self.row(&format!("SELECT ARRAY(SELECT {key} || ': ' || cause FROM {call})")).await.get(0)
    }

    /// Lists an operation, and returns a call that resolves it as it is now.
    async fn resolve_call(&self, key: &str, arguments: &str) -> String {
        let id = operation_id(key);
        let columns = "claim_no, quote_nullable(recorded_at)";
        let listed = self.row(&format!("SELECT {columns} FROM {WITH_ERRORS} WHERE operation_id = {id}")).await;
        let (claim_no, recorded_at): (i64, String) = (listed.get(0), listed.get(1));
        format!("oncekey.resolve({id}, {claim_no}, {arguments}, recorded_at => {recorded_at})")
    }

    /// Makes three unknown operations, and others that are not the namespace's or not unknown.
    async fn make_records(&self) {
        for key in ["swept", "expired", "gateway", "foreign"] {
            self.lose(key).await;
        }
        self.execute("SELECT oncekey.sweep()").await;
        for key in ["lapsed", "lapsed-long-ago", "lapsed-gateway", "lapsed-foreign"] {
            self.lose(key).await;
        }
        self.assert(&format!("oncekey.finish({}, 'unknown', cause => 'timeout')", self.lease("ended").await)).await;
        self.pass("expired", "31 days").await;
        self.pass("lapsed-long-ago", "31 days").await;
        self.lease("running").await;
        self.commit_order("completed").await;
        let update = "UPDATE oncekey.idempotency_keys SET";
        self.execute(&format!("{update} scope_source = 'header' WHERE idempotency_key LIKE '%gateway'")).await;
        self.execute(&format!("{update} namespace = 'other' WHERE idempotency_key LIKE '%foreign'")).await;
    }
}

test_each_target!(list_has_the_unknown_operations_of_one_namespace_in_pages);
async fn list_has_the_unknown_operations_of_one_namespace_in_pages(target: Target) {
    let shop = Shop::open(target).await;
    let db = shop.connect().await;
    db.make_records().await;
    let all = ["swept: owner lost", "lapsed: owner lost", "ended: timeout"];
    assert_eq!(db.causes("oncekey.list_unknown()").await, all);
    assert_eq!(db.causes("oncekey.list_unknown(max_rows => 2)").await, all[..2]);
    let next_page = "oncekey.list_unknown(after => (SELECT max(claim_no) FROM oncekey.list_unknown(max_rows => 2)))";
    assert_eq!(db.causes(next_page).await, all[2..]);

    // `oncekey copy` gives records negative numbers.
    db.execute("UPDATE oncekey.idempotency_keys SET claim_no = -claim_no").await;
    assert_eq!(db.causes("oncekey.list_unknown('other')").await.len(), 2);
}

#[tokio::test]
async fn only_listed_operations_can_be_resolved() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.make_records().await;
    let records = "ARRAY(SELECT k FROM oncekey.idempotency_keys AS k ORDER BY claim_no)";
    let resolved =
        format!("SELECT idempotency_key FROM unnest({records}) WHERE oncekey.resolve(id, claim_no, {AS_FAILED})");
    db.assert(&format!("ARRAY({resolved}) = '{{swept, lapsed, ended}}'")).await;
    db.assert("count(*) = 3 FROM oncekey.idempotency_audit").await;
}

test_each_target!(retry_follows_the_resolution);
async fn retry_follows_the_resolution(target: Target) {
    let shop = Shop::open(target).await;
    let db = shop.connect().await;
    let late = db.lose("completed").await;
    db.execute("BEGIN; SET LOCAL synchronous_commit = off").await;
    db.assert(&db.resolve_call("completed", AS_COMPLETED).await).await;
    db.assert("current_setting('synchronous_commit') = 'on'").await;
    db.execute("COMMIT").await;
    db.assert(&format!("NOT oncekey.finish({late}, 'completed', 200, '{{}}', 'late')")).await;
    let replay = r#"(status, headers, body) = (201, '{"content-type": "text/plain"}', 'resolved')"#;
    db.assert(&format!("{replay} FROM {}", claim_call("completed", "order"))).await;

    db.lose("failed").await;
    db.assert(&db.resolve_call("failed", AS_FAILED).await).await;
    db.assert_result(&lease_call("failed", "another order", SECOND), "key_reused").await;
    db.granted(&lease_call("failed", "order", SECOND)).await;

    // The operator was wrong, and the handler says so before a retry arrives.
    let late = db.lose("slow").await;
    db.assert(&db.resolve_call("slow", AS_FAILED).await).await;
    db.execute(&complete(&late)).await;
    assert_eq!(db.claim("slow").await, "completed");
}

#[tokio::test]
async fn resumable_operation_cannot_become_failed() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.lose_resumable("k").await;
    // The operation is unknown at first, and has a recorded 5xx after that.
    for status in [500, 409] {
        let error = db.client.batch_execute(&format!("SELECT {}", db.resolve_call("k", AS_FAILED).await)).await;
        let error = error.expect_err("a refusal");
        assert_eq!(error.code(), Some(&SqlState::INVALID_PARAMETER_VALUE));
        assert!(format!("{error:?}").contains("is resumable"), "{error:?}");
        db.assert(&db.resolve_call("k", &format!("'completed', 'refunded', 'ada', {status}")).await).await;
    }
    db.assert("count(*) = 2 FROM oncekey.idempotency_audit").await;
}

#[tokio::test]
async fn only_a_header_with_a_list_of_values_can_be_repeated() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.lose("k").await;
    let resolve =
        async |headers: String| db.resolve_call("k", &format!("'completed', 'paid', 'ada', 201, '{headers}'")).await;
    for name in SINGLE_VALUED_HEADERS {
        let other_case = name.to_uppercase();
        for headers in [format!(r#"{{"{name}": ["a", "a"]}}"#), format!(r#"{{"{name}": "a", "{other_case}": "b"}}"#)] {
            let error = db.client.batch_execute(&format!("SELECT {}", resolve(headers).await)).await;
            assert!(format!("{error:?}").contains(&format!("only one {name};")), "{name}: {error:?}");
        }
    }
    db.assert(&resolve(r#"{"Link": ["a", "b"], "ETag": ["c"], "Location": "d"}"#.to_owned()).await).await;
}

#[tokio::test]
async fn stale_resolution_never_frees_a_later_attempt() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.lose("retried").await;
    let retried = db.resolve_call("retried", AS_FAILED).await;
    db.assert(&retried).await;
    db.granted(&lease_call("retried", "order", SECOND)).await;
    db.lose_resumable("resumed").await;
    let resumed = db.resolve_call("resumed", AS_COMPLETED).await;
    db.granted(&resume_call("resumed", SECOND)).await;

    for (key, stale) in [("retried", retried), ("resumed", resumed)] {
        db.assert(&format!("NOT {stale}")).await;
        db.pass(key, "1 hour").await;
        db.assert(&format!("NOT {stale}")).await;
        db.assert(&db.resolve_call(key, AS_COMPLETED).await).await;
    }
}

#[tokio::test]
async fn resolution_loses_to_a_concurrent_change() {
    let shop = Shop::open(Target::Postgres15).await;
    let (operator, rival) = (shop.connect().await, shop.connect().await);
    for (index, isolation) in ISOLATION_LEVELS.into_iter().enumerate() {
        for change in ["late-outcome", "later-attempt", "other-operator"] {
            let key = format!("{change}-{index}");
            rival.lose_resumable(&key).await;
            operator.execute(&format!("BEGIN ISOLATION LEVEL {isolation}")).await;
            let resolve = operator.resolve_call(&key, AS_COMPLETED).await;
            let (call, result) = match change {
                "late-outcome" => (complete_any_attempt_call(&key, FIRST, "late"), "completed"),
                "later-attempt" => (resume_call(&key, SECOND), "in_progress"),
                _ => (rival.resolve_call(&key, AS_COMPLETED).await, "completed"),
            };
            rival.execute(&format!("BEGIN; SELECT {call}")).await;

            let lose = async {
                if isolation == "READ COMMITTED" {
                    operator.assert(&format!("NOT {resolve}")).await;
                } else {
                    operator.assert_error(&format!("SELECT {resolve}"), &SqlState::T_R_SERIALIZATION_FAILURE).await;
                }
                operator.execute("COMMIT").await;
            };
            rival.overtake(lose, "COMMIT").await;
            assert_eq!(rival.claim(&key).await, result, "{key}");
        }
    }
    rival.assert("count(*) = 3 FROM oncekey.idempotency_audit").await;
}

#[tokio::test]
async fn recorded_error_is_resolved_only_as_it_was_listed() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (key, status) in [("error", 500), ("refused", 499), ("expired", 500)] {
        db.assert(&format!("oncekey.finish({}, 'completed', {status})", db.lease(key).await)).await;
    }
    db.pass("expired", "3 days").await;
    let late = db.lose("late").await;
    assert_eq!(db.causes("oncekey.list_unknown()").await, ["late: owner lost"]);
    assert_eq!(db.causes(WITH_ERRORS).await, ["error: recorded 500", "late: owner lost"]);
    db.assert(&format!("bool_and(expires_at > now()) FROM {WITH_ERRORS}")).await;

    // Neither change begins an attempt, and the second does not even change the status.
    let stale = [db.resolve_call("late", AS_FAILED).await, db.resolve_call("error", AS_FAILED).await];
    db.assert(&format!("oncekey.finish({late}, 'completed', 500)")).await;
    db.assert(&db.resolve_call("error", "'completed', 'checked', 'ada', 500").await).await;
    for call in stale {
        db.assert(&format!("NOT {call}")).await;
    }

    db.assert(&db.resolve_call("error", AS_COMPLETED).await).await;
    db.assert(&format!("status = 201 FROM {}", claim_call("error", "order"))).await;
    db.assert(&db.resolve_call("late", AS_FAILED).await).await;
    db.granted(&lease_call("late", "order", SECOND)).await;
    db.assert("count(*) = 3 FROM oncekey.idempotency_audit WHERE entry #>> '{change,before}' = 'completed'").await;
}

#[tokio::test]
async fn error_that_committed_with_writes_never_becomes_failed() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.execute("CREATE TABLE public.charges AS SELECT 1").await;
    for has_lease in [false, true] {
        let mut leased = None;
        if has_lease {
            // An operator gave up on the handler, which was only slow.
            leased = Some(db.lose("k").await);
            db.assert(&db.resolve_call("k", AS_FAILED).await).await;
        }
        db.execute("BEGIN; INSERT INTO public.charges VALUES (1)").await;
        let claim = leased.unwrap_or_else(|| format!("(SELECT claim FROM {})", claim_call("k", "order")));
        db.execute(&format!("SELECT oncekey.complete_text({claim}, 500, '{{}}', ''); COMMIT")).await;

        db.assert(&format!("is_committed FROM {WITH_ERRORS}")).await;
        let refused = format!("SELECT {}", db.resolve_call("k", AS_FAILED).await);
        db.assert_error(&refused, &SqlState::INVALID_PARAMETER_VALUE).await;
        db.assert(&db.resolve_call("k", AS_COMPLETED).await).await;
        db.execute("TRUNCATE oncekey.idempotency_keys").await;
    }
}

test_each_target!(each_operation_is_reported_once_and_to_its_own_namespace);
async fn each_operation_is_reported_once_and_to_its_own_namespace(target: Target) {
    let shop = Shop::open(target).await;
    let (db, rival) = (shop.connect().await, shop.connect().await);
    db.make_records().await;
    db.begin("READ COMMITTED").await;
    assert_eq!(db.causes("oncekey._report_unknown('default', 1)").await, ["lapsed: owner lost"]);
    rival.begin("READ COMMITTED").await;
    assert_eq!(rival.causes("oncekey._report_unknown('default', 1)").await, ["swept: owner lost"]);
    assert_eq!(rival.causes(REPORT).await, ["ended: timeout"]);
    rival.execute("COMMIT").await;
    db.execute("COMMIT; SELECT oncekey.sweep()").await;
    assert!(db.causes(REPORT).await.is_empty());
    db.assert("pg_current_xact_id_if_assigned() IS NULL FROM (SELECT count(*) FROM oncekey._report_unknown('default')) AS none").await;
    assert_eq!(db.causes("oncekey._report_unknown('other')").await.len(), 2);

    // A retry that is lost too is news.
    db.assert(&db.resolve_call("lapsed", AS_FAILED).await).await;
    db.lose("lapsed").await;
    assert_eq!(db.causes(REPORT).await, ["lapsed: owner lost"]);
}

#[tokio::test]
async fn resumable_operation_is_reported_and_counted_after_15_minutes() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for key in ["idle", "retrying"] {
        let claim = db.granted(&resumable_call(key, FIRST)).await;
        db.assert(&format!("oncekey.finish({claim}, 'unknown', cause => 'timeout')")).await;
        db.pass(key, "14 minutes").await;
    }
    db.granted(&resume_call("retrying", SECOND)).await;
    db.granted(&resumable_call("slow-first-attempt", FIRST)).await;
    db.pass("slow-first-attempt", "20 minutes").await;
    assert_eq!(db.causes("oncekey.list_unknown()").await, ["idle: timeout"]);
    assert!(db.causes(REPORT).await.is_empty());
    db.assert("unknown_records = 0 FROM oncekey._stats()").await;

    for key in ["idle", "retrying"] {
        db.pass(key, "1 minute").await;
        assert_eq!(db.causes(REPORT).await, [format!("{key}: timeout")]);
    }
    db.assert("unknown_records = 2 FROM oncekey._stats()").await;

    db.granted(&resume_call("idle", SECOND)).await;
    db.pass("idle", "1 hour").await;
    assert!(db.causes(REPORT).await.is_empty(), "later attempts belong to the same operation");
}

#[tokio::test]
async fn pages_have_each_kind_of_record_once_and_in_order() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let mut expected = Vec::new();
    for round in 0..2 {
        for (state, cause) in
            [(State::Error, "recorded 500"), (State::Lapsed, "owner lost"), (State::Unknown, "timeout")]
        {
            db.make(&format!("{state:?}-{round}"), state).await;
            expected.push(format!("{state:?}-{round}: {cause}"));
        }
    }
    for (key, change) in [("foreign", "namespace = 'other'"), ("gateway", "scope_source = 'header'")] {
        db.make(key, State::Error).await;
        db.update(key, change).await;
    }
    assert_eq!(db.causes(WITH_ERRORS).await, expected);
    for (after, next) in expected.chunks(1).enumerate() {
        assert_eq!(db.causes(&format!("oncekey.list_unknown('default', 1, {after}, true)")).await, next);
    }
}

#[tokio::test]
async fn list_and_report_describe_the_operation() {
    const REQUEST: &str = "('acc-1', '/orders/*', 'PUT', '/orders/7', 3)";
    const NO_RESPONSE: &str = "l.status IS NULL AND l.recorded_at IS NULL";
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (state, expiry, response) in [
        (State::Error, "k.expires_at", "(l.status, l.recorded_at) = (500, k.completed_at)"),
        (State::Lapsed, "k.deadline + interval '720 hours'", NO_RESPONSE),
        (State::Unknown, "k.expires_at", NO_RESPONSE),
    ] {
        db.reset(state).await;
        db.update("k", &format!("(scope, route, method, path, attempts) = {REQUEST}, created_at = '2026-01-01'")).await;
        for condition in [
            &format!("(l.scope, l.route, l.method, l.path, l.attempts) = {REQUEST}"),
            &format!("(l.started_at, l.expires_at, l.is_committed) = (k.started_at, {expiry}, false)"),
            response,
        ] {
            db.assert(&format!("{condition} FROM {WITH_ERRORS} AS l, oncekey.idempotency_keys AS k")).await;
        }
    }
    db.assert(&format!("route = '/orders/*' FROM {REPORT}")).await;
}

/// A script can read these arguments from the table, instead of from the list.
#[tokio::test]
async fn only_a_current_error_is_resolved_by_the_time_of_its_record() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let resolve = format!("oncekey.resolve(id, claim_no, {AS_FAILED}, recorded_at => completed_at)");
    for (outcome, age, expected) in [
        ("'completed', 201", "0", ""),
        ("'completed', 499", "0", ""),
        ("'completed', 500", "0", "k failed"),
        ("'completed', 500", "48 hours", ""),
        ("'unknown'", "0", ""),
    ] {
        db.reset(State::Running).await;
        db.assert(&finish_call("k", FIRST, outcome)).await;
        db.pass("k", age).await;
        assert_eq!(db.effect(&format!("{resolve} FROM oncekey.idempotency_keys")).await.changes, expected, "{outcome}");
    }
}

#[tokio::test]
async fn resolution_replaces_the_outcome_and_is_audited() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (state, before) in [(State::Lapsed, "unknown"), (State::Unknown, "unknown"), (State::Error, "completed")] {
        db.reset(state).await;
        db.update("k", "route = '/orders'").await;
        for (after, status, response) in [
            ("failed", "NULL", "num_nonnulls(response_status, response_head, response_body) = 0"),
            ("completed", "200", "(response_status, response_body) = (200, 'resolved')"),
            ("completed", "204", "response_body = ''"),
            ("completed", "304", "response_body = ''"),
        ] {
            db.execute("BEGIN").await;
            let arguments = format!("'{after}', 'checked', 'ada', {status}, body => 'resolved'");
            db.assert(&db.resolve_call("k", &arguments).await).await;
            let outcome = format!("state = '{after}' AND cause IS NULL AND expires_at - completed_at = '48 hours'");
            db.assert_columns("k", &[&outcome, &is_time_of_call("completed_at"), response]).await;

            let change = format!(
                "jsonb_build_object('kind', 'record', 'before', '{before}', 'after', '{after}',
                    'response_status', {status},
                    'subject', jsonb_build_object('id', id, 'namespace', 'default', 'scope_source', 'sql',
                        'scope', 'acc-1', 'key', 'k', 'route', '/orders'))"
            );
            for condition in [
                "audit.created_at = completed_at",
                r#"entry -> 'operator' @> '{"name": "ada", "via": "sql", "address": null, "reason": "checked"}'"#,
                "entry #>> '{operator,call_id}' ~ '^[0-9a-f]{16}$'",
                &format!("entry -> 'change' = {change}"),
            ] {
                let entries = "oncekey.idempotency_audit AS audit JOIN oncekey.idempotency_keys USING (id, namespace)";
                db.assert(&format!("{condition} FROM {entries}")).await;
            }
            db.execute("ROLLBACK").await;
        }
    }
}

#[tokio::test]
async fn lapsed_claims_are_reported_in_batches_without_a_sweep() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for key in ["a", "b"] {
        db.lose(key).await;
    }
    for key in ["a", "b"] {
        assert_eq!(db.causes("oncekey._report_unknown('default', 1)").await, [format!("{key}: owner lost")]);
    }
    assert!(db.causes(REPORT).await.is_empty());
}
