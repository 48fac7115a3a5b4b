//! How runs, reviews and audit records are named on the command line.

use super::dates;
use clap::builder::NonEmptyStringValueParser as Filled;
use clap::{Arg, Args};
use saga_core::decide::State;
use saga_core::journal::Reason;
use saga_core::operator::Role;
use saga_core::{RunId, Timestamp};
use std::time::Duration;
use uuid::Uuid;

/// The reason for an action.
#[derive(Debug, Args)]
pub(crate) struct Why {
    /// The reason, for the audit records. Most changes are refused without one
    #[arg(long = "reason", default_value = "", hide_default_value = true)]
    pub(crate) why: String,
}

/// A run.
#[derive(Debug, Args)]
pub(crate) struct Named {
    /// The ID or the key of the run
    pub(crate) run: String,
    /// The tenant that the run's key belongs to
    #[arg(long, default_value = "", hide_default_value = true)]
    pub(crate) tenant: String,
}

/// A review.
#[derive(Debug, Args)]
pub(crate) struct Asked {
    #[command(flatten)]
    pub(crate) run: Named,
    /// The number of the review; the default is the open one
    pub(crate) number: Option<u32>,
}

/// Which runs.
#[derive(Debug, Args)]
pub(crate) struct Filter {
    /// Ended runs too
    #[arg(long)]
    pub(crate) all: bool,
    /// Only runs in this state, or `all`; can be repeated
    #[arg(long, value_parser = state)]
    pub(crate) state: Vec<Wanted>,
    /// Only runs of this saga
    #[arg(long, value_parser = Filled::new())]
    pub(crate) saga: Option<String>,
    /// Only runs of this version of the saga
    #[arg(long = "saga-version", value_name = "VERSION", value_parser = version)]
    pub(crate) version: Option<u32>,
    /// Only runs of this tenant
    #[arg(long)]
    pub(crate) tenant: Option<String>,
    /// Only runs with this key
    #[arg(long, value_parser = Filled::new())]
    pub(crate) key: Option<String>,
    /// Only runs that are at this step
    #[arg(long, value_parser = Filled::new())]
    pub(crate) step: Option<String>,
    /// Only runs with this text in the key, the last error, or the reason why they do not move
    #[arg(long, value_parser = Filled::new())]
    pub(crate) text: Option<String>,
    /// Only runs with an open review for this reason
    #[arg(long = "review-reason", alias = "question", value_parser = reason)]
    pub(crate) question: Option<Reason>,
    /// Only runs with a review about this reference of the other side
    #[arg(long, value_parser = Filled::new())]
    pub(crate) reference: Option<String>,
    /// Only runs with this label, for example customer=C-17 or 'cents>=1000'; can be repeated
    #[arg(long, value_name = "CONDITION")]
    pub(crate) label: Vec<saga_core::store::LabelFilter>,
    /// Only runs that began at least this long ago, for example 2d
    #[arg(long, value_parser = humantime::parse_duration)]
    pub(crate) older_than: Option<Duration>,
    /// Only runs that have not moved for this long, for example 1h
    #[arg(long, value_parser = humantime::parse_duration)]
    pub(crate) still_for: Option<Duration>,
    /// Only runs that began then or later: 2026-03-01 or '2026-03-01 14:30' in UTC, RFC 3339, or '2026-03-01[Europe/Berlin]'
    #[arg(long, value_name = "TIME", value_parser = dates::beginning)]
    pub(crate) from: Option<Timestamp>,
    /// Only runs that began then or earlier; a date stands for its whole day
    #[arg(long, value_name = "TIME", value_parser = dates::end)]
    pub(crate) until: Option<Timestamp>,
}

/// The arguments of [`Filter`], except the tenant, which also says whose a key is.
pub(super) const FILTERS: [&str; 14] = [
    "all",
    "state",
    "saga",
    "version",
    "key",
    "step",
    "text",
    "question",
    "reference",
    "label",
    "older_than",
    "still_for",
    "from",
    "until",
];

/// Names the end of a period `--to`, in commands where that is not the new owner.
pub(super) fn ending_with_to(until: Arg) -> Arg {
    until.long("to").alias("until")
}

fn known<T: Copy>(all: impl IntoIterator<Item = (T, &'static str)>, name: &str) -> Result<T, String> {
    let all: Vec<(T, &str)> = all.into_iter().collect();
    let found = all.iter().find(|(_, known)| *known == name || known.replace('_', "-") == name);
    found.map(|(value, _)| *value).ok_or_else(|| {
        let names: Vec<&str> = all.iter().map(|(_, known)| *known).collect();
        format!("choose one of {}", names.join(", "))
    })
}

/// `2`, or as lists show it: `v2`.
pub(super) fn version(text: &str) -> Result<u32, String> {
    text.strip_prefix(['v', 'V']).unwrap_or(text).parse().map_err(|_| "give a number such as 2".to_owned())
}

pub(super) fn role(name: &str) -> Result<Role, String> {
    known(Role::ALL.map(|role| (role, role.name())), name)
}

/// Which states somebody asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wanted {
    All,
    One(State),
}

fn state(name: &str) -> Result<Wanted, String> {
    let states = State::ALL.into_iter().map(|state| (Wanted::One(state), state.name()));
    known(states.chain([(Wanted::All, "all")]), name)
}

pub(super) fn place(text: &str) -> Result<(RunId, u32), String> {
    let parsed = text.rsplit_once(':').and_then(|(run, number)| Some((run.parse().ok()?, number.parse().ok()?)));
    parsed.ok_or_else(|| "write the ID of a run, a colon, and the number of its review".to_owned())
}

pub(super) fn reason(name: &str) -> Result<Reason, String> {
    known(Reason::every().map(|reason| (reason, reason.name())), name)
}

#[derive(Debug, Args)]
pub(crate) struct Deeds {
    /// Only records about this run: its ID or its key. Of a run that was purged only the ID is known
    #[arg(long)]
    pub(crate) run: Option<String>,
    /// Only records of this batch
    #[arg(long)]
    pub(crate) batch: Option<Uuid>,
    /// Only what this person did
    #[arg(long)]
    pub(crate) by: Option<String>,
    /// Only this action, for example `cancel`
    #[arg(long)]
    pub(crate) action: Option<String>,
}
