//! Decides from two responses whether they come from the same execution.

use std::collections::BTreeMap;

use http::header::LOCATION;

use crate::client::Response;
use crate::fields::{self, Kind};

/// The position of the `Location` header among a response's values.
pub(crate) const LOCATION_HEADER: &str = "Location";

/// A response and the values in it that could identify an execution.
///
/// Headers other than `Location` are ignored, because most of those that vary belong to one request.
pub(crate) struct Observation {
    pub(crate) response: Response,
    values: BTreeMap<String, (Kind, String)>,
    /// Whether the server asked the client to wait before it sent this response.
    pub(crate) was_in_progress: bool,
}

impl Observation {
    pub(crate) fn new(response: Response, key: &str) -> Self {
        // An echo of the key, or of oncekey's hash of it, is the same in every execution with that key.
        let operation_id = response.header("oncekey-operation-id").filter(|id| id.len() == key.len()).unwrap_or(key);
        let mask = |value: &str| value.replace(key, "KEY").replace(operation_id, "KEY");
        let text = String::from_utf8_lossy(&response.body);
        let mut values: BTreeMap<_, _> = fields::json(&text)
            .unwrap_or_else(|| fields::words(&text))
            .into_iter()
            .map(|field| (field.position.clone(), (field.kind(), mask(field.value))))
            .filter(|(_, (kind, _))| *kind != Kind::Volatile)
            .collect();
        if let Some(location) = response.header(LOCATION) {
            values.insert(LOCATION_HEADER.to_owned(), (Kind::OtherId, mask(location)));
        }
        Self { response, values, was_in_progress: false }
    }

    pub(crate) fn value(&self, position: &str) -> Option<&str> {
        self.values.get(position).map(|(_, value)| value.as_str())
    }

    /// Returns the number that a value ends with, such as 7 for `order-7`.
    pub(crate) fn number(&self, position: &str) -> Option<u64> {
        self.value(position)?.rsplit(|character: char| !character.is_ascii_digit()).next()?.parse().ok()
    }

    /// Returns the kind and position of each value that both responses have, but that differs.
    pub(crate) fn differences<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = (Kind, &'a str)> {
        self.values.iter().filter_map(|(position, (kind, value))| {
            other.value(position).is_some_and(|other| other != value).then_some((*kind, position.as_str()))
        })
    }
}

/// How a successful response relates to an earlier one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ExecutionMatch {
    Same,
    Different,
    Unknown,
}

/// What distinguishes executions on this API. The replay check determines it.
#[derive(Default)]
pub(crate) struct Evidence {
    /// The positions of the values that differ between executions.
    pub(crate) identifiers: Vec<String>,
    /// An identifier that increased by exactly one between two executions.
    pub(crate) counter: Option<String>,
    /// Whether replays, and only replays, have a header such as `Idempotent-Replayed`.
    pub(crate) marks_replays: bool,
}

impl Evidence {
    pub(crate) fn is_empty(&self) -> bool {
        self.identifiers.is_empty() && !self.marks_replays
    }

    pub(crate) fn is_marked(&self, observation: &Observation) -> bool {
        self.marks_replays && observation.response.has_replay_header()
    }

    /// Compares identifiers if both responses have them, and otherwise relies on the replay header.
    pub(crate) fn compare(&self, original: &Observation, later: &Observation) -> ExecutionMatch {
        let pairs = self.identifiers.iter().map(|position| original.value(position).zip(later.value(position)));
        match pairs.collect::<Option<Vec<_>>>().filter(|pairs| !pairs.is_empty()) {
            Some(pairs) if pairs.iter().all(|(first, second)| first == second) => ExecutionMatch::Same,
            Some(_) => ExecutionMatch::Different,
            None if self.is_marked(later) => ExecutionMatch::Same,
            None if self.marks_replays
                && self.identifiers.is_empty()
                && later.response.status == original.response.status =>
            {
                ExecutionMatch::Different
            }
            None => ExecutionMatch::Unknown,
        }
    }

    /// Describes the sign of a second execution, to follow "with".
    pub(crate) fn describe_difference(&self) -> String {
        self.identifiers.first().map_or_else(
            || "no replay header".to_owned(),
            |position| format!("a different {}", fields::quote(position)),
        )
    }
}
