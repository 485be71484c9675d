//! Makes a record in each state, and observes what a call does to the records.

use std::collections::BTreeMap;

use crate::calls::{FIRST, SECOND, claim_call, finish_call, resumable_call, resume_call};
use crate::fixture::SqlClient;

/// The history of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    /// The key has no record.
    Absent,
    /// A leased claim holds the key.
    Running,
    /// The lease has passed, and no sweep has noticed.
    Lapsed,
    /// The lease has passed, and a sweep has stored that.
    Swept,
    /// The attempt has reported an unknown outcome.
    Unknown,
    /// The attempt has reported that it had no effect.
    Failed,
    /// The attempt has recorded a 201, whose body is the key.
    Completed,
    /// The attempt has recorded a 500.
    Error,
    /// The `ttl` of a completed record has passed.
    Expired,
    /// The first attempt of a resumable operation has reported an unknown outcome.
    Resumable,
    /// The second attempt of a resumable operation holds the key. The first had the token `SECOND`.
    Resumed,
    /// `run_then` has committed a value, whose body is the key.
    Value,
    /// A gateway's transactional route holds the key.
    Gateway,
}

impl State {
    /// `Swept` comes first, because its sweep would change the records of other states.
    pub(crate) const ALL: [Self; 13] = [
        Self::Swept,
        Self::Absent,
        Self::Running,
        Self::Lapsed,
        Self::Unknown,
        Self::Failed,
        Self::Completed,
        Self::Error,
        Self::Expired,
        Self::Resumable,
        Self::Resumed,
        Self::Value,
        Self::Gateway,
    ];
}

/// What a call has returned and changed.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Effect {
    pub(crate) answer: String,
    /// The key and the new state of each changed record, as in `a completed, b deleted`.
    pub(crate) changes: String,
}

impl SqlClient {
    /// Makes the record of a key that has none. Its current token, or the nonce of its value, is `FIRST`.
    pub(crate) async fn make(&self, key: &str, state: State) {
        let finish = async |arguments: &str| self.assert(&finish_call(key, FIRST, arguments)).await;
        match state {
            State::Absent => {}
            State::Running => _ = self.lease(key).await,
            State::Lapsed => _ = self.lose(key).await,
            State::Swept => {
                self.lose(key).await;
                self.execute("SELECT oncekey.sweep()").await;
            }
            State::Unknown => {
                self.lease(key).await;
                finish("'unknown', cause => 'timeout'").await;
            }
            State::Failed => {
                self.lease(key).await;
                finish("'failed'").await;
            }
            State::Completed | State::Expired => {
                self.lease(key).await;
                finish(&format!("'completed', 201, body => '{key}'")).await;
                if state == State::Expired {
                    self.pass(key, "48 hours").await;
                }
            }
            State::Error => {
                self.lease(key).await;
                finish("'completed', 500").await;
            }
            State::Resumable => {
                self.granted(&resumable_call(key, FIRST)).await;
                finish("'unknown', cause => 'timeout'").await;
            }
            State::Resumed => {
                self.granted(&resumable_call(key, SECOND)).await;
                self.pass(key, "1 hour").await;
                self.granted(&resume_call(key, FIRST)).await;
            }
            State::Value => {
                let header = format!(r"'oncekey-value:' || {FIRST} || E'\n'");
                let claim = claim_call(key, "order");
                self.assert(&format!("oncekey._complete_raw(operation_id, NULL, 202, {header}, '{key}') FROM {claim}"))
                    .await;
            }
            State::Gateway => {
                self.lease(key).await;
                self.update(key, "scope_source = 'header', transactional = true").await;
            }
        }
    }

    /// Leaves the key `k` in `state`, and no other record.
    pub(crate) async fn reset(&self, state: State) {
        self.execute("DELETE FROM oncekey.idempotency_keys").await;
        self.make("k", state).await;
    }

    /// Runs `SELECT {call}`, which has one column, and rolls it back.
    pub(crate) async fn effect(&self, call: &str) -> Effect {
        self.begin("READ COMMITTED").await;
        let before = self.records().await;
        let answer = self.row(&format!("SELECT coalesce((SELECT {call})::text, 'null')")).await.get(0);
        let after = self.records().await;
        self.execute("ROLLBACK").await;

        let written = after.iter().filter(|(key, record)| before.get(*key) != Some(record));
        let mut changes: Vec<_> = written.map(|(key, (state, _))| format!("{key} {state}")).collect();
        changes.extend(before.keys().filter(|key| !after.contains_key(*key)).map(|key| format!("{key} deleted")));
        Effect { answer, changes: changes.join(", ") }
    }

    /// Returns the state and the whole row of each key.
    async fn records(&self) -> BTreeMap<String, (String, String)> {
        let select = "SELECT idempotency_key, state, k::text FROM oncekey.idempotency_keys AS k";
        let rows = self.client.query_typed(select, &[]).await.expect(select);
        rows.iter().map(|row| (row.get(0), (row.get(1), row.get(2)))).collect()
    }
}

/// Returns the condition that `time` is that of a call in the current transaction. The transaction's own start does not
/// count, because a slow transaction would then shorten a lease or the life of a record.
pub(crate) fn is_time_of_call(time: &str) -> String {
    format!("{time} > now() AND {time} <= clock_timestamp()")
}
