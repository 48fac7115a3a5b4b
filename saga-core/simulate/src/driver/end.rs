//! The checks at the end of an execution.

use super::{Driver, ScheduleEnd, failed_check};
use crate::choice::Choice;
use crate::invariants::{self, base};
use saga_model::exchange::catch_panic;

impl Driver<'_> {
    /// Returns the end of the idle runs, or the first invariant or check of the user's that it violates.
    pub(super) async fn check_end(&self) -> Result<ScheduleEnd, String> {
        let context = &*self.context;
        let setup = &self.simulation.setup;
        let runs = context.runs().await;
        let reviews = context.open_reviews().await;
        let end = base::build_end(context, &runs, &reviews)?;
        if let Some(loss) = context.loss() {
            context
                .chooser
                .violation()
                .or_else(|| invariants::restores::check_doubles(context, &runs, &loss))
                .or_else(|| invariants::restores::check_differences(context, &runs, &reviews, &loss))
                .map_or(Ok(()), Err)?;
            if invariants::restores::awaits_a_person(&runs, &reviews, &loss) || !loss.unguarded.is_empty() {
                return Ok(ScheduleEnd::Idle(Box::new(end), Vec::new()));
            }
        }
        let mut violation = invariants::inbox::check(context, &runs)
            .await
            .or_else(|| base::check_end(context, &end, &runs, &reviews))
            .or_else(|| base::check_unprovoked_reviews(context, &end))
            .or_else(|| invariants::long_waits::check(context, &runs))
            .or_else(|| crate::long_steps::check_heartbeats(context, &end))
            .or_else(|| invariants::compounds::check(context, &runs))
            .or_else(|| invariants::declarations::check_leftovers(context, &runs))
            .or_else(|| invariants::once::check(context, &runs));
        if violation.is_none() && context.has_events {
            violation = invariants::at_end(context, &runs).await;
        }
        let end = base::without_competitors(context, end);
        #[cfg(feature = "schedules")]
        if let crate::setup::Starter::Schedule(overlap) = setup.starter {
            violation = violation.or_else(|| crate::scheduled_start::check(&end, overlap));
        }
        if let Some(violation) = context.chooser.violation().or(violation) {
            return Err(violation);
        }
        // A user's check may assume that no review opens, because the faults that the test allows cannot use up the
        // retries. But one secondary fault, such as a stored error, can use up all of them, and a free fault comes on
        // top of the allowed number. If such a schedule ends in a review, list the failed checks as excused instead of
        // failing.
        let exceeds_faults = context.chooser.has_free_fault || context.chooser.has_taken(Choice::is_secondary);
        // A check may also assume that a completed run has the effect of each `retriable` step, which a skip breaks.
        let has_skipped_step = runs.iter().any(|run| run.steps().any(|(call, _)| run.is_skipped(call)));
        if (!reviews.is_empty() && exceeds_faults) || has_skipped_step {
            let failed = setup.checks.iter().filter(|(_, check)| catch_panic(|| check(&end)) != Some(true));
            let excused = failed.map(|(name, _)| name.clone()).collect();
            return Ok(ScheduleEnd::Idle(Box::new(end), excused));
        }
        match setup.checks.iter().find(|(_, check)| !check(&end)) {
            Some((name, _)) => Err(failed_check(name)),
            None => Ok(ScheduleEnd::Idle(Box::new(end), Vec::new())),
        }
    }
}
