//! The state of a run at each node of its graph.

use super::calls::{Call, Operation, calls};
use super::graph::{Graph, Role};
use super::paths::{Agreement, Ending, agreement};
use saga_model::journal::{CallState, Cause, End, Run, StepStatus};
use saga_model::run::{CallNumber, RunId};
use saga_store::StoredEntry;
use std::collections::BTreeSet;

/// The number of most recent rewinds whose withdrawn calls are marked. Each needs a search of its own.
const MARKED_REWINDS: usize = 2;

/// The outcome of a run's latest visit to a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Visit {
    /// The run passed the node. For a step, the effect is applied.
    Passed,
    /// A step or child is in progress.
    Running,
    /// A wait is open.
    Waiting,
    /// The outcome of a step is unknown.
    InDoubt,
    /// A review about the step is open.
    InReview,
    /// The step or child was refused.
    Refused,
    /// The effect is being undone.
    Undoing,
    /// The effect was undone.
    Undone,
    /// A wait for a signal ended without one.
    TimedOut,
    /// The call ended without a result, because its run or branch was stopped.
    Stopped,
    /// A rewind withdrew the call.
    Rewound,
    /// The body ended here.
    Reached,
}

/// The relation of a node to the current position of an open run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Here {
    /// The run is at this node.
    At,
    /// The run has passed this node, and has not made its next call.
    After,
    /// The run is at this node or at another with the same name.
    Perhaps,
}

/// The facts about one run at one node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Mark {
    /// `None` unless the journal proves that the run reached the node.
    pub visit: Option<Visit>,
    /// Set if the run is, or may be, at this node now.
    pub here: Option<Here>,
    /// Whether the run may have reached the node, although the journal does not prove it.
    pub is_possible: bool,
    /// The number of calls made here, or 0 if that is unknown.
    pub calls: usize,
    /// The child run that the marked call started.
    pub child: Option<RunId>,
}

/// Returns the mark of each node, and the paths' agreement about the current calls.
pub(super) fn marks(graph: &Graph<'_>, run: &Run, entries: &[StoredEntry]) -> (Vec<Mark>, Agreement) {
    let all = calls(run, entries);
    let current: Vec<Call<'_>> = all.iter().filter(|call| !run.is_rewound(call.number)).copied().collect();
    let found = agreement(graph, &current, ending(run));
    let mut marks = vec![Mark::default(); graph.roles.len()];
    let rewinds = run.withdrawn();
    for (index, range) in rewinds.iter().enumerate().skip(rewinds.len().saturating_sub(MARKED_REWINDS)) {
        let was_current = |call: &&Call<'_>| {
            call.number.0 + 1 < range.end && !rewinds[..index].iter().any(|earlier| earlier.contains(&call.number.0))
        };
        let before: Vec<Call<'_>> = all.iter().filter(was_current).copied().collect();
        let places = agreement(graph, &before, Ending::Open).places;
        for (call, places) in places.iter().filter(|(call, _)| range.contains(&call.0)) {
            mark_call(&mut marks, run, *call, places);
        }
    }
    for (node, mark) in marks.iter_mut().enumerate().filter(|(node, _)| found.nodes.contains(node)) {
        mark.visit = match graph.roles[node] {
            // These nodes describe the state of the whole run, which may still be undoing or have been recalled.
            Role::End(_) if run.cause.is_some() && run.held.is_some() => Some(Visit::Passed),
            Role::End(_) if run.cause.is_some() && !matches!(run.ended(), Some(End::Refused { .. })) => None,
            Role::End(_) => Some(Visit::Reached),
            _ if mark.here.is_some() => mark.visit,
            _ => Some(Visit::Passed),
        };
    }
    let mut uncounted = BTreeSet::<usize>::new();
    // The items of a race share their nodes. Mark the losers first, so that the winner's state remains.
    let (lost, others): (Vec<_>, Vec<_>) = found.places.iter().partition(|(call, _)| run.has_lost(**call));
    for (call, places) in lost.into_iter().chain(others) {
        mark_call(&mut marks, run, *call, places);
        places.iter().for_each(|node| marks[*node].calls += 1);
        uncounted.extend(places.iter().filter(|_| places.len() > 1));
    }
    for node in uncounted {
        let mark = &mut marks[node];
        mark.calls = 0;
        mark.is_possible = !found.nodes.contains(&node);
    }
    if entries.iter().any(|entry| entry.kind == "detached" && entry.call.is_none()) {
        let after_undo = marks.iter_mut().zip(&graph.roles).filter(|(_, role)| **role == Role::AfterUndo);
        after_undo.for_each(|(mark, _)| mark.visit = Some(Visit::Passed));
    }
    if run.ended().is_none() && run.cause.is_none() && marks.iter().all(|mark| mark.here.is_none()) {
        mark_between_calls(&mut marks, &current, &found);
    }
    (marks, found)
}

