//! The arguments of `saga recovery`.

use super::{ReasonArg, dates};
use clap::Subcommand;
use saga_core::Timestamp;

#[derive(Debug, Subcommand)]
pub(crate) enum RecoveryCommand {
    /// Records that the store has lost commits. Run it after a restore, before you start the workers
    Start {
        /// A time before the first lost commit, such as the start of the backup: '2026-03-01 14:30' in UTC, or RFC 3339.
        /// If in doubt, choose an earlier one
        #[arg(long, value_name = "TIME", value_parser = dates::start)]
        since: Timestamp,
        #[command(flatten)]
        reason: ReasonArg,
    },
    /// Shows the lost period, the affected runs, their reviews and the next steps
    Show,
    /// Lists the runs that may have acted before their workers knew of the loss, and may never review that
    Unguarded,
    /// Spares a saga's runs reviews, if its lost signals are repeated unchanged and no call repeats a lost `once` key
    Trust {
        /// The name of the saga
        saga: String,
        #[command(flatten)]
        reason: ReasonArg,
    },
    /// Confirms that all lost signals, answers and cancels were sent again, and all lost starts repeated or settled
    Finish {
        /// Finishes although restored runs have not caught up. A signal or a `once` step that they repeat later can double
        /// an effect
        #[arg(long)]
        force: bool,
        /// The number of runs that `saga recovery unguarded` lists. You confirm that you have compared them with the
        /// services' records
        #[arg(long, value_name = "COUNT", default_value_t = 0)]
        compared: u64,
        #[command(flatten)]
        reason: ReasonArg,
    },
    /// Confirms that a change of the store's server, such as a synchronous failover, has lost no commits
    Dismiss {
        #[command(flatten)]
        reason: ReasonArg,
    },
}
