//! The typed state of a saga that declares `state`, and the signals and cancels that its handles send.

use crate::context::Context;
use crate::record::BoundItem;
use crate::runs::{RunSnapshot, Runs, signal_waits};
use saga_model::decide::{Binding, State};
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

/// A bound item acts only on its own state, and does what its sender was told.
pub(super) async fn check_bound_items(context: &Context, runs: &Runs) -> Option<String> {
    let items = context.record().bound_items.clone();
    for bound in items {
        // An unread item passes to the next turn, and keeps its number.
        let turns = std::iter::successors(runs.by_id(bound.run), |turn| runs.by_id(turn.next_turn?));
        for turn in turns.filter(|turn| !context.is_archived(turn.id)) {
            if let Some(problem) = misuse(bound, turn, &context.entries(turn.id, 0).await) {
                return Some(format!("a state's handle has sent `{}` {problem}", turn.saga));
            }
        }
    }
    None
}

fn misuse(bound: BoundItem, turn: &RunSnapshot, entries: &[Entry]) -> Option<&'static str> {
    let consumes = |entry: &Entry| entry.inbox_item() == Some(bound.item) && !matches!(entry, Entry::Dismissed { .. });
    let Some(position) = entries.iter().position(consumes) else {
        let was_accepted_here = bound.applies == Some(true) && turn.id == bound.run;
        return if was_accepted_here { broken_promise(bound.binding, turn) } else { None };
    };
    if bound.applies == Some(false) {
        return Some("an item that was reported as stale, but took effect");
    }
    let is_own_state = match bound.binding {
        Binding::Wait { run, call } => run == turn.id && entries[position].call() == Some(call),
        Binding::Progress { run, calls } => {
            let starts_later_call = |entry: &Entry| {
                let starts = matches!(
                    entry,
                    Entry::StepIntended { .. } | Entry::WaitStarted { .. } | Entry::WaitStartedUntil { .. }
                );
                starts && entry.call().is_some_and(|call| call.0 as usize >= calls)
            };
            run == turn.id && !entries[..position].iter().any(starts_later_call)
        }
    };
    if is_own_state { None } else { Some("an item that took effect in another state") }
}

/// Checks an accepted item that has had no effect. The run or its branch must have been stopped for another reason.
fn broken_promise(binding: Binding, run: &RunSnapshot) -> Option<&'static str> {
    match binding {
        Binding::Wait { call, .. } => {
            let is_open = run.open_waits().any(|(open, _)| open == call);
            let was_stopped = run.has_lost(call) || run.cause.is_some();
            if is_open || was_stopped {
                None
            } else {
                Some("a signal that was accepted, but its wait ended without it")
            }
        }
        Binding::Progress { .. } => {
            let was_stopped = run.cause.is_some() || run.row.state == State::Abandoned;
            if was_stopped || binding.holds(run) {
                None
            } else {
                Some("a cancel that was accepted, but the run went on")
            }
        }
    }
}
