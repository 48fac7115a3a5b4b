//! The basic invariants, which compare the journals with the world before each attempt and at the end of a schedule.

mod attempts;
mod children;
mod effect_keys;
mod effects;
mod end;
mod final_state;
mod unprovoked_reviews;

pub(crate) use attempts::check_attempt;
pub use end::End;
pub(crate) use end::{build_end, keys_of, without_competitors};
pub(crate) use unprovoked_reviews::check_unprovoked_reviews;

use super::liveness;
use crate::context::Context;
use crate::runs::{RunSnapshot, Runs};
use saga_store::ReviewRow;

/// Checks the keys in the world, and then each run.
pub(crate) fn check_end(context: &Context, end: &End, runs: &Runs, reviews: &[ReviewRow]) -> Option<String> {
    if let Some(violation) = effect_keys::check(end) {
        return Some(violation);
    }
    let is_held =
        |end: &End| runs.by_id(end.run.id).is_some_and(|run| liveness::is_held_by_others(context, runs, run, reviews));
    end.all().find_map(|run| check_run(context, run, &end.children, &is_held))
}

/// Compares only the effects of one run with the world.
pub(super) fn check_effects(context: &Context, run: &RunSnapshot, reviews: &[ReviewRow]) -> Option<String> {
    let definition = context.definitions.get(&*run.saga)?;
    effects::check(context, &End::of(context, run, reviews), definition)
}

/// `is_held` tells whether something outside a run's journal blocks it, such as the holder of its exclusive key.
fn check_run(context: &Context, end: &End, others: &[End], is_held: &dyn Fn(&End) -> bool) -> Option<String> {
    let definition = context.definitions.get(&*end.run.saga)?;
    if let Some(violation) = final_state::check_cancel(end) {
        return Some(violation);
    }
    if let Some(violation) = final_state::check_not_stuck(end, is_held(end)) {
        return Some(violation);
    }
    if let Some(violation) = effects::check(context, end, definition) {
        return Some(violation);
    }
    if let Some(violation) = final_state::check_review_owner(end) {
        return Some(violation);
    }
    if let Some(violation) = children::check_outcomes(end, others, is_held) {
        return Some(violation);
    }
    children::check_detached_starts(end, others)
}
