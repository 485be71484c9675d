//! The Lua scripts. Each is prefixed with `scripts/common.lua` and the other helper files that it lists.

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
    ($name:ident, $($file:literal)+, writes: $writes:literal) => {
        pub(crate) static $name: Script = Script {
            text: concat!(include_str!("scripts/common.lua"), $(include_str!(concat!("scripts/", $file))),+),
            digest: LazyLock::new(|| Source::new($name.text).get_hash().to_owned()),
            writes: $writes,
        };
    };
}

script!(CLAIM, "bucket.lua" "claim.lua", writes: true);
script!(SETTLE, "bucket.lua" "settle.lua", writes: true);
script!(UPDATE, "bucket.lua" "update.lua", writes: true);
script!(READ, "bucket.lua" "read.lua", writes: false);
script!(HEARTBEAT, "bucket.lua" "heartbeat.lua", writes: true);
script!(HAS_LEASES, "bucket.lua" "has_leases.lua", writes: false);
script!(REPLAYS, "bucket.lua" "replays.lua", writes: true);
script!(SWEEP, "bucket.lua" "sweep.lua", writes: true);
script!(UNINDEX, "bucket.lua" "unindex.lua", writes: true);
script!(INDEX_PAGE, "bucket.lua" "index_page.lua", writes: false);
script!(PREFLIGHT, "bucket.lua" "preflight.lua", writes: true);
script!(GAUGES, "bucket.lua" "gauges.lua", writes: false);
script!(SET_COPY_MARKER, "set_copy_marker.lua", writes: true);
script!(LOCK, "lock.lua", writes: true);
script!(UNLOCK, "unlock.lua", writes: true);
