//! The edges of an inlined definition that depend on `since`.
//!
//! Such an edge has a *guard*. The edge into `if since(cx, 3).await { .. }` has one with version 3 and the answer
//! `true`, so only runs that started with version 3 or later take it.

use crate::definition::notes::SinceCalls;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The condition that `since` gives this answer for this version.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Guard {
    /// The part whose version is meant. `None` for that of the saga.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) part: Option<String>,
    pub(super) version: u32,
    pub(super) answer: bool,
}

impl Guard {
    /// Returns whether a run that started with these versions of the saga and its parts takes the edge.
    pub(super) fn passes(&self, version: u32, parts: &BTreeMap<String, u32>) -> bool {
        let started_with = match &self.part {
            Some(part) => parts.get(part).copied().unwrap_or(1),
            None => version,
        };
        let answer_for_run = started_with >= self.version;
        answer_for_run == self.answer
    }
}

/// The guards by the source and the target of their edges.
pub(super) type Guards = BTreeMap<(usize, usize), Guard>;

pub(super) fn of(since: &SinceCalls) -> Guards {
    let mut guards = Guards::new();
    collect(since, None, 0, &mut guards);
    guards
}

/// Adds the guards of a body whose first node has the index `first`. Returns the index after its last node.
fn collect(body: &SinceCalls, part: Option<&str>, first: usize, guards: &mut Guards) -> usize {
    if let Some((name, _, body)) = body.versioned {
        return collect(body, Some(name), first, guards);
    }
    // For each node of this body, its index after the parts are inlined.
    let mut inlined = Vec::new();
    let mut next = first;
    for node in 0..body.nodes {
        inlined.push(next);
        next = match body.part_calls.iter().find(|(call, _)| *call == node) {
            Some(&(_, called)) => collect(&body.parts[called], part, next, guards),
            None => next + 1,
        };
    }
    for &((from, to), version, answer) in body.guards {
        guards.insert((inlined[from], inlined[to]), Guard { part: part.map(str::to_owned), version, answer });
    }
    next
}

/// Counts the calls of `since` that refer to the saga's version.
pub(super) fn count_for_saga(body: &SinceCalls) -> usize {
    let mut count = body.own.len();
    for &(_, called) in body.part_calls {
        count += count_for_saga(&body.parts[called]);
    }
    count
}
