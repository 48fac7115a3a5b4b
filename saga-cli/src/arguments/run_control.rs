//! The arguments of the commands that answer, signal, start, pause, resume and rewind runs.

use super::selectors::version;
use super::{ReasonArg, ReviewSelector, RunAction, RunSelector};
use clap::builder::NonEmptyStringValueParser as NonEmpty;
use clap::{Args, Subcommand};
use saga_core::Priority;

#[derive(Debug, Subcommand)]
pub(crate) enum InputCommand {
    /// Answers a run that waits for a person. In a terminal, prompts for each field
    Answer {
        #[command(flatten)]
        selector: ReviewSelector,
        #[command(flatten)]
        value: ValueArgs,
        #[command(flatten)]
        reason: ReasonArg,
    },
    /// Sends a signal to a run, even if the run is not waiting for it yet. In a terminal, prompts for each field
    Send {
        #[command(flatten)]
        run: RunSelector,
        /// The name of the signal; not needed if the saga has only one
        signal: Option<String>,
        #[command(flatten)]
        value: ValueArgs,
        #[command(flatten)]
        reason: ReasonArg,
    },
    /// Starts a run of any saga that a worker has registered. In a terminal, prompts for each field of the input
    Start(Start),
}

#[derive(Debug, Args)]
pub(crate) struct Start {
    /// The name of the saga
    pub(crate) saga: String,
    /// The version of the saga; defaults to the newest on a running worker, or else to the newest registered version
    #[arg(long = "saga-version", value_name = "VERSION", value_parser = version)]
    pub(crate) version: Option<u32>,
    /// The tenant of the run
    #[arg(long, default_value = "", hide_default_value = true)]
    pub(crate) tenant: String,
    /// The key of the run; defaults to its ID. A key starts only one run, which makes a script safe to repeat
    #[arg(long, value_parser = NonEmpty::new())]
    pub(crate) key: Option<String>,
    /// The priority of the run: high, normal or low; defaults to that of the saga
    #[arg(long, value_parser = priority)]
    pub(crate) priority: Option<Priority>,
    #[command(flatten)]
    pub(crate) value: ValueArgs,
    #[command(flatten)]
    pub(crate) reason: ReasonArg,
}

fn priority(text: &str) -> Result<Priority, &'static str> {
    Priority::named(text).ok_or("expected high, normal or low")
}

/// The flags that supply a signal or an input without prompts.
#[derive(Debug, Args)]
pub(crate) struct ValueArgs {
    /// One field, as plain text, for example cents=1250 or address.city=Bonn; can be repeated
    #[arg(long = "field", value_name = "NAME=TEXT", value_parser = field)]
    pub(crate) fields: Vec<(String, String)>,
    /// The whole value as plain text, if it is a single choice, string or number, for example Approve
    #[arg(long = "value", value_name = "TEXT", allow_negative_numbers = true)]
    pub(crate) whole: Option<String>,
    /// The whole value as JSON, or @FILE to read it from a file
    #[arg(long, alias = "input", conflicts_with_all = ["fields", "whole"], allow_negative_numbers = true)]
    pub(crate) json: Option<String>,
}

fn field(text: &str) -> Result<(String, String), String> {
    let (name, text) = text.split_once('=').ok_or("expected NAME=TEXT")?;
    Ok((name.trim().to_owned(), text.to_owned()))
}

#[derive(Debug, Subcommand)]
pub(crate) enum ControlCommand {
    /// Pauses a run. Attempts in flight finish, and no new attempt starts
    Pause(RunAction),
    /// Resumes a paused run
    Resume(RunAction),
    /// Rewinds a run: undoes a step and all later ones, then runs them again under new keys. Shows those steps first
    #[command(alias = "back")]
    Rewind {
        #[command(flatten)]
        run: RunSelector,
        /// The name of the step, or the number that `saga run show` prints before it
        #[arg(long, value_name = "STEP")]
        to: String,
        /// Withdraws your proposal for this rewind, or rejects another person's
        #[arg(long)]
        withdraw: bool,
        /// Only proposes the rewind. Fails if it is already proposed, or needs no second person
        #[arg(long, conflicts_with_all = ["withdraw", "approve"])]
        propose: bool,
        /// Only approves another person's proposal. Fails if there is none
        #[arg(long, conflicts_with = "withdraw")]
        approve: bool,
        #[command(flatten)]
        reason: ReasonArg,
    },
}
