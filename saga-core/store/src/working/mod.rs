//! Working sets: the rows that some writes touch, loaded into memory so that the rules can be applied to them.
//!
//! A backend locks and loads the rows that [`Touched`] names, and later stores the [`Changes`]. That takes a few
//! statements for any number of writes, and gives the same results in every store.

pub(crate) mod table;
mod writes;

pub use crate::item_kind::ItemKind;

use self::table::{Item, RunRecord, RunTable};
use crate::rows::{InboxItem, ReviewRow, RunRow, StoredEntry};
use crate::writes::{
    Append, InboxKind, InboxPost, LeaseAction, NewRun, QuarantineDecision, QuarantineRequest, RelatedWrite,
    ReviewChange, Write, Written,
};
use crate::{Delivery, DirectClaim, Refused, limits, rules, start_keys};
use saga_model::journal::Reason;
use saga_model::run::{RunId, RunMap, Timestamp};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The rows to lock and load before some writes can be applied.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Touched {
    /// The runs that may change, in lock order.
    pub runs: BTreeSet<RunId>,
    /// The tenants and keys of new runs, to check whether they are taken.
    pub keys: BTreeSet<(String, String)>,
    /// The runs whose unconsumed inbox items and accepted cancel are needed.
    pub inboxes: BTreeSet<RunId>,
    /// The deduplication IDs of new items, to check whether they are taken.
    pub once: BTreeSet<(RunId, String)>,
    /// The runs whose reviews are needed. The reviews of a quarantined run are loaded even if it is not listed.
    pub reviews: BTreeSet<RunId>,
}

impl Touched {
    /// Adds the rows that `write` needs. A write that exceeds a limit needs none.
    pub fn add(&mut self, write: &Write) {
        if limits::check(write).is_err() {
            return;
        }
        match write {
            Write::Create(new) => self.new_run(new),
            Write::Append(append) => self.append(append),
            Write::Post(post) => self.post(post),
        }
    }

    /// Adds the rows needed to quarantine a run.
    pub fn add_aside(&mut self, run: RunId) {
        self.runs.insert(run);
        self.reviews.insert(run);
    }

    fn new_run(&mut self, new: &NewRun) {
        self.runs.insert(new.run);
        self.inboxes.insert(new.run);
        self.keys.insert((new.tenant.clone(), new.key.clone()));
    }

    /// Adds the rows that an append needs.
    pub fn append(&mut self, append: &Append) {
        self.runs.insert(append.run);
        let suspends = matches!(append.then, LeaseAction::Release(_)) && !append.head.state.is_terminal();
        if suspends || !append.inbox_taken.is_empty() {
            self.inboxes.insert(append.run);
        }
        if !append.reviews.is_empty() {
            self.reviews.insert(append.run);
        }
        self.related_writes(&append.relatives);
    }

    pub(crate) fn post(&mut self, post: &InboxPost) {
        self.runs.insert(post.run);
        if let Some(once) = &post.once {
            self.once.insert((post.run, once.clone()));
        }
        match &post.kind {
            InboxKind::Cancel => drop(self.inboxes.insert(post.run)),
            InboxKind::Decision { .. } => drop(self.reviews.insert(post.run)),
            InboxKind::Aside(decision) => {
                self.reviews.insert(post.run);
                if let QuarantineDecision::Abandon { relatives: related, .. } = decision {
                    self.related_writes(related);
                }
            }
            InboxKind::Signal { .. } | InboxKind::Child | InboxKind::Parent => {}
        }
    }

    fn related_writes(&mut self, writes: &[RelatedWrite]) {
        for related in writes {
            match related {
                RelatedWrite::Begin(child) => self.new_run(child),
                RelatedWrite::Tell(post) => self.post(post),
            }
        }
    }
}

/// A run's row, including the columns that only the storage rules use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoadedRun {
    /// The run's summary. `unconsumed_signals` and `cancel_requested` are ignored, because they are derived.
    pub row: RunRow,
    /// The digest of its input.
    pub input_digest: String,
    /// The inbox number of the accepted cancel.
    pub cancel: Option<u64>,
    /// The reason for its quarantine, if it is quarantined.
    pub aside: Option<Reason>,
}

impl LoadedRun {
    /// Returns the facts that determine whether a write to the run is accepted.
    pub fn standing(&self) -> rules::Standing {
        standing(&self.row, self.cancel)
    }
}

fn standing(row: &RunRow, cancel: Option<u64>) -> rules::Standing {
    let RunRow { run, state, fence, length, inbox_last, past_pivot, .. } = *row;
    rules::Standing { run, state, fence, leased: row.worker.is_some(), length, inbox_last, past_pivot, cancel }
}

/// An inbox item without its content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoadedItem {
    /// Its number in the inbox, starting at 1.
    pub number: u64,
    /// Its arrival time.
    pub at: Timestamp,
    /// Its kind, with the name of a signal.
    pub kind: ItemKind,
    /// Its deduplication ID.
    pub once: Option<String>,
    /// The time at which the run consumed it.
    pub taken: Option<Timestamp>,
}

