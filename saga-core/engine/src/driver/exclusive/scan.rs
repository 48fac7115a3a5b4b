//! Finds the runs that need a key but have not asked for it.
//!
//! Most starts write no register, because any client, transaction or other run may start a run. To keep the queue in
//! order, a worker therefore queues every older open run before it lets a run take its key for the first time.
//!
//! A worker's first scan reads all open runs of the sagas with that key name, including runs that started before a
//! deploy added `exclusive`. Later scans read only new runs. Runs that ask at the same time share one scan.

use super::holders::{Hold, Holders, Member};
use super::key::{Applicant, ExclusiveKey};
use crate::authoring::{Exclusive, InputReader};
use crate::runtime::concurrent::try_join_all;
use crate::runtime::key_scans::ExclusiveKeyScan;
use crate::runtime::shared::Shared;
use crate::storage::codec::{self, LoadError};
use saga_model::exchange::catch_panic;
use saga_model::journal::{Entry, Run};
use saga_model::payload::Payload;
use saga_model::run::{RunId, Timestamp};
use saga_store::registers::families::EXCLUSIVE_KEY;
use saga_store::{RegisterStore, RunRow, StoreError, StoredEntry, limits, open_runs_of};
use std::time::Duration;
use tokio::time::Instant;

/// How far each scan overlaps the previous one, because a run gets its timestamp before it is committed.
const OVERLAP: Duration = Duration::from_secs(2);

/// How far the start of the scanned period may lag before a check moves it, which needs a read of the store's clock.
const WINDOW_STEP: Duration = Duration::from_millis(250);

/// A scan that looks back at most this far takes one query. A longer scan pages through the open runs.
const RECENT: Duration = Duration::from_secs(60);

/// How long a start waits for another scan to end, before it stores its run without the key.
const MAX_CHECK_WAIT: Duration = Duration::from_millis(50);

/// How many runs are read, and queued, concurrently. Their writes can then share a commit.
const CONCURRENCY: usize = 128;

/// Returns the register name of the key for these inputs, or `None` if the expression cannot be evaluated.
pub(super) fn register_name((name, value): Exclusive, tenant: &str, run: RunId, inputs: &Payload) -> Option<String> {
    let value = catch_panic(|| value(&InputReader::new(run, inputs, &[])?))?.ok()?;
    let digest = Payload::written(&(tenant, name, value)).ok()?.digest();
    Some(EXCLUSIVE_KEY.name(digest))
}

pub(super) async fn applicant(shared: &Shared, register_name: String, run: &Run) -> Result<Applicant, StoreError> {
    let ancestors = ancestors(shared, run).await?;
    Ok(Applicant {
        register_name,
        member: Member { run: run.id, ancestors },
        since: run.delayed_until.unwrap_or(run.started),
    })
}

/// Returns the ancestors of a run, starting with the root.
pub(super) async fn ancestors(shared: &Shared, run: &Run) -> Result<Vec<RunId>, StoreError> {
    let encoding = shared.encoding.clone().lenient();
    let mut ancestors = Vec::new();
    let mut parent = run.parent;
    // The second condition ends the walk if damaged journals form a cycle.
    while let Some(ancestor) = parent
        && !ancestors.contains(&ancestor.run)
    {
        ancestors.insert(0, ancestor.run);
        let first = shared.store.journal(ancestor.run, 0, 1).await?;
        parent = match first.first().map(|entry| codec::decode(entry, &encoding)) {
            Some(Ok(Entry::Started { parent, .. })) => parent,
            _ => None,
        };
    }
    Ok(ancestors)
}

