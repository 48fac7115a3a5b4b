//! The typed state of a saga that declares `state`, and the signals and cancels that its handles send.

use crate::context::Context;
use crate::record::{BoundSignal, StateCancel};
use crate::runs::{RunSnapshot, Runs, signal_waits};
use saga_model::decide::State;
use saga_model::definition::{States, StoredDefinition, Values};
use saga_model::journal::{CallState, Entry};
use saga_model::position::Position;
use saga_model::run::CallNumber;
use saga_operator::diagram::{Diagram, Here, Node, Visit};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{Page, RunQuery};
use std::collections::BTreeMap;

/// The state that a client reads agrees with the run's summary, its diagram and the list of runs in that state.
pub(super) async fn check_position(context: &Context, run: &RunSnapshot) -> Option<String> {
    let states = context.declarations(run)?.states?;
    // A handle follows the key to the next turn, and a quarantine is not in the journal.
    if run.next_turn.is_some() || run.row.quarantined.is_some() || context.is_archived(run.id) {
        return None;
    }
    let position = Position::of(run, states);
    let problem = match disagreement(run, states, position) {
        Some(problem) => problem,
        None => disagreement_of_client(context, run, states, position).await?,
    };
    let name =
        if let Position::Call(variant) = position { states.calls[variant].name } else { &format!("{position:?}") };
    Some(format!("the state of `{}` is `{name}`, but {problem}", run.saga))
}

fn disagreement(run: &RunSnapshot, states: &States, position: Position) -> Option<&'static str> {
    let fits_summary = match run.row.state {
        State::Running | State::Waiting if run.held.is_some() => position == Position::Completed,
        State::Running | State::Waiting => position <= Position::OtherVersion,
        State::Unwinding => position == Position::Unwinding,
        State::Review => position == Position::InReview,
        State::Completed => position == Position::Completed,
        State::Refused => position == Position::Refused,
        State::Cancelled => position == Position::Cancelled,
        State::Abandoned => position == Position::Abandoned,
    };
    if !fits_summary {
        return Some("its summary has another state");
    }
    let has_this_code = run.fingerprint == states.definition.fingerprint();
    let mut kept_calls = (0..).map(CallNumber).zip(&run.calls).filter(|(call, _)| !run.has_lost(*call));
    match position {
        Position::Starting if kept_calls.any(|(_, call)| !matches!(call, CallState::Value(_))) => {
            Some("it has reached a step or a wait")
        }
        Position::OtherVersion if has_this_code => Some("it has this version"),
        Position::Call(variant) if has_this_code => {
            disagreement_of_handle(run, states, variant).or_else(|| disagreement_of_diagram(run, states, variant))
        }
        Position::Call(variant) => disagreement_of_diagram(run, states, variant),
        _ => None,
    }
}

/// The handle of the variant offers every signal that the run waits for, and no cancel that is too late.
fn disagreement_of_handle(run: &RunSnapshot, states: &States, variant: usize) -> Option<&'static str> {
    if states.is_before_pivot(variant) && run.past_pivot() {
        return Some("it is past its pivot");
    }
    let is_offered = |wait: &str| states.waits_for(states.calls[variant].open, wait.split('[').next().unwrap_or(wait));
    if !signal_waits(run).all(|(_, wait)| is_offered(wait)) {
        return Some("it waits for a signal that this state does not accept");
    }
    None
}

fn disagreement_of_diagram(run: &RunSnapshot, states: &States, variant: usize) -> Option<&'static str> {
    // Name every node of a part, not only its first.
    let names = states.variants().into_iter().map(|(node, variant)| (node, states.calls[variant].name.to_owned()));
    let success_edges = states.definition.success_edges();
    let values = Values { state_names: names.collect(), success_edges, ..Values::default() };
    let diagram = Diagram::of_run(&StoredDefinition::of(states.definition), &values, run, &[], &BTreeMap::new());
    let nodes_of = |variant: usize| {
        diagram.nodes.iter().filter(move |node| node.state.as_deref() == Some(states.calls[variant].name))
    };

    let has_open_step = run.open_steps().any(|(call, _)| !run.has_lost(call));
    // A step can be undone, or a child be gone, before its call fails. The diagram already shows that outcome.
    let is_about_to_fail =
        run.open_steps().any(|(_, step)| step.undone.is_some() || step.child.is_some_and(|child| child.gone));
    if is_about_to_fail || (!has_open_step && run.open_waits().next().is_none()) {
        let was_reached = nodes_of(variant).any(|node| node.mark.visit.is_some() || node.mark.is_possible);
        return if was_reached { None } else { Some("the diagram shows that it has not been there") };
    }
    if !nodes_of(variant).any(|node| matches!(node.mark.here, Some(Here::At | Here::Perhaps))) {
        return Some("the diagram shows it elsewhere");
    }
    let waits_here = |node: &Node| {
        node.kind == saga_operator::diagram::Kind::Wait
            && node.mark.here == Some(Here::At)
            && node.mark.visit == Some(Visit::Waiting)
    };
    if (0..variant).flat_map(nodes_of).any(waits_here) {
        return Some("the diagram shows it at an earlier wait");
    }
    None
}

