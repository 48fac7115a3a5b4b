//! Schedules start runs by the calendar. Make one with `Client::schedule` and `cron!`.
//!
//! This module decides which times get a run. It knows no store, and the present time is an argument.

mod cron;
mod dialects;
pub mod plan;
#[cfg(test)]
mod tests;
mod time;

pub use cron::{Cron, CronError, Repeated, Skipped};
pub use plan::{Missed, Overlap, Pause, ScheduleAction};
pub use time::ScheduledTime;
