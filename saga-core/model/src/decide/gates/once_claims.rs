//! A run takes and releases its `once` claims before it waits or ends.
//!
//! For example, a payment is declined, and the run ends. It first releases its claim on the invoice, so that the next
//! run finds no register. The driver does that when it gets [`Blocker::Claims`], and then decides again.

use super::role::Role;
use crate::decide::attempts::once;
use crate::decide::{Blocker, Next, Situation};
use crate::run::CallNumber;

/// The most claims in one [`Blocker::Claims`]. The driver does not poll its attempts while it handles them.
const BATCH: usize = 64;

pub(super) fn apply(at: &Situation<'_>, next: Next) -> Next {
    let until = match &next {
        Next::Suspend { until } | Next::Blocked { until, .. } => *until,
        Next::Write(entries) if entries.iter().any(|entry| ends_run(Role::of(entry))) => None,
        Next::Write(_) | Next::Poll | Next::Answer(..) | Next::Diverged(_) | Next::Unreadable(_) | Next::Ended => {
            return next;
        }
    };
    let calls: Vec<CallNumber> = at.run.pending_claims().filter(|call| is_due(at, *call)).take(BATCH).collect();
    if calls.is_empty() { next } else { Next::Blocked { on: Blocker::Claims(calls), until } }
}

/// Returns whether the driver should update the register of this call's claim now.
fn is_due(at: &Situation<'_>, call: CallNumber) -> bool {
    let run = at.run;
    let waits_to_be_sent = run.missing_claim(call).is_some();
    if !waits_to_be_sent {
        // The call has to release its claim, or was sent before its step declared `once`.
        return true;
    }
    // A claim that the call cannot use yet would only hold up other runs.
    let is_stopped = run.open_review().is_some() || run.paused().is_some();
    run.goes_forward(call) && !is_stopped && once::next_look_at_holder(at, call).is_none()
}

fn ends_run(role: Role<'_>) -> bool {
    match role {
        Role::Ends(_) | Role::StartsNextTurn { .. } => true,
        // A child that is held waits next, and settles its claims then.
        Role::Holds
        | Role::CallsStep { .. }
        | Role::CallsBuiltIn
        | Role::StartsAttempt { .. }
        | Role::StartsDetachedRun { .. }
        | Role::RecallsChild
        | Role::WithdrawsCalls
        | Role::Rewinds
        | Role::TimesOut
        | Role::DeliversSignal { .. }
        | Role::EntersOutput { .. }
        | Role::StartsUnwind(_)
        | Role::Records => false,
    }
}
