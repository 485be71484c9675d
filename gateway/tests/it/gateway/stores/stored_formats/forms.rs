//! Lists the *forms* in a store: its schema, and each version or marker by which a reader decodes a record.

use std::collections::BTreeSet;

use super::Store;
use crate::exactly_once::Sql;

/// Every store has the same recipes, responses and envelopes, so only this query looks inside the records. Another
/// test compares PostgreSQL's whole schema.
const POSTGRES: &str = r"
    SELECT 'schema ' || version FROM oncekey.oncekey_schema
    UNION
    SELECT 'recipe ' || regexp_replace(part, '\+[0-9a-f]{32}$', '+DIGEST')
    FROM oncekey.idempotency_keys, regexp_split_to_table(recipe, '[ ,=]') AS part
    WHERE recipe NOT LIKE 'sealed %'
    UNION
    SELECT form
    FROM oncekey.idempotency_keys,
        encode(response_head, 'escape') AS head,
        unnest(ARRAY[
            'state ' || state,
            'cause ' || cause,
            'scope source ' || scope_source,
            'encrypted recipe ' || substring(recipe FROM '^sealed (..)'),
            'response ' || regexp_replace(head, '^(\S+) \d+ (\S+).*', '\1 \2'),
            CASE WHEN head LIKE '% sealed%' THEN 'encrypted response ' || get_byte(response_body, 0) END
        ]) AS form
    WHERE form IS NOT NULL";

const SQLITE: &str = "
    SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL
    UNION
    SELECT 'schema ' || user_version FROM pragma_user_version";

/// Lists each key's type and its name without the record's ID, and the version of the layout.
const REDIS: &str = "
    local forms = {}
    for _, key in ipairs(redis.call('KEYS', '*')) do
        local version = key:match(':layout$') and redis.call('GET', key) or ''
        local name = key:match('^(.-:r:)') or key
        forms[#forms + 1] = table.concat({ redis.call('TYPE', key).ok, name, version }, ' ')
    end
    return forms";

pub(super) async fn forms(store: &Store) -> BTreeSet<String> {
    match store {
        Store::Postgres(server) => {
            let sql = Sql::connect(&server.url("postgres")).await;
            sql.client.query(POSTGRES, &[]).await.expect("list forms").iter().map(|row| row.get(0)).collect()
        }
        Store::Sqlite { directory, .. } => {
            let connection = rusqlite::Connection::open(directory.path().join("oncekey.db")).expect("open database");
            let mut select = connection.prepare(SQLITE).expect("prepare");
            select.query_map([], |row| row.get(0)).and_then(Iterator::collect).expect("list forms")
        }
        Store::Redis(server) => {
            server.command(&["EVAL", REDIS, "0"]).expect("list forms").lines().map(str::to_owned).collect()
        }
    }
}
