//! Applies one entry to the run in memory, and buffers it with everything that has to share its commit.

use super::body_driver::BodyDriver;
use super::{RunDriver, Stop};
use crate::runtime::shared::Shared;
use crate::storage::{codec, family, metadata};
use saga_model::decide::child_effects;
use saga_model::journal::{Entry, Reason, RecoveryEvent};
use saga_store::RelatedWrite;

impl RunDriver {
    /// Applies an entry to the run and buffers it. If it cannot be journaled, marks the body stuck and returns `false`.
    pub(super) fn write(&mut self, shared: &Shared, mut entry: Entry) -> Result<bool, Stop> {
        let broken = |cause: String| Stop::Broken(Reason::JournalBroken, cause);
        if let Some(problem) = self.journaling_error(shared, &mut entry) {
            self.set_body_stuck(problem);
            return Ok(false);
        }
        self.write_preceding_entries(shared, &mut entry)?;

        let waits_before = self.waits_with_reviews();
        let length_before = self.run.counted_length();
        self.run.apply(&entry, shared.clock.now()).map_err(|error| broken(error.to_string()))?;
        let encoded = codec::encode(&mut entry, Some(&self.run), &shared.encoding).map_err(broken)?;
        let related = self.related_writes(shared, &entry).map_err(broken)?;

        self.report_opened_review(&entry);
        if self.run.counted_length() > length_before {
            self.warn_of_full_journal();
        }
        self.buffer_review_changes(&entry, &waits_before);
        if matches!(entry, Entry::ReviewSettled { .. } | Entry::WentBack { .. }) {
            // Replay the body: it may no longer be stuck, or the run was rewound.
            self.body = BodyDriver::default();
        }
        self.inbox.consume(&entry);
        self.has_searched = false;
        self.journal.add(entry, encoded, related);
        Ok(true)
    }

    /// Writes the entries that come just before `entry`: the note of its blobs, and a lost attempt's last checkpoint.
    fn write_preceding_entries(&mut self, shared: &Shared, entry: &mut Entry) -> Result<(), Stop> {
        if shared.encoding.blobs().is_some()
            && let Some(note) = metadata::blobs_in(&self.run, entry)
        {
            self.write(shared, note)?;
        }
        if let Entry::AttemptLost { call, phase } = *entry {
            self.record_lost_report(shared, call, phase)?;
        }
        Ok(())
    }

    /// Returns the writes to other runs that an entry causes, such as the creation of a child or a report to the
    /// parent.
    fn related_writes(&self, shared: &Shared, entry: &Entry) -> Result<Vec<RelatedWrite>, String> {
        let definition = self.registered.definition;
        let declared = |child: &_| shared.registry.get(child).map(|child| (child.labels, child.priority));
        let mut related = Vec::new();
        for effect in child_effects(&self.run, entry) {
            let recovery = || self.events_for_new_run(shared);
            related.push(family::related_write(definition, &self.run, effect, declared, recovery, &shared.encoding)?);
        }
        Ok(related)
    }

    /// Returns the recovery events with which a run begins that this run starts.
    pub(super) fn events_for_new_run(&self, shared: &Shared) -> Vec<RecoveryEvent> {
        self.run.events_for_new_run(shared.losses.recovery().as_deref(), shared.clock.now())
    }
}
