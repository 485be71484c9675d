//! Per-scope record counts for quotas. Each bucket maintains its own counters.

use oncekey_core::{Namespace, Scope};

use crate::error::Error;
use crate::keys;
use crate::servers::{Call, Servers};
use crate::value::Value;

/// See [`oncekey_store::Store::count_scope`].
pub(crate) async fn count_scope(
    servers: &Servers,
    namespace: &Namespace,
    scope: &Scope,
    limit: u64,
) -> Result<u64, Error> {
    let scope = keys::scope_digest(namespace, scope);
    let call = |bucket| {
        let mut command = redis::cmd("HGET");
        command.arg(servers.keys().index(bucket, "scopes")).arg(&scope[..]);
        Call::plain(bucket, command)
    };
    let mut sum = 0_u64;
    for reply in servers.run_per_bucket(call).await? {
        sum += if reply == Value::Nil { 0 } else { reply.count()? };
    }
    Ok(sum.min(limit))
}
