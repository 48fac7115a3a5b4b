//! The invariants that hold whenever an attempt of a step, a check or an undo starts.

use crate::context::Context;
use crate::invariants::declarations;
use saga_engine::authoring::AttemptCx;
use saga_model::contract::StepContract;
use saga_model::journal::{Phase, Run, RunPhase};
use saga_store::RunRow;

/// An attempt that is about to send its request, and its run as the store has it.
struct Attempt<'a> {
    context: &'a Context,
    run: &'a Run,
    row: &'a RunRow,
    contract: &'a StepContract,
    phase: Phase,
    cx: &'a AttemptCx,
}

const INVARIANTS: &[fn(&Attempt<'_>) -> Option<String>] = &[
    check_fence,
    check_request_of_dead_worker,
    check_durable,
    check_start_delay,
    check_request_in_progress,
    check_run_is_open,
    check_forward_work,
    check_undo_is_allowed,
    check_undo_order,
    check_declarations,
];

/// Checks an attempt against each of [`INVARIANTS`].
pub(crate) async fn check_attempt(
    context: &Context,
    contract: &StepContract,
    phase: Phase,
    cx: &AttemptCx,
) -> Option<String> {
    let row = context.store.run(cx.run).await.ok().flatten()?;
    let check_all = |run: &Run| {
        let attempt = Attempt { context, run, row: &row, contract, phase, cx };
        INVARIANTS.iter().find_map(|check| check(&attempt))
    };
    match context.with_run(cx.run, check_all).await {
        Ok(violation) => violation,
        Err(error) => Some(format!("the journal cannot be read: {error}")),
    }
}

/// Only the worker that holds the run's lease sends a request.
fn check_fence(&Attempt { row, cx, .. }: &Attempt<'_>) -> Option<String> {
    let own = cx.fence.epoch;
    let current = row.fence;
    if own != current {
        return Some(format!("a worker acts after losing the run (its fence is {own}, the current one is {current})"));
    }
    None
}

/// A check or an undo waits for the end of the lease of a worker that died with the step's request in flight.
fn check_request_of_dead_worker(&Attempt { context, run, phase, cx, .. }: &Attempt<'_>) -> Option<String> {
    let killed = context.record().killed_at(context.now());
    if phase != Phase::Forward && killed.iter().any(|killed| killed.call == (run.id, cx.call)) {
        return Some("it could overtake the request of a dead worker whose lease has not ended".to_owned());
    }
    None
}

/// The journal records the step's intent and this attempt before the request is sent.
fn check_durable(&Attempt { run, phase, cx, .. }: &Attempt<'_>) -> Option<String> {
    let Some(step) = run.step(cx.call) else {
        return Some("the request is sent before its intent is durable".to_owned());
    };
    let attempts = step.attempts(phase);
    if !attempts.running || attempts.started != cx.attempt {
        return Some("the request is sent before this attempt is durable".to_owned());
    }
    None
}

/// A run with a start delay sends nothing until that delay has passed.
fn check_start_delay(&Attempt { context, run, cx, .. }: &Attempt<'_>) -> Option<String> {
    let until = run.delayed_until?;
    // After a restore, the recovery dates an intent back to the start of the lost period, which can precede the end of
    // the delay. The time of the request counts instead.
    let intended = if context.restores() > 0 { context.now() } else { run.step(cx.call)?.intended };
    if intended < until {
        return Some("the request is sent before the start delay has passed".to_owned());
    }
    None
}

/// The undo of a step in doubt waits while the service is still working on the step's request.
fn check_request_in_progress(&Attempt { context, run, phase, cx, .. }: &Attempt<'_>) -> Option<String> {
    let is_in_doubt = run.step(cx.call)?.doubt.is_some();
    if phase == Phase::Undo && is_in_doubt && context.record().faults.is_in_progress((run.id, cx.call)) {
        return Some("it could overtake the step's request, which is still in progress".to_owned());
    }
    None
}

/// A run that has ended sends nothing.
fn check_run_is_open(&Attempt { run, .. }: &Attempt<'_>) -> Option<String> {
    if run.ended().is_some() {
        return Some("the run has ended".to_owned());
    }
    None
}

/// No step is sent once the unwind has begun.
fn check_forward_work(&Attempt { run, phase, cx, .. }: &Attempt<'_>) -> Option<String> {
    if phase != Phase::Forward || run.phase == RunPhase::Forward {
        return None;
    }
    // A service answers that a charge is in progress, and the run is cancelled. The engine may repeat that request to
    // learn its outcome.
    if run.is_reported_in_progress(cx.call) {
        return None;
    }
    Some("forward work after the unwind began".to_owned())
}

/// An undo is sent only for a reversible effect that is still outstanding, and no unwind passes the pivot.
fn check_undo_is_allowed(&Attempt { run, contract, phase, cx, .. }: &Attempt<'_>) -> Option<String> {
    if phase != Phase::Undo {
        return None;
    }
    let step = run.step(cx.call)?;
    let violation = if step.consumed_by.is_some() {
        "its obligation was consumed"
    } else if step.undone.is_some() {
        "the effect is already undone"
    } else if contract.is_irreversible() {
        "it is irreversible"
    } else if run.past_pivot() && run.phase != RunPhase::Forward {
        "an unwind past the pivot"
    } else {
        return None;
    };
    Some(violation.to_owned())
}

/// An unwind undoes the latest effect first.
fn check_undo_order(&Attempt { context, run, phase, cx, .. }: &Attempt<'_>) -> Option<String> {
    if phase != Phase::Undo || !matches!(run.phase, RunPhase::Unwinding(_)) {
        return None;
    }
    let has_undo = |name: &str| context.contract_named(run, name).is_some_and(StepContract::is_compensable);
    let mut later_steps = run.unsettled_steps().skip_while(|(call, _)| *call != cx.call).skip(1);
    let (later, _) = later_steps.find(|(_, step)| has_undo(&step.step))?;
    Some(format!("call {later} came later and is not undone yet"))
}

/// The world has the effects that a step requires, and no irreversible effect that rules out an undo.
fn check_declarations(&Attempt { context, run, contract, phase, cx, .. }: &Attempt<'_>) -> Option<String> {
    match phase {
        Phase::Forward if cx.attempt == 1 => declarations::check_requirements(context, run, contract),
        Phase::Undo => declarations::check_undo_after_pivot(context, run, cx.call),
        Phase::Forward | Phase::Check => None,
    }
}
