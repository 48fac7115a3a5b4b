//! The buffer of a run's uncommitted journal entries.
//!
//! It holds facts first, and then decisions. A charge has succeeded (a fact), so the run intends to ship (a decision).
//! If a cancel has arrived meanwhile, the decision is dropped, but the fact must still be stored.

use crate::encoding::Encoding;
use crate::key_forms::WrittenRegister;
use crate::storage::{codec, reviews};
use saga_model::decide::{RunSummary, State};
use saga_model::journal::{Decision, Entry, Run};
use saga_model::run::Timestamp;
use saga_store::{Append, InboxPost, LeaseAction, NewEntry, RegisterChange, RelatedWrite, ReviewChange};

/// The number of buffered entries that forces a commit. It is well below the limit of one append.
const MAX_BUFFERED: usize = 256;

/// Entries that have been applied to the in-memory run but not committed.
#[derive(Debug, Clone, Default)]
pub(super) struct JournalBuffer {
    entries: Vec<Entry>,
    encoded: Vec<NewEntry>,
    /// The writes to other runs that accompany the entries.
    related: Vec<RelatedWrite>,
    /// The changes to non-blocking reviews that accompany the entries.
    pub(super) review_changes: Vec<ReviewChange>,
    /// A reason for waiting that the journal does not record, such as a limit or an exclusive key.
    pub(super) wait_reason: Option<String>,
    /// The registers of the attempts whose ends are in the buffer. They are deleted after the commit.
    pub(super) obsolete_registers: Vec<WrittenRegister>,
    /// The register of a `once` claim that the decisions assume to be free. Their commit must add it.
    pub(super) assumed_claim: Option<Box<RegisterChange>>,
    /// How often late inbox items have made the store refuse these entries.
    pub(super) refusals: u32,
    /// The number of leading entries that are facts: events that have already happened, such as outcomes. If the commit
    /// is refused, they are written again.
    facts: usize,
    /// The length of the journal in the store.
    stored: u64,
}

impl JournalBuffer {
    /// Creates an empty buffer for a journal that has `stored` entries in the store.
    pub(super) fn after(stored: u64) -> JournalBuffer {
        JournalBuffer { stored, ..JournalBuffer::default() }
    }

    /// Creates the buffer of a run that is not in the store yet.
    pub(super) fn of_new_run(first: Entry, encoded: Vec<NewEntry>) -> JournalBuffer {
        JournalBuffer { entries: vec![first], encoded, ..JournalBuffer::default() }
    }

    pub(super) fn add(&mut self, entry: Entry, encoded: NewEntry, mut related: Vec<RelatedWrite>) {
        // Most commits have an outcome and the next intent.
        let missing = 2_usize.saturating_sub(self.entries.len());
        self.entries.reserve_exact(missing);
        self.encoded.reserve_exact(missing);
        self.entries.push(entry);
        self.encoded.push(encoded);
        self.related.append(&mut related);
    }

    /// Adds a message to the commit, unless it already has one for that run.
    pub(super) fn post_once(&mut self, post: InboxPost) {
        let is_to_same_run = |write: &RelatedWrite| matches!(write, RelatedWrite::Tell(known) if known.run == post.run);
        if !self.related.iter().any(is_to_same_run) {
            self.related.push(RelatedWrite::Tell(Box::new(post)));
        }
    }

    pub(super) fn entries(&self) -> &[Entry] {
        &self.entries
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        self.entries.len() >= MAX_BUFFERED
    }

    pub(super) fn stored(&self) -> u64 {
        self.stored
    }

    /// Marks all buffered entries as facts.
    pub(super) fn mark_as_facts(&mut self) {
        self.facts = self.entries.len();
    }

    pub(super) fn facts(&self) -> &[Entry] {
        &self.entries[..self.facts]
    }

    /// Returns the entries after the facts. These depend on the inbox, so a new item can invalidate them.
    pub(super) fn decisions(&self) -> &[Entry] {
        &self.entries[self.facts..]
    }

    pub(super) fn has_decisions_after_facts(&self) -> bool {
        !self.facts().is_empty() && !self.decisions().is_empty()
    }

    /// Builds the append of the buffered entries. It takes their encodings, so call `encode_again` before repeating it.
    pub(super) fn append(&mut self, run: &Run, fence: u64, inbox_seen: Option<u64>, then: LeaseAction) -> Append {
        let reviews = self.entries.iter().filter_map(|entry| reviews::review_change(entry, run));
        let reviews = reviews.chain(self.review_changes.iter().cloned()).collect();
        Append {
            run: run.id,
            fence,
            length: self.stored,
            entries: self.take_encoded(),
            head: self.summary(run),
            inbox_seen,
            inbox_taken: self.entries.iter().filter_map(Entry::inbox_item).collect(),
            relatives: self.related.clone(),
            reviews,
            then,
        }
    }

    fn summary(&self, run: &Run) -> RunSummary {
        let mut summary = RunSummary::of(run);
        if let Some(reason) = &self.wait_reason {
            summary.why = Some(reason.clone());
            if summary.state == State::Running {
                summary.state = State::Waiting;
            }
        }
        summary
    }

    pub(super) fn take_encoded(&mut self) -> Vec<NewEntry> {
        std::mem::take(&mut self.encoded)
    }

    /// Re-encodes the entries after a failed append. Failures are rare, so this is cheaper than a copy per commit.
    pub(super) fn encode_again(&mut self, run: &Run, encoding: &Encoding) -> Result<(), String> {
        self.encoded =
            self.entries.iter_mut().map(|entry| codec::encode(entry, Some(run), encoding)).collect::<Result<_, _>>()?;
        Ok(())
    }

    /// Clears the buffer after a commit. `at` is the commit time, if the store returned one.
    pub(super) fn mark_stored(&mut self, run: &mut Run, at: Option<Timestamp>) {
        if let Some(at) = at {
            run.committed(&self.entries, at);
        }
        // Free the memory instead of reusing it, because the next step may take a long time.
        *self = JournalBuffer::after(run.length);
    }
}

/// Returns whether the entry opens or escalates a review, whose owner must be notified.
pub(super) fn notifies_owner(entry: &Entry) -> bool {
    matches!(entry, Entry::ReviewOpened { .. } | Entry::ReviewSettled { decision: Decision::Escalate { .. }, .. })
}

pub(super) fn starts_run(entry: &Entry) -> bool {
    matches!(entry, Entry::StepIntended { child: Some(_), .. } | Entry::BeganAgain { .. } | Entry::Detached { .. })
}
