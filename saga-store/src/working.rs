//! The part of a store that some writes touch: loaded by a store with a database, judged here, and written back as differences.
//!
//! Decides nothing of its own: the writes are done by the memory store's code, on what was loaded. So a database that locks the rows
//! which [`Touched`] names, loads them, and stores the [`Changes`], gives the same answers as every other store, in a handful
//! of statements however many writes there are. Knows no database.

pub use super::kinds::ItemKind;
use super::memory::state::{Held, Item, Runs};
use super::rows::{InboxItem, ReviewRow, RunRow, StoredEntry};
use super::writes::{
    Append, InboxKind, InboxPost, LeaseAction, NewRun, QuarantineDecision, QuarantineRequest, RelatedWrite,
    ReviewChange, Write, Written,
};
use super::{Refused, limits, rules};
use saga_model::journal::Reason;
use saga_model::run::{RunId, Timestamp};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

/// What some writes need to be judged: what to lock and load before they are done.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Touched {
    /// Runs whose rows they may change, in the order in which everybody locks them.
    pub runs: BTreeSet<RunId>,
    /// Tenants and keys of runs that may be there already.
    pub keys: BTreeSet<(String, String)>,
    /// Runs whose waiting inbox items matter, and the item of an accepted cancel.
    pub inboxes: BTreeSet<RunId>,
    /// Items that may be there already under these values of `once`.
    pub once: BTreeSet<(RunId, String)>,
    /// Runs whose reviews matter, besides all that are quarantined.
    pub reviews: BTreeSet<RunId>,
}

impl Touched {
    /// Adds what `write` needs: nothing, if it is refused at the door.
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

    /// Adds what setting a run aside needs.
    pub fn add_aside(&mut self, run: RunId) {
        self.runs.insert(run);
        self.reviews.insert(run);
    }

    fn new_run(&mut self, new: &NewRun) {
        self.runs.insert(new.run);
        self.keys.insert((new.tenant.clone(), new.key.clone()));
    }

    /// Adds what an append needs.
    pub fn append(&mut self, append: &Append) {
        self.runs.insert(append.run);
        if matches!(append.then, LeaseAction::Release(_)) || !append.inbox_taken.is_empty() {
            self.inboxes.insert(append.run);
        }
        if !append.reviews.is_empty() {
            self.reviews.insert(append.run);
        }
        self.relatives(&append.relatives);
    }

    fn post(&mut self, post: &InboxPost) {
        self.runs.insert(post.run);
        if let Some(once) = &post.once {
            self.once.insert((post.run, once.clone()));
        }
        match &post.kind {
            InboxKind::Cancel => drop(self.inboxes.insert(post.run)),
            InboxKind::Decision { .. } => drop(self.reviews.insert(post.run)),
            InboxKind::Aside(decision) => {
                self.reviews.insert(post.run);
                if let QuarantineDecision::Abandon { relatives, .. } = decision {
                    self.relatives(relatives);
                }
            }
            InboxKind::Signal { .. } | InboxKind::Child | InboxKind::Parent => {}
        }
    }

    fn relatives(&mut self, relatives: &[RelatedWrite]) {
        for relative in relatives {
            match relative {
                RelatedWrite::Begin(child) => self.new_run(child),
                RelatedWrite::Tell(post) => self.post(post),
            }
        }
    }
}

/// A run as it is loaded: its head, and what of it is not for others.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoadedRun {
    /// Its head. `unconsumed_signals` and `cancel_requested` are not looked at: they follow from the rest.
    pub row: RunRow,
    /// The digest of its input.
    pub input_digest: String,
    /// The inbox number of the accepted cancel.
    pub cancel: Option<u64>,
    /// Why it is quarantined.
    pub aside: Option<Reason>,
}

impl LoadedRun {
    /// What decides about a write to it.
    pub fn standing(&self) -> rules::Standing {
        rules::Standing {
            run: self.row.run,
            state: self.row.state,
            fence: self.row.fence,
            leased: self.row.worker.is_some(),
            length: self.row.length,
            inbox_last: self.row.inbox_last,
            past_pivot: self.row.past_pivot,
            cancel: self.cancel,
        }
    }
}

