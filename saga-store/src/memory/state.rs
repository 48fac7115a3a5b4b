//! What the memory store holds. Decides that the lists by time never disagree with the runs.

use super::super::audit::AuditEntry;
use super::super::kinds::ItemKind;
use super::super::operators::{NewBatch, PausedRow};
use super::super::rows::Proposal;
use super::super::rows::{DefinitionRow, InboxItem, ReviewRow, RunRow, StoredEntry, WorkerId, WorkerRow};
use super::super::rules::Standing;
use super::super::schedules::ScheduleRow;
use super::super::writes::NewEntry;
use saga_model::journal::{Entry, Reason};
use saga_model::run::{RunId, Timestamp};
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// All runs and workers.
#[derive(Debug, Clone, Default)]
pub(crate) struct Runs {
    pub(crate) runs: HashMap<RunId, Held>,
    /// By tenant and key.
    pub(crate) keys: HashMap<(String, String), RunId>,
    /// Runs that have a due time, so that claims do not look at others.
    pub(crate) due: BTreeSet<(Timestamp, RunId)>,
    /// The same, by tenant.
    pub(crate) due_of: BTreeMap<String, BTreeSet<(Timestamp, RunId)>>,
    pub(crate) created: BTreeSet<(Timestamp, RunId)>,
    /// The IDs of all runs, for lookups by range.
    pub(super) ids: BTreeSet<RunId>,
    pub(crate) reviews: BTreeMap<(RunId, u32), ReviewRow>,
    /// Open questions whose owner is to be told: when, and how often that was tried.
    pub(crate) to_tell: BTreeMap<(RunId, u32), (Timestamp, u32)>,
    /// Workers that live, and for a while those that do not.
    pub(crate) workers: BTreeMap<String, Worker>,
    pub(crate) desk: Desk,
    /// The earlier turn that has a signal, by tenant, key and `once`.
    pub(crate) sent_once: HashMap<(String, String, String), RunId>,
    pub(crate) schedules: BTreeMap<String, ScheduleRow>,
    pub(super) registers: BTreeMap<String, String>,
}

/// One worker.
#[derive(Debug, Clone)]
pub(crate) struct Worker {
    pub(crate) row: WorkerRow,
    pub(crate) left: bool,
}

/// One run.
#[derive(Debug, Clone)]
pub(crate) struct Held {
    /// The head; `unconsumed_signals` and `cancel_requested` are filled in when it is read.
    pub(crate) row: RunRow,
    pub(crate) input_digest: String,
    pub(crate) journal: Vec<StoredEntry>,
    pub(crate) inbox: Vec<Item>,
    /// The inbox number of the accepted cancel.
    pub(crate) cancel: Option<u64>,
    pub(crate) aside: Option<Reason>,
    /// The last sequence in its journal, where that is beyond the length of its head: somebody changed what is stored.
    pub(crate) reach: u64,
}

/// One inbox item.
#[derive(Debug, Clone)]
pub(crate) struct Item {
    pub(crate) stored: InboxItem,
    pub(crate) kind: ItemKind,
    pub(crate) once: Option<String>,
    /// When the run took it up.
    pub(crate) taken: Option<Timestamp>,
}

impl Held {
    pub(crate) fn standing(&self) -> Standing {
        Standing {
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

    /// The head, as others see it.
    pub(crate) fn read(&self) -> RunRow {
        let waiting = self.inbox.iter().filter(|item| item.kind.signal().is_some() && item.taken.is_none()).count();
        RunRow { unconsumed_signals: waiting as u64, cancel_requested: self.cancel.is_some(), ..self.row.clone() }
    }

    /// The readable entries of one kind.
    pub(super) fn entries(&self, kind: &str) -> impl Iterator<Item = Entry> {
        let of_kind = self.journal.iter().filter(move |stored| stored.kind == kind);
        of_kind.filter_map(|stored| serde_json::from_slice(&stored.body).ok())
    }

    /// Frees the deduplication IDs of the signals whose receipt this `went_back` entry takes back.
    fn free_ids(&mut self, rewind: &NewEntry) {
        let Ok(Entry::WentBack { to, .. }) = serde_json::from_slice(&rewind.body) else { return };
        let taken_back = |entry| match entry {
            Entry::SignalReceived { call, signal, .. } if call >= to => Some(signal),
            _ => None,
        };
        let numbers: Vec<u64> = self.entries("signal_received").filter_map(taken_back).collect();
        for item in self.inbox.iter_mut().filter(|item| numbers.contains(&item.stored.number)) {
            item.once = None;
        }
    }

    pub(crate) fn push(&mut self, entries: Vec<NewEntry>, at: Timestamp) {
        for entry in entries {
            if entry.kind == "went_back" {
                self.free_ids(&entry);
            }
            self.row.length += 1;
            self.journal.push(StoredEntry {
                sequence: self.row.length,
                at,
                kind: entry.kind.to_owned(),
                call: entry.call,
                step: entry.step,
                body: entry.body,
            });
        }
    }
}

impl Runs {
    /// Changes who has a run and when it is due.
    pub(crate) fn hand(&mut self, run: RunId, worker: Option<WorkerId>, due: Option<Timestamp>) {
        let Some(held) = self.runs.get_mut(&run) else { return };
        if let Some(before) = held.row.due {
            self.due.remove(&(before, run));
            if let Some(of) = self.due_of.get_mut(&held.row.tenant) {
                of.remove(&(before, run));
            }
        }
        if let Some(due) = due {
            self.due.insert((due, run));
            self.due_of.entry(held.row.tenant.clone()).or_default().insert((due, run));
        }
        held.row.worker = worker;
        held.row.due = due;
    }

    /// The runs that a worker has, oldest lease first.
    pub(crate) fn held_by(&self, worker: &WorkerId) -> Vec<RunId> {
        let has = |run: &RunId| self.runs.get(run).is_some_and(|held| held.row.worker.as_ref() == Some(worker));
        self.due.iter().map(|(_, run)| *run).filter(has).collect()
    }

    /// Open runs that follow another machine than `definition` says under the same saga and version.
    pub(crate) fn under_another_fingerprint(&self, definition: &DefinitionRow) -> u64 {
        let differs = |row: &RunRow| {
            !row.state.is_terminal()
                && row.definition.saga == definition.saga
                && row.definition.version == definition.version
                && row.definition.fingerprint != definition.fingerprint
        };
        self.runs.values().filter(|held| differs(&held.row)).count() as u64
    }
}

/// What is kept beside the runs.
#[derive(Debug, Clone, Default)]
pub(crate) struct Desk {
    pub(crate) record: Vec<AuditEntry>,
    pub(crate) arranged: BTreeMap<(RunId, u32), Arranged>,
    pub(crate) machines: BTreeMap<(String, u32, u64), (DefinitionRow, String)>,
    pub(crate) paused: BTreeMap<(String, u32), PausedRow>,
    pub(crate) batches: Vec<Frozen>,
}

/// What is arranged about a question.
#[derive(Debug, Clone)]
pub(crate) struct Arranged {
    /// When that question was opened: the number 0 is used again.
    pub(crate) opened: Timestamp,
    pub(crate) assignee: Option<String>,
    pub(crate) proposal: Option<Proposal>,
}

#[derive(Debug, Clone)]
pub(crate) struct Frozen {
    pub(crate) batch: NewBatch,
    pub(crate) by: String,
    pub(crate) at: Timestamp,
    pub(crate) why: String,
    pub(crate) stopped: Option<(String, Timestamp)>,
}
