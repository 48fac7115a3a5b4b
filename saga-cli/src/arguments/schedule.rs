//! The arguments of `saga schedule`.

use super::Why;
use clap::{Args, Subcommand};

#[derive(Debug, Subcommand)]
pub(crate) enum ScheduleCommand {
    /// Lists the schedules by name, each with its next five times
    #[command(visible_alias = "ls")]
    List {
        /// The largest number of schedules
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
        /// Goes on after the schedule with this name
        #[arg(long, default_value = "", hide_default_value = true, value_name = "NAME")]
        after: String,
    },
    /// Shows one schedule: its policies, its open run, what it skipped, and its next five times
    Show {
        /// The name of the schedule
        name: String,
    },
    /// Starts no runs until you resume it. Runs that have started go on
    Pause(OfSchedule),
    /// Starts runs again. The times of the pause get none, unless you backfill them
    Resume(OfSchedule),
    /// Starts one run for the present time, also during a pause
    #[command(visible_alias = "run")]
    RunNow(OfSchedule),
    /// Starts a run for each past time in a period that has none
    Backfill {
        #[command(flatten)]
        schedule: OfSchedule,
        /// The beginning: 2026-03-01 or "2026-03-01 14:30" in the zone of the schedule, or RFC 3339
        #[arg(long)]
        from: String,
        /// The end, which belongs to the period; a date stands for its whole day
        #[arg(long)]
        to: String,
    },
    /// Removes a schedule. A program that declares it brings it back when it starts
    Delete(OfSchedule),
}

#[derive(Debug, Args)]
pub(crate) struct OfSchedule {
    /// The name of the schedule
    pub(crate) name: String,
    #[command(flatten)]
    pub(crate) reason: Why,
}
