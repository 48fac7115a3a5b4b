//! The arguments of the commands that give a run a value, or change its way.

use super::selectors::version;
use super::{Asked, Named, Why};
use clap::builder::NonEmptyStringValueParser as Filled;
use clap::{Args, Subcommand};

#[derive(Debug, Subcommand)]
pub(crate) enum SendCommand {
    /// Answers a run that asks a person. At a terminal, asks you field by field
    Answer {
        #[command(flatten)]
        question: Asked,
        #[command(flatten)]
        value: Given,
        #[command(flatten)]
        reason: Why,
    },
    /// Sends a signal to a run, also before the run waits for it. At a terminal, asks you field by field
    Send {
        #[command(flatten)]
        run: Named,
        /// The name of the signal; not needed if the saga has only one
        signal: Option<String>,
        #[command(flatten)]
        value: Given,
        #[command(flatten)]
        reason: Why,
    },
    /// Starts a run of any saga that a worker has registered. At a terminal, asks you for its input field by field
    Start(Start),
}

#[derive(Debug, Args)]
pub(crate) struct Start {
    /// The saga
    pub(crate) saga: String,
    /// Its version; the default is the newest that a running worker has
    #[arg(long = "saga-version", value_name = "VERSION", value_parser = version)]
    pub(crate) version: Option<u32>,
    /// The tenant of the run
    #[arg(long, default_value = "", hide_default_value = true)]
    pub(crate) tenant: String,
    /// The key of the run; the default is its ID. A key starts one run, so a script with a key can be repeated
    #[arg(long, value_parser = Filled::new())]
    pub(crate) key: Option<String>,
    #[command(flatten)]
    pub(crate) value: Given,
    #[command(flatten)]
    pub(crate) reason: Why,
}

/// A signal or an input, as a script gives it.
#[derive(Debug, Args)]
pub(crate) struct Given {
    /// One field, as plain text, for example cents=1250 or address.city=Bonn; can be repeated
    #[arg(long = "field", value_name = "NAME=TEXT", value_parser = field)]
    pub(crate) fields: Vec<(String, String)>,
    /// The whole value as plain text, where it is one choice, text or number, for example Approve
    #[arg(long = "value", value_name = "TEXT", allow_negative_numbers = true)]
    pub(crate) whole: Option<String>,
    /// The whole value as JSON, or @ and the name of a file that holds it
    #[arg(long, alias = "input", conflicts_with_all = ["fields", "whole"], allow_negative_numbers = true)]
    pub(crate) json: Option<String>,
}

fn field(text: &str) -> Result<(String, String), String> {
    let (name, text) = text.split_once('=').ok_or("write the name of the field, `=`, and its text")?;
    Ok((name.trim().to_owned(), text.to_owned()))
}

#[derive(Debug, Subcommand)]
pub(crate) enum SteerCommand {
    /// Pauses a run: attempts that are under way end, and no other begins
    Pause {
        #[command(flatten)]
        run: Named,
        #[command(flatten)]
        reason: Why,
    },
    /// Resumes a run that is paused
    Resume {
        #[command(flatten)]
        run: Named,
        #[command(flatten)]
        reason: Why,
    },
    /// Takes a run back to a step: it undoes that step and all later ones, and makes them again under new keys. First shows which
    Back {
        #[command(flatten)]
        run: Named,
        /// The name of the step, or the number that `saga run show` prints before it
        #[arg(long, value_name = "STEP")]
        to: String,
        /// Withdraws your proposal to go back there, or turns down that of another
        #[arg(long)]
        withdraw: bool,
        #[command(flatten)]
        reason: Why,
    },
}
