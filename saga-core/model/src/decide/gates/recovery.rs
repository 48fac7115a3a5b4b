//! After a restore, a run first rules out what it may have done in the lost period.
//!
//! This file says which preconditions each kind of progress has. `decide::recovery` explains them, and its terms.

use super::role::Role;
use crate::decide::inputs::lost_inputs::starts_in_doubt;
use crate::decide::recovery::{Precondition, claims, divergence, lookups, repeats, server_change, undos};
use crate::decide::{Blocker, Next, Situation};
use crate::journal::{CatchUp, Cause, End, Phase, RunPhase};
use crate::run::CallNumber;

pub(super) fn apply(at: &Situation<'_>, next: Next) -> Next {
    match preconditions(at, &next) {
        Ok(()) => next,
        Err(first) => first,
    }
}

fn preconditions(at: &Situation<'_>, next: &Next) -> Precondition {
    if let Next::Write(entries) = next {
        // The other entries of a decision only add details to its first one.
        let Some(role) = entries.first().map(Role::of) else { return Ok(()) };
        if let Some(state) = at.run.active_recovery() {
            before_entry(at, state, role)?;
        }
        if let Role::StartsAttempt { call, phase: Phase::Forward } = role {
            server_change::before_attempt(at, call)?;
            claims::before_attempt(at, call)?;
        }
        return Ok(());
    }
    let Some(state) = at.run.active_recovery() else { return Ok(()) };
    if !at.run.is_body_running() {
        return Ok(());
    }
    match next {
        // A call waits for a permit, and will then wait for the checks. They may need the same permit, so they go first.
        Next::Blocked { on: Blocker::Limits(_), .. } => undos::require_finished_checks(at, state),
        Next::Suspend { .. } => divergence::before_wait(at, state),
        Next::Blocked { .. }
        | Next::Write(_)
        | Next::Poll
        | Next::Answer(..)
        | Next::Diverged(_)
        | Next::Unreadable(_)
        | Next::Ended => Ok(()),
    }
}

fn before_entry(at: &Situation<'_>, state: &CatchUp, role: Role<'_>) -> Precondition {
    match role {
        Role::StartsAttempt { call, phase: Phase::Undo } => before_undo(at, state, call),
        Role::Ends(End::Refused { .. } | End::Cancelled) if at.run.held.is_none() => {
            lookups::vouch_for_outcome(at, state, false)
        }
        // All other rules are about the choices of the body.
        _ if !at.run.is_body_running() => Ok(()),

        Role::StartsAttempt { call, phase: Phase::Forward } => {
            if at.run.is_in_doubt_only_from_restore(call) {
                divergence::require_same_path(at, state)?;
            }
            // An effect that no unwind can remove must not follow effects that the lost execution has already undone.
            if at.run.step(call).is_some_and(|step| has_lasting_effect(at, &step.step)) {
                undos::require_standing_effects(at, state)?;
            }
            Ok(())
        }
        Role::CallsStep { values, .. } => {
            // The answer of a check may save the review, so a step that has one is held back only before it is sent.
            let has_check = at.definition.step(values.step).is_some_and(|contract| contract.verification.is_some());
            if !(has_check && starts_in_doubt(at, values.step)) {
                divergence::require_same_path(at, state)?;
            }
            divergence::require_same_inputs(at, state, at.definition.child(values.step), values.inputs)?;
            // Such a step is looked up first. If it is found, the lost execution cannot have unwound.
            let is_looked_up_first = at.definition.step(values.step).is_some_and(repeats::rules_out_an_unwind);
            if has_lasting_effect(at, values.step) && !is_looked_up_first {
                undos::require_standing_effects(at, state)?;
            }
            Ok(())
        }
        Role::StartsDetachedRun { saga, inputs, .. } => {
            divergence::require_same_path(at, state)?;
            divergence::require_same_inputs(at, state, at.definition.child(saga), inputs)?;
            undos::require_standing_effects(at, state)
        }
        Role::StartsNextTurn { inputs } => {
            divergence::require_same_path(at, state)?;
            divergence::require_same_inputs(at, state, Some(at.definition), inputs)?;
            undos::require_standing_effects(at, state)
        }
        Role::Holds | Role::Ends(End::Completed { .. }) => {
            divergence::require_same_path(at, state)?;
            divergence::require_nothing_skipped(at, state)?;
            undos::require_standing_effects(at, state)?;
            lookups::vouch_for_outcome(at, state, true)
        }

        // An unwind undoes only what the journal has, so the lost execution must not have gone further.
        Role::StartsUnwind(Cause::Refused { .. }) => {
            divergence::require_same_path(at, state)?;
            divergence::require_nothing_skipped(at, state)
        }
        Role::StartsUnwind(Cause::Cancelled { .. } | Cause::DeadlineExceeded | Cause::Decided { .. }) => {
            divergence::require_same_path(at, state)?;
            divergence::before_stop(at, state)
        }
        Role::TimesOut => divergence::before_timeout(at, state),
        // Another branch may have won the race in the lost execution.
        Role::WithdrawsCalls if at.definition.has_branches() => divergence::require_nothing_ahead(at, state),

        // Any other new call shows that the body has chosen its path.
        Role::WithdrawsCalls | Role::CallsBuiltIn | Role::Rewinds => divergence::require_same_path(at, state),

        Role::StartsAttempt { phase: Phase::Check, .. }
        | Role::RecallsChild
        | Role::DeliversSignal { .. }
        | Role::EntersOutput { .. }
        | Role::Ends(End::Refused { .. } | End::Cancelled | End::Abandoned { .. })
        | Role::Records => Ok(()),
    }
}

fn before_undo(at: &Situation<'_>, state: &CatchUp, call: CallNumber) -> Precondition {
    let Some(step) = at.run.step(call) else { return Ok(()) };
    // In an unwind, the path was checked when the unwind started.
    if at.run.phase == RunPhase::Forward {
        if step.output().is_some() {
            divergence::require_nothing_skipped(at, state)?;
        } else {
            divergence::require_same_failure(at, state, call, step)?;
        }
    }
    undos::require_safe_undo_key(at, state, call, step)
}

fn has_lasting_effect(at: &Situation<'_>, step: &str) -> bool {
    at.definition.step(step).is_some_and(|contract| at.definition.has_lasting_effect(contract))
}
