//! The variant of its saga's state type that a run is in. It is a pure function of the journal.
//!
//! The first rule that applies decides:
//!
//! 1. A run that has ended is in the variant of its end.
//! 2. A run with a blocking review is `InReview`, and one that undoes its effects is `Unwinding`.
//! 3. A child whose body has returned is `Completed`, although its parent can still undo it.
//! 4. Any other run is at its open step, wait or child. Of several, the variant that comes first in the source counts.
//! 5. Without an open call, it is at the one that ended last, or else `Starting`.

use crate::definition::{States, StoredDefinition};
use crate::journal::{CallState, End, Run};
use crate::paths::{self, Call, Ending, Graph};
use crate::run::CallNumber;
use std::collections::{BTreeMap, BTreeSet};

/// A variant of a state type, without its data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Position {
    /// The run has not reached a step, wait or child yet.
    Starting,
    /// The run is at the variant with this index in [`States::calls`].
    Call(usize),
    /// The run is at a call that the definition does not have.
    OtherVersion,
    /// The run is undoing its effects.
    Unwinding,
    /// The run cannot continue until a person decides.
    InReview,
    /// The body has returned its output.
    Completed,
    /// The body has returned an error, and the run is undone.
    Refused,
    /// The run was stopped, and is undone.
    Cancelled,
    /// A person has abandoned the run.
    Abandoned,
}

impl Position {
    /// Returns the position of a run. The run may have another version than `states`.
    pub fn of(run: &Run, states: &States) -> Position {
        match outside_body(run) {
            Some(position) => position,
            None => Position::of_each([run], states)[0],
        }
    }

    /// Like [`Position::of`] for many runs, which share the work of building the saga's graph.
    pub fn of_each<'a>(runs: impl IntoIterator<Item = &'a Run>, states: &States) -> Vec<Position> {
        let definition = StoredDefinition::of(states.definition);
        let success_edges = states.definition.success_edges();
        let graph = Graph::of(&definition, &success_edges);
        let variants = states.variants();
        let position = |run| outside_body(run).unwrap_or_else(|| of_current_calls(run, &graph, &variants));
        runs.into_iter().map(position).collect()
    }
}

/// Returns the position of a run that is not in its body, and so does not depend on the saga's graph.
fn outside_body(run: &Run) -> Option<Position> {
    match run.ended() {
        Some(End::Completed { .. }) => Some(Position::Completed),
        Some(End::Refused { .. }) => Some(Position::Refused),
        Some(End::Cancelled) => Some(Position::Cancelled),
        Some(End::Abandoned { .. }) => Some(Position::Abandoned),
        None if run.open_review().is_some() => Some(Position::InReview),
        None if run.cause.is_some() => Some(Position::Unwinding),
        None if run.held.is_some() => Some(Position::Completed),
        None => None,
    }
}

/// Returns the open steps, waits and children, or else the one that ended last. Withdrawn calls do not count.
fn current_calls(run: &Run) -> BTreeSet<CallNumber> {
    let is_kept = |call: &CallNumber| !run.has_lost(*call);
    let steps = run.open_steps().map(|(call, _)| call);
    let waits = run.open_waits().map(|(call, _)| call);
    let open: BTreeSet<CallNumber> = steps.chain(waits).filter(is_kept).collect();
    if !open.is_empty() {
        return open;
    }
    let is_step_or_wait = |call: &CallNumber| !matches!(run.calls.get(call.0 as usize), Some(CallState::Value(_)));
    let last = run.settled_calls().iter().copied().rfind(|call| is_step_or_wait(call) && is_kept(call));
    BTreeSet::from_iter(last)
}

/// Returns the first variant to which one of the run's [current calls](current_calls) belongs. `variants` has the
/// variant of each node of `graph` that has one.
fn of_current_calls(run: &Run, graph: &Graph<'_>, variants: &BTreeMap<usize, usize>) -> Position {
    let current = current_calls(run);
    if current.is_empty() {
        return Position::Starting;
    }
    let mut calls: Vec<Call<'_>> = paths::calls(run);
    calls.retain(|call| !run.is_rewound(call.number));

    let mut places = paths::by_name(graph, &calls).places;
    // The body and one of its parts both call `notify`, so the name does not tell the variant. The run's path does.
    let is_ambiguous = |call| variants_at(places.get(call), variants).len() > 1;
    if current.iter().any(is_ambiguous) {
        places = paths::agreement(graph, &calls, Ending::Open).places;
    }
    let first = current.iter().flat_map(|call| variants_at(places.get(call), variants)).min();
    first.map_or(Position::OtherVersion, Position::Call)
}

fn variants_at(nodes: Option<&BTreeSet<usize>>, variants: &BTreeMap<usize, usize>) -> BTreeSet<usize> {
    nodes.into_iter().flatten().filter_map(|node| variants.get(node).copied()).collect()
}
