//! The end of a run's journal that is not in the store yet, and how much is.
//!
//! Decides nothing, and knows no store: it gives what is to be appended, and hears what became of that.

use crate::storage::encoding::Encoding;
use crate::storage::{codec, reviews};
use saga_model::decide::{RunSummary, State};
use saga_model::journal::{Decision, Entry, Run};
use saga_model::run::Timestamp;
use saga_store::{Append, LeaseAction, NewEntry, RelatedWrite, ReviewChange};

/// So many entries are written even where nothing asks for it: well below what one append may hold.
const FULL: usize = 256;

/// Entries that are part of the run in memory, and wait for a commit.
#[derive(Debug, Default)]
pub(super) struct JournalBuffer {
    entries: Vec<Entry>,
    encoded: Vec<NewEntry>,
    /// What the entries write to other runs.
    relatives: Vec<RelatedWrite>,
    /// What the entries do to side reviews.
    pub(super) review_changes: Vec<ReviewChange>,
    /// Why the run does not move, where the journal cannot tell: it waits for its turn.
    pub(super) wait_reason: Option<String>,
    /// How many of the entries are facts: they are kept whatever is decided about the rest.
    facts: usize,
    /// The length of the journal in the store.
    stored: u64,
}

impl JournalBuffer {
    /// For a journal of which the store has so many entries.
    pub(super) fn after(stored: u64) -> JournalBuffer {
        JournalBuffer { stored, ..JournalBuffer::default() }
    }

    /// For a run that is not in the store yet.
    pub(super) fn of_new_run(first: Entry, encoded: Vec<NewEntry>) -> JournalBuffer {
        JournalBuffer { entries: vec![first], encoded, ..JournalBuffer::default() }
    }

    pub(super) fn add(&mut self, entry: Entry, encoded: NewEntry, relatives: impl IntoIterator<Item = RelatedWrite>) {
        // Most commits have an outcome and the next intent.
        let missing = 2_usize.saturating_sub(self.entries.len());
        self.entries.reserve_exact(missing);
        self.encoded.reserve_exact(missing);
        self.entries.push(entry);
        self.encoded.push(encoded);
        self.relatives.extend(relatives);
    }

    pub(super) fn entries(&self) -> &[Entry] {
        &self.entries
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        self.entries.len() >= FULL
    }

    pub(super) fn stored(&self) -> u64 {
        self.stored
    }

    /// All that waits is a fact: no decision of the core can be refused with it.
    pub(super) fn mark_as_facts(&mut self) {
        self.facts = self.entries.len();
    }

    pub(super) fn facts(&self) -> &[Entry] {
        &self.entries[..self.facts]
    }

    /// The entries after the facts. They were decided from the inbox as it was then.
    pub(super) fn decisions(&self) -> &[Entry] {
        &self.entries[self.facts..]
    }

    /// Whether there are facts, and decisions after them.
    pub(super) fn has_decisions_after_facts(&self) -> bool {
        !self.facts().is_empty() && !self.decisions().is_empty()
    }

    /// All that waits, as one append.
    pub(super) fn append(&mut self, run: &Run, fence: u64, inbox_seen: Option<u64>, then: LeaseAction) -> Append {
        Append {
            run: run.id,
            fence,
            length: self.stored,
            entries: self.take_encoded(),
            head: self.summary(run),
            inbox_seen,
            inbox_taken: self.entries.iter().filter_map(Entry::inbox_item).collect(),
            relatives: self.relatives.clone(),
            reviews: self
                .entries
                .iter()
                .filter_map(|entry| reviews::review_change(entry, run))
                .chain(self.review_changes.iter().cloned())
                .collect(),
            then,
        }
    }

    fn summary(&self, run: &Run) -> RunSummary {
        let mut summary = RunSummary::of(run);
        if let Some(why) = &self.wait_reason {
            summary.why = Some(why.clone());
            if summary.state == State::Running {
                summary.state = State::Waiting;
            }
        }
        summary
    }

    pub(super) fn take_encoded(&mut self) -> Vec<NewEntry> {
        std::mem::take(&mut self.encoded)
    }

    /// After an append that did not take place: encodes all anew, in place of a copy for each commit. Hardly any fails.
    pub(super) fn encode_again(&mut self, run: &Run, encoding: &Encoding) -> Result<(), String> {
        self.encoded =
            self.entries.iter_mut().map(|entry| codec::encode(entry, Some(run), encoding)).collect::<Result<_, _>>()?;
        Ok(())
    }

    /// The store has all of it, as the `run` in memory does. `at` is the time of the commit, where the store told it.
    pub(super) fn mark_stored(&mut self, run: &mut Run, at: Option<Timestamp>) {
        for (entry, at) in self.entries.iter().zip(std::iter::repeat(at)) {
            at.into_iter().for_each(|at| run.written(entry, at));
        }
        // Not kept for the next entries: until then a step may take its time.
        *self = JournalBuffer::after(run.length);
    }
}

/// Whether somebody is to be told of what the entry says.
pub(super) fn notifies_owner(entry: &Entry) -> bool {
    matches!(entry, Entry::ReviewOpened { .. } | Entry::ReviewSettled { decision: Decision::Escalate { .. }, .. })
}

/// Whether another run begins with the entry.
pub(super) fn starts_run(entry: &Entry) -> bool {
    matches!(entry, Entry::StepIntended { child: Some(_), .. } | Entry::BeganAgain { .. } | Entry::Detached { .. })
}
