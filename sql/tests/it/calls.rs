//! The calls that the tests share, as SQL text, and the steps that an application takes with them.
//!
//! Unless a test says otherwise, the scope is `acc-1`, the request is `order`, and a lease lasts an hour.

use tokio_postgres::error::SqlState;

use crate::fixture::SqlClient;

// The tokens of two attempts.
pub(crate) const FIRST: &str = "'11111111-1111-4111-8111-111111111111'";
pub(crate) const SECOND: &str = "'22222222-2222-4222-8222-222222222222'";

/// What a fast path returns if it has claimed the key.
pub(crate) const GRANTED: &str = r"'\x01'";

pub(crate) const NO_OUTCOME: &SqlState = &SqlState::INVALID_TRANSACTION_TERMINATION;
pub(crate) const STALE_CLAIM: &SqlState = &SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE;

pub(crate) fn claim_call(key: &str, request: &str) -> String {
    format!("oncekey.claim('acc-1', '{key}', sha256('{request}'))")
}

pub(crate) fn complete(claim: &str) -> String {
    format!(r#"SELECT oncekey.complete_text({claim}, 201, '{{"Content-Type": "text/plain"}}', 'order')"#)
}

pub(crate) fn operation_id(key: &str) -> String {
    format!("oncekey._operation_id('default', 'acc-1', '{key}')")
}

pub(crate) fn lease_call(key: &str, request: &str, token: &str) -> String {
    format!("oncekey.claim('acc-1', '{key}', sha256('{request}'), lease => '1 hour', token => {token})")
}

pub(crate) fn resumable_call(key: &str, token: &str) -> String {
    format!("oncekey.claim('acc-1', '{key}', sha256('order'), lease => '1 hour', token => {token}, resumable => true)")
}

/// `arguments` follow the lease, starting with the token.
pub(crate) fn resume_call(key: &str, arguments: &str) -> String {
    format!("oncekey._resume({}, sha256('order'), '1 hour', {arguments})", operation_id(key))
}

pub(crate) fn lookup_call(key: &str, request: &str) -> String {
    format!("oncekey._lookup({}, sha256('{request}'))", operation_id(key))
}

pub(crate) fn abandon_call(key: &str, token: &str) -> String {
    format!("oncekey._abandon({}, {token})", operation_id(key))
}

pub(crate) fn complete_any_attempt_call(key: &str, first_token: &str, body: &str) -> String {
    format!("oncekey._complete_any_attempt({}, {first_token}, 201, '', '{body}')", operation_id(key))
}

/// `lease` is an SQL expression. The token is `FIRST`.
pub(crate) fn claim_or_replay_call(key: &str, request: &str, lease: &str) -> String {
    format!(
        "oncekey._claim_or_replay('acc-1', '{key}', sha256('{request}'), '48 hours', 'default', '', '', '', 'v3', \
         '10 minutes', {lease}, {FIRST}, '30 days')"
    )
}

pub(crate) fn reserve_call(key: &str, request: &str) -> String {
    format!("oncekey._reserve({}, sha256('{request}'), 'default', '10 minutes')", operation_id(key))
}

pub(crate) fn record_call(key: &str) -> String {
    let id = operation_id(key);
    format!(
        "oncekey._record({id}, 201, '', 'order', 'acc-1', '{key}', sha256('order'), '', '', '', 'v3', 'default', '1h')"
    )
}

/// Ends the leased claim that has `token`. `arguments` start with the outcome.
pub(crate) fn finish_call(key: &str, token: &str, arguments: &str) -> String {
    format!("oncekey.finish('lease:' || {} || ':' || {token}, {arguments})", operation_id(key))
}

pub(crate) fn replace_value_call(key: &str, nonce: &str, body: &str) -> String {
    format!(r"oncekey._replace_value({}, {nonce}, 201, E'link:/a\n', '{body}', '3 hours')", operation_id(key))
}

/// Returns the claim that a gateway sends for a route that stores up to 8 bytes, and drops `X-Secret` and `X-Trace`.
pub(crate) fn gateway_claim(key: &str, token: &str) -> String {
    let signed = format!("replace({}::text, '-', '') || ':8:x-secret/x-trace/:'", operation_id(key));
    format!("{signed} || encode(sha256(uuid_send({token}) || convert_to({signed}, 'UTF8')), 'hex')")
}

impl SqlClient {
    /// Claims `key` for the request `order`, and returns the result.
    pub(crate) async fn claim(&self, key: &str) -> String {
        self.row(&format!("SELECT result FROM {}", claim_call(key, "order"))).await.get(0)
    }

    /// Claims a free key, writes an order and returns the claim as an SQL literal.
    pub(crate) async fn place_order(&self, key: &str) -> String {
        let row = self.row(&format!("SELECT result, quote_literal(claim) FROM {}", claim_call(key, "order"))).await;
        assert_eq!(row.get::<_, &str>(0), "claimed", "{key}");
        self.execute(&format!("INSERT INTO orders VALUES ('{key}')")).await;
        row.get(1)
    }

    /// Places and completes an order in one transaction.
    pub(crate) async fn commit_order(&self, key: &str) {
        self.begin("READ COMMITTED").await;
        let claim = self.place_order(key).await;
        self.execute(&format!("{}; COMMIT", complete(&claim))).await;
    }

    pub(crate) async fn expire(&self, key: &str) {
        self.update(key, "expires_at = now() - interval '1 minute'").await;
    }

    pub(crate) async fn assert_rows(&self, orders: u32, records: u32) {
        let counts = "((SELECT count(*) FROM orders), (SELECT count(*) FROM oncekey.idempotency_keys))";
        self.assert(&format!("{counts} = ({orders}, {records})")).await;
    }

    /// Asserts that a call grants a claim, and returns the claim as an SQL literal.
    pub(crate) async fn granted(&self, call: &str) -> String {
        let row = self.row(&format!("SELECT result, quote_literal(claim) FROM {call}")).await;
        assert_eq!(row.get::<_, &str>(0), "claimed", "{call}");
        row.get(1)
    }

    pub(crate) async fn lease(&self, key: &str) -> String {
        self.granted(&lease_call(key, "order", FIRST)).await
    }

    pub(crate) async fn assert_result(&self, call: &str, expected: &str) {
        assert_eq!(self.row(&format!("SELECT result FROM {call}")).await.get::<_, &str>(0), expected, "{call}");
    }

    pub(crate) async fn assert_record(&self, key: &str, condition: &str) {
        self.assert(&format!("{condition} FROM oncekey.idempotency_keys WHERE idempotency_key = '{key}'")).await;
    }

    /// Asserts several conditions one at a time, so that a failure names the wrong column.
    pub(crate) async fn assert_columns(&self, key: &str, conditions: &[&str]) {
        for condition in conditions {
            self.assert_record(key, condition).await;
        }
    }

    pub(crate) async fn update(&self, key: &str, assignments: &str) {
        self.execute(&format!("UPDATE oncekey.idempotency_keys SET {assignments} WHERE idempotency_key = '{key}'"))
            .await;
    }

    /// Moves a record into the past, as if `time` had passed.
    pub(crate) async fn pass(&self, key: &str, time: &str) {
        let columns = ["created_at", "started_at", "deadline", "completed_at", "expires_at"];
        let changes = columns.map(|column| format!("{column} = {column} - interval '{time}'")).join(", ");
        self.update(key, &changes).await;
    }

    /// Makes a claim whose lease has passed.
    pub(crate) async fn lose(&self, key: &str) -> String {
        let claim = self.lease(key).await;
        self.pass(key, "1 hour").await;
        claim
    }

    /// Like `lose`, for a resumable operation. Its first token is `FIRST`.
    pub(crate) async fn lose_resumable(&self, key: &str) -> String {
        let claim = self.granted(&resumable_call(key, FIRST)).await;
        self.pass(key, "1 hour").await;
        claim
    }
}
