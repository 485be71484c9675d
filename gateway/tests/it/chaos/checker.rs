//! Holds a history to the guarantee level that was reported at the time.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write as _};
use std::time::Duration;

use oncekey_store::GuaranteeLevel::{self, AtMostOnce, ExactlyOnce};

use super::Topology;
use super::history::{Event, History, Log, Seen};
use super::nodes::{Ledger, RECORD_TIMEOUT};

/// The number of violations that a report describes.
const MAX_DESCRIBED: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Check {
    OneExecution,
    /// All responses are the one that the ledger's execution produced.
    EqualReplays,
    /// Every operation ends with a response or, below `exactly_once`, with an unknown outcome.
    NoKeyIsBlocked,
    NodesRecover,
}

pub(super) struct Report {
    pub(super) seed: u64,
    /// The checks that failed, each time with the evidence.
    pub(super) violations: Vec<(Check, String)>,
    pub(super) summary: String,
    pub(super) faults: Vec<(Duration, String)>,
}

/// `blocked` are the keys whose records are still `processing`.
pub(super) fn check(
    history: &History,
    ledger: &Ledger,
    topology: &Topology,
    slow_nodes: &[String],
    blocked: &[String],
) -> Report {
    let log = history.log();
    let mut violations: Vec<_> = slow_nodes.iter().map(|node| (Check::NodesRecover, node.clone())).collect();
    let (mut unknown, mut errors, mut excused) = (0, 0, 0);
    for (key, events) in &log.keys {
        let key = key.to_string();
        let executions = ledger.get(&key).map_or(&[][..], Vec::as_slice);
        let operation = Operation::new(&log, events, topology);
        let mut failed = operation.failed_checks(executions, blocked.contains(&key));
        // The lower levels allow a failover to lose a record, but never to block its key.
        if operation.met_failover && operation.level < AtMostOnce {
            excused += usize::from(!failed.is_empty());
            failed.retain(|check| *check == Check::NoKeyIsBlocked);
        }
        unknown += usize::from(events.last().is_some_and(|event| event.seen == Seen::Unknown));
        errors += usize::from(events.last().is_some_and(|event| event.seen == Seen::RecordedError));
        violations.extend(failed.into_iter().map(|check| {
            let heading = format!("{key}, held to {}, has the executions {executions:?}", operation.level);
            (check, events.iter().fold(heading, |text, event| format!("{text}\n  {event}")))
        }));
    }
    // A gateway that never executed anything would pass the other checks. On an at-most-once application, every
    // fault of the store also interrupts the handlers, so more keys end without an order.
    let max_percent = if topology.service.is_at_most_once_application() { 80 } else { 50 };
    if unknown + errors > log.keys.len() * max_percent / 100 {
        violations.push((Check::NoKeyIsBlocked, "most outcomes are unknown or errors".to_owned()));
    }
    let mut summary =
        format!("{:.0?}, {} faults, {} failovers, ", history.now(), log.faults.len(), log.failovers.len());
    let (keys, recovery) = (log.keys.len(), log.slowest_recovery);
    let stalled = history.now().saturating_sub(history.clock.now());
    let _ = write!(
        summary,
        "{keys} keys, {unknown} unknown, {errors} errors, {excused} lost as the level allows, \
         recovery in {recovery:.1?}, {stalled:.0?} without a core"
    );
    Report { seed: 0, violations, summary, faults: log.faults.clone() }
}

/// The requests for one key.
struct Operation<'a> {
    events: &'a [Event],
    /// The highest level reported until the operation ended.
    level: GuaranteeLevel,
    /// Whether a failover may have lost one of the operation's writes.
    met_failover: bool,
    /// On an at-most-once route of the Python package, a fault can make the handler fail, and its 500 is recorded.
    /// A response is also sent before its outcome is known to be recorded.
    is_on_at_most_once_application: bool,
    /// Several attempts of a resumable route may succeed. Each sends the same order, but not as a replay.
    is_resumable: bool,
}

