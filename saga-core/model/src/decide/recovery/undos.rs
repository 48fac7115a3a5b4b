//! Rules out the undos that the lost execution may have sent.
//!
//! Repeating a step proves nothing about them: a service answers with its stored response even after an undo.

use super::reviews;
use crate::contract::{KeyMemory, QuietPeriod, StepContract};
use crate::decide::key_expiry::is_forgotten;
use crate::decide::retries::allows_retry;
use crate::decide::{CRASH_LIMIT, Next, Situation, start};
use crate::journal::{CatchUp, Phase, RetryCause, StepState};
use crate::recovery::Concern;
use crate::run::CallNumber;

/// Returns the effects that the run relies on, and that may be gone.
fn unconfirmed<'a>(
    at: &Situation<'a>,
    state: &CatchUp,
) -> impl Iterator<Item = (CallNumber, &'a StepState, &'static StepContract)> {
    let may_be_undone = !state.has_pivot || at.definition.undoes_in_body() && has_new_pivot(at);
    at.run.unsettled_steps().take_while(move |_| may_be_undone).filter_map(|(call, step)| {
        // A child that has recovered has confirmed its own effects.
        let has_recovered = call.0 as usize >= state.unguarded_calls || state.children.contains_key(&call);
        let is_safe = step.child.is_some() && has_recovered;
        let is_open = !is_safe && !state.confirmed.contains(&call) && at.run.stands(call);
        Some((
            call,
            step,
            at.definition.step(&step.step).filter(|contract| is_open && at.definition.has_remote_undo(contract))?,
        ))
    })
}

/// Returns whether the run has passed its pivot only after the loss.
fn has_new_pivot(at: &Situation<'_>) -> bool {
    at.run.results_since_loss().iter().any(|call| at.run.step(*call).is_some_and(|step| step.pivot))
}

/// Returns the next check of an effect that may be gone.
pub(super) fn next_check(at: &Situation<'_>, state: &CatchUp) -> Option<Next> {
    unconfirmed(at, state).filter(|(.., contract)| contract.detects_undo()).find_map(|(call, step, contract)| {
        let check = &step.check;
        if check.running {
            return Some(Next::Suspend { until: None });
        }
        let may_retry = || allows_retry(at.run, at.retries.policy(contract, Phase::Check), call, Phase::Check);
        let is_due = match check.urge {
            RetryCause::Repeat => check.lost < CRASH_LIMIT,
            _ => check.look.is_none() && check.last.is_none() || check.again.is_some() && may_retry(),
        };
        // A lost undo may still be in progress, and a lookup may not show a new effect yet.
        let period = QuietPeriod::of(contract);
        let visible = at.run.last_retry(call).map(|sent| sent.plus(period.settle));
        let earliest = check.again.max(visible).max(Some(state.lost.until.plus(period.length())));
        // After the breaker's `max_wait`, a person confirms the effect in place of the check.
        let is_replaced = state.has_dismissed(Concern::Undo) && at.permits.open_breaker(&step.step).is_some();
        let next = (is_due && !is_replaced).then(|| at.not_before(earliest, || start(at, call, Phase::Check, step)));
        next.filter(|next| !next.opens_review())
    })
}

/// Returns a check or a review, unless all effects that the run relies on are known to exist.
pub(super) fn confirm(at: &Situation<'_>, state: &CatchUp) -> Option<Next> {
    let steps = || unconfirmed(at, state).map(|(_, step, _)| step);
    // An unwind starts the `after_undo` saga even if it has nothing to undo. Only an effect from before the loss
    // rules that out.
    let shared = &at.run.settled_calls()[..state.shared_results];
    let has_witness = || state.has_pivot || shared.iter().any(|call| state.confirmed.contains(call));
    let after_undo = at.definition.after_undo().filter(|_| !has_witness());
    next_check(at, state)
        .or_else(|| {
            reviews::about(
                at,
                state,
                Concern::Missing,
                steps().filter(|step| step.is_missing()).map(|step| &*step.step),
            )
        })
        .or_else(|| reviews::about(at, state, Concern::Undo, steps().map(|step| &*step.step).chain(after_undo)))
}

/// Returns a review if the service may have forgotten the key of a lost undo, or may take a needed undo for that one.
pub(super) fn check_key(at: &Situation<'_>, state: &CatchUp, call: CallNumber, step: &StepState) -> Option<Next> {
    let contract = at.definition.step(&step.step)?;
    let is_unsafe = match KeyMemory::of(contract) {
        Some(memory) => is_forgotten(at.run, memory, state.lost.since, at.now),
        None => !contract.may_be_sent_again() && state.doubted.contains_key(&call) && !at.run.is_only_doubted(call),
    };
    (is_unsafe && !state.dismissed.contains(&(Concern::UndoKey, Some(call))))
        .then(|| reviews::open(at, state.lost, Concern::UndoKey, Some(call), &[&step.step]))
}
