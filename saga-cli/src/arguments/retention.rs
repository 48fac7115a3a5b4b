//! The arguments of `saga run journal`, `saga run import`, `saga store archive` and `saga store keys`.

use super::ReasonArg;
use super::selectors::version;
use clap::Args;
use clap::builder::NonEmptyStringValueParser as NonEmpty;
use saga_operator::text::parse_duration;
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
    /// Exports all open runs as JSON lines, for `replay` in a test. Nothing is masked, so this requires the admin role
    /// and is audited
    #[arg(long, conflicts_with = "run")]
    pub(crate) open: bool,
    /// With `--open`: only runs of this saga
    #[arg(long, conflicts_with = "run", value_parser = NonEmpty::new())]
    pub(crate) saga: Option<String>,
    /// With `--open`: only runs of this version of the saga
    #[arg(long = "saga-version", value_name = "VERSION", conflicts_with = "run", value_parser = version)]
    pub(crate) version: Option<u32>,
    /// With `--open`: the reason, for the audit log
    #[arg(long, conflicts_with = "run")]
    pub(crate) reason: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Import {
    /// Files written by `saga store archive` or `saga run journal --open`, or folders that contain them
    #[arg(required = true)]
    pub(crate) files: Vec<PathBuf>,
    /// The SQLite file to import into: a new file, or one that this command created
    #[arg(long, value_name = "FILE")]
    pub(crate) into: PathBuf,
}

#[derive(Debug, Args)]
pub(crate) struct Archive {
    /// Only runs that ended at least this long ago, for example 90d
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub(crate) ended_for: Duration,
    /// The folder to write to. The files contain all inputs and results, including those that are declared secret
    #[arg(long, value_name = "FOLDER")]
    pub(crate) to: PathBuf,
    /// Only runs of this saga
    #[arg(long, value_parser = NonEmpty::new())]
    pub(crate) saga: Option<String>,
    /// Only runs of this tenant
    #[arg(long)]
    pub(crate) tenant: Option<String>,
    /// Also archives runs whose payloads this command cannot decode. Any blob that such a payload refers to is lost
    #[arg(long)]
    pub(crate) also_encoded: bool,
    /// Repeats until you stop the command, waiting this long between passes, for example 1h
    #[arg(long, value_name = "DURATION", value_parser = interval)]
    pub(crate) every: Option<Duration>,
    /// The number of runs to delete in each transaction
    #[arg(long, value_name = "RUNS", default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..=1000))]
    pub(crate) batch: u16,
    /// The pause between batches, which gives workers time to use the store
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, default_value = "50ms")]
    pub(crate) pause: Duration,
    #[command(flatten)]
    pub(crate) reason: ReasonArg,
}

#[derive(Debug, Args)]
pub(crate) struct Keys {
    /// Refuses a start for this long after the run with its key was purged or archived, for example 400d. 0s turns
    /// that off
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub(crate) remember_for: Option<Duration>,
    /// Derives a run's ID from its key, so that a start which is repeated after a restore sends the same step keys.
    /// Such a key can never be used again
    #[arg(long, value_name = "BOOL")]
    pub(crate) derive_run_ids: Option<bool>,
    #[command(flatten)]
    pub(crate) reason: ReasonArg,
}

fn interval(text: &str) -> Result<Duration, String> {
    let duration = parse_duration(text).map_err(|error| error.to_string())?;
    if duration < Duration::from_secs(1) { Err("expected at least 1s".to_owned()) } else { Ok(duration) }
}