/// Queues all open runs with a key called `name` that were created before `since`.
pub(super) async fn queue_older_runs(
    shared: &Shared,
    registers: &dyn RegisterStore,
    name: &'static str,
    since: Timestamp,
) -> Result<(), StoreError> {
    let mut scans = shared.key_scans.lock().await;
    let scan = scans.entry(name).or_default();
    let is_covered_by_last_scan = scan.began.is_some_and(|began| began > since);
    if is_covered_by_last_scan {
        return Ok(());
    }
    let began = shared.store.now().await?;
    for rows in list_unseen(shared, name, scan, began).await?.chunks(CONCURRENCY) {
        queue_runs(shared, registers, rows).await?;
        scan.seen.extend(rows.iter().map(|row| (row.created, row.run)));
    }
    if let Some((newest, _)) = scan.seen.last() {
        advance(scan, began.min(*newest));
    }
    scan.began = Some(began);
    Ok(())
}

/// Returns whether every open run with a key called `name` is known to be among the holders or in the queue of its key.
/// If so, a key without registers is free, and no older run wants it. This writes nothing.
pub(super) async fn are_all_runs_registered(shared: &Shared, name: &'static str) -> Result<bool, StoreError> {
    let asked = Instant::now();
    let Ok(mut scans) = tokio::time::timeout(MAX_CHECK_WAIT, shared.key_scans.lock()).await else { return Ok(false) };
    let scan = scans.entry(name).or_default();
    // The first scan can be long, so it is not done while a caller waits for its start.
    if scan.began.is_none() && !shared.profile.scans_exclusive_keys_on_start {
        return Ok(false);
    }
    // Another start began its check while this one waited for the lock, so that check answers both.
    if scan.all_registered.is_some_and(|checked| checked > asked) {
        return Ok(true);
    }
    let checked = Instant::now();
    let estimate = shared.clock.now();
    // The window moves only now and then, because that needs the store's own time.
    let is_current = scan.from.is_some_and(|from| (OVERLAP / 2..OVERLAP + WINDOW_STEP).contains(&estimate.since(from)));
    let began = if is_current { None } else { Some(shared.store.now().await?) };
    if !list_unseen(shared, name, scan, estimate).await?.is_empty() {
        return Ok(false);
    }
    if let Some(began) = began {
        advance(scan, began);
    }
    scan.all_registered = Some(checked);
    Ok(true)
}

/// Makes the next scan start shortly before `time`.
fn advance(scan: &mut ExclusiveKeyScan, time: Timestamp) {
    let from = time.minus(OVERLAP).max(Timestamp(0));
    while scan.seen.first().is_some_and(|(created, _)| *created < from) {
        scan.seen.pop_first();
    }
    scan.from = Some(from);
}

/// Returns the open runs that may be missing from the registers of their key, oldest first. Marks the others as seen.
async fn list_unseen(
    shared: &Shared,
    name: &'static str,
    scan: &mut ExclusiveKeyScan,
    now: Timestamp,
) -> Result<Vec<RunRow>, StoreError> {
    let mut rows = Vec::new();
    for saga in shared.registry.with_key(name) {
        let open = match scan.from {
            Some(from) if now.since(from) <= RECENT => shared.store.recent_open_runs(saga.to_owned(), from).await?,
            _ => open_runs_of(&*shared.store, saga.to_owned(), scan.from).await?,
        };
        rows.extend(open.into_iter().filter(|row| !scan.seen.contains(&(row.created, row.run))));
    }
    // A run that this worker held when it was listed, and no longer holds, has usually just ended.
    let has_left = |row: &&RunRow| row.worker.as_ref() == Some(&shared.worker) && !shared.leases.has(row.run);
    let left: Vec<RunId> =
        rows.iter().filter(has_left).map(|row| row.run).take(limits::LONGEST_BATCH as usize).collect();
    // A run that was created together with its register is among the holders.
    let is_settled = |row: &mut RunRow| shared.leases.was_created_with_key(row.run);
    scan.seen.extend(rows.extract_if(.., is_settled).map(|row| (row.created, row.run)));
    if !left.is_empty() {
        let ended = shared.store.ended(left).await?;
        scan.seen.extend(rows.extract_if(.., |row| ended.contains(&row.run)).map(|row| (row.created, row.run)));
    }
    rows.sort_by_key(|row| (row.created, row.run));
    Ok(rows)
}

