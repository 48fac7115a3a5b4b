//! Shared arguments that select runs, reviews and audit records, and their value parsers.

use super::dates;
use clap::builder::NonEmptyStringValueParser as NonEmpty;
use clap::{Arg, Args};
use saga_core::journal::Reason;
use saga_core::store::ListedState;
use saga_core::{RunId, Timestamp};
use saga_operator::AnyRole;
use saga_operator::text::{parse_duration, parse_version};
use std::time::Duration;
use uuid::Uuid;

/// The reason for an action.
#[derive(Debug, Args)]
pub(crate) struct ReasonArg {
    /// The reason, for the audit log. Most changes are refused without one
    #[arg(id = "reason", long = "reason", value_name = "REASON", default_value = "", hide_default_value = true)]
    pub(crate) text: String,
}

/// Selects one run.
#[derive(Debug, Clone, Args)]
pub(crate) struct RunSelector {
    /// The ID or the key of the run
    pub(crate) run: String,
    /// The tenant that the run's key belongs to
    #[arg(long, default_value = "", hide_default_value = true)]
    pub(crate) tenant: String,
}

#[derive(Debug, Args)]
pub(crate) struct RunAction {
    #[command(flatten)]
    pub(crate) run: RunSelector,
    #[command(flatten)]
    pub(crate) reason: ReasonArg,
}

/// Selects one review of a run.
#[derive(Debug, Args)]
pub(crate) struct ReviewSelector {
    #[command(flatten)]
    pub(crate) run: RunSelector,
    /// The number of the review; defaults to the open one
    pub(crate) number: Option<u32>,
}

/// The filter by error code.
#[derive(Debug, Args)]
pub(crate) struct CodeArgs {
    /// Only failures with exactly this error code, such as http_503. `saga run causes` lists the codes
    #[arg(long, value_parser = NonEmpty::new())]
    code: Option<String>,
    /// Only failures that have no error code
    #[arg(long, conflicts_with = "code")]
    no_code: bool,
}

impl CodeArgs {
    /// Returns the error code to filter by. An empty string selects the failures without a code.
    pub(crate) fn condition(&self) -> Option<String> {
        match &self.code {
            Some(code) => Some(code.clone()),
            None if self.no_code => Some(String::new()),
            None => None,
        }
    }
}

/// The filters of `saga run causes`.
#[derive(Debug, Args)]
pub(crate) struct CauseArgs {
    /// Only runs of this saga
    #[arg(long, value_parser = NonEmpty::new())]
    pub(crate) saga: Option<String>,
    /// Only runs of this tenant
    #[arg(long)]
    pub(crate) tenant: Option<String>,
}

/// Filters for the failure that a review is about.
#[derive(Debug, Args)]
pub(crate) struct ReviewFailureArgs {
    /// Only reviews of this step
    #[arg(long, value_parser = NonEmpty::new())]
    pub(crate) step: Option<String>,
    #[command(flatten)]
    pub(crate) code: CodeArgs,
}

