//! Starts and counts the incidents of calls that keep failing.
//!
//! A driver notes such a call each time that it fails, so nothing looks for them in a healthy store. If the worker dies
//! before it has stored the note, the call's next failure repeats it.
//!
//! A *witness* is one call that is enough to keep its incident open. The *extent* is the result of a count.

use super::record::{Extent, QUIET, Record, RetriedCall};
use super::stalled;
use crate::runtime::incidents::FailingStep;
use crate::runtime::shared::Shared;
use crate::telemetry::terminal;
use crate::worker::notifier::IncidentCause;
use saga_model::journal::FailingCall;
use saga_model::run::RunId;
use saga_store::registers::families::INCIDENT;
use saga_store::{FailureReader, ListedState, RunQuery, RunRow, StoreError};

/// A count stops at this number of runs, so that its cost does not grow with a long outage.
const MAX_COUNTED: u64 = 10_000;

/// Starts an incident for each step that this worker's drivers have noted.
pub(crate) async fn store_failing_steps(shared: &Shared) {
    for (step, code) in shared.incidents.take_failing() {
        if let Err(error) = start_incident(shared, step, code).await {
            warn!(%error, "could not record that a step keeps failing; the worker tries again at its next failure");
        }
    }
}

async fn start_incident(shared: &Shared, failing: FailingStep, code: Option<String>) -> Result<(), StoreError> {
    let FailingStep { saga, step, phase, owner } = failing;
    let cause = IncidentCause::KeepsFailing { saga: saga.to_owned(), step: step.to_owned(), phase };
    let new = Record::new(cause, code.clone(), owner.to_owned(), shared.clock.now());
    if new.start_or_confirm(shared.incidents.registers()).await? {
        warn!(saga, step, phase = phase.name(), code, owner, "a step keeps failing: the engine goes on retrying it");
        terminal::print_failing_step(saga, step);
    }
    Ok(())
}

/// Removes the incidents that no notifier has picked up, once their calls have stopped failing or their queue has
/// moved. The next one is then logged again.
pub(crate) async fn forget_unreported(shared: &Shared, reader: &FailureReader) -> Result<(), StoreError> {
    let is_obsolete = |record: Record| async move {
        let is_abandoned = !record.is_reported() && record.due.plus(QUIET) <= shared.clock.now();
        if !is_abandoned {
            return Ok(false);
        }
        match record.cause {
            IncidentCause::KeepsFailing { .. } => Ok(count(shared, reader, &record.cause, 0).await?.is_none()),
            IncidentCause::Limit { .. } => Ok(stalled::current_stall(shared, &record).await?.is_none()),
            _ => Ok(false),
        }
    };
    INCIDENT.sweep(shared.incidents.registers(), None, is_obsolete).await.map(drop)
}

/// Returns whether the call is one of those that the cause is about.
fn belongs_to(cause: &IncidentCause, call: &FailingCall) -> bool {
    match cause {
        IncidentCause::KeepsFailing { step, phase, .. } => {
            call.step.as_ref() == Some(step) && call.retried_operation() == Some(*phase)
        }
        IncidentCause::Breaker { name } => call.has_waited_at(name),
        _ => false,
    }
}

/// Returns whether the call alone would keep the incident open.
fn is_witness(cause: &IncidentCause, call: &FailingCall) -> bool {
    belongs_to(cause, call) && (call.keeps_failing() || matches!(cause, IncidentCause::Breaker { .. }))
}

/// Returns whether this run still keeps the incident open. It reads the journal only if the run has changed.
pub(super) async fn is_still_failing(
    shared: &Shared,
    reader: &FailureReader,
    cause: &IncidentCause,
    run: RunId,
) -> Result<bool, StoreError> {
    let rows = Vec::from_iter(shared.store.run(run).await?);
    let calls = reader.retried_calls(&*shared.store, &rows).await?;
    Ok(calls.iter().flatten().any(|call| is_witness(cause, call)))
}

/// Returns the extent of a step that keeps failing, or `None` if it has stopped. The count includes the runs whose
/// failures have only just begun.
pub(super) async fn extent(
    shared: &Shared,
    reader: &FailureReader,
    cause: &IncidentCause,
) -> Result<Option<Extent>, StoreError> {
    count(shared, reader, cause, MAX_COUNTED).await
}

/// Returns one call that the breaker of this cause holds up.
pub(super) async fn find_waiting(
    shared: &Shared,
    reader: &FailureReader,
    cause: &IncidentCause,
) -> Result<Option<RetriedCall>, StoreError> {
    Ok(count(shared, reader, cause, 0).await?.and_then(|extent| extent.retried))
}

/// Reads the failing runs until it has found a witness, and has counted `wanted` runs.
async fn count(
    shared: &Shared,
    reader: &FailureReader,
    cause: &IncidentCause,
    wanted: u64,
) -> Result<Option<Extent>, StoreError> {
    let mut query = RunQuery::default().in_states([ListedState::Retrying]);
    if let IncidentCause::KeepsFailing { saga, .. } = cause {
        query.filter.saga = Some(saga.clone());
    }
    let mut scan = reader.scan(query);
    let mut extent = Extent::default();
    while extent.retried.is_none() || extent.runs < wanted {
        let Some((RunRow { run, definition, .. }, failures)) = scan.next(&*shared.store).await? else { break };
        if extent.runs < wanted && failures.calls.iter().any(|call| belongs_to(cause, call)) {
            extent.runs += 1;
        }
        if let Some(FailingCall { call, step, .. }) = failures.calls.iter().find(|call| is_witness(cause, call)) {
            extent.retried = Some(RetriedCall { run, saga: definition.saga, call: *call, step: step.clone() });
        }
    }
    if extent.retried.is_some() { Ok(Some(extent)) } else { Ok(None) }
}