/// A run that a scan has found missing from the holders of its key.
struct Unlisted {
    applicant: Applicant,
    /// The hold that the run needs because it has made calls, as before a deploy added `exclusive`. With `None`, it
    /// waits in the queue.
    hold: Option<Hold>,
}

/// Adds these runs to the holders or the queues of their keys.
async fn queue_runs(shared: &Shared, registers: &dyn RegisterStore, rows: &[RunRow]) -> Result<(), StoreError> {
    let mut firsts = shared.store.journals(rows.iter().map(|row| row.run).collect(), 1).await?;
    firsts.resize(rows.len(), Vec::new());
    let load = |(row, first)| load_unlisted(shared, registers, row, first);
    let found = try_join_all(rows.iter().zip(firsts).map(load).collect()).await?;
    let found: Vec<Unlisted> = found.into_iter().flatten().collect();
    if found.is_empty() {
        return Ok(());
    }
    let keys: Vec<ExclusiveKey<'_>> =
        found.iter().map(|run| ExclusiveKey { shared, registers, name: &run.applicant.register_name }).collect();

    // Add the holders one at a time, so that the oldest becomes the active one.
    for (key, Unlisted { applicant, hold }) in keys.iter().zip(&found) {
        let Some(hold) = *hold else { continue };
        let member = &applicant.member;
        let list = |holders: &mut Holders| {
            if holders.hold_of(member.run).is_none() {
                holders.set(member, hold);
            }
        };
        key.update(Some(member.run), list).await?;
    }
    let waiting = keys.iter().zip(&found).filter(|(_, run)| run.hold.is_none());
    try_join_all(waiting.map(|(key, run)| key.enqueue(&run.applicant)).collect()).await?;

    // A run that ended during the scan could not remove the registers that were just written, so remove them here.
    let ended = shared.store.ended(found.iter().map(|run| run.applicant.member.run).collect()).await?;
    for (key, Unlisted { applicant, .. }) in keys.iter().zip(&found) {
        if ended.contains(&applicant.member.run) {
            key.release(applicant, None).await?;
        }
    }
    Ok(())
}

/// Loads a run from its first entry, which is read unless it is in `first`.
pub(super) async fn load_start(
    shared: &Shared,
    run: RunId,
    mut first: Vec<StoredEntry>,
) -> Result<Option<Run>, LoadError> {
    if first.is_empty() {
        first = shared.store.journal(run, 0, 1).await?;
    }
    shared.encoding.restore_entries(run, &mut first).await?;
    Ok(codec::fold(None, run, &first, &shared.encoding)?)
}

/// Loads a run that is not among the holders of its key. Returns `None` for any other run.
async fn load_unlisted(
    shared: &Shared,
    registers: &dyn RegisterStore,
    row: &RunRow,
    first: Vec<StoredEntry>,
) -> Result<Option<Unlisted>, StoreError> {
    if row.state.is_terminal() {
        return Ok(None);
    }
    let Some(exclusive) = shared.registry.exclusive_of(&row.definition) else { return Ok(None) };
    let read = async {
        let Some(run) = load_start(shared, row.run, first).await? else { return Ok(None) };
        let Some(name) = register_name(exclusive, &run.tenant, run.id, &run.inputs) else { return Ok(None) };
        let key = ExclusiveKey { shared, registers, name: &name };
        if key.holders().await?.hold_of(run.id).is_some() {
            return Ok(None);
        }
        let run = match row.length {
            1 => run,
            _ => codec::load_remaining(Some(run), &*shared.store, &shared.encoding, row.run).await?,
        };
        let hold = if run.calls.is_empty() {
            None
        } else if run.waits_for_parent().is_some() {
            Some(Hold::Retained)
        } else {
            Some(Hold::Pending)
        };
        Ok(Some(Unlisted { applicant: applicant(shared, name, &run).await?, hold }))
    };
    match read.await {
        Err(LoadError::Store(error)) => Err(error),
        // Skip an unreadable run. A worker that takes it quarantines it, and it asks for its key after the repair.
        Err(_) => Ok(None),
        Ok(found) => Ok(found),
    }
}