/// Marks the position of a run that has no open call, such as a paused run or a completed child.
fn mark_between_calls(marks: &mut [Mark], calls: &[Call<'_>], found: &Agreement) {
    if let Some(end) = marks.iter_mut().find(|mark| mark.visit == Some(Visit::Reached)) {
        end.here = Some(Here::At);
        return;
    }
    let placed = calls.iter().filter(|call| matches!(call.operation, Operation::Node(_)) && !call.has_lost);
    let start = BTreeSet::from([0]);
    let last = placed.max_by_key(|call| call.settled).map_or(Some(&start), |call| found.places.get(&call.number));
    if let Some(mark) = last.and_then(only).and_then(|node| marks.get_mut(node)) {
        mark.here = Some(Here::After);
    }
}

fn only(places: &BTreeSet<usize>) -> Option<usize> {
    places.first().copied().filter(|_| places.len() == 1)
}

fn mark_call(marks: &mut [Mark], run: &Run, call: CallNumber, places: &BTreeSet<usize>) {
    let visit = visit(run, call);
    let is_here = run.ended().is_none()
        && matches!(visit, Visit::Running | Visit::Waiting | Visit::InDoubt | Visit::InReview | Visit::Undoing);
    let Some(node) = only(places) else {
        for node in places.iter().filter(|_| is_here) {
            marks[*node].here.get_or_insert(Here::Perhaps);
        }
        return;
    };
    let mark = &mut marks[node];
    // Of several calls at one node, an open one matters more than a later one, and a review matters most.
    if mark.here == Some(Here::At) && (!is_here || mark.visit == Some(Visit::InReview)) {
        return;
    }
    (mark.visit, mark.child) = (Some(visit), run.step(call).and_then(|step| step.child).map(|child| child.run));
    if is_here {
        mark.here = Some(Here::At);
    }
}

fn visit(run: &Run, call: CallNumber) -> Visit {
    let is_open = run.ended().is_none();
    let goes_forward = is_open && run.cause.is_none() && !run.has_lost(call);
    match run.calls.get(call.0 as usize) {
        _ if is_open && run.open_review().is_some_and(|review| review.call == Some(call)) => Visit::InReview,
        Some(CallState::Step(step)) => {
            let is_undoing = step.undo.started > 0 || step.child.is_some_and(|child| child.recalled && !child.gone);
            match step.status {
                _ if step.undone.is_some() => Visit::Undone,
                StepStatus::Failed { .. } => Visit::Refused,
                _ if is_undoing && is_open => Visit::Undoing,
                StepStatus::Done { .. } if run.is_rewound(call) => Visit::Rewound,
                StepStatus::Done { .. } => Visit::Passed,
                StepStatus::Open if step.doubt.is_some() && !step.kept => Visit::InDoubt,
                StepStatus::Open if is_open && !step.kept => Visit::Running,
                StepStatus::Open if step.may_have_an_effect() && !is_open => Visit::InDoubt,
                StepStatus::Open => Visit::Stopped,
            }
        }
        _ if run.is_rewound(call) => Visit::Rewound,
        Some(CallState::Wait(wait)) => match (&wait.ended, &wait.kind) {
            (None, _) if goes_forward => Visit::Waiting,
            (Some(Some(_)), _) => Visit::Passed,
            (None, _) => Visit::Stopped,
            (Some(None), _) if run.has_lost(call) => Visit::Stopped,
            (Some(None), saga_model::journal::WaitKind::Signal { .. }) => Visit::TimedOut,
            (Some(None), saga_model::journal::WaitKind::Sleep { .. }) => Visit::Passed,
        },
        Some(state) if state.settled().is_none() && goes_forward => Visit::Running,
        Some(state) if state.settled().is_some() => Visit::Passed,
        _ => Visit::Stopped,
    }
}

fn ending(run: &Run) -> Ending {
    match (run.ended(), run.cause.as_deref()) {
        _ if run.next_turn.is_some() => Ending::BeganAgain,
        _ if run.held.is_some() => Ending::Completed,
        (Some(End::Completed { .. }), _) => Ending::Completed,
        (_, Some(Cause::Refused { .. })) => Ending::Refused,
        _ => Ending::Open,
    }
}
