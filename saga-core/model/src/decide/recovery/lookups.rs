//! A recovering run looks things up before it asks a person.
//!
//! The checks show how far the lost execution has come. For example, a run's first step puts a hold on a card, and its
//! check finds none. Then this order is new, or the lost execution has undone it. Either way, nothing is left that this
//! execution could fail to repeat, so it need not ask about its path.

use super::evidence::would_show_an_unwind;
use super::{Precondition, paths, reviews, undos, write};
use crate::contract::{Defaults, OnUnknown, StepContract};
use crate::decide::attempts::takeover::after_lost_request;
use crate::decide::{CRASH_LIMIT, Situation, start};
use crate::definition::NodeSet;
use crate::journal::{CatchUp, Look, Phase, RecoveryEvent, StepState};
use crate::recovery::Concern;
use crate::run::CallNumber;

/// Returns whether the engine's defaults call the checks that only save a review. Saved schedules of simulations count
/// each check, so earlier defaults do not.
fn is_enabled(at: &Situation<'_>) -> bool {
    at.retries.version() >= Defaults::V1
}

/// Returns whether the step's check may yet show if the lost execution has sent it.
pub(super) fn is_unfinished(at: &Situation<'_>, step: &StepState, contract: &StepContract) -> bool {
    let may_answer = match step.check.look {
        None => true,
        Some(Look::NotYet) => step.check.again.is_some(),
        Some(Look::NotApplied | Look::Pending | Look::CannotTell) => false,
    };
    let may_be_checked = contract.verification.is_some() && contract.unknown == OnUnknown::Resolve;
    let has_failed = step.check.last.is_some() || step.check.lost >= CRASH_LIMIT;
    is_enabled(at) && may_be_checked && may_answer && !has_failed
}

/// Asks a person about steps or sagas that the lost execution may have reached, unless the checks rule that out.
pub(super) fn ask_about<'a>(
    at: &Situation<'_>,
    state: &CatchUp,
    concern: Concern,
    steps: impl IntoIterator<Item = &'a str>,
) -> Precondition {
    let review = reviews::about(at, state, concern, steps);
    if review.is_ok() || lost_end(at, state).is_some() {
        return Ok(());
    }
    finish(at, state)?;
    review
}

/// Like [`ask_about`], for the effects at these nodes of the definition.
pub(super) fn ask_about_nodes(at: &Situation<'_>, state: &CatchUp, concern: Concern, nodes: NodeSet) -> Precondition {
    ask_about(at, state, concern, nodes.iter().filter_map(|node| at.definition.effect_at(node)))
}

/// Passes once no check is left that could show where the lost execution has stopped.
fn finish(at: &Situation<'_>, state: &CatchUp) -> Precondition {
    if !is_enabled(at) || !at.run.is_body_running() {
        return Ok(());
    }
    // A cancel is repeated just after the start of its order, for example, while the first step is being looked up.
    for (call, step) in at.run.open_steps() {
        if at.run.is_in_doubt_only_from_restore(call)
            && step.running().is_none()
            && let Some(contract) = at.definition.step(&step.step)
            && is_unfinished(at, step, contract)
        {
            let check = || at.not_before(step.check.again, || start(at, call, Phase::Check, step));
            let next = after_lost_request(at, call, check);
            // The check has waited too long at its breaker. The question about the path replaces that review.
            if !next.opens_review() {
                return Err(next);
            }
        }
    }
    undos::require_finished_checks(at, state)
}

/// Returns a step that the checks have ruled out, and past which the lost execution has therefore left no effect.
fn lost_end(at: &Situation<'_>, state: &CatchUp) -> Option<CallNumber> {
    // A check no longer finds a reservation because the lost execution has confirmed it, for example. The check of that
    // later step then shows that the lost execution went on.
    let last_found = state.found.last();
    let mut candidates = state.absent.iter().filter(|call| Some(*call) > last_found);
    candidates.find(|call| paths::ends_at(at, state, **call)).copied()
}

/// Has a child tell its parent that the lost execution cannot have had the other outcome, if the checks show that.
///
/// For example, a parent refunds each parcel whose child fails. If the child has found its label, the lost execution has
/// not failed, and the parent need not ask about a refund.
pub(crate) fn vouch_for_outcome(at: &Situation<'_>, state: &CatchUp, completes: bool) -> Precondition {
    if at.run.parent.is_none() || state.has_vouched {
        return Ok(());
    }
    let is_other_outcome_ruled_out = if completes {
        undos::is_unwind_ruled_out(at, state) || state.found.iter().any(|call| would_show_an_unwind(at, *call))
    } else {
        at.run.was_unwinding_at(state.lost.since)
            || lost_end(at, state).is_some_and(|call| paths::is_needed_to_complete(at, call))
    };
    if is_other_outcome_ruled_out {
        return Err(write(RecoveryEvent::SameOutcome { completes }));
    }
    Ok(())
}
