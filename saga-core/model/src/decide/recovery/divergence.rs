//! Opens a review if the lost execution may have gone another way, and left effects that this one would not repeat.
//!
//! For example, a fraud check answers "risky" now, but may have answered "fine" in the lost period. This execution
//! declines the order, and would never learn that the lost one has shipped it. [`paths`] finds such effects in the
//! saga's definition. A rule here passes if there are none, or if a person has dismissed the concern.

use super::{Precondition, lookups, paths, reviews, signals};
use crate::decide::Situation;
use crate::decide::calls::children;
use crate::decide::inputs::lost_inputs;
use crate::definition::Definition;
use crate::journal::{CatchUp, StepState, WaitKind};
use crate::payload::Payload;
use crate::recovery::Concern;
use crate::run::CallNumber;

/// The body has got results since the loss. Other results could have led it to other effects.
pub(crate) fn require_same_path(at: &Situation<'_>, state: &CatchUp) -> Precondition {
    lookups::ask_about_nodes(at, state, Concern::Path, paths::on_other_paths(at, state))
}

/// The body has passed an `if` without entering it, for example. With other values, it could have had an effect there.
pub(crate) fn require_nothing_skipped(at: &Situation<'_>, state: &CatchUp) -> Precondition {
    lookups::ask_about_nodes(at, state, Concern::Path, paths::skipped(at, state))
}

/// The run gives up some of its next calls, which the lost execution may have made.
pub(crate) fn require_nothing_ahead(at: &Situation<'_>, state: &CatchUp) -> Precondition {
    lookups::ask_about_nodes(at, state, Concern::Path, paths::ahead(at, state))
}

/// The run gives up a step in doubt. In the lost execution, that step may have succeeded and led to more effects.
pub(crate) fn require_same_failure(
    at: &Situation<'_>,
    state: &CatchUp,
    call: CallNumber,
    step: &StepState,
) -> Precondition {
    lookups::ask_about_nodes(at, state, Concern::Path, paths::after_success(at, call, step))
}

/// The run starts another one, of `saga`. The new run recovers by itself, but assumes that its lost execution had the
/// same inputs and started no earlier. Passes if `saga` is `None`, because the call is a plain step.
pub(crate) fn require_same_inputs(
    at: &Situation<'_>,
    state: &CatchUp,
    saga: Option<&Definition>,
    inputs: &Payload,
) -> Precondition {
    let Some(saga) = saga else { return Ok(()) };
    // This run has slept since the start of the lost period. With other values, its sleep could have been shorter.
    let relies_on_a_sleep = state.reached > state.lost.since;
    if (paths::inputs_matter(saga, inputs) || relies_on_a_sleep) && paths::has_other_values(at, state) {
        return lookups::ask_about(at, state, Concern::Path, [saga.name]);
    }
    Ok(())
}

/// The run is about to wait. If an effect follows that wait, its call will check the path. Otherwise nothing would.
pub(crate) fn before_wait(at: &Situation<'_>, state: &CatchUp) -> Precondition {
    let has_open_wait = at.run.open_waits().next().is_some();
    if has_open_wait && !paths::waits_before_an_effect(at) {
        return require_nothing_skipped(at, state);
    }
    Ok(())
}

/// The run's waits seem to outlast the lost period. But if the body computes a wait from a value, such as a delivery
/// date that it has looked up, the lost execution may have had a shorter one and continued.
pub(super) fn require_same_wait(at: &Situation<'_>, state: &CatchUp) -> Precondition {
    let has_timer = at.run.open_waits().any(|(_, wait)| wait.until.is_some());
    if has_timer && paths::has_other_values(at, state) {
        require_nothing_ahead(at, state)?;
    } else {
        require_nothing_skipped(at, state)?;
    }
    if paths::may_have_completed(at, state) {
        return reviews::about(at, state, Concern::Path, [at.definition.name]);
    }
    Ok(())
}

/// A timer has expired. If the run waits for a signal, that may have arrived in time, and been lost.
pub(crate) fn before_timeout(at: &Situation<'_>, state: &CatchUp) -> Precondition {
    let waits_for_signal = at.run.open_waits().any(|(_, wait)| matches!(wait.kind, WaitKind::Signal { .. }));
    if !waits_for_signal {
        return Ok(());
    }
    if lost_inputs::are_complete(at) { receive_first(at) } else { before_stop(at, state) }
}

/// A timeout, the deadline or a cancel would stop the run, but the lost execution may have gone further in time.
pub(crate) fn before_stop(at: &Situation<'_>, state: &CatchUp) -> Precondition {
    if signals::outlast_the_loss(at, state) && !at.definition.has_branches() {
        return require_same_wait(at, state);
    }
    let may_continue = at.run.cancel.is_none() && at.run.paused().is_none();
    if may_continue {
        receive_first(at)?;
    }
    lookups::ask_about_nodes(at, state, Concern::Stop, paths::ahead(at, state))?;
    if parent_may_have_continued(at) {
        return reviews::about(at, state, Concern::Stop, [at.definition.name]);
    }
    Ok(())
}

/// Takes a signal that was sent again, so that it counts as on time.
fn receive_first(at: &Situation<'_>) -> Precondition {
    match signals::receive(at) {
        Some(next) => Err(next),
        None => Ok(()),
    }
}

/// A child may have completed in the lost period, and its parent continued. A parent that recalls it has ruled that out.
fn parent_may_have_continued(at: &Situation<'_>) -> bool {
    let Some(parent) = at.run.parent else { return false };
    let is_recalled = at.run.cancel.as_deref().is_some_and(|(by, _)| *by == children::recaller(parent.run));
    !is_recalled
}
