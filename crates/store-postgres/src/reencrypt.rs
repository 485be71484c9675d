//! Replaces a record's encrypted fields during key rotation.

use oncekey_core::RecordId;
use oncekey_store::Reencryption;
use tokio_postgres::types::Type;

use crate::error::PgError;
use crate::outcomes::columns;
use crate::session::Session;

/// See [`oncekey_store::StoreAdmin::reencrypt`]. Locks only one row, so it cannot deadlock.
pub(crate) async fn reencrypt(session: &Session, id: RecordId, update: &Reencryption) -> Result<bool, PgError> {
    const UPDATE: &str = "UPDATE idempotency_keys SET request_hash = $4, recipe = $5, \
             response_headers = coalesce($6, response_headers), \
             response_body = CASE WHEN $6 IS NULL THEN response_body ELSE $7 END \
         WHERE id = $1 AND token = $2 AND status = $3 RETURNING 1";
    let (id, token, state) = (&id.as_bytes()[..], &update.token.as_bytes()[..], update.state.name());
    let (digest, recipe) = (&update.fingerprint.digest()[..], update.fingerprint.recipe().to_string());
    let head = update.response.as_ref().map(|response| response.encode_head());
    let body = update.response.as_ref().and_then(|response| columns(response).1);
    let rows = session
        .query(
            UPDATE,
            &[
                (&id, Type::BYTEA),
                (&token, Type::BYTEA),
                (&state, Type::TEXT),
                (&digest, Type::BYTEA),
                (&recipe, Type::TEXT),
                (&head, Type::BYTEA),
                (&body, Type::BYTEA),
            ],
        )
        .await?;
    Ok(!rows.is_empty())
}
