//! The reported status of a run.

use super::error::ClientError;
use crate::storage::invocations::{self, LastInvocations};
use saga_model::decide::State;
use saga_model::journal::FailingCall;
use saga_model::run::{RunId, Timestamp};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{FailureReader, ListedState, PausedRow, RunRow, Store, StoreError, WorkerRow, rules};
use serde::Serialize;
use std::fmt;

/// The state of a run, and what it is waiting for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Status {
    /// The ID of the run.
    pub run: RunId,
    /// The run's tenant, or an empty string if it has none.
    pub tenant: String,
    /// The run's idempotency key.
    pub key: String,
    /// The name of the saga.
    pub saga: String,
    /// The saga version that the run uses.
    pub version: u32,
    /// The run's position in its lifecycle.
    pub state: State,
    /// The name of the current step, if any.
    pub step: Option<String>,
    /// The reason that the run is not progressing. Starts with `set aside: ` if the run is quarantined. `None` if the
    /// run has ended.
    pub why: Option<String>,
    /// The cause of the quarantine, if the run is quarantined. `state` is then the state before the quarantine.
    #[serde(skip)]
    pub quarantined: Option<String>,
    /// Whether the run is open, is not quarantined, and has been paused by an operator or with its family.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
    /// The calls that have failed, and that the run is retrying by itself.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub retrying: Vec<FailingCall>,
    /// The most recent error. For an undone run, the reason that it was undone.
    pub error: Option<String>,
    /// The time at which the run resumes, if it is waiting for a timer.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub until: Option<Timestamp>,
    /// Whether the run can still be cancelled. A list of runs reads no journals, so there it is also `true` for a run
    /// that waits for a review while it unwinds.
    pub cancellable: bool,
    /// Whether an irreversible effect exists or may exist.
    #[serde(skip)]
    pub past_pivot: bool,
    /// Whether a cancel was accepted.
    pub cancel_requested: bool,
    /// The number of signals that the run has not consumed yet.
    pub unconsumed_signals: u64,
    /// The number of journal entries. It serves as the run's revision.
    pub length: u64,
    /// The time at which the run was created.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub created: Timestamp,
    /// The time of the latest journal entry.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub updated: Timestamp,
}

/// The state of the store and the workers, which may explain why a run is not progressing.
#[derive(Debug)]
pub struct StatusContext {
    now: Timestamp,
    workers: Vec<WorkerRow>,
    paused: Vec<PausedRow>,
    trouble: Option<String>,
    /// Read only if no worker is running.
    invocations: LastInvocations,
}

impl StatusContext {
    /// Returns whether the store or the workers can affect the status of this run.
    pub(crate) fn is_needed_for(row: &RunRow) -> bool {
        !row.state.is_terminal() && row.quarantined.is_none() && row.due.is_some()
    }

    /// Reads the store's clock, any problem that blocks writes, the live workers and the paused sagas.
    pub async fn of(store: &dyn Store) -> Result<StatusContext, StoreError> {
        let now = store.now().await?;
        let trouble = store.trouble().await?;
        let mut invocations = LastInvocations::new();
        if trouble.is_some() {
            // The other queries may fail on an unhealthy store.
            return Ok(StatusContext { now, workers: Vec::new(), paused: Vec::new(), trouble, invocations });
        }
        let workers = store.workers().await?;
        let paused = store.paused().await?;
        if workers.is_empty() {
            // A database role that cannot read registers still gets a status.
            invocations = invocations::recent(store, now).await.unwrap_or_default();
        }
        Ok(StatusContext { now, workers, paused, trouble, invocations })
    }
}

impl Status {
    /// Builds the status from a run's row.
    pub async fn of(store: &dyn Store, row: RunRow) -> Result<Status, ClientError> {
        let context = if StatusContext::is_needed_for(&row) { Some(StatusContext::of(store).await?) } else { None };
        // A journal that cannot be read must not hide the status.
        let cancellable = may_be_cancellable(&row) && !is_unwinding(store, &row).await.unwrap_or(false);
        let retrying = FailureReader::default().retried_calls(store, std::slice::from_ref(&row)).await;
        Ok(Status {
            cancellable,
            retrying: retrying.unwrap_or_default().concat(),
            ..Status::from_row(row, context.as_ref())
        })
    }

    /// Returns the state under which operators see the run.
    pub fn listed_state(&self) -> ListedState {
        match (&self.quarantined, self.paused) {
            (Some(_), _) => ListedState::Quarantined,
            (None, true) => ListedState::Paused,
            (None, false) => self.state.into(),
        }
    }