/// The due time of a review's notice, and the number of attempts made to send it.
pub type ToTell = (Timestamp, u32);

/// Loaded rows and the changes made to them. A refused request changes nothing.
#[derive(Debug, Default)]
pub struct WorkingSet {
    table: RunTable,
    loaded: RunMap<Loaded>,
    reviews: BTreeMap<(RunId, u32), (ReviewRow, Option<ToTell>)>,
}

#[derive(Debug)]
struct Loaded {
    run: LoadedRun,
    /// For each item in load order, whether it was already consumed.
    taken: Vec<bool>,
}

/// A new inbox item.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewItem {
    /// Its number, time and content.
    pub item: InboxItem,
    /// Its kind, with the name of a signal or the number of a review.
    pub kind: ItemKind,
    /// Its deduplication ID.
    pub once: Option<String>,
    /// The time at which it was consumed, if that happened in the same transaction.
    pub taken: Option<Timestamp>,
}

/// The rows to write in one transaction.
#[derive(Debug, Default)]
pub struct Changes {
    /// New runs.
    pub created: Vec<LoadedRun>,
    /// Runs whose row has changed.
    pub changed: Vec<LoadedRun>,
    /// New journal entries, in order within each run.
    pub entries: Vec<(RunId, StoredEntry)>,
    /// New items.
    pub items: Vec<(RunId, NewItem)>,
    /// The run, number and time of each item that was consumed.
    pub taken: Vec<(RunId, u64, Timestamp)>,
    /// New and changed reviews, with their pending notices.
    pub reviews: Vec<(ReviewRow, Option<ToTell>)>,
}

impl Changes {
    /// Returns the earliest due time of the runs that these changes leave due and unleased at `now`. After the commit,
    /// idle workers should be woken for them.
    pub fn earliest_due(&self, now: Timestamp) -> Option<Timestamp> {
        let free = self.created.iter().chain(&self.changed).filter(|run| run.row.worker.is_none());
        free.filter_map(|run| run.row.due).filter(|due| *due <= now).min()
    }
}

impl WorkingSet {
    /// Adds a run.
    pub fn load(&mut self, run: LoadedRun) {
        self.table.insert(RunRecord::new(run.clone()));
        self.loaded.insert(run.row.run, Loaded { run, taken: Vec::new() });
    }

    /// Sets the highest sequence number in the journal of a quarantined run. It may exceed the length in the run's row,
    /// and the entries that abandon the run must come after it.
    pub fn load_reach(&mut self, run: RunId, last: u64) {
        if let Some(record) = self.table.runs.get_mut(&run) {
            record.journal_end = last;
        }
    }

    /// Adds an inbox item of a loaded run.
    pub fn load_item(&mut self, run: RunId, item: LoadedItem) {
        let (Some(record), Some(loaded)) = (self.table.runs.get_mut(&run), self.loaded.get_mut(&run)) else { return };
        let LoadedItem { number, at, kind, once, taken } = item;
        let stored = InboxItem { number, at, body: Vec::new(), by: String::new(), note: String::new() };
        loaded.taken.push(taken.is_some());
        record.inbox.push(Item { stored, kind, once, taken });
    }

    /// Adds a review and its pending notice.
    pub fn load_review(&mut self, review: ReviewRow, notice: Option<ToTell>) {
        self.table.put_review(review.clone(), notice);
        self.reviews.insert((review.run, review.review), (review, notice));
    }

    /// Returns the runs as they were loaded.
    pub fn loaded(&self) -> impl Iterator<Item = (RunId, &LoadedRun)> {
        self.loaded.iter().map(|(run, loaded)| (*run, &loaded.run))
    }

    /// Returns a run as it was loaded.
    pub(crate) fn get(&self, run: RunId) -> Result<&LoadedRun, Refused> {
        self.loaded.get(&run).map(|loaded| &loaded.run).ok_or(Refused::NoSuchRun(run))
    }

