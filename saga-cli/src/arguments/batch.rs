//! The arguments of `saga batch`.

use super::selectors::{self, ReasonArg, RunFilterArgs};
use clap::{Subcommand, ValueEnum};
use saga_operator::text::parse_duration;
use std::time::Duration;
use uuid::Uuid;

#[derive(Debug, Subcommand)]
#[allow(clippy::large_enum_variant, reason = "only one value exists per process")]
pub(crate) enum BatchCommand {
    /// Takes a snapshot of the matching runs, asks for confirmation, and applies an action to each of them
    Start {
        /// The action to apply to each run
        #[arg(value_enum)]
        action: BatchActionArg,
        #[command(flatten)]
        filter: RunFilterArgs,
        /// The ID or key of a run to include, instead of filters; can be repeated
        #[arg(long = "run", value_name = "RUN", conflicts_with_all = selectors::FILTERS)]
        runs: Vec<String>,
        /// Selects the runs on which an earlier batch has taken effect, or its proposals for `approve`
        #[arg(long, conflicts_with_all = selectors::FILTERS, conflicts_with_all = ["runs", "tenant"])]
        batch: Option<Uuid>,
        /// The new owner; only with `escalate`
        #[arg(long)]
        to: Option<String>,
        /// The pause between two runs
        #[arg(long, value_parser = parse_duration, default_value = "0s")]
        pause: Duration,
        #[command(flatten)]
        reason: ReasonArg,
    },
    /// Lists batches, newest first
    #[command(visible_alias = "ls")]
    List {
        /// The maximum number of rows
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
        /// Only batches after this one. Pass the last batch of a page to get the next page
        #[arg(long, value_name = "BATCH")]
        after: Option<Uuid>,
    },
    /// Shows the progress of a batch, and the current states of its runs
    Show {
        /// The ID of the batch
        batch: Uuid,
        /// Lists each run with its outcome
        #[arg(long)]
        runs: bool,
    },
    /// Resumes an interrupted batch. No run is processed twice
    Resume {
        /// The ID of the batch
        batch: Uuid,
        /// The pause between two runs
        #[arg(long, value_parser = parse_duration, default_value = "0s")]
        pause: Duration,
    },
    /// Stops a batch, leaving its remaining runs unchanged
    Stop {
        /// The ID of the batch
        batch: Uuid,
        #[command(flatten)]
        reason: ReasonArg,
    },
}

/// The actions that a batch can apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum BatchActionArg {
    /// Cancel each run
    Cancel,
    /// Retry the step or undo that each run's review is about. With `--state retrying`, `--code`, `--run` or
    /// `--batch`, also end backoffs
    Retry,
    /// Check with the remote service whether each effect under review exists
    Verify,
    /// Undo each effect under review
    Compensate,
    /// Escalate each run's review to another owner
    Escalate,
    /// End each run and leave its effects in place
    Abandon,
    /// Mark each step under review as not applied
    MarkNotApplied,
    /// Mark each step under review as not applied, and restart the runs that then fail
    MarkAndRestart,
    /// Mark each step under review as applied; only for steps without a result
    MarkApplied,
    /// Mark each effect under review as undone
    MarkUndone,
    /// Approve the decision that another person has proposed for each run
    Approve,
    /// Restart each run with its stored input, once. Selects refused runs unless you give `--state` or `--all`
    Restart,
}
