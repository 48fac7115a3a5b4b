//! Lists the schedules with a restore.
//!
//! The backups are part of the state, so no two executions are equal and nothing can be pruned. A schedule therefore
//! has at most one other deviation from the happy path. With one, the restore comes when the runs are idle. Only random
//! schedules have a second restore. The end of an unaware worker is no further deviation.

use super::choice::event::Kind;
use super::choice::{Choice, Schedule};
use super::search::ChoicePoint;

/// Returns the schedules that add one later choice to `schedule`, whose execution has `visited` these points.
pub(crate) fn extensions(schedule: &Schedule, visited: &[ChoicePoint]) -> Vec<Schedule> {
    // A point whose default is a restore is the one at which the runs first become idle.
    let is_idle = |point: &ChoicePoint| point.options.first().is_some_and(|first| first.is_restore());
    let has_deviated = visited.iter().any(|point| point.deviates() && !is_idle(point));
    let is_free =
        |point: &ChoicePoint| is_idle(point) || point.options.contains(&Choice::Event(Kind::ReadRecovery.event()));
    let points =
        visited.iter().enumerate().skip(schedule.first_new()).filter(|(_, point)| is_free(point) || !has_deviated);
    let extend = |(number, choice): (usize, &Choice)| Schedule([&schedule.0[..], &[(number, *choice)]].concat());
    // A restore may replace or precede the one that was taken, but a second one may not follow it.
    let restore = visited.iter().position(|point| point.taken.is_restore()).unwrap_or(usize::MAX);
    let choices = points.flat_map(|(number, point)| point.options.iter().skip(1).map(move |choice| (number, choice)));
    choices.filter(|(number, choice)| *number <= restore || !choice.is_restore()).map(extend).collect()
}
