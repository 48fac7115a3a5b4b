//! Lists the schedules with a restore.
//!
//! The backups are part of the state, so no two executions are equal and nothing can be pruned. A schedule therefore
//! has at most one other deviation from the happy path. With one, the restore comes when the runs are idle. Only random
//! schedules have a second restore.
//!
//! An *unaware worker* keeps running for some seconds without having read the recovery. The choice of when it does read
//! it (`Kind::ReadRecovery`) does not count as a further deviation.

use super::choice::event::Kind;
use super::choice::{Choice, Schedule};
use super::search::ChoicePoint;

/// Returns the schedules that add one later choice to `schedule`, whose execution has `visited` these points.
pub(crate) fn extensions(schedule: &Schedule, visited: &[ChoicePoint]) -> Vec<Schedule> {
    let has_deviated = visited.iter().any(|point| point.deviates() && !is_first_idle_point(point));
    let first_restore = visited.iter().position(|point| point.taken.is_restore());

    let mut extended = Vec::new();
    for (number, point) in visited.iter().enumerate().skip(schedule.first_new()) {
        if has_deviated && !allows_further_deviation(point) {
            continue;
        }
        let is_after_restore = first_restore.is_some_and(|restore| number > restore);
        // The first option is the default, which the execution has already taken.
        for &choice in point.options.iter().skip(1) {
            // A restore may replace or precede the one that was taken, but a second one may not follow it.
            if is_after_restore && choice.is_restore() {
                continue;
            }
            let mut choices = schedule.0.clone();
            choices.push((number, choice));
            extended.push(Schedule(choices));
        }
    }
    extended
}

/// Whether the runs first become idle at this point. It is the only point whose default is a restore.
fn is_first_idle_point(point: &ChoicePoint) -> bool {
    point.options.first().is_some_and(|default| default.is_restore())
}

/// Whether a schedule that already has its one deviation may still branch at this point.
fn allows_further_deviation(point: &ChoicePoint) -> bool {
    is_first_idle_point(point) || point.options.contains(&Choice::Event(Kind::ReadRecovery.event()))
}
