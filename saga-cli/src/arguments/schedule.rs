//! The arguments of `saga schedule`.

use super::ReasonArg;
use clap::{Args, Subcommand};

#[derive(Debug, Subcommand)]
pub(crate) enum ScheduleCommand {
    /// Lists the schedules by name, each with its next five start times
    #[command(visible_alias = "ls")]
    List {
        /// The maximum number of schedules
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
        /// Only schedules after the one with this name
        #[arg(long, default_value = "", hide_default_value = true, value_name = "NAME")]
        after: String,
    },
    /// Shows a schedule with its policies, its open run, its skipped start times and its next five start times
    Show {
        /// The name of the schedule
        name: String,
    },
    /// Pauses a schedule. Runs that have already started continue
    Pause(ScheduleArgs),
    /// Resumes a schedule. Runs that were due during the pause do not start unless you backfill them
    Resume(ScheduleArgs),
    /// Starts one run immediately, even if the schedule is paused
    #[command(visible_alias = "run")]
    RunNow(ScheduleArgs),
    /// Starts a run for each past scheduled time in a period, unless that time already has a run
    Backfill {
        #[command(flatten)]
        schedule: ScheduleArgs,
        /// The start of the period: 2026-03-01 or "2026-03-01 14:30" in the schedule's time zone, or RFC 3339
        #[arg(long)]
        from: String,
        /// The end of the period, inclusive; a date covers the whole day
        #[arg(long)]
        to: String,
    },
    /// Deletes a schedule. If a program still declares the schedule, that program recreates it at startup
    Delete(ScheduleArgs),
}

#[derive(Debug, Args)]
pub(crate) struct ScheduleArgs {
    /// The name of the schedule
    pub(crate) name: String,
    #[command(flatten)]
    pub(crate) reason: ReasonArg,
}