    /// Returns the run that a write creates, if it was given a key that no run has.
    pub(crate) fn with_free_key<'w>(&self, write: &'w Write) -> Option<&'w NewRun> {
        let Write::Create(new) = write else { return None };
        let is_free = || !self.table.keys.contains_key(&(new.tenant.clone(), new.key.clone()));
        if start_keys::has_key(new.run, &new.key) && is_free() { Some(new) } else { None }
    }

    /// Applies one write.
    pub fn write(&mut self, write: Write, now: Timestamp) -> Result<Written, Refused> {
        self.table.write(write, now)
    }

    /// Applies one write, and then leases the runs of `claim` that are due.
    pub(crate) fn write_and_claim(
        &mut self,
        write: Write,
        claim: &DirectClaim,
        now: Timestamp,
    ) -> Result<(Written, Vec<Delivery>), Refused> {
        let inbox_last = |run: &RunId| (*run, self.table.runs.get(run).map(|record| record.row.inbox_last));
        // Note each run's last inbox number, to deliver only newer items. `None` means that the run does not exist yet.
        let before: BTreeMap<RunId, Option<u64>> = claim.runs.iter().map(inbox_last).collect();
        let written = self.write(write, now)?;
        let mut deliveries = Vec::new();
        let mut taken = 0;
        for (run, inbox_last) in before {
            let may_take = self.table.runs.get(&run).is_some_and(|record| claim.may_take(&record.row, now));
            let has_capacity = taken < claim.capacity;
            let claimed =
                if may_take && has_capacity { self.table.lease(run, &claim.worker, claim.lease, now) } else { None };
            taken += usize::from(claimed.is_some());
            // Deliver to a run that this worker holds, whether it was leased just now or earlier.
            let Some(record) = self.table.runs.get(&run) else { continue };
            if record.row.worker.as_ref() != Some(&claim.worker) {
                continue;
            }
            let journal = if inbox_last.is_none() { record.journal.clone() } else { Vec::new() };
            let new_items = record.inbox.unconsumed_after(inbox_last.unwrap_or(0));
            let items = new_items.map(|item| item.stored.clone()).collect();
            deliveries.push(Delivery { run, claimed, journal, items });
        }
        Ok((written, deliveries))
    }

    /// Opens, settles or escalates a review: see [`crate::OperatorStore::change_review`]. Load the rows that
    /// [`Touched::add_aside`] names first.
    pub fn change_review(&mut self, run: RunId, change: ReviewChange, now: Timestamp) -> Result<(), Refused> {
        self.table.change_non_blocking_review(run, change, now)
    }

    /// Quarantines a run: see [`crate::Store::quarantine`].
    pub fn quarantine(
        &mut self,
        request: &QuarantineRequest,
        retry_in: Duration,
        now: Timestamp,
    ) -> Result<(), Refused> {
        self.table.quarantine(request, retry_in, now)
    }

    /// Quarantines a run whose definition no worker has, and leaves it due: see [`crate::Store::sweep`]. Returns
    /// `false` if the run is already quarantined, or has not been due for `grace`.
    pub fn definition_missing(&mut self, run: RunId, grace: Duration, now: Timestamp) -> bool {
        let Some(record) = self.table.runs.get(&run) else { return false };
        if record.quarantine.is_some() || record.row.due.is_none_or(|due| due.plus(grace) > now) {
            return false;
        }
        let cause = rules::definition_missing(&record.row.definition);
        self.table.mark_quarantined(run, Reason::DefinitionMissing, &cause, now);
        true
    }

    /// Ends a turn: see [`crate::Store::begin_again`]. Also returns the changes that create the next turn. The caller
    /// must give the ended turn its [`rules::retired_key`], store these changes, and move the signals, in that order.
    pub fn end_turn(&mut self, append: Append, next: NewRun, now: Timestamp) -> Result<(Written, Changes), Refused> {
        let ended = &self.table.runs.get(&append.run).ok_or(Refused::NoSuchRun(append.run))?.row;
        let mut next_turn = WorkingSet::default();
        next_turn.write(Write::Create(NewRun { key: ended.key.clone(), ..next }), now.max(ended.updated))?;
        let mut changes = next_turn.changes();
        changes.created.iter_mut().for_each(|next| next.row.inbox_last = ended.inbox_last);
        Ok((self.write(Write::Append(append), now)?, changes))
    }

    /// Returns the differences from the loaded rows.
    pub fn changes(mut self) -> Changes {
        let mut changes = Changes::default();
        let mut runs: Vec<(RunId, RunRecord)> = self.table.runs.drain().collect();
        runs.sort_by_key(|(run, _)| *run);
        for (run, RunRecord { row, input_digest, journal, inbox, cancel, quarantine, .. }) in runs {
            let before = self.loaded.remove(&run);
            let taken_before = before.as_ref().map_or(&[][..], |before| &before.taken);
            for (index, Item { stored, kind, once, taken }) in inbox.into_iter().enumerate() {
                // Loaded items come first, so an item beyond them is new. A loaded one changes only by being consumed.
                match (taken_before.get(index), taken) {
                    (None, taken) => changes.items.push((run, NewItem { item: stored, kind, once, taken })),
                    (Some(false), Some(at)) => changes.taken.push((run, stored.number, at)),
                    _ => {}
                }
            }
            changes.entries.extend(journal.into_iter().map(|entry| (run, entry)));
            let after = LoadedRun { row, input_digest, cancel, aside: quarantine };
            match before {
                None => changes.created.push(after),
                Some(before) if before.run != after => changes.changed.push(after),
                Some(_) => {}
            }
        }
        for (id, review) in std::mem::take(&mut self.table.reviews) {
            let after = (review, self.table.notices.get(&id).copied());
            if self.reviews.get(&id) != Some(&after) {
                changes.reviews.push(after);
            }
        }
        changes
    }
}
