//! Rules out the undos that the lost execution may have sent.
//!
//! For example, the journal has a reserved seat, but the lost execution was cancelled and has released it. Repeating
//! the step would prove nothing, because a service answers with its stored response even after an undo. The run
//! therefore calls the step's check, or else asks a person.

use super::evidence::would_show_an_unwind;
use super::{Precondition, reviews};
use crate::contract::{KeyMemory, QuietPeriod, StepContract};
use crate::decide::attempts::key_expiry::is_forgotten;
use crate::decide::inputs::retries::allows_retry;
use crate::decide::{CRASH_LIMIT, Next, Situation, start};
use crate::definition::Definition;
use crate::journal::{CatchUp, Phase, RetryCause, StepState};
use crate::recovery::Concern;
use crate::run::CallNumber;

/// An effect that the run relies on, and that the lost execution may have undone.
struct Unconfirmed<'a> {
    call: CallNumber,
    step: &'a StepState,
    contract: &'static StepContract,
}

/// Passes if all effects that the run relies on are known to exist.
pub(crate) fn require_standing_effects(at: &Situation<'_>, state: &CatchUp) -> Precondition {
    require_finished_checks(at, state)?;

    let missing = unconfirmed(at, state).filter(|effect| effect.step.is_missing());
    reviews::about(at, state, Concern::Missing, missing.map(|effect| &*effect.step.step))?;

    let mut in_question: Vec<&str> = unconfirmed(at, state).map(|effect| &*effect.step.step).collect();
    // An unwind starts the `after_undo` saga, such as an apology by email, even if it has nothing to undo.
    if let Some(after_undo) = at.definition.after_undo()
        && at.definition.child(after_undo).is_none_or(Definition::has_remote_effect)
        && !is_unwind_ruled_out(at, state)
    {
        in_question.push(after_undo);
    }
    reviews::about(at, state, Concern::Undo, in_question)
}

/// Passes once no check is left that could confirm an effect.
pub(crate) fn require_finished_checks(at: &Situation<'_>, state: &CatchUp) -> Precondition {
    for effect in unconfirmed(at, state) {
        if effect.contract.detects_undo()
            && let Some(next) = next_check(at, state, &effect)
        {
            return Err(next);
        }
    }
    Ok(())
}

/// Passes if it is safe to send this undo although the lost execution may have sent it too.
pub(crate) fn require_safe_undo_key(
    at: &Situation<'_>,
    state: &CatchUp,
    call: CallNumber,
    step: &StepState,
) -> Precondition {
    let Some(contract) = at.definition.step(&step.step) else { return Ok(()) };
    let is_unsafe = match KeyMemory::of(contract) {
        // The service may have forgotten the key of a lost refund, and would refund again.
        Some(memory) => is_forgotten(at.run, memory, state.lost.since, at.now),
        // The lost execution has undone its effect, and this one has created another. The service could take the undo
        // of that for a repetition of the first, and ignore it.
        None => {
            let was_sent_after_the_loss =
                state.doubted.contains_key(&call) && !at.run.is_in_doubt_only_from_restore(call);
            !contract.may_be_sent_again() && was_sent_after_the_loss
        }
    };
    let is_dismissed = state.dismissed.contains(&(Concern::UndoKey, Some(call)));
    if is_unsafe && !is_dismissed {
        return Err(reviews::open(at, state.lost, Concern::UndoKey, Some(call), &[&step.step]));
    }
    Ok(())
}

fn unconfirmed<'a>(at: &Situation<'a>, state: &CatchUp) -> impl Iterator<Item = Unconfirmed<'a>> {
    let mut effects = Vec::new();
    if !may_have_undone_anything(at, state) {
        return effects.into_iter();
    }
    for (call, step) in at.run.unsettled_steps() {
        let Some(contract) = at.definition.step(&step.step) else { continue };
        // A child that was started during this recovery, or has caught up, has confirmed its own effects.
        let is_recovered_child =
            step.child.is_some() && (call.0 as usize >= state.unguarded_calls || state.children.contains_key(&call));
        let is_confirmed = is_recovered_child || state.confirmed.contains(&call);
        // An undo in the store's own database was lost together with the journal.
        if !is_confirmed && at.run.stands(call) && at.definition.has_remote_undo(contract) {
            effects.push(Unconfirmed { call, step, contract });
        }
    }
    effects.into_iter()
}

/// No run unwinds after its pivot. But the body may have called `undo` on its way to a pivot in the lost period.
fn may_have_undone_anything(at: &Situation<'_>, state: &CatchUp) -> bool {
    if !state.has_pivot {
        return true;
    }
    let is_pivot = |call: &CallNumber| at.run.step(*call).is_some_and(|step| step.pivot);
    at.definition.undoes_in_body() && at.run.results_since_loss().iter().any(is_pivot)
}

/// An unwind would have removed every effect from before the loss, so one that still exists rules it out.
pub(super) fn is_unwind_ruled_out(at: &Situation<'_>, state: &CatchUp) -> bool {
    let before_the_loss = &at.run.settled_calls()[..state.shared_results];
    let has_survived = |call: &CallNumber| state.confirmed.contains(call) && would_show_an_unwind(at, *call);
    state.has_pivot || before_the_loss.iter().any(has_survived)
}

/// Returns the next action for the check of this effect, or `None` if that check has nothing more to offer.
fn next_check(at: &Situation<'_>, state: &CatchUp, effect: &Unconfirmed<'_>) -> Option<Next> {
    let Unconfirmed { call, step, contract } = *effect;
    if step.check.running {
        return Some(Next::Suspend { until: None });
    }
    // The service is down, and a person has confirmed the effects after the breaker's `max_wait`.
    let is_replaced_by_a_person = state.has_dismissed(Concern::Undo) && at.permits.open_breaker(&step.step).is_some();
    if !has_attempt_left(at, effect) || is_replaced_by_a_person {
        return None;
    }
    let period = QuietPeriod::of(contract);
    let lost_undo_is_over = state.lost.until.plus(period.length());
    let latest_retry_is_visible = at.run.last_retry(call).map(|sent| sent.plus(period.settle));
    let earliest = step.check.again.max(latest_retry_is_visible).max(Some(lost_undo_is_over));
    let next = at.not_before(earliest, || start(at, call, Phase::Check, step));
    // The check has waited too long at its breaker. One review of all unconfirmed effects follows instead.
    if next.opens_review() { None } else { Some(next) }
}

fn has_attempt_left(at: &Situation<'_>, effect: &Unconfirmed<'_>) -> bool {
    let check = &effect.step.check;
    if check.urge == RetryCause::Repeat {
        return check.lost < CRASH_LIMIT;
    }
    let is_first = check.look.is_none() && check.last.is_none();
    let policy = at.retries.policy(effect.contract, Phase::Check);
    is_first || (check.again.is_some() && allows_retry(at.run, policy, effect.call, Phase::Check))
}
