//! The state of a run, and why it is not moving, in words.

use super::error::ClientError;
use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};
use saga_store::{PausedRow, RunRow, Store, StoreError, WorkerRow, rules};
use serde::Serialize;
use std::fmt;

/// The state of a run and why it is not moving, for people and programs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Status {
    /// Its ID.
    pub run: RunId,
    /// Its tenant; empty if it has none.
    pub tenant: String,
    /// Its key.
    pub key: String,
    /// Its saga.
    pub saga: String,
    /// Its version.
    pub version: u32,
    /// Its state.
    pub state: State,
    /// The step it is at.
    pub step: Option<String>,
    /// Why it is not moving. Begins with `set aside: ` if the run is quarantined. Nothing for a run that has ended.
    pub why: Option<String>,
    /// Why the run is quarantined, if it is. Its state is then that from before.
    #[serde(skip)]
    pub quarantined: Option<String>,
    /// The last error. For a run that was undone, the reason for that.
    pub error: Option<String>,
    /// When the run goes on by itself, if it waits for a time.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub until: Option<Timestamp>,
    /// Whether it can still be cancelled.
    pub cancellable: bool,
    /// Whether a cancel was accepted.
    pub cancel_requested: bool,
    /// Signals that the run has not waited for yet.
    pub unconsumed_signals: u64,
    /// The length of its journal: which version of the run this is.
    pub length: u64,
    /// When it was created.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub created: Timestamp,
    /// When its last entry was written.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub updated: Timestamp,
}

/// What lies outside of a run and may be why it is not moving.
#[derive(Debug)]
pub struct StatusContext {
    now: Timestamp,
    workers: Vec<WorkerRow>,
    paused: Vec<PausedRow>,
    trouble: Option<String>,
}

impl StatusContext {
    /// Reads the store's clock, its health, its workers and its paused sagas.
    pub async fn of(store: &dyn Store) -> Result<StatusContext, StoreError> {
        let (now, trouble) = (store.now().await?, store.trouble().await?);
        if trouble.is_some() {
            // What else there is to know may not be readable.
            return Ok(StatusContext { now, workers: Vec::new(), paused: Vec::new(), trouble });
        }
        Ok(StatusContext { now, workers: store.workers().await?, paused: store.paused().await?, trouble })
    }
}

impl Status {
    /// Makes the status from a row of the store.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn of(store: &dyn Store, row: RunRow) -> Result<Status, ClientError> {
        let may_be_outside = !row.state.is_terminal() && row.quarantined.is_none() && row.due.is_some();
        let context = if may_be_outside { Some(StatusContext::of(store).await?) } else { None };
        Ok(Status::from_row(row, context.as_ref()))
    }

    #[doc(hidden)]
    pub fn from_row(row: RunRow, context: Option<&StatusContext>) -> Status {
        let outside = outside(&row, context);
        let rests_by_itself = outside.is_none() && row.worker.is_none() && !row.state.is_terminal();
        let why = outside.or_else(|| row.why.clone().filter(|_| !row.state.is_terminal()));
        let unwinding = row.state == State::Unwinding;
        let quarantined = row.quarantined.filter(|_| !row.state.is_terminal());
        Status {
            run: row.run,
            tenant: row.tenant,
            key: row.key,
            saga: row.definition.saga,
            version: row.definition.version,
            state: row.state,
            step: row.step,
            why,
            quarantined,
            error: row.error,
            until: row.due.filter(|_| rests_by_itself),
            cancellable: !row.state.is_terminal() && !unwinding && !row.past_pivot && !row.cancel_requested,
            cancel_requested: row.cancel_requested,
            unconsumed_signals: row.unconsumed_signals,
            created: row.created,
            length: row.length,
            updated: row.updated,
        }
    }
}

/// Reasons that lie outside the run: it is quarantined, or nobody is there to work on it.
fn outside(row: &RunRow, context: Option<&StatusContext>) -> Option<String> {
    if row.state.is_terminal() {
        return None;
    }
    if let Some(cause) = &row.quarantined {
        return Some(format!("set aside: {cause}"));
    }
    let StatusContext { now, workers, paused, trouble } = context?;
    if let Some(trouble) = trouble {
        return Some(trouble.clone());
    }
    if row.due.is_none_or(|due| due > *now) {
        return None;
    }
    let definition = &row.definition;
    if let Some(PausedRow { by, at, why, .. }) =
        paused.iter().find(|paused| (&paused.saga, paused.version) == (&definition.saga, definition.version))
    {
        return Some(format!("{} v{} was paused by {by} at {at}: {why}", definition.saga, definition.version));
    }
    if workers.is_empty() {
        return Some("no worker is running".to_owned());
    }
    if !workers.iter().any(|worker| worker.definitions.contains(definition)) {
        return Some(rules::definition_missing(definition));
    }
    Some(match &row.worker {
        Some(worker) => format!("its worker {worker} is gone; another one takes over"),
        None if row.tenant.is_empty() => "is due, and no worker has taken it up yet".to_owned(),
        None => format!(
            "is due, and no worker has taken it up yet: none has room, or {} has as many runs under way as it may",
            row.tenant
        ),
    })
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({} v{}): {}", self.run, self.saga, self.version, self.state)?;
        if let Some(why) = &self.why {
            write!(f, ", {why}")?;
        }
        if let Some(error) =
            self.error.as_ref().filter(|error| self.why.as_ref().is_none_or(|why| !why.contains(*error)))
        {
            write!(f, "; {error}")?;
        }
        if self.cancel_requested && !self.state.is_terminal() {
            f.write_str("; a cancel was accepted")?;
        }
        if let Some(until) = self.until {
            write!(f, " (until {until})")?;
        }
        if self.unconsumed_signals > 0 && self.state.is_terminal() {
            write!(f, "; {} signals were never taken up", self.unconsumed_signals)?;
        }
        Ok(())
    }
}
