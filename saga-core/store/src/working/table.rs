//! Runs in memory, with their indexes. A working set holds a few of them, and the memory backend holds all.

use super::{LoadedRun, ToTell};
use crate::Claim;
use crate::item_kind::ItemKind;
use crate::rows::{Claimed, DefinitionRow, InboxItem, ReviewRow, RunRow, StoredEntry, WorkerId};
use crate::rules::Standing;
use crate::writes::NewEntry;
use saga_model::journal::Reason;
use saga_model::run::{RunId, RunMap, Timestamp};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Bound;
use std::time::Duration;

#[derive(Debug, Clone, Default)]
pub(crate) struct RunTable {
    pub(crate) runs: RunMap<RunRecord>,
    /// Indexed by tenant and key.
    pub(crate) keys: HashMap<(String, String), RunId>,
    /// The runs that have a due time.
    pub(crate) due: BTreeSet<(Timestamp, RunId)>,
    /// The same runs, for claims.
    pub(crate) due_by_definition: HashMap<DefinitionRow, DueIndex>,
    pub(crate) created: BTreeSet<(Timestamp, RunId)>,
    /// All IDs, for range lookups.
    pub(crate) ids: BTreeSet<RunId>,
    pub(crate) reviews: BTreeMap<(RunId, u32), ReviewRow>,
    /// The due time and attempt count of each pending notice.
    pub(crate) notices: BTreeMap<(RunId, u32), ToTell>,
    /// The ended turn of an endless saga whose inbox has an item, by tenant, key and the item's deduplication ID.
    pub(crate) remembered: HashMap<(String, String, String), RunId>,
}

/// The runs of one definition that have a due time.
#[derive(Debug, Clone, Default)]
pub(crate) struct DueIndex {
    pub(crate) all: BTreeSet<(Timestamp, RunId)>,
    pub(crate) by_tenant: BTreeSet<(String, (Timestamp, RunId))>,
}

#[derive(Debug, Clone)]
pub(crate) struct RunRecord {
    /// `unconsumed_signals` and `cancel_requested` are stale here; [`RunRecord::summary`] computes them.
    pub(crate) row: RunRow,
    pub(crate) input_digest: String,
    pub(crate) journal: Vec<StoredEntry>,
    pub(crate) inbox: Items,
    /// The inbox number of the accepted cancel.
    pub(crate) cancel: Option<u64>,
    pub(crate) quarantine: Option<Reason>,
    /// The highest stored sequence number. It exceeds `row.length` only if the data was changed by hand.
    pub(crate) journal_end: u64,
}

#[derive(Debug, Clone)]
pub(crate) struct Item {
    pub(crate) stored: InboxItem,
    pub(crate) kind: ItemKind,
    /// The deduplication ID.
    pub(crate) once: Option<String>,
    /// The time at which the run consumed the item.
    pub(crate) taken: Option<Timestamp>,
}

/// A run's inbox items in the order of their insertion, with an index of the unconsumed ones.
#[derive(Debug, Clone, Default)]
pub(crate) struct Items {
    all: Vec<Item>,
    /// The position in `all` of each unconsumed item, by its number.
    unconsumed: BTreeMap<u64, usize>,
}

impl Items {
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Item> {
        self.all.iter()
    }

    pub(crate) fn push(&mut self, item: Item) {
        if item.taken.is_none() {
            self.unconsumed.insert(item.stored.number, self.all.len());
        }
        self.all.push(item);
    }

    /// Returns the unconsumed items with a number above `after`, in the order of their numbers.
    pub(crate) fn unconsumed_after(&self, after: u64) -> impl Iterator<Item = &Item> {
        self.unconsumed.range((Bound::Excluded(after), Bound::Unbounded)).map(|(_, position)| &self.all[*position])
    }

    /// Marks an item as consumed, unless it already is.
    pub(crate) fn consume(&mut self, number: u64, at: Timestamp) {
        if let Some(position) = self.unconsumed.remove(&number) {
            self.all[position].taken = Some(at);
        }
    }

    pub(crate) fn clear_deduplication_ids(&mut self, numbers: &[u64]) {
        self.all.iter_mut().filter(|item| numbers.contains(&item.stored.number)).for_each(|item| item.once = None);
    }
}

impl IntoIterator for Items {
    type Item = Item;
    type IntoIter = std::vec::IntoIter<Item>;

    fn into_iter(self) -> Self::IntoIter {
        self.all.into_iter()
    }
}