async fn disagreement_of_client(
    context: &Context,
    run: &RunSnapshot,
    states: &'static States,
    position: Position,
) -> Option<&'static str> {
    let client = &context.operators.client;
    let read = async { client.untyped_run(states.definition, run.id).await?.snapshot(states).await }.await;
    let listed = client.runs_at(states, position, RunQuery::default(), Page::first(LONGEST_BATCH)).await;
    // A second store is real, so another commit can follow while this check reads.
    let is_unchanged = context.store.run(run.id).await.ok()?.is_some_and(|row| row == run.row);
    if !is_unchanged {
        None
    } else if !read.is_ok_and(|snapshot| snapshot.position == position) {
        Some("a client reads another")
    } else if !listed.is_ok_and(|rows| rows.iter().any(|row| row.run == run.id)) {
        Some("the list of the runs in that state lacks it")
    } else {
        None
    }
}

/// A signal or a cancel from a state's handle acts only on that state, and does what its sender was told.
pub(super) async fn check_handles(context: &Context, runs: &Runs) -> Option<String> {
    let signals = context.record().bound_signals.clone();
    for signal in signals {
        // An unread signal passes to the next turn, and keeps its number.
        let turns = std::iter::successors(runs.by_id(signal.run), |turn| runs.by_id(turn.next_turn?));
        for turn in turns.filter(|turn| !context.is_archived(turn.id)) {
            if let Some(problem) = misuse_of_signal(signal, turn, &context.entries(turn.id, 0).await) {
                return Some(format!("a state's handle has sent `{}` a signal that {problem}", turn.saga));
            }
        }
    }
    let cancels = context.record().state_cancels.clone();
    for cancel in cancels {
        let Some(run) = runs.by_id(cancel.run).filter(|run| !context.is_archived(run.id)) else { continue };
        if has_outrun(cancel, run, &context.entries(run.id, 0).await) {
            return Some(format!("a state's handle has cancelled `{}`, but the run went on", run.saga));
        }
    }
    None
}

fn misuse_of_signal(signal: BoundSignal, turn: &RunSnapshot, entries: &[Entry]) -> Option<&'static str> {
    let call = signal.binding.call;
    let consumes =
        |entry: &&Entry| entry.inbox_item() == Some(signal.item) && !matches!(entry, Entry::Dismissed { .. });
    let Some(consumer) = entries.iter().find(consumes) else {
        let was_accepted_here = signal.applies == Some(true) && turn.id == signal.run;
        let is_open = turn.open_waits().any(|(open, _)| open == call);
        // The run or the wait's branch can be stopped for another reason, such as a later cancel.
        let was_stopped = turn.has_lost(call) || turn.cause.is_some();
        let is_lost = was_accepted_here && !is_open && !was_stopped;
        return if is_lost { Some("was accepted, but its wait ended without it") } else { None };
    };
    if signal.applies == Some(false) {
        Some("was reported as stale, but took effect")
    } else if signal.binding.run != turn.id || consumer.call() != Some(call) {
        Some("took effect in another state")
    } else {
        None
    }
}

/// Returns whether the run has started another step, wait or child before it took the cancel, or was not stopped by it.
fn has_outrun(cancel: StateCancel, run: &RunSnapshot, entries: &[Entry]) -> bool {
    let starts_later_call = |entry: &Entry| {
        let starts =
            matches!(entry, Entry::StepIntended { .. } | Entry::WaitStarted { .. } | Entry::WaitStartedUntil { .. });
        starts && entry.call().is_some_and(|call| call.0 as usize >= cancel.calls)
    };
    let mut before_cancel = entries.iter().take_while(|entry| entry.inbox_item() != Some(cancel.item));
    let is_stopped = run.cause.is_some() || run.row.state == State::Abandoned;
    let can_still_stop = run.is_body_running() && !run.past_pivot();
    let has_escaped = run.row.state == State::Completed || !(is_stopped || can_still_stop);
    has_escaped || before_cancel.any(starts_later_call)
}
