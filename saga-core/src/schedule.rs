//! Schedules start runs by the calendar. Make one with [`Client::schedule`](crate::Client::schedule) and [`cron!`](crate::cron).
//!
//! This module decides which times get a run. It knows no store, and the present time is an argument.

pub use saga_model::schedule::{
    Cron, CronError, Missed, Overlap, Pause, Repeated, ScheduleAction, ScheduledTime, Skipped,
};

/// A [`Cron`](crate::schedule::Cron) that the compiler has checked.
///
/// The text has minute, hour, day, month and weekday; a sixth field in front is the second. Every zone but `"UTC"` needs to say what happens to a time that
/// a clock change [skips](crate::schedule::Skipped) or [repeats](crate::schedule::Repeated).
///
/// ```
/// # use saga_core::{cron, schedule::Cron};
/// const HOURLY: Cron = cron!("0 * * * *", "UTC");
/// const NIGHTLY: Cron = cron!("30 2 * * MON-FRI", "Europe/Berlin", skipped = RunAfter, repeated = First);
/// ```
#[macro_export]
macro_rules! cron {
    ($($argument:tt)*) => { $crate::__private::checked_cron!($crate $($argument)*) };
}
