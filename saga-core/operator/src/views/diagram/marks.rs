//! The state of a run at each node of its graph.
//!
//! A node's *mark* is what the diagram shows about the run there. The journal does not name nodes, so `paths` finds the
//! *places* of each call: the nodes at which it may have been made. A call with only one place is *certain*.

use saga_model::decide::State;
use saga_model::definition::Shape;
use saga_model::exchange::StepErrorRecord;
use saga_model::journal::{CallState, Cause, End, Run, StepState, StepStatus};
use saga_model::paths::{Agreement, Call, Ending, Graph, Operation, Role, agreement, calls};
use saga_model::run::{CallNumber, RunId};
use saga_store::StoredEntry;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The number of most recent rewinds whose withdrawn calls are marked. Each needs a search of its own.
const MARKED_REWINDS: usize = 2;

/// The current states of a run's children.
pub(super) type ChildStates = BTreeMap<RunId, State>;

/// The outcome of a run's visit to a node. The variants that need the most attention come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Visit {
    /// A review about the step, or in the child, is open.
    InReview,
    /// The outcome of a step is unknown.
    InDoubt,
    /// The effect is being undone.
    Undoing,
    /// A step or child is in progress.
    Running,
    /// A wait is open, or a step waits for its first or next attempt.
    Waiting,
    /// The child was abandoned.
    Abandoned,
    /// The run was abandoned during the undo of this effect.
    UndoUnfinished,
    /// The step or child was refused.
    Refused,
    /// The child was cancelled, or reached its deadline.
    Cancelled,
    /// The effect was undone.
    Undone,
    /// The call ended without a result, because its run or branch was stopped.
    Stopped,
    /// A rewind withdrew the call.
    Rewound,
    /// The run made a call here, but the calls that may be that one have different outcomes.
    Ambiguous,
    /// A wait for a signal ended without one.
    TimedOut,
    /// The run passed the node. For a step, the effect is applied.
    Passed,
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
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Mark {
    /// The outcome that needs the most attention. `None` unless the journal proves that the run reached the node.
    pub visit: Option<Visit>,
    /// Set if the run is, or may be, at this node now.
    pub here: Option<Here>,
    /// Whether the run may have reached the node, although the journal does not prove it.
    pub is_possible: bool,
    /// The number of calls made here, by outcome. Empty if that is unknown.
    pub calls: BTreeMap<Visit, usize>,
    /// The child run that the marked call started.
    pub child: Option<RunId>,
}

/// Returns the mark of each node, and the paths' agreement about the current calls.
pub(super) fn marks(
    graph: &Graph<'_>,
    run: &Run,
    entries: &[StoredEntry],
    children: &ChildStates,
) -> (Vec<Mark>, Agreement) {
    let all = calls(run);
    let current: Vec<Call<'_>> = all.iter().filter(|call| !run.is_rewound(call.number)).copied().collect();
    let found = agreement(graph, &current, ending(run));
    let rewound = place_rewound_calls(graph, run, &all);
    // Group the calls by node, and derive the mark of each node from its calls.
    let mut placed = vec![Vec::new(); graph.roles.len()];
    for (&call, places) in rewound.iter().chain(&found.places) {
        let call = Placed { call, visit: visit(run, call, children), is_certain: places.len() == 1 };
        for node in places {
            placed[*node].push(call);
        }
    }
    let mark = |(node, calls): (usize, &Vec<Placed>)| match (graph.roles[node], found.nodes.contains(&node)) {
        (Role::End(Shape::Ended), true) if matches!(run.ended(), Some(End::Refused { .. })) => {
            Mark { visit: Some(Visit::Refused), ..Mark::default() }
        }
        (Role::End(_), true) => Mark { visit: visit_of_end(run), ..Mark::default() },
        (_, is_reached) => mark_node(run, calls, is_reached),
    };
    let mut marks = Vec::from_iter(placed.iter().enumerate().map(mark));
    // The start of the `after_undo` saga is not a call, so only its journal entry shows it.
    if entries.iter().any(|entry| entry.kind == "detached" && entry.call.is_none()) {
        for (mark, role) in marks.iter_mut().zip(&graph.roles) {
            if *role == Role::AfterUndo {
                mark.visit = Some(Visit::Passed);
            }
        }
    }
    let goes_forward = run.ended().is_none() && run.cause.is_none();
    if goes_forward && marks.iter().all(|mark| mark.here.is_none()) {
        mark_between_calls(&mut marks, &current, &found);
    }
    (marks, found)
}