impl<'a> Operation<'a> {
    fn new(log: &Log, events: &'a [Event], topology: &Topology) -> Self {
        let start = events.iter().map(|event| event.time.start).min().unwrap_or_default();
        // An unknown outcome can still change, so a response counts first.
        let created = events.iter().find(|event| matches!(event.seen, Seen::Created { .. }));
        let ended = created.or_else(|| events.iter().find(|event| event.seen.is_final()));
        let end = ended.map_or(Duration::MAX, |event| event.time.end);
        let levels = events.iter().filter(|event| event.time.start <= end).filter_map(|event| event.level);
        let met_failover = log.failovers.iter().any(|failover| failover.start <= end && start <= failover.end);
        Self {
            events,
            level: levels.fold(topology.promise, Ord::max),
            met_failover,
            is_on_at_most_once_application: topology.service.is_at_most_once_application(),
            is_resumable: topology.service.is_resumable_application(),
        }
    }

    fn failed_checks(&self, executions: &[String], is_processing: bool) -> BTreeSet<Check> {
        let saw = |expected: fn(&Seen) -> bool| self.events.iter().any(|event| expected(&event.seen));
        let has_ended = self.events.last().is_some_and(|event| event.seen.is_final()) && !is_processing;
        let is_wrongly_unknown = self.level == ExactlyOnce && saw(|seen| *seen == Seen::Unknown);
        let is_unexpected = saw(|seen| matches!(seen, Seen::Unexpected(_)))
            || (!self.is_on_at_most_once_application && saw(|seen| *seen == Seen::RecordedError));
        let is_answered = has_ended && !is_wrongly_unknown && !is_unexpected;
        let passed = BTreeMap::from([
            (Check::OneExecution, executions.len() <= 1),
            (Check::EqualReplays, self.has_equal_replays(executions)),
            (Check::NoKeyIsBlocked, is_answered),
        ]);
        passed.into_iter().filter(|(_, passed)| !passed).map(|(check, _)| check).collect()
    }

    fn has_equal_replays(&self, executions: &[String]) -> bool {
        let created = self.events.iter().filter_map(|event| match &event.seen {
            Seen::Created { order, is_replay } => Some((event, order, *is_replay)),
            _ => None,
        });
        let Some((first, order, _)) = created.clone().next() else { return true };
        let originals: Vec<_> = created.clone().filter(|(_, _, is_replay)| !is_replay).collect();
        // An outcome is recorded before its response is sent, unless that takes too long. It is not
        // replicated first.
        let may_be_unrecorded = self.met_failover
            || self.is_on_at_most_once_application
            || originals.iter().any(|(event, _, _)| event.time.end >= event.time.start + RECORD_TIMEOUT);
        let became_unknown =
            self.events.iter().any(|event| event.seen == Seen::Unknown && event.time.start > first.time.end);
        created.clone().all(|(_, other, _)| other == order)
            && self.events.iter().all(|event| event.seen != Seen::RecordedError)
            && (self.is_resumable || originals.len() <= 1)
            && executions.contains(&order.id)
            && (may_be_unrecorded || !became_unknown)
    }
}

impl Report {
    /// Asserts that a negative control has failed these checks.
    pub(super) fn assert_caught(&self, checks: &[Check]) {
        for check in checks {
            assert!(self.violations.iter().any(|(failed, _)| failed == check), "{check:?} passed: {self}");
        }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed {}: {}, {} violations", self.seed, self.summary, self.violations.len())?;
        if self.violations.is_empty() {
            return Ok(());
        }
        self.faults.iter().try_for_each(|(time, fault)| write!(f, "\n{time:.3?} {fault}"))?;
        let mut described = self.violations.iter().take(MAX_DESCRIBED);
        described.try_for_each(|(check, evidence)| write!(f, "\n\n{check:?} failed: {evidence}"))
    }
}
