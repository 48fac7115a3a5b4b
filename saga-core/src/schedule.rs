//! Cron schedules that start runs.
//!
//! Create one with [`Client::schedule`](crate::Client::schedule) and [`cron!`](crate::cron).
//!
#![doc = include_str!("docs/schedule.md")]

pub use saga_model::schedule::{
    Cron, CronError, Missed, Overlap, Pause, Repeated, ScheduleAction, ScheduledTime, Skipped,
};

/// Creates a [`Cron`](crate::schedule::Cron) that is validated at compile time.
///
/// The fields are minute, hour, day, month and weekday, optionally preceded by seconds. For any time zone except
/// `"UTC"`, you must specify how to handle times that a clock change [skips](crate::schedule::Skipped) or
/// [repeats](crate::schedule::Repeated). An expression that another cron dialect would run on different days compiles
/// with a warning. [`Cron`](crate::schedule::Cron) describes the syntax.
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
