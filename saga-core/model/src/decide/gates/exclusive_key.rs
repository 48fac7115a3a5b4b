//! In a saga with `exclusive`, no call and no attempt starts unless the run holds its `exclusive` key.
//!
//! Events need no such key. For example, a run that is still queued for it can be cancelled.

use super::role::Role;
use crate::contract::Class;
use crate::decide::inputs::permits;
use crate::decide::{Blocker, KeyStall, KeyWait, Next, Situation, long_waits};
use crate::exchange::Code;
use crate::journal::{Reason, Run, RunPhase};
use crate::run::Timestamp;

pub(super) fn apply(at: &Situation<'_>, next: Next) -> Next {
    if !at.permits.lacks_key || !needs_exclusive_key(at, &next) {
        return next;
    }
    match at.permits.key_stall {
        Some(stall) => review(at, stall),
        None => permits::blocked(at, Blocker::Key, None),
    }
}

fn needs_exclusive_key(at: &Situation<'_>, next: &Next) -> bool {
    match next {
        Next::Write(entries) => entries.iter().any(|entry| starts_work(Role::of(entry))),
        // A new run may be queued for a long time, so its body is not built yet.
        Next::Poll => at.run.calls.is_empty(),
        // The run would otherwise take a permit of a limit, and keep it from others while it is queued.
        Next::Blocked { on: Blocker::Limits(_), .. } => true,
        Next::Blocked { on: Blocker::Key | Blocker::Claims(_) | Blocker::Holder(_) | Blocker::OwnRetry, .. } => false,
        Next::Answer(..) | Next::Suspend { .. } | Next::Diverged(_) | Next::Unreadable(_) | Next::Ended => false,
    }
}

fn starts_work(role: Role<'_>) -> bool {
    match role {
        Role::CallsStep { .. }
        | Role::CallsBuiltIn
        | Role::WithdrawsCalls
        | Role::StartsAttempt { .. }
        | Role::StartsNextTurn { .. } => true,
        Role::StartsDetachedRun { is_call, .. } => is_call,
        // A child's undos are part of the work that its parent's `exclusive` key protects.
        Role::RecallsChild => true,
        // The rewind itself has no effect. Each of its undos is an attempt.
        Role::Rewinds => false,
        Role::TimesOut
        | Role::DeliversSignal { .. }
        | Role::EntersOutput { .. }
        | Role::StartsUnwind(_)
        | Role::Holds
        | Role::Ends(_)
        | Role::Records => false,
    }
}

/// Returns the time from which a wait for the key needs a review.
pub fn key_review_time(run: &Run, stall: &KeyStall) -> Timestamp {
    // A wait counts from the run's last entry, so a `retry` starts it anew. One in review has lasted long enough.
    let waits_since = if run.open_review().is_some() { run.started } else { run.updated };
    // A deploy adds `exclusive` while an order is half done, and a subscription has its key. Waiting cannot help.
    if stall.is_endless && !run.calls.is_empty() {
        return waits_since;
    }
    long_waits::review_time(waits_since, stall.held_since.unwrap_or(waits_since))
}

fn review(at: &Situation<'_>, stall: &KeyStall) -> Next {
    let reason = if at.run.phase == RunPhase::Forward { Reason::ForwardExhausted } else { Reason::UndoFailed };
    let message = if !stall.cycle.is_empty() {
        describe_deadlock(stall)
    } else if stall.is_endless {
        format!("{} across the turns of an endless saga", describe(&stall.wait))
    } else {
        describe(&stall.wait)
    };
    at.review(None, reason, Code::KeyHeld.report(Class::Transient, message))
}

fn describe_deadlock(stall: &KeyStall) -> String {
    let waits = [&stall.wait].into_iter().chain(&stall.cycle);
    let following = stall.cycle.iter().chain([&stall.wait]);
    let mut links = Vec::new();
    for (wait, next) in waits.zip(following) {
        links.push(format!("{} until run {} has finished", describe(wait), next.run));
    }
    format!("deadlock: {}. Compensate only one waiting run: the others then continue by themselves", links.join("; "))
}

fn describe(KeyWait { run, name, digest, holder }: &KeyWait) -> String {
    format!("run {run} waits for the key `{name}` {digest:.8}, which run {holder} holds")
}
