//! Garbage collection of the pieces of deleted runs.
//!
//! A run that is missing from this saga store may belong to another one. Its pieces are therefore deleted only if an
//! ownership record, or a rule for unmarked pieces, attributes them to this store.
//!
//! A *piece* is a part of a blob. An *ownership record*, in the saga store, says that a run's pieces belong to that
//! store. A *marker*, beside the pieces, names the store; pieces from releases up to 0.1.1 are *unmarked*. An *orphan*
//! is a run that has pieces but is not in this store.

use super::BlobStore;
use super::ownership::{Marker, Record, Records};
use crate::{Store, StoreError, limits};
use saga_model::run::{RunId, Timestamp};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use uuid::Uuid;

/// How long an ownership record is kept after its run and pieces are gone. A worker with the wrong blob store also
/// finds no pieces. If it deleted the record at once, the other workers could never remove the pieces.
const KEEP_RECORDS: Duration = Duration::from_secs(7 * 86_400);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Caller {
    /// A worker, which may have been given any blob store.
    Worker,
    /// An application that calls `Blobs::clean`. The rules for deleting unmarked pieces are less strict for it.
    Program,
}

/// Deletes the unused pieces of one saga store from one blob store.
pub struct Cleaner<'a> {
    blobs: &'a dyn BlobStore,
    runs: &'a dyn Store,
    caller: Caller,
    /// A cache of the store's ownership records. For a store without registers, it is the only copy.
    records: BTreeMap<RunId, Record>,
}

