//! Replaces a record's ciphertext during key rotation.

use oncekey_core::RecordId;
use oncekey_store::Reencryption;

use crate::error::Error;
use crate::keys;
use crate::record::{self, response_arguments};
use crate::scripts::REENCRYPT;
use crate::servers::{Call, Servers};

/// See [`oncekey_store::StoreAdmin::reencrypt`].
pub(crate) async fn reencrypt(servers: &Servers, id: RecordId, update: &Reencryption) -> Result<bool, Error> {
    let [status, head, has_body, body] = response_arguments(update.response.as_deref());
    let arguments: [&[u8]; 8] = [
        &servers.time_override(),
        update.token.as_bytes(),
        update.state.name().as_bytes(),
        &record::fingerprint(&update.fingerprint),
        &status,
        &head,
        &has_body,
        &body,
    ];
    let mut call = Call::script(&REENCRYPT, keys::bucket(id), servers.keys().for_record(id), arguments);
    // The old encryption key may be deleted next, so wait for replicas as claims do.
    call.wait_for_replicas = true;
    Ok(servers.run(call).await?.is(b"done"))
}
