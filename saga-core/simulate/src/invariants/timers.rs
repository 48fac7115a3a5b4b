//! Timers start and fire on time, whatever other branches do. The same holds for sending a step that has no rate or
//! concurrency limit. An answer that arrives after a timer has expired never wins against that timer.

use super::commit::{Commit, TOLERANCE};
use super::exclusive;
use crate::context::Context;
use crate::record::Generation;
use crate::runs::{RunSnapshot, Runs};
use saga_model::journal::{CallState, Entry};

pub(super) fn check(context: &Context, run: &RunSnapshot, commit: &Commit) -> Option<String> {
    let (record, now) = (context.record(), context.now());
    let may_wait_for_key =
        context.declarations(run)?.exclusive.is_some() && record.active.get(&run.id) != Some(&Generation::New);
    if record.may_delay_runs() || may_wait_for_key {
        return None;
    }
    let ready = [Some(commit.previous?), run.delayed_until, record.excused_until].into_iter().flatten().max()?;
    // A wait is held up with the step that begins in the same write.
    let may_begin = || exclusive::waits_until(context, run).map_or(ready, |until| until.max(ready));
    commit.entries.iter().find_map(|&(kind, call)| {
        let call = call.filter(|call| commit.was_ready_for(kind, *call))?;
        let (action, due) = match (kind, run.calls.get(call.0 as usize)?) {
            ("wait_started" | "wait_started_until", _) => ("the wait begins".to_owned(), may_begin()),
            ("wait_elapsed", CallState::Wait(wait)) => ("the timer fires".to_owned(), ready.max(wait.until?)),
            ("step_intended", CallState::Step(step)) if context.limit_of(run, &step.step).is_none() => {
                (format!("`{}` begins", step.step), may_begin())
            }
            _ => return None,
        };
        let delay = now.since(due);
        (delay > TOLERANCE).then(|| format!("call {call} of `{}` is delayed: {action} {delay:?} late", run.saga))
    })
}

pub(super) async fn check_late_answers(context: &Context, runs: &Runs) -> Option<String> {
    let late = std::mem::take(&mut context.record().late_answers);
    for (id, length) in late {
        let entries = context.entries(id, length).await;
        let first = entries.iter().find(|entry| {
            matches!(entry, Entry::WaitElapsed { .. } | Entry::BranchesLost { .. } | Entry::WentBack { .. })
        });
        let is_received = entries.iter().any(|entry| matches!(entry, Entry::SignalReceived { .. }));
        let run = runs.by_id(id)?;
        let is_overtaken = matches!(first, Some(Entry::BranchesLost { .. })) || first.is_none() && !run.is_open();
        if is_received && is_overtaken && run.cause.is_none() {
            return Some(format!("a late answer won against the expired timer of `{}`", run.saga));
        }
    }
    None
}
