//! Timers are on time, whatever other branches of their run do.

use super::commit::{AfterCommit, TOLERANCE, latest};
use super::exclusive;
use crate::context::Context;
use crate::record::Generation;
use crate::runs::{RunSnapshot, Runs};
use saga_model::journal::{CallState, Entry};
use saga_model::run::{CallNumber, Timestamp};

/// A wait begins, a timer fires and a step without a limit is sent as soon as each is due.
pub(super) fn check_delay(&AfterCommit { context, run, commit, .. }: &AfterCommit<'_>) -> Option<String> {
    let has_exclusive_key = context.declarations(run)?.exclusive.is_some();
    let record = context.record();
    // The run may have waited for its exclusive key: before its first call, or after a deploy has added one.
    let may_have_queued = has_exclusive_key && record.active.get(&run.id) != Some(&Generation::New);
    if record.may_delay_runs() || may_have_queued {
        return None;
    }
    let ready = latest(commit.previous?, [run.delayed_until, record.delays_allowed_until]);
    for &(kind, call) in &commit.entries {
        if let Some(call) = call
            && commit.was_ready_for(kind, call)
            && let Some((action, due)) = action_and_due_time(context, run, kind, call, ready)
        {
            let delay = context.now().since(due);
            if delay > TOLERANCE {
                return Some(format!("call {call} of `{}` is delayed: {action} {delay:?} late", run.saga));
            }
        }
    }
    None
}

/// Describes what an entry of this kind does, and returns when it was due. The run could continue from `ready` on.
fn action_and_due_time(
    context: &Context,
    run: &RunSnapshot,
    kind: &str,
    call: CallNumber,
    ready: Timestamp,
) -> Option<(String, Timestamp)> {
    // Under an exclusive key, a step waits until the run's earlier requests can no longer arrive. A wait that begins in
    // the same write is held up with it.
    let may_begin = || latest(ready, [exclusive::waits_until(context, run)]);
    match (kind, run.calls.get(call.0 as usize)?) {
        ("wait_started" | "wait_started_until", _) => Some(("the wait begins".to_owned(), may_begin())),
        ("wait_elapsed", CallState::Wait(wait)) => Some(("the timer fires".to_owned(), ready.max(wait.until?))),
        ("step_intended", CallState::Step(step)) if context.limit_of(run, &step.step).is_none() => {
            Some((format!("`{}` begins", step.step), may_begin()))
        }
        _ => None,
    }
}

/// An answer that arrives after a timer has expired does not win against that timer.
pub(super) async fn check_late_answers(context: &Context, runs: &Runs) -> Option<String> {
    let late = std::mem::take(&mut context.record().late_answers);
    for (id, length) in late {
        let since_expiry = context.entries(id, length).await;
        let run = runs.by_id(id)?;
        let is_received = since_expiry.iter().any(|entry| matches!(entry, Entry::SignalReceived { .. }));
        // A run that is cancelled meanwhile ends without firing its timer.
        if is_received && has_timer_lost(run, &since_expiry) && run.cause.is_none() {
            return Some(format!("a late answer won against the expired timer of `{}`", run.saga));
        }
    }
    None
}

/// Whether a race was decided, or the run ended, before any timer fired. A rewind withdraws the timer instead.
fn has_timer_lost(run: &RunSnapshot, since_expiry: &[Entry]) -> bool {
    for entry in since_expiry {
        match entry {
            Entry::BranchesLost { .. } => return true,
            Entry::WaitElapsed { .. } | Entry::WentBack { .. } => return false,
            _ => {}
        }
    }
    !run.is_open()
}