impl RunRecord {
    pub(super) fn new(LoadedRun { row, input_digest, cancel, aside: quarantine }: LoadedRun) -> RunRecord {
        RunRecord {
            row,
            input_digest,
            journal: Vec::new(),
            inbox: Items::default(),
            cancel,
            quarantine,
            journal_end: 0,
        }
    }

    pub(super) fn standing(&self) -> Standing {
        super::standing(&self.row, self.cancel)
    }

    pub(crate) fn summary(&self) -> RunRow {
        let unconsumed = self.inbox.unconsumed_after(0).filter(|item| item.kind.signal().is_some()).count();
        RunRow { unconsumed_signals: unconsumed as u64, cancel_requested: self.cancel.is_some(), ..self.row.clone() }
    }

    pub(super) fn push(&mut self, entries: Vec<NewEntry>, at: Timestamp) {
        for NewEntry { kind, call, step, body } in entries {
            self.row.length += 1;
            self.journal.push(StoredEntry { sequence: self.row.length, at, kind: kind.to_owned(), call, step, body });
        }
    }
}

impl RunTable {
    pub(super) fn insert(&mut self, mut record: RunRecord) {
        let RunRow { run, created, .. } = record.row;
        // `set_lease` puts both back, and indexes the due time.
        let worker = record.row.worker.take();
        let due = record.row.due.take();
        self.keys.insert((record.row.tenant.clone(), record.row.key.clone()), run);
        self.created.insert((created, run));
        self.ids.insert(run);
        self.runs.insert(run, record);
        self.set_lease(run, worker, due);
    }

    /// Adds a run, or replaces its row and keeps its journal and inbox.
    pub(crate) fn put(&mut self, run: LoadedRun) {
        self.set_lease(run.row.run, run.row.worker.clone(), run.row.due);
        match self.runs.get_mut(&run.row.run) {
            Some(record) => {
                record.row = run.row;
                record.cancel = run.cancel;
                record.quarantine = run.aside;
            }
            None => self.insert(RunRecord::new(run)),
        }
    }

    /// Sets a run's worker and due time, and updates the indexes.
    pub(crate) fn set_lease(&mut self, run: RunId, worker: Option<WorkerId>, due: Option<Timestamp>) {
        let Some(record) = self.runs.get_mut(&run) else { return };
        if record.row.due != due {
            let RunRow { definition, tenant, .. } = &record.row;
            let index = self.due_by_definition.entry(definition.clone()).or_default();
            if let Some(before) = record.row.due {
                self.due.remove(&(before, run));
                index.all.remove(&(before, run));
                index.by_tenant.remove(&(tenant.clone(), (before, run)));
            }
            if let Some(due) = due {
                self.due.insert((due, run));
                index.all.insert((due, run));
                index.by_tenant.insert((tenant.clone(), (due, run)));
            }
        }
        record.row.worker = worker;
        record.row.due = due;
    }

    /// Leases a run to `worker`, under a new fence.
    pub(crate) fn lease(&mut self, run: RunId, worker: &WorkerId, lease: Duration, now: Timestamp) -> Option<Claimed> {
        let record = self.runs.get_mut(&run)?;
        let granted = Claim::new(worker.clone(), lease, 1, Vec::new()).grant(record.summary(), now);
        record.row.fence = granted.row.fence;
        record.row.claims = granted.row.claims;
        self.set_lease(run, granted.row.worker.clone(), granted.row.due);
        Some(granted)
    }

    pub(crate) fn put_review(&mut self, review: ReviewRow, notice: Option<ToTell>) {
        self.set_notice(review.run, review.review, notice);
        self.reviews.insert((review.run, review.review), review);
    }

    pub(crate) fn set_notice(&mut self, run: RunId, review: u32, notice: Option<ToTell>) {
        match notice {
            Some(notice) => self.notices.insert((run, review), notice),
            None => self.notices.remove(&(run, review)),
        };
    }

    pub(crate) fn reviews_of(&self, run: RunId) -> impl Iterator<Item = &ReviewRow> {
        self.reviews.range((run, 0)..=(run, u32::MAX)).map(|(_, review)| review)
    }

    /// Returns the item that has this deduplication ID for `run`, and the turn that holds it.
    pub(crate) fn item_with_id(&self, run: RunId, id: &str) -> Option<(RunId, &Item)> {
        let record = self.runs.get(&run)?;
        let earlier = self.remembered.get(&(record.row.tenant.clone(), record.row.key.clone(), id.to_owned()));
        let holder = earlier.and_then(|turn| self.runs.get(turn)).unwrap_or(record);
        Some((holder.row.run, holder.inbox.iter().find(|item| item.once.as_deref() == Some(id))?))
    }
}
