//! Workers and their leases.
//!
//! Runs are found without locks and then locked by ID, as in commits. Locking them through another index would deadlock
//! with those commits.

use crate::connection::{Fault, NOW, Pipeline, decodable, list, sql};
use saga_core::store::{DefinitionRow, Lease, WorkerId, WorkerRow};
use saga_core::{RunId, Timestamp};
use std::time::Duration;
use uuid::Uuid;

pub(super) const BY_ID: &str = "saga_runs FORCE INDEX (PRIMARY)";

/// How long an unused commit counter is kept. A lookup needs it for a minute at most.
const WRITER_RETENTION: Duration = Duration::from_secs(7 * 24 * 3_600);

/// Deletes the workers whose lease ended before `before`, and old commit counters.
pub(super) async fn forget(pipeline: &mut Pipeline<'_>, before: Timestamp) -> Result<(), Fault> {
    const LOCK: &str = "LIMIT 10000 FOR UPDATE SKIP LOCKED";
    let workers = sql!("SELECT worker FROM saga_workers WHERE live_until < ? {LOCK}", before);
    for worker in pipeline.select::<WorkerId>(workers).await? {
        pipeline.push(sql!("DELETE FROM saga_workers WHERE worker = ?", worker));
        pipeline.push(sql!("DELETE FROM saga_worker_definitions WHERE worker = ?", worker));
    }
    let writers = sql!("SELECT writer FROM saga_writers WHERE seen < {NOW} - ? {LOCK}", WRITER_RETENTION);
    for writer in pipeline.select::<Uuid>(writers).await? {
        pipeline.push(sql!("DELETE FROM saga_writers WHERE writer = ?", writer));
    }
    Ok(())
}

pub(super) fn enroll(pipeline: &mut Pipeline<'_>, worker: &WorkerId, definitions: &[DefinitionRow], until: Timestamp) {
    let live = sql!("live_until = ?, gone = FALSE", until);
    pipeline.push(sql!("INSERT INTO saga_workers SET worker = ?, ? ON DUPLICATE KEY UPDATE ?", worker, live, live));
    pipeline.push(sql!("DELETE FROM saga_worker_definitions WHERE worker = ?", worker));
    pipeline
        .push_rows("INSERT INTO saga_worker_definitions", definitions.iter().map(|definition| (worker, definition)));
}

pub(super) async fn release(pipeline: &mut Pipeline<'_>, worker: &WorkerId, now: Timestamp) -> Result<(), Fault> {
    let gone = sql!("live_until = LEAST(live_until, ?), gone = TRUE", now);
    pipeline.push(sql!("UPDATE saga_workers SET ? WHERE worker = ?", gone, worker));
    let runs = list(leases(pipeline, worker).await?.iter().map(|(lease, _)| lease.run));
    pipeline.push(sql!("UPDATE {BY_ID} SET worker = NULL, due = ? WHERE run IN (?) AND worker = ?", now, runs, worker));
    Ok(())
}

/// Returns the worker's leases, each with its end.
pub(crate) async fn leases(pipeline: &mut Pipeline<'_>, worker: &WorkerId) -> Result<Vec<(Lease, Timestamp)>, Fault> {
    const SELECT: &str = "SELECT run, fence, inbox_last, due FROM saga_runs FORCE INDEX (by_worker)";
    Ok(decodable(&pipeline.fetch(sql!("{SELECT} WHERE worker = ?", worker)).await?))
}

/// Extends the worker's own lease, and returns its runs.
pub(crate) async fn renew(pipeline: &mut Pipeline<'_>, id: &WorkerId, until: Timestamp) -> Result<Vec<RunId>, Fault> {
    pipeline.push(sql!("UPDATE saga_workers SET live_until = ? WHERE worker = ? AND NOT gone", until, id));
    Ok(leases(pipeline, id).await?.iter().map(|(lease, _)| lease.run).collect())
}

/// Extends the worker's leases of these runs, and returns those that it could not renew because another transaction
/// locks them. With `waits`, it waits for the locks, and renews none if one stays locked until the lock timeout.
pub(crate) async fn renew_runs(
    pipeline: &mut Pipeline<'_>,
    worker: &WorkerId,
    mut runs: Vec<RunId>,
    until: Timestamp,
    waits: bool,
) -> Result<Vec<RunId>, Fault> {
    let skip = if waits { "" } else { "SKIP LOCKED" };
    let lock = sql!("SELECT run FROM {BY_ID} WHERE run IN (?) ORDER BY run FOR UPDATE {skip}", list(&runs));
    let free = match pipeline.select(lock).await {
        Err(fault) if fault.is_lock_timeout() => return Ok(runs),
        result => result?,
    };
    pipeline.push(sql!("UPDATE {BY_ID} SET due = ? WHERE run IN (?) AND worker = ?", until, list(&free), worker));
    runs.retain(|run| free.binary_search(run).is_err());
    Ok(runs)
}

/// Returns the workers whose lease ends after `time`, with one row for each of their definitions.
pub(super) async fn live_after(pipeline: &mut Pipeline<'_>, time: Timestamp) -> Result<Vec<WorkerRow>, Fault> {
    let sql = sql!(
        "SELECT w.worker, live_until, taken_over, waited, saga, version, fingerprint
         FROM saga_workers w LEFT JOIN saga_worker_definitions d ON d.worker = w.worker
         WHERE live_until > ? ORDER BY w.worker, saga, version, fingerprint",
        time
    );
    Ok(decodable(&pipeline.fetch(sql).await?))
}