/// Returns the places of the calls that the latest rewinds have withdrawn. Those calls are not on the current path, so
/// this matches the calls as they were before each rewind.
fn place_rewound_calls(graph: &Graph<'_>, run: &Run, all: &[Call<'_>]) -> BTreeMap<CallNumber, BTreeSet<usize>> {
    let mut rewound = BTreeMap::new();
    let rewinds = run.withdrawn();
    for (index, range) in rewinds.iter().enumerate().skip(rewinds.len().saturating_sub(MARKED_REWINDS)) {
        let was_current = |call: &&Call<'_>| {
            call.number.0 + 1 < range.end && !rewinds[..index].iter().any(|earlier| earlier.contains(&call.number.0))
        };
        let before: Vec<Call<'_>> = all.iter().filter(was_current).copied().collect();
        let places = agreement(graph, &before, Ending::Open).places;
        rewound.extend(places.into_iter().filter(|(call, _)| range.contains(&call.0)));
    }
    rewound
}

/// Marks the position of a run that has no open call, such as a paused run or a completed child.
fn mark_between_calls(marks: &mut [Mark], calls: &[Call<'_>], found: &Agreement) {
    if let Some(end) = marks.iter_mut().find(|mark| mark.visit == Some(Visit::Reached)) {
        end.here = Some(Here::At);
        return;
    }
    let placed = calls.iter().filter(|call| matches!(call.operation, Operation::Node(_)) && !call.has_lost);
    let last_node = match placed.max_by_key(|call| call.settled) {
        Some(last_call) => found.places.get(&last_call.number).and_then(only_place),
        // The run is still at its start.
        None => Some(0),
    };
    if let Some(mark) = last_node.and_then(|node| marks.get_mut(node)) {
        mark.here = Some(Here::After);
    }
}

fn only_place(places: &BTreeSet<usize>) -> Option<usize> {
    if places.len() == 1 { places.first().copied() } else { None }
}

/// A call that was, or may have been, made at a node.
#[derive(Clone, Copy)]
struct Placed {
    call: CallNumber,
    visit: Visit,
    is_certain: bool,
}

impl Placed {
    /// Returns whether the call still needs work: its visit is `Waiting`, or one that needs more attention.
    fn is_open(&self, run: &Run) -> bool {
        run.ended().is_none() && self.visit <= Visit::Waiting
    }
}

/// Combines the calls at one node. `is_reached` says whether every path that explains the journal passes the node.
fn mark_node(run: &Run, calls: &[Placed], is_reached: bool) -> Mark {
    let current = Vec::from_iter(calls.iter().filter(|placed| !run.is_rewound(placed.call)));
    // The outcomes of the calls that may have been made here, or at another node.
    let uncertain = BTreeSet::from_iter(current.iter().filter(|placed| !placed.is_certain).map(|placed| placed.visit));
    let shown = call_to_show(run, calls, is_reached);

    let mut mark = Mark { is_possible: !is_reached && !uncertain.is_empty(), ..Mark::default() };
    // The calls can be counted only if all of them are certain.
    if uncertain.is_empty() {
        for placed in current {
            *mark.calls.entry(placed.visit).or_default() += 1;
        }
    }
    mark.visit = visit_of_node(shown.map(|placed| placed.visit), uncertain, is_reached);
    mark.child = shown.and_then(|placed| Some(run.step(placed.call)?.child?.run));
    if shown.is_some_and(|placed| placed.is_open(run)) {
        mark.here = Some(Here::At);
    } else if calls.iter().any(|placed| placed.is_open(run)) {
        mark.here = Some(Here::Perhaps);
    }
    mark
}

/// Returns the certain call that needs the most attention. Among equals, that is the latest.
fn call_to_show<'a>(run: &Run, calls: &'a [Placed], is_reached: bool) -> Option<&'a Placed> {
    // If the current path passes the node too, a rewound call matters only while it is open.
    let is_superseded = |placed: &Placed| is_reached && run.is_rewound(placed.call) && !placed.is_open(run);
    let candidates = calls.iter().filter(|placed| placed.is_certain && !is_superseded(placed));
    candidates.min_by_key(|placed| {
        // The items of a race share their nodes. Its losers are expected to be stopped, so they come last.
        let is_finished_loser = !placed.is_open(run) && run.has_lost(placed.call);
        (is_finished_loser, placed.visit, Reverse(placed.call))
    })
}

