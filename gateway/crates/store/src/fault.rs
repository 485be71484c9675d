//! Fault injection for tests. It compiles to nothing without the `fault-points` feature, which
//! releases never enable.
//!
//! `ONCEKEYTEST_FAULT=POINT[@N]=ACTION` triggers an action on only the Nth hit of a fault point
//! (default 1). The variable avoids the `ONCEKEY_` prefix so that it is not reported as a
//! misspelled setting.
//!
//! | Action | Effect |
//! |---|---|
//! | `kill` | Sends SIGKILL to the process |
//! | `stop` | Sends SIGSTOP to the process |
//! | `panic` | Panics |
//! | `hang` | Blocks the current task forever |
//!
//! | Point | Position |
//! |---|---|
//! | `before_claim` | Before the leader calls the store |
//! | `after_claim` | After the claim is durable, before the handler |
//! | `before_send` | Before each claim age check (gateway: before connecting and before sending) |
//! | `after_check` | After that check, before the first byte |
//! | `before_record` | After the upstream responds, before the outcome is written |
//! | `before_reply` | After the outcome is durable |
//!
//! The *claim age check* confirms that a claim is still valid just before its request is sent.

/// Marks a fault point. Does nothing in this build.
#[cfg(not(feature = "fault-points"))]
#[inline]
pub async fn point(_name: &str) {
    std::future::ready(()).await;
}

#[cfg(feature = "fault-points")]
pub use enabled::point;

#[cfg(feature = "fault-points")]
mod enabled {
    use std::sync::LazyLock;
    use std::sync::atomic::{AtomicU64, Ordering};

    struct Fault {
        point_name: String,
        trigger_hit: u64,
        action: String,
        hits: AtomicU64,
    }

    #[expect(clippy::disallowed_methods, reason = "test switch, not a setting")]
    static FAULT: LazyLock<Option<Fault>> = LazyLock::new(|| {
        let text = std::env::var("ONCEKEYTEST_FAULT").ok()?;
        let (point_name, action) = text.split_once('=').expect("ONCEKEYTEST_FAULT must be POINT[@N]=ACTION");
        let (point_name, trigger_hit) = point_name.split_once('@').unwrap_or((point_name, "1"));
        let trigger_hit = trigger_hit.parse().expect("N in ONCEKEYTEST_FAULT must be a number starting at 1");
        Some(Fault {
            point_name: point_name.to_owned(),
            trigger_hit,
            action: action.to_owned(),
            hits: AtomicU64::new(0),
        })
    });

    /// Triggers the action configured for this fault point, if any.
    ///
    /// # Panics
    /// Panics if the action is `panic` or `ONCEKEYTEST_FAULT` is invalid.
    pub async fn point(name: &str) {
        let Some(fault) = FAULT.as_ref().filter(|fault| fault.point_name == name) else { return };
        if fault.hits.fetch_add(1, Ordering::SeqCst) + 1 != fault.trigger_hit {
            return;
        }
        match fault.action.as_str() {
            "kill" => signal(rustix::process::Signal::KILL).await,
            "stop" => signal(rustix::process::Signal::STOP).await,
            "panic" => panic!("injected panic at {name}"),
            "hang" => std::future::pending().await,
            other => panic!("unknown ONCEKEYTEST_FAULT action {other}; use kill, stop, panic or hang"),
        }
    }

    async fn signal(signal: rustix::process::Signal) {
        rustix::process::kill_process(rustix::process::getpid(), signal).expect("a process may signal itself");
        // The signal may be delivered to another thread, which can be delayed under load. Time
        // spent stopped counts towards this sleep.
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    }
}
