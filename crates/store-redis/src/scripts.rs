//! The Lua scripts. Each is prefixed with `scripts/common.lua`.

use std::sync::LazyLock;

use redis::Script as Source;

/// A Lua script and its digest.
#[derive(Debug)]
pub(crate) struct Script {
    /// The source, sent when the server has not cached the script.
    pub(crate) text: &'static str,
    /// The SHA-1 of the source, for EVALSHA.
    pub(crate) digest: LazyLock<String>,
    /// Whether the script writes, in which case a lost reply makes its effect unknown.
    pub(crate) writes: bool,
}

macro_rules! script {
    ($name:ident, $($file:literal)+, $writes:literal) => {
        pub(crate) static $name: Script = Script {
            text: concat!(include_str!("scripts/common.lua"), $(include_str!(concat!("scripts/", $file))),+),
            digest: LazyLock::new(|| Source::new($name.text).get_hash().to_owned()),
            writes: $writes,
        };
    };
}

script!(CLAIM, "queue.lua" "claim.lua", true);
script!(OUTCOME, "queue.lua" "outcome.lua", true);
script!(WITHDRAW, "withdraw.lua", true);
script!(GET, "get.lua", false);
script!(EXPIRE_CLAIM, "expire_claim.lua", true);
script!(DELETE_EXPIRED, "queue.lua" "delete_expired.lua", true);
script!(APPLY, "queue.lua" "apply.lua", true);
script!(LOG_SWEEP, "log_sweep.lua", true);
script!(HEARTBEAT, "heartbeat.lua", true);
script!(DELETE_LEASE, "delete_lease.lua", true);
script!(REPLAYS, "replays.lua", true);
script!(READY, "queue.lua" "ready.lua", false);
script!(RESERVE_DUE, "queue.lua" "reserve_due.lua", true);
script!(RESCHEDULE, "queue.lua" "reschedule.lua", true);
script!(DISCARD, "queue.lua" "discard.lua", true);
script!(GAUGES, "queue.lua" "gauges.lua", false);
script!(REENCRYPT, "reencrypt.lua", true);
script!(SHADOW, "shadow.lua", true);
script!(PREFLIGHT, "preflight.lua", true);
script!(CACHE_GET, "cache_get.lua", false);
script!(CACHE_PUT, "cache_put.lua", true);
script!(CACHE_END, "cache_end.lua", true);
script!(CACHE_INVALIDATE, "cache_invalidate.lua", true);
