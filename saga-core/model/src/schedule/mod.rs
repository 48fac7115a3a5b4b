//! Schedules, which start runs at the times of a cron expression. Create one with `Client::schedule` and `cron!`.
//!
//! This module only computes which times get a run. The current time is always an argument.

mod cron;
mod dialects;
pub mod plan;
#[cfg(test)]
mod tests;
mod time;

pub use cron::{Cron, CronError, Repeated, Skipped};
pub use plan::{Missed, Overlap, Pause, ScheduleAction};
pub use time::ScheduledTime;