/// Filters for lists of runs.
#[derive(Debug, Args)]
pub(crate) struct RunFilterArgs {
    /// Includes ended runs
    #[arg(long)]
    pub(crate) all: bool,
    /// Only runs in this state, such as `retrying`, `review`, `paused` or `quarantined`, or `all`; can be repeated
    #[arg(long, value_parser = state)]
    pub(crate) state: Vec<StateArg>,
    /// Only runs of this saga
    #[arg(long, value_parser = NonEmpty::new())]
    pub(crate) saga: Option<String>,
    /// Only runs of this version of the saga
    #[arg(long = "saga-version", value_name = "VERSION", value_parser = version)]
    pub(crate) version: Option<u32>,
    /// Only runs of this tenant
    #[arg(long)]
    pub(crate) tenant: Option<String>,
    /// Only runs with this key
    #[arg(long, value_parser = NonEmpty::new())]
    pub(crate) key: Option<String>,
    /// Only runs that are at this step
    #[arg(long, value_parser = NonEmpty::new())]
    pub(crate) step: Option<String>,
    #[command(flatten)]
    pub(crate) code: CodeArgs,
    /// Only runs with this text in the key, the last error, or the reason why they are stalled
    #[arg(long, value_parser = NonEmpty::new())]
    pub(crate) text: Option<String>,
    /// Only runs with an open review for this reason
    #[arg(long, alias = "question", value_parser = reason)]
    pub(crate) review_reason: Option<Reason>,
    /// Only runs with a review that has this reference from the remote service
    #[arg(long, value_parser = NonEmpty::new())]
    pub(crate) reference: Option<String>,
    /// Only runs with this label, for example customer=C-17 or 'cents>=1000'; can be repeated
    #[arg(long, value_name = "CONDITION")]
    pub(crate) label: Vec<saga_core::store::LabelFilter>,
    /// Only runs that started at least this long ago, for example 2d
    #[arg(long, value_parser = parse_duration)]
    pub(crate) older_than: Option<Duration>,
    /// Only runs that have made no progress for this long, for example 1h
    #[arg(long, value_parser = parse_duration)]
    pub(crate) still_for: Option<Duration>,
    /// Only runs that started at or after this time: 2026-03-01 or '2026-03-01 14:30' in UTC, RFC 3339, or
    /// '2026-03-01[Europe/Berlin]'
    #[arg(long, value_name = "TIME", value_parser = dates::start)]
    pub(crate) from: Option<Timestamp>,
    /// Only runs that started at or before this time; a date covers the whole day
    #[arg(long, value_name = "TIME", value_parser = dates::end)]
    pub(crate) until: Option<Timestamp>,
}

/// The clap IDs of the [`RunFilterArgs`] flags. `tenant` is omitted because it also qualifies the keys in `--run`.
pub(super) const FILTERS: [&str; 16] = [
    "all",
    "state",
    "saga",
    "version",
    "key",
    "step",
    "code",
    "no_code",
    "text",
    "review_reason",
    "reference",
    "label",
    "older_than",
    "still_for",
    "from",
    "until",
];

/// Renames `--until` to `--to`. Use it only in commands that do not already use `--to` for the new owner.
pub(super) fn rename_until_flag(until: Arg) -> Arg {
    until.long("to").alias("until")
}

fn parse_choice<T: Copy>(all: impl IntoIterator<Item = (T, &'static str)>, name: &str) -> Result<T, String> {
    let all: Vec<(T, &str)> = all.into_iter().collect();
    let found = all.iter().find(|(_, known)| *known == name || known.replace('_', "-") == name);
    found.map(|(value, _)| *value).ok_or_else(|| {
        let names: Vec<&str> = all.iter().map(|(_, known)| *known).collect();
        format!("expected one of {}", names.join(", "))
    })
}

pub(super) fn version(text: &str) -> Result<u32, String> {
    parse_version(text).ok_or_else(|| "expected a number such as 2".to_owned())
}

pub(super) fn role(name: &str) -> Result<AnyRole, String> {
    parse_choice(AnyRole::all().map(|role| (role, role.name())), name)
}

/// A value of `--state`, or `None` for `all`. The alias keeps clap from treating the value as optional.
type StateArg = Option<ListedState>;

fn state(name: &str) -> Result<StateArg, String> {
    let states = ListedState::selectable().map(|state| (Some(state), state.name()));
    parse_choice(states.chain([(None, "all")]), name)
}

pub(super) fn review_cursor(text: &str) -> Result<(RunId, u32), String> {
    let parsed = text.rsplit_once(':').and_then(|(run, number)| Some((run.parse().ok()?, number.parse().ok()?)));
    parsed.ok_or_else(|| "expected a run ID, a colon and a review number".to_owned())
}

pub(super) fn reason(name: &str) -> Result<Reason, String> {
    parse_choice(Reason::every().map(|reason| (reason, reason.name())), name)
}

#[derive(Debug, Args)]
pub(crate) struct AuditFilterArgs {
    /// Only records about the run with this ID or key. A purged run can be found only by its ID
    #[arg(long)]
    pub(crate) run: Option<String>,
    /// Only records of this batch
    #[arg(long)]
    pub(crate) batch: Option<Uuid>,
    /// Only actions of this person
    #[arg(long)]
    pub(crate) by: Option<String>,
    /// Only this action, for example `cancel`
    #[arg(long)]
    pub(crate) action: Option<String>,
}