/// An inbox item as it is loaded: without what it says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoadedItem {
    /// Its number.
    pub number: u64,
    /// When it arrived.
    pub at: Timestamp,
    /// Its kind.
    pub kind: ItemKind,
    /// The value that makes it the only one.
    pub once: Option<String>,
    /// When it was taken up.
    pub taken: Option<Timestamp>,
}

/// When the owner of a review is to be told, and how often that was tried.
pub type ToTell = (Timestamp, u32);

/// What was loaded, and what has become of it. See the [module](self).
#[derive(Debug, Default)]
pub struct WorkingSet {
    runs: Runs,
    loaded: HashMap<RunId, Loaded>,
    reviews: BTreeMap<(RunId, u32), (ReviewRow, Option<ToTell>)>,
}

#[derive(Debug)]
struct Loaded {
    run: LoadedRun,
    /// Of each item, in the order in which they were loaded: whether it was taken up before.
    taken: Vec<bool>,
}

/// A new inbox item.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewItem {
    /// The item.
    pub item: InboxItem,
    /// Its kind.
    pub kind: ItemKind,
    /// The value that makes it the only one.
    pub once: Option<String>,
    /// When it was taken up, if at once.
    pub taken: Option<Timestamp>,
}

/// What has to be stored, in one transaction.
#[derive(Debug, Default)]
pub struct Changes {
    /// New runs.
    pub created: Vec<LoadedRun>,
    /// Runs whose row is another now.
    pub changed: Vec<LoadedRun>,
    /// New entries, those of each run in order.
    pub entries: Vec<(RunId, StoredEntry)>,
    /// New items.
    pub items: Vec<(RunId, NewItem)>,
    /// Items that were taken up.
    pub taken: Vec<(RunId, u64, Timestamp)>,
    /// Reviews that are new or another now, and when their owners are to be told.
    pub reviews: Vec<(ReviewRow, Option<ToTell>)>,
}

impl WorkingSet {
    /// Puts a run in.
    pub fn load(&mut self, run: LoadedRun) {
        let (id, worker, due) = (run.row.run, run.row.worker.clone(), run.row.due);
        self.runs.keys.insert((run.row.tenant.clone(), run.row.key.clone()), id);
        self.runs.runs.insert(
            id,
            Held {
                row: run.row.clone(),
                input_digest: run.input_digest.clone(),
                journal: Vec::new(),
                inbox: Vec::new(),
                cancel: run.cancel,
                aside: run.aside,
                reach: 0,
            },
        );
        self.runs.hand(id, worker, due);
        self.loaded.insert(id, Loaded { run, taken: Vec::new() });
    }

    /// The last sequence in the journal of a quarantined run that is loaded. It may be beyond the length that its row tells, and the entry that gives
    /// the run up has to come behind all that is there.
    pub fn load_reach(&mut self, run: RunId, last: u64) {
        if let Some(held) = self.runs.runs.get_mut(&run) {
            held.reach = last;
        }
    }

    /// Puts an inbox item of a run that is loaded in.
    pub fn load_item(&mut self, run: RunId, item: LoadedItem) {
        let (Some(held), Some(loaded)) = (self.runs.runs.get_mut(&run), self.loaded.get_mut(&run)) else { return };
        let LoadedItem { number, at, kind, once, taken } = item;
        let stored = InboxItem { number, at, body: Vec::new(), by: String::new(), note: String::new() };
        loaded.taken.push(taken.is_some());
        held.inbox.push(Item { stored, kind, once, taken });
    }

    /// Puts a review in, with when its owner is to be told.
    pub fn load_review(&mut self, review: ReviewRow, to_tell: Option<ToTell>) {
        let which = (review.run, review.review);
        self.runs.reviews.insert(which, review.clone());
        if let Some(to_tell) = to_tell {
            self.runs.to_tell.insert(which, to_tell);
        }
        self.reviews.insert(which, (review, to_tell));
    }

