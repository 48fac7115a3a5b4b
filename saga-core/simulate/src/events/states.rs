//! Signals and cancels from the handles of a typed state. They occur only in a saga that declares `state`.
//!
//! A *stale* signal is one that the run reads after its wait has ended, as when it arrived just after the timeout.
//! A stale cancel comes from a handle that was read in the run's previous state.

use crate::choice::event::{Event, Kind};
use crate::context::Context;
use crate::record::{BoundSignal, StateCancel};
use crate::runs::{RunSnapshot, Runs, signal_waits};
use saga_engine::ClientError;
use saga_engine::client::state::StateSnapshot;
use saga_engine::storage::bindings;
use saga_model::decide::Binding;
use saga_model::definition::States;
use saga_model::journal::{CallState, WaitKind, WaitName};
use saga_model::position::Position;
use saga_model::run::{CallNumber, RunId};

const SENDER: &str = "a state's handle";

fn states_of(context: &Context, run: &RunSnapshot) -> Option<&'static States> {
    context.declarations(run)?.states
}

pub(super) fn options(context: &Context, runs: &Runs, run: &RunSnapshot) -> Vec<Event> {
    let Some(states) = states_of(context, run) else { return Vec::new() };
    let can_cancel = match Position::of(run, states) {
        _ if run.row.quarantined.is_some() => return Vec::new(),
        Position::Starting => true,
        Position::Call(variant) => states.is_before_pivot(variant),
        _ => return Vec::new(),
    };
    let mut events = Vec::new();
    for (call, name) in signal_waits(run) {
        // Only the body can tell whether a message has the value that a wait matches.
        let messages = context.messages_for(|signal| name == signal);
        events.extend(messages.into_iter().map(|message| run.event(Kind::StateSend).at(call).with(message)));
    }
    if let Some((_, call, name)) = last_ended_wait(runs, run) {
        let message = context.messages.iter().position(|message| WaitName(name).is_for(message.name));
        events.extend(message.map(|message| run.event(Kind::StaleSend).at(call).with(message)));
    }
    if can_cancel {
        events.push(run.event(Kind::StateCancel));
    }
    if previous_state(context, runs, run).is_some() {
        events.push(run.event(Kind::StaleCancel));
    }
    events
}

/// Returns the turn and the number of calls that a handle saw just before the latest step, wait or child started. If
/// this turn has none yet, that is the end of the previous turn.
fn previous_state(context: &Context, runs: &Runs, run: &RunSnapshot) -> Option<(RunId, usize)> {
    if let Some(latest) = run.calls.iter().rposition(|call| !matches!(call, CallState::Value(_))) {
        return Some((run.id, latest));
    }
    let turn = runs.by_id(run.previous_turn?)?;
    if context.is_archived(turn.id) { None } else { Some((turn.id, turn.calls.len())) }
}

/// Returns the latest wait for a signal that has ended in this turn, or else in the previous one.
fn last_ended_wait<'a>(runs: &'a Runs, run: &RunSnapshot) -> Option<(RunId, CallNumber, &'a str)> {
    for turn in runs.turns_back_from(run.id).take(2) {
        for (number, call) in turn.calls.iter().enumerate().rev() {
            if let CallState::Wait(wait) = call
                && let WaitKind::Signal { name, .. } = &wait.kind
                && wait.ended.is_some()
            {
                return Some((turn.id, CallNumber(number.try_into().ok()?), name));
            }
        }
    }
    None
}

/// Reads the state of the run, and sends a signal or a cancel as its handle does.
pub(super) async fn use_handle(
    context: &Context,
    runs: &Runs,
    run: &RunSnapshot,
    event: Event,
) -> Result<(), ClientError> {
    let Some(states) = states_of(context, run) else { return Ok(()) };
    let handle = context.operators.client.untyped_run(states.definition, run.id).await?;
    let mut snapshot = handle.snapshot(states).await?;
    if event.kind == Kind::StaleCancel {
        let Some(previous) = previous_state(context, runs, run) else { return Ok(()) };
        (snapshot.run, snapshot.calls) = previous;
    }
    let result = if event.kind == Kind::StateSend {
        send(context, &snapshot, event).await
    } else {
        cancel(context, &snapshot).await
    };
    match result {
        Err(ClientError::MovedOn { .. }) => Ok(()),
        result => result,
    }
}

async fn send(context: &Context, snapshot: &StateSnapshot, event: Event) -> Result<(), ClientError> {
    let message = &context.messages[event.number()];
    let posted = snapshot.post_untyped(message.name, message.payload.clone()).await?;
    let applies = posted.applies().await?;
    let signal = BoundSignal { run: snapshot.run, item: posted.number, binding: posted.binding, applies };
    context.record().bound_signals.push(signal);
    Ok(())
}

async fn cancel(context: &Context, snapshot: &StateSnapshot) -> Result<(), ClientError> {
    let item = snapshot.post_cancel(SENDER, "simulated").await?;
    context.record().state_cancels.push(StateCancel { run: snapshot.run, item, calls: snapshot.calls });
    Ok(())
}

/// Posts a signal for a wait that has ended.
pub(super) async fn post_stale(
    context: &Context,
    runs: &Runs,
    run: &RunSnapshot,
    event: Event,
) -> Result<(), ClientError> {
    let Some((turn, call, _)) = last_ended_wait(runs, run) else { return Ok(()) };
    let binding = Binding { run: turn, call };
    let message = &context.messages[event.number()];
    let post = bindings::signal_post(run.id, message.name, message.payload.clone(), binding, &context.encoding)?;
    match context.operators.client.post(post).await {
        Ok(item) => {
            context.record().bound_signals.push(BoundSignal { run: run.id, item, binding, applies: Some(false) })
        }
        Err(ClientError::Refused(_)) => {}
        Err(error) => return Err(error),
    }
    Ok(())
}
