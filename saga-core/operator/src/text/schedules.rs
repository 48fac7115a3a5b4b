//! Descriptions of a schedule's policies.

use saga_model::schedule::{Missed, Overlap};

/// The consequences of deleting a schedule.
pub const DELETE_SCHEDULE: &str = "Removes the schedule and its overdue runs. Runs that have started continue. The \
                                   schedule returns when a program declares it again, usually when a worker starts.";

/// Describes what happens to the scheduled times that pass while no worker is running.
pub fn missed(policy: Missed) -> &'static str {
    match policy {
        Missed::RunNone => "Times that pass while no worker is running get no run.",
        Missed::RunLast => "Of the times that pass while no worker is running, only the last gets a run.",
        Missed::RunAll => "Each time that passes while no worker is running gets its run later, oldest first.",
    }
}

/// Describes what happens at a scheduled time if the previous run has not ended.
pub fn overlap(policy: Overlap) -> &'static str {
    match policy {
        Overlap::Skip => "While the previous run is open, scheduled times get no run.",
        Overlap::Wait => "While the previous run is open, the next run waits for it to end.",
        Overlap::SideBySide => "A run starts on time, even while the previous run is open.",
    }
}