    #[doc(hidden)]
    pub fn from_row(row: RunRow, context: Option<&StatusContext>) -> Status {
        let external_reason = external_reason(&row, context);
        let is_open = !row.state.is_terminal();
        // The row's own reason and due time apply only if nothing external holds the run up.
        let is_unblocked = is_open && external_reason.is_none();
        let is_sleeping = is_unblocked && row.worker.is_none();
        let why = if is_unblocked { row.why.clone() } else { external_reason };
        let cancellable = may_be_cancellable(&row);
        let paused = ListedState::of(&row) == ListedState::Paused;
        let quarantined = if is_open { row.quarantined } else { None };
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
            paused,
            retrying: Vec::new(),
            error: row.error,
            until: if is_sleeping { row.due } else { None },
            cancellable,
            past_pivot: row.past_pivot,
            cancel_requested: row.cancel_requested,
            unconsumed_signals: row.unconsumed_signals,
            created: row.created,
            length: row.length,
            updated: row.updated,
        }
    }
}

fn may_be_cancellable(row: &RunRow) -> bool {
    let is_going_forward = !row.state.is_terminal() && row.state != State::Unwinding;
    is_going_forward && !row.past_pivot && !row.cancel_requested
}

/// Returns whether an open run is unwinding. Unwinding is permanent, so `true` cannot go stale.
pub async fn is_unwinding(store: &dyn Store, row: &RunRow) -> Result<bool, StoreError> {
    if row.state != State::Review {
        return Ok(row.state == State::Unwinding);
    }
    // The state `Review` hides it, but the journal shows it.
    let mut after = 0;
    while after < row.length {
        let entries = store.journal(row.run, after, LONGEST_BATCH).await?;
        if entries.iter().any(|entry| entry.kind == "unwind_started") {
            return Ok(true);
        }
        after = entries.last().map_or(row.length, |entry| entry.sequence);
    }
    Ok(false)
}

/// Returns an external reason that the run is not progressing, such as a quarantine or a missing worker.
fn external_reason(row: &RunRow, context: Option<&StatusContext>) -> Option<String> {
    if row.state.is_terminal() {
        return None;
    }
    if let Some(cause) = &row.quarantined {
        return Some(format!("set aside: {cause}"));
    }
    let StatusContext { now, workers, paused, trouble, invocations } = context?;
    if let Some(trouble) = trouble {
        return Some(trouble.clone());
    }
    if row.due.is_none_or(|due| due > *now) {
        return None;
    }
    let definition = &row.definition;
    let pause = paused.iter().find(|pause| pause.saga == definition.saga && pause.version == definition.version);
    if let Some(PausedRow { by, at, why, .. }) = pause {
        return Some(format!("{} v{} was paused by {by} at {at}: {why}", definition.saga, definition.version));
    }
    if let Some(last) = invocations.get(&definition.saga) {
        return Some(format!("waits for a worker; the last call of `run_due` was at {last}"));
    }
    if workers.is_empty() {
        return Some("no worker is running".to_owned());
    }
    if !workers.iter().any(|worker| worker.definitions.contains(definition)) {
        return Some(rules::definition_missing(definition));
    }
    Some(match &row.worker {
        Some(worker) => format!("its worker {worker} is gone; another one takes over"),
        None if row.tenant.is_empty() => "is due, but no worker has claimed it yet".to_owned(),
        None => format!(
            "is due, but no worker has claimed it yet: all workers are busy, or the tenant {} has as many runs under \
             way as it may",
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
        if let Some(error) = &self.error {
            let is_quoted_in_reason = self.why.as_ref().is_some_and(|why| why.contains(error));
            if !is_quoted_in_reason {
                write!(f, "; {error}")?;
            }
        }
        if let Some(until) = self.until {
            let label = if self.retrying.is_empty() {
                "until"
            } else if self.retrying.iter().all(|call| call.breaker.is_some()) {
                // The provider may be back in a minute. `until` is only the end of the breaker's `max_wait`.
                "waits at most until"
            } else {
                "the run continues at"
            };
            write!(f, " ({label} {until})")?;
        }
        if self.cancel_requested && !self.state.is_terminal() {
            f.write_str("; a cancel was accepted")?;
        }
        if self.unconsumed_signals > 0 && self.state.is_terminal() {
            match self.unconsumed_signals {
                1 => f.write_str("; 1 signal was never consumed")?,
                count => write!(f, "; {count} signals were never consumed")?,
            }
        }
        Ok(())
    }
}
