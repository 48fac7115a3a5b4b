//! The arguments of the commands that take runs out of a store, and read them back.

use super::Why;
use super::selectors::version;
use clap::Args;
use clap::builder::NonEmptyStringValueParser as Filled;
use std::path::PathBuf;
use std::time::Duration;

#[derive(Debug, Args)]
pub(crate) struct Journal {
    /// The ID or the key of the run
    #[arg(required_unless_present = "open")]
    pub(crate) run: Option<String>,
    /// The tenant that the run's key belongs to; with `--open`, only runs of this tenant
    #[arg(long)]
    pub(crate) tenant: Option<String>,
    /// Shows the values in the entries. Values that are declared secret stay masked
    #[arg(long)]
    pub(crate) payloads: bool,
    /// Exports all open runs, one line of JSON each, for `replay` in a test. No value is masked, so this takes the role admin and is audited
    #[arg(long, conflicts_with = "run")]
    pub(crate) open: bool,
    /// With `--open`: only runs of this saga
    #[arg(long, conflicts_with = "run", value_parser = Filled::new())]
    pub(crate) saga: Option<String>,
    /// With `--open`: only runs of this version of the saga
    #[arg(long = "saga-version", value_name = "VERSION", conflicts_with = "run", value_parser = version)]
    pub(crate) version: Option<u32>,
    /// With `--open`: the reason, for the audit records
    #[arg(long, conflicts_with = "run")]
    pub(crate) reason: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Import {
    /// Files of `saga store archive` or `saga run journal --open`, or folders with such files
    #[arg(required = true)]
    pub(crate) files: Vec<PathBuf>,
    /// The SQLite file for viewing: a new one, or one that this command made
    #[arg(long, value_name = "FILE")]
    pub(crate) into: PathBuf,
}

#[derive(Debug, Args)]
pub(crate) struct Archive {
    /// Only runs that ended at least this long ago, for example 90d
    #[arg(long, value_name = "SPAN", value_parser = humantime::parse_duration)]
    pub(crate) ended_for: Duration,
    /// The folder for the files. They hold all inputs and results, also those that are declared secret
    #[arg(long, value_name = "FOLDER")]
    pub(crate) to: PathBuf,
    /// Only runs of this saga
    #[arg(long, value_parser = Filled::new())]
    pub(crate) saga: Option<String>,
    /// Only runs of this tenant
    #[arg(long)]
    pub(crate) tenant: Option<String>,
    /// Also archives runs whose payloads this command cannot decode. If such a payload names a blob, the blob is lost
    #[arg(long)]
    pub(crate) also_encoded: bool,
    /// Goes on until you stop it, and waits this long between two passes, for example 1h
    #[arg(long, value_name = "SPAN", value_parser = interval)]
    pub(crate) every: Option<Duration>,
    /// How many runs one transaction removes
    #[arg(long, value_name = "RUNS", default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..=1000))]
    pub(crate) batch: u16,
    /// The pause between two batches, which leaves the store to the workers
    #[arg(long, value_name = "SPAN", value_parser = humantime::parse_duration, default_value = "50ms")]
    pub(crate) pause: Duration,
    #[command(flatten)]
    pub(crate) reason: Why,
}

fn interval(text: &str) -> Result<Duration, String> {
    let span = humantime::parse_duration(text).map_err(|error| error.to_string())?;
    if span < Duration::from_secs(1) { Err("give at least 1s".to_owned()) } else { Ok(span) }
}
