//! Under an `exclusive` key, a run does not move on while one of its requests may still arrive.
//!
//! For example, "set the plan to gold" times out, and its retry succeeds. If the run ended now, the next holder of the
//! `exclusive` key could set the plan to silver, and the first request could then overwrite that.

use super::role::Role;
use crate::decide::{Next, Situation};
use crate::journal::End;

pub(super) fn apply(at: &Situation<'_>, next: Next) -> Next {
    if !at.permits.is_exclusive {
        return next;
    }
    let Next::Write(entries) = &next else { return next };
    if !entries.iter().any(|entry| moves_on(at, Role::of(entry))) {
        return next;
    }
    let Some(mut wake_at) = at.run.last_late_arrival(at.definition) else { return next };
    // Another branch may have a timer that is due earlier.
    for (_, wait) in at.run.open_waits() {
        if let Some(timer) = wait.until
            && timer > at.now
        {
            wake_at = wake_at.min(timer);
        }
    }
    at.not_before(Some(wake_at), || next)
}

/// Returns whether the entry lets work follow that a late request could overwrite.
fn moves_on(at: &Situation<'_>, role: Role<'_>) -> bool {
    match role {
        Role::CallsStep { .. } => {
            // A step races against a timeout, for example. Holding the step back would keep that wait from ending.
            let races_against_a_wait = at.definition.has_races() && at.run.open_waits().next().is_some();
            !races_against_a_wait
        }
        Role::StartsNextTurn { .. } | Role::Holds => true,
        // A child that its parent has held has already waited, before it reported.
        Role::Ends(End::Completed { .. }) => at.run.held.is_none(),
        // A person has taken over the run's effects.
        Role::Ends(End::Abandoned { .. }) => false,
        Role::Ends(End::Refused { .. } | End::Cancelled) => true,
        // An undo waits for its own step's requests, with or without `exclusive`.
        Role::StartsAttempt { .. }
        | Role::CallsBuiltIn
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
