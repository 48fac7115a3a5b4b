//! The arguments of `saga outbox`.

use super::ReasonArg;
use clap::Subcommand;
use uuid::Uuid;

#[derive(Debug, Subcommand)]
pub(crate) enum OutboxCommand {
    /// Lists undelivered messages: first dead letters, which need your decision, then messages that a relay is retrying
    #[command(visible_alias = "ls")]
    List {
        /// The maximum number of rows
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
        /// The number of rows to skip
        #[arg(long, default_value_t = 0)]
        skip: u64,
    },
    /// Shows an undelivered message with its run
    Show {
        /// The ID of the message
        #[arg(value_parser = message_id)]
        message: Uuid,
        /// Shows the first 4 KiB of the body, unless its saga declares any value secret
        #[arg(long)]
        payloads: bool,
    },
    /// Queues a message for another delivery attempt. Fix the cause of the failure first
    Retry {
        /// The ID of the message
        #[arg(value_parser = message_id)]
        message: Uuid,
        #[command(flatten)]
        reason: ReasonArg,
    },
    /// Deletes a message without delivering it, which unblocks the next message with the same key
    Skip {
        /// The ID of the message
        #[arg(value_parser = message_id)]
        message: Uuid,
        #[command(flatten)]
        reason: ReasonArg,
    },
}

fn message_id(text: &str) -> Result<Uuid, String> {
    text.parse().map_err(|_| "expected a message ID, as shown by `saga outbox list`".to_owned())
}