/// Combines the outcome of the shown call with the `outcomes` of the uncertain calls.
fn visit_of_node(shown: Option<Visit>, mut outcomes: BTreeSet<Visit>, is_reached: bool) -> Option<Visit> {
    match shown {
        // An outcome that needs attention, such as a refusal, is shown whatever the uncertain calls did.
        Some(visit) if visit < Visit::Ambiguous => return Some(visit),
        None if !is_reached => return None,
        _ => outcomes.extend(shown),
    }
    if outcomes.len() > 1 {
        return Some(Visit::Ambiguous);
    }
    Some(outcomes.first().copied().unwrap_or(Visit::Passed))
}

/// Describes the end that the body has reached. The run may still be undoing, or its parent may have recalled it.
fn visit_of_end(run: &Run) -> Option<Visit> {
    let has_begun_to_unwind = run.cause.is_some();
    let has_completed_as_child = run.held.is_some();
    match (run.ended(), has_begun_to_unwind, has_completed_as_child) {
        (Some(End::Abandoned { .. }), _, true) => Some(Visit::Abandoned),
        (None, true, true) => Some(Visit::Undoing),
        (Some(_), true, true) => Some(Visit::Undone),
        (Some(End::Refused { .. }), ..) | (_, false, _) => Some(Visit::Reached),
        (_, true, false) => None,
    }
}

/// Returns the outcome of a child, unless the status of its parent's call already tells it.
fn visit_of_child(step: &StepState, children: &ChildStates) -> Option<Visit> {
    let child = step.child?;
    match (children.get(&child.run), &step.status) {
        // A child has no attempts, so only its abandonment records a failure.
        _ if child.gone && (step.forward.last.is_some() || step.undo.last.is_some()) => Some(Visit::Abandoned),
        (Some(State::Abandoned), _) => Some(Visit::Abandoned),
        (Some(State::Review), _) => Some(Visit::InReview),
        (Some(State::Unwinding), _) => Some(Visit::Undoing),
        (Some(State::Completed), StepStatus::Open) => Some(Visit::Passed),
        (Some(State::Refused), _) => Some(Visit::Refused),
        (Some(State::Cancelled), StepStatus::Done { .. }) => Some(Visit::Undone),
        (Some(State::Cancelled), _) | (_, StepStatus::Failed { error: StepErrorRecord::Unanswered(_) }) => {
            Some(Visit::Cancelled)
        }
        _ => None,
    }
}

fn visit(run: &Run, call: CallNumber, children: &ChildStates) -> Visit {
    let is_open = run.ended().is_none();
    let goes_forward = is_open && run.cause.is_none() && !run.has_lost(call);
    match run.calls.get(call.0 as usize) {
        _ if is_open && run.open_review().is_some_and(|review| review.call == Some(call)) => Visit::InReview,
        Some(CallState::Step(step)) => {
            let is_undoing = step.undo.started > 0 || step.child.is_some_and(|child| child.recalled && !child.gone);
            let is_between_attempts = step.child.is_none() && step.running().is_none();
            match step.status {
                _ if step.undone.is_some() => Visit::Undone,
                _ if let Some(visit) = visit_of_child(step, children) => visit,
                StepStatus::Failed { .. } => Visit::Refused,
                _ if is_undoing && is_open => Visit::Undoing,
                _ if is_undoing => Visit::UndoUnfinished,
                StepStatus::Done { .. } if run.is_rewound(call) => Visit::Rewound,
                StepStatus::Done { .. } => Visit::Passed,
                StepStatus::Open if step.doubt.is_some() && !step.kept => Visit::InDoubt,
                StepStatus::Open if is_open && !step.kept && is_between_attempts => Visit::Waiting,
                StepStatus::Open if is_open && !step.kept => Visit::Running,
                StepStatus::Open if step.may_have_an_effect() && !is_open => Visit::InDoubt,
                StepStatus::Open => Visit::Stopped,
            }
        }
        _ if run.is_rewound(call) => Visit::Rewound,
        Some(CallState::Wait(wait)) => match (&wait.ended, &wait.kind) {
            (None, _) if goes_forward => Visit::Waiting,
            // `Some(Some(_))` is a wait that received its signal, and `Some(None)` one that ended without a signal.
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
