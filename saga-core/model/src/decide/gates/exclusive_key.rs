//! In a saga with `exclusive`, no call and no attempt starts unless the run holds its `exclusive` key.
//!
//! Events need no such key. For example, a run that is still queued for it can be cancelled.

use super::role::Role;
use crate::contract::Class;
use crate::decide::inputs::permits;
use crate::decide::{Blocker, Next, Situation};
use crate::exchange::Code;
use crate::journal::{Reason, RunPhase};
use crate::run::RunId;

pub(super) fn apply(at: &Situation<'_>, next: Next) -> Next {
    if !at.permits.lacks_key || !needs_exclusive_key(at, &next) {
        return next;
    }
    match at.permits.endless_holder {
        Some(holder) => review_endless_wait(at, holder),
        None => permits::blocked(at, Blocker::Key, None),
    }
}

fn needs_exclusive_key(at: &Situation<'_>, next: &Next) -> bool {
    match next {
        Next::Write(entries) => entries.iter().any(|entry| starts_work(Role::of(entry))),
        // A new run may be queued for a long time, so its body is not built yet.
        Next::Poll => at.run.calls.is_empty(),
        // The run would otherwise take a permit of a limit, and keep it from others while it is queued.
        Next::Blocked { .. } => true,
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

/// This run has made calls, and an endless saga holds its `exclusive` key from turn to turn. Without a review, the
/// run's effects would be left half done for ever, and nobody would know.
fn review_endless_wait(at: &Situation<'_>, holder: RunId) -> Next {
    let reason = if at.run.phase == RunPhase::Forward { Reason::ForwardExhausted } else { Reason::UndoFailed };
    let message = format!(
        "the run needs its `exclusive` key, which the endless saga of run {holder} holds across turns: end that saga, \
         then retry"
    );
    at.review(None, reason, Code::KeyHeld.report(Class::Transient, message))
}