impl<'a> Cleaner<'a> {
    pub(super) fn new(blobs: &'a dyn BlobStore, runs: &'a dyn Store, caller: Caller) -> Cleaner<'a> {
        Cleaner { blobs, runs, caller, records: BTreeMap::new() }
    }

    /// Removes the pieces of this store's deleted runs, unless they are younger than `grace`.
    pub async fn clean(&mut self, grace: Duration) -> Result<(), StoreError> {
        let now = self.runs.now().await?;
        // List the runs with pieces first. A record is written before its run's pieces, so none is then missed.
        let owners: BTreeSet<RunId> = self.blobs.owners().await?.into_iter().collect();
        let mut store = None;
        if let Some(records) = self.runs.registers().map(Records) {
            self.records = records.all().await?;
            if !owners.is_empty() {
                store = Some(crate::registers::store_id(records.0).await?);
            }
        }
        let all = owners.iter().chain(self.records.keys()).copied().collect();
        let gone = gone(self.runs, &all).await?;
        // Record the runs that still exist, so that their pieces can be attributed after a purge.
        for run in owners.difference(&gone) {
            self.adopt(*run, store).await?;
        }
        // Delete the pieces of those orphans that were this store's.
        let orphans: Vec<RunId> = owners.intersection(&gone).copied().collect();
        let unmarked_before = self.unmarked_before(&owners, now).map(|before| before.minus(grace));
        for (run, before) in self.removals(&orphans, store, now.minus(grace), unmarked_before).await? {
            self.blobs.remove(run, before).await?;
        }
        // Expire the records that have neither a run nor pieces.
        for run in gone.difference(&owners) {
            self.expire(*run, now).await?;
        }
        Ok(())
    }

    /// Adds the ownership record and the marker of a run in this store, if they were not written with its pieces.
    async fn adopt(&mut self, run: RunId, store: Option<Uuid>) -> Result<(), StoreError> {
        if self.records.contains_key(&run) {
            return Ok(());
        }
        match Marker::read(self.blobs, run).await? {
            // The marker names another store that also has this run, so one store is a copy of the other.
            Some(marker) if marker.store.is_some() && marker.store != store => Ok(()),
            Some(marker) => {
                self.set_record(run, Some(Record::default())).await?;
                if marker.store == store { Ok(()) } else { Marker { store }.write(self.blobs, run).await }
            }
            None => {
                let unmarked_run_created = self.runs.run(run).await?.map(|row| row.created);
                self.set_record(run, Some(Record { unmarked_run_created, gone_since: None })).await?;
                Marker { store }.write(self.blobs, run).await
            }
        }
    }

    /// Returns the time before which unmarked pieces count as this store's.
    fn unmarked_before(&self, owners: &BTreeSet<RunId>, now: Timestamp) -> Option<Timestamp> {
        // This store must have used this blob store when its newest unmarked run started. Pieces written later may
        // belong to another store, from which this one was copied.
        let last = owners.iter().filter_map(|run| self.records.get(run)?.unmarked_run_created).max();
        let was_first = owners.first().is_some_and(|run| self.records.contains_key(run));
        match self.caller {
            Caller::Worker => last.map(|last| last.min(now)),
            Caller::Program if last.is_some() || was_first => Some(now),
            Caller::Program => None,
        }
    }

    /// Returns the orphans whose pieces may be deleted, each with a cutoff: only pieces written before it are deleted.
    async fn removals(
        &self,
        orphans: &[RunId],
        store: Option<Uuid>,
        before: Timestamp,
        unmarked_before: Option<Timestamp>,
    ) -> Result<Vec<(RunId, Timestamp)>, StoreError> {
        // Without registers, records exist only in memory. `Blobs::clean` starts with none, so it cannot require one.
        let ignores_anonymous_markers = store.is_none() && self.caller == Caller::Program;
        let mut removals = Vec::new();
        let mut unproven = 0_usize;
        for &run in orphans {
            if self.records.contains_key(&run) {
                removals.push((run, before));
                continue;
            }
            match Marker::read(self.blobs, run).await?.map(|marker| marker.store) {
                Some(Some(marked)) if Some(marked) == store => {
                    tracing::warn!(
                        target: "saga_core::blobs::cleaner",
                        %run,
                        "no blobs are removed: this store lacks a run that wrote blobs under its ID, so the store was \
                         restored, or a copy of it uses the same blob store; give a copy its own blob store, then call \
                         `Blobs::clean_unchecked`"
                    );
                    return Ok(Vec::new());
                }
                // The marker names another store, or none. Nothing shows that the pieces are ours, so they stay.
                Some(named) if named.is_some() || !ignores_anonymous_markers => unproven += 1,
                _ => {
                    // The pieces are unmarked, or their marker names no store and is ignored. Their age decides.
                    removals.extend(unmarked_before.map(|before| (run, before)));
                    unproven += usize::from(unmarked_before != Some(before));
                }
            }
        }
        if unproven > 0 {
            tracing::info!(target: "saga_core::blobs::cleaner", runs = unproven, "the blob store has pieces that may belong to another store; they stay");
        }
        Ok(removals)
    }

    /// Expires a record once both the run and its pieces are gone. The first call stores the time, and a call more
    /// than [`KEEP_RECORDS`] later deletes the record.
    async fn expire(&mut self, run: RunId, now: Timestamp) -> Result<(), StoreError> {
        let Some(&record) = self.records.get(&run) else { return Ok(()) };
        match record.gone_since {
            None => self.set_record(run, Some(Record { gone_since: Some(now), ..record })).await,
            Some(since) if now.since(since) > KEEP_RECORDS => self.set_record(run, None).await,
            Some(_) => Ok(()),
        }
    }

    async fn set_record(&mut self, run: RunId, new: Option<Record>) -> Result<(), StoreError> {
        let old = self.records.remove(&run);
        self.records.extend(new.map(|record| (run, record)));
        match self.runs.registers() {
            Some(registers) => Records(registers).swap(run, old, new).await,
            None => Ok(()),
        }
    }
}

/// Returns the given runs that are not in the store.
pub(super) async fn gone(store: &dyn Store, runs: &BTreeSet<RunId>) -> Result<BTreeSet<RunId>, StoreError> {
    let runs = Vec::from_iter(runs.iter().copied());
    let mut gone = BTreeSet::new();
    for batch in runs.chunks(limits::LONGEST_BATCH as usize) {
        for run in store.ended(batch.to_vec()).await? {
            if store.run(run).await?.is_none() {
                gone.insert(run);
            }
        }
    }
    Ok(gone)
}