    /// The runs that are in, and whether each is quarantined.
    pub fn loaded(&self) -> impl Iterator<Item = (RunId, &LoadedRun)> {
        self.loaded.iter().map(|(run, loaded)| (*run, &loaded.run))
    }

    /// Does one write.
    ///
    /// # Errors
    /// If it is refused; then it left no trace.
    pub fn write(&mut self, write: Write, now: Timestamp) -> Result<Written, Refused> {
        self.runs.write(write, now)
    }

    /// Opens, settles or escalates a review: see [`super::OperatorStore::change_review`]. [`Touched::add_aside`] names what it needs.
    ///
    /// # Errors
    /// If it is refused; then it left no trace.
    pub fn change_review(&mut self, run: RunId, change: ReviewChange, now: Timestamp) -> Result<(), Refused> {
        self.runs.change_side_review(run, change, now)
    }

    /// Sets a run aside: see [`super::Store::quarantine`].
    ///
    /// # Errors
    /// If it is refused; then it left no trace.
    pub fn quarantine(&mut self, aside: &QuarantineRequest, retry_in: Duration, now: Timestamp) -> Result<(), Refused> {
        self.runs.quarantine(aside, retry_in, now)
    }

    /// Sets aside a run whose definition no worker has, and leaves it due: see [`super::Store::sweep`]. Says whether it did: not if
    /// an earlier write of the same transaction set it aside already, or took care of it.
    pub fn definition_missing(&mut self, run: RunId, grace: Duration, now: Timestamp) -> bool {
        let Some(held) = self.runs.runs.get(&run) else { return false };
        if held.aside.is_some() || held.row.due.is_none_or(|due| due.plus(grace) > now) {
            return false;
        }
        let words = rules::definition_missing(&held.row.definition);
        self.runs.ask_aside(run, Reason::DefinitionMissing, &words, now);
        true
    }

    /// Ends a turn: see [`super::Store::begin_again`]. Returns the next turn too. The store first retires the key of the run that ended, then stores
    /// these changes, and then moves the signals.
    ///
    /// # Errors
    /// If it is refused; then it left no trace.
    pub fn end_turn(&mut self, append: Append, next: NewRun, now: Timestamp) -> Result<(Written, Changes), Refused> {
        let ended = &self.runs.runs.get(&append.run).ok_or(Refused::NoSuchRun(append.run))?.row;
        let mut own = WorkingSet::default();
        own.write(Write::Create(NewRun { key: ended.key.clone(), ..next }), now.max(ended.updated))?;
        let mut changes = own.changes();
        changes.created.iter_mut().for_each(|next| next.row.inbox_last = ended.inbox_last);
        Ok((self.write(Write::Append(append), now)?, changes))
    }

    /// What has to be stored.
    pub fn changes(mut self) -> Changes {
        let mut changes = Changes::default();
        let mut runs: Vec<(RunId, Held)> = self.runs.runs.drain().collect();
        runs.sort_by_key(|(run, _)| *run);
        for (run, held) in runs {
            let Held { row, input_digest, journal, inbox, cancel, aside, .. } = held;
            let before = self.loaded.remove(&run);
            let taken_before = before.as_ref().map_or(&[][..], |before| &before.taken);
            for (place, Item { stored, kind, once, taken }) in inbox.into_iter().enumerate() {
                match (taken_before.get(place), taken) {
                    (None, taken) => changes.items.push((run, NewItem { item: stored, kind, once, taken })),
                    (Some(false), Some(at)) => changes.taken.push((run, stored.number, at)),
                    _ => {}
                }
            }
            changes.entries.extend(journal.into_iter().map(|entry| (run, entry)));
            let now = LoadedRun { row, input_digest, cancel, aside };
            match before {
                None => changes.created.push(now),
                Some(before) if before.run != now => changes.changed.push(now),
                Some(_) => {}
            }
        }
        for (which, review) in std::mem::take(&mut self.runs.reviews) {
            let now = (review, self.runs.to_tell.get(&which).copied());
            if self.reviews.get(&which) != Some(&now) {
                changes.reviews.push(now);
            }
        }
        changes
    }
}
