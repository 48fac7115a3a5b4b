//! Keeps a batch from overlooking the notes on its runs.
//!
//! For example, an operator previews a retry of 500 payouts. Meanwhile, a colleague pays one of them by hand, and says
//! so in a note. The batch refuses that run. A note from before the preview only causes a warning.
//!
//! A stored batch does not record the time of its preview. Its creation therefore refuses the runs with a note since
//! the preview, and each item is later checked for a note since the creation.

use super::batch_items::{item_action, warns_of_notes};
use super::batch_operation::{BatchOperation, NOTE_WARNING};
use super::interventions::{AuditPosition, position};
use crate::client::if_readable;
use crate::{Operator, Refusal};
use saga_engine::ClientError;
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::{AuditFilter, AuditRecord, Recorded};
use saga_store::{BatchRow, Change};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// The audit action that precedes a batch's action on a run with a note.
const WARNING_ACTION: &str = "note_warning";

const PAGE_SIZE: usize = 100;

type Item = (RunId, Option<u32>);

fn newest(action: &str) -> AuditFilter {
    AuditFilter { action: Some(action.to_owned()), newest_first: true, ..AuditFilter::default() }
}

impl Operator {
    /// Returns the position of the store's latest note, if the operation tells earlier notes from later ones.
    pub(super) async fn latest_note(&self, operation: &BatchOperation) -> Result<Option<AuditPosition>, ClientError> {
        if !operation.offered().is_some_and(warns_of_notes) {
            return Ok(None);
        }
        let notes = self.client.unrestricted().scan_accepted(newest("note"), 0, 1).await?;
        Ok(Some(notes.first().map_or((Timestamp(0), 0), position)))
    }

    /// Returns the position of the record that has created a batch. Each of its shards has one.
    pub(super) async fn creation_of(&self, batch: &BatchRow) -> Result<AuditPosition, ClientError> {
        let filter = AuditFilter { batch: Some(batch.frozen.batch), ..newest("batch") };
        let records = self.client.unrestricted().scan_accepted(filter, 0, usize::MAX).await?;
        Ok(records.iter().map(position).min().unwrap_or((batch.at, 0)))
    }

    /// Refuses the items of a new batch that have a note after `seen`. `creation` is the batch's audit record.
    pub(super) async fn refuse_new_notes(
        &self,
        operation: &BatchOperation,
        items: &[Item],
        seen: AuditPosition,
        creation: &AuditRecord,
    ) -> Result<(), ClientError> {
        let candidates = self.families_noted_since(seen).await?;
        for &(run, review) in items {
            if candidates.contains(&run)
                && let Some(mut action) = item_action(operation, run, review)
                && let Err(reason) = self.prepare_item(&mut action, None, Some(seen)).await?
            {
                let mut record = action.describe(self.audit_record("", None, &creation.why));
                record.batch = creation.batch;
                self.record_refusal(record, Refusal::InvalidState(reason)).await?;
            }
        }
        Ok(())
    }

    /// Returns the runs with a note after `seen`, and their families. There are far fewer new notes than items.
    async fn families_noted_since(&self, seen: AuditPosition) -> Result<BTreeSet<RunId>, ClientError> {
        let whole = self.client.unrestricted();
        let mut found = BTreeSet::new();
        let mut cursor = Some(0);
        let is_new = |note: &&Recorded| position(note) > seen;
        while let Some(before) = cursor {
            let notes = whole.scan_accepted(newest("note"), before, PAGE_SIZE).await?;
            found.extend(notes.iter().filter(is_new).filter_map(|note| note.deed.run));
            cursor = notes.last().filter(is_new).map(|note| note.number);
        }
        for id in found.clone() {
            let Some(run) = if_readable(whole.client.inspect(id).await)? else { continue };
            found.extend(whole.ancestors(&run).await?.ids());
            found.extend(whole.descendants(&run, |_| true).await?.members.iter().map(|(_, member)| member.run.id));
        }
        Ok(found)
    }

    /// Audits that a batch acts on a run despite a note. Call it before the item's action, so that a crash cannot lose
    /// the warning. The record is not attached to the batch, because a batch has only one record for each run.
    pub(super) async fn warn_of_note(&self, batch: Uuid, item: AuditRecord) -> Result<(), ClientError> {
        let detail = format!("for batch {batch}: {NOTE_WARNING}");
        let record = AuditRecord { action: WARNING_ACTION.to_owned(), detail, batch: None, ..item };
        let run = record.run.map(tracing::field::display);
        self.write(Change::Record, record).await??;
        tracing::warn!(target: "saga_core::operator", %batch, run, "a batch acts on a run with a note: {NOTE_WARNING}");
        Ok(())
    }

    /// Returns the number of the first warning about each item, in any batch. It is empty if this batch never warns.
    pub(super) async fn note_warnings(&self, batch: &BatchRow) -> Result<BTreeMap<Item, u64>, ClientError> {
        if !BatchOperation::of(batch).and_then(|operation| operation.offered()).is_some_and(warns_of_notes) {
            return Ok(BTreeMap::new());
        }
        let records = self.client.unrestricted().scan_accepted(newest(WARNING_ACTION), 0, usize::MAX).await?;
        let mut first = BTreeMap::new();
        first.extend(records.iter().filter_map(|record| Some(((record.deed.run?, record.deed.review), record.number))));
        Ok(first)
    }
}
