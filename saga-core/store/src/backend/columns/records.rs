//! The columns of each kind of row.

use super::values::{ColumnWriter, Columns, FromColumns, InvalidColumn, ToColumns};
use crate::audit::AuditEntry;
use crate::backend::{Assignment, OpenReview};
use crate::outbox::{Delivery, Message, ReservedRow};
use crate::working::{ItemKind, LoadedItem, LoadedRun, NewItem};
use crate::{
    BatchRow, ClaimFigures, DefinitionRow, DescriptionRow, InboxItem, Lease, ListedReview, MessageContent, NewBatch,
    OpenRuns, PausedRow, Proposal, Quarantined, ReviewRow, RunRow, ScheduleRow, StoredEntry, UndeliveredRow, WorkerRow,
    rules,
};
use saga_model::decide::State;
use saga_model::definition::Fingerprint;
use saga_model::exchange::FailureReport;
use saga_model::journal::{Action, Reason};
use saga_model::run::{CallNumber, RunId, Timestamp};
use std::time::Duration;
use uuid::Uuid;

/// Implements both traits for structs whose columns are those of their fields, in the given order.
macro_rules! records {
    ($($type:ident { $($field:ident: $field_type:ty),* $(,)? })*) => {$(
        impl ToColumns for $type {
            fn write(&self, out: &mut dyn ColumnWriter) {
                $(self.$field.write(out);)*
            }
        }

        #[doc = concat!("Columns:", $(" `", stringify!($field), "`",)* ".")]
        impl FromColumns for $type {
            const WIDTH: usize = 0 $(+ <$field_type>::WIDTH)*;

            fn read(from: &mut Columns<'_>) -> Result<$type, InvalidColumn> {
                Ok($type { $($field: from.get::<$field_type>()?),* })
            }
        }
    )*};
}

records! {
    DefinitionRow { saga: String, version: u32, fingerprint: Fingerprint }
    StoredEntry {
        sequence: u64, at: Timestamp, kind: String, call: Option<CallNumber>, step: Option<String>, body: Vec<u8>,
    }
    InboxItem { number: u64, at: Timestamp, body: Vec<u8>, by: String, note: String }
    Lease { run: RunId, fence: u64, inbox_last: u64 }
    ClaimFigures { taken_over: u64, waited: Duration }
    OpenRuns { definition: DefinitionRow, state: State, open: u64, overdue: u64 }
    ReviewRow {
        run: RunId, review: u32, saga: String, call: Option<CallNumber>, step: Option<String>, reason: Reason,
        owner: String, level: u32, last: FailureReport, first: Option<FailureReport>, actions: Vec<Action>,
        opened: Timestamp, requested: Option<(String, Timestamp)>, settled: Option<(String, String, Timestamp)>,
    }
    Proposal { by: String, at: Timestamp, action: Action, note: String, body: Vec<u8> }
    Assignment { run: RunId, review: u32, opened: Timestamp, assignee: Option<String>, proposal: Option<Proposal> }
    DescriptionRow { definition: DefinitionRow, machine: String, open: u64 }
    PausedRow { saga: String, version: u32, by: String, at: Timestamp, why: String }
    NewBatch { batch: Uuid, what: String, items: Vec<(RunId, Option<u32>)> }
    BatchRow {
        frozen: NewBatch, by: String, at: Timestamp, why: String, stopped: Option<(String, Timestamp)>, done: u64,
        refused: u64,
    }
    ScheduleRow { name: String, saga: String, due: Option<Timestamp>, waits_for: Option<RunId>, plan: String }
    Message { id: Uuid, key: String, number: u64, topic: String, body: Vec<u8>, attempt: u32, written: Timestamp }
    MessageContent { message: Uuid, run: Option<RunId>, body: Vec<u8> }
}

impl ToColumns for LoadedRun {
    fn write(&self, out: &mut dyn ColumnWriter) {
        let LoadedRun { row, input_digest, .. } = self;
        (row.run, &row.tenant, &row.key, &row.definition).write(out);
        (input_digest, &row.owner, row.created, self.changing_columns()).write(out);
    }
}

impl LoadedRun {
    /// Returns the columns that an update must write: those from `state` on, as [`FromColumns`] lists them.
    pub fn changing_columns(&self) -> impl ToColumns + Sync + '_ {
        let LoadedRun { row, cancel, aside, .. } = self;
        let summary = (row.state, row.state.is_terminal(), &row.step, &row.why, &row.error, row.past_pivot);
        let lease = (row.fence, &row.worker, row.due, row.claims);
        (summary, (cancel, row.length, row.inbox_last), lease, &row.quarantined, aside, row.updated)
    }
}

/// Columns: `run` `tenant` `key` `definition` `input_digest` `owner` `created` `state` `ended` `step` `why` `error`
/// `past_pivot` `cancel` `length` `inbox_last` `fence` `worker` `due` `claims` `quarantined` `aside` `updated`. `ended`
/// says whether the state is terminal. It is written for your indexes, and ignored when read.
impl FromColumns for LoadedRun {
    const WIDTH: usize = 25;

    fn read(from: &mut Columns<'_>) -> Result<LoadedRun, InvalidColumn> {
        let ((run, tenant, key, definition), (input_digest, owner, created)) = from.get()?;
        let (state, _, step, why, error, past_pivot): (_, bool, _, _, _, _) = from.get()?;
        let (cancel, length, inbox_last): (Option<u64>, _, _) = from.get()?;
        let ((fence, worker, due, claims), quarantined) = from.get()?;
        // A later release may have written a reason that this one does not know.
        let aside = from.get().unwrap_or(None);
        let updated = from.get()?;
        let row = RunRow {
            run,
            tenant,
            key,
            definition,
            owner,
            state,
            step,
            why,
            error,
            past_pivot,
            cancel_requested: cancel.is_some(),
            length,
            inbox_last,
            unconsumed_signals: 0,
            fence,
            worker,
            due,
            claims,
            quarantined,
            created,
            updated,
        };
        Ok(LoadedRun { row, input_digest, cancel, aside })
    }
}

/// Columns: those of [`LoadedRun`], and `unconsumed_signals`.
impl FromColumns for RunRow {
    const WIDTH: usize = LoadedRun::WIDTH + 1;

    fn read(from: &mut Columns<'_>) -> Result<RunRow, InvalidColumn> {
        let (LoadedRun { row, .. }, unconsumed_signals) = from.get()?;
        Ok(RunRow { unconsumed_signals, ..row })
    }
}

/// Columns: those of [`Message`]. Only `id` and `attempt` must be valid.
impl FromColumns for ReservedRow {
    const WIDTH: usize = Message::WIDTH;

    fn read(from: &mut Columns<'_>) -> Result<ReservedRow, InvalidColumn> {
        // Read the columns twice: first as a whole message, which may fail, and then only `id` and `attempt`.
        let message = from.clone().get::<Message>().map_err(|cause| cause.to_string());
        let id = from.get()?;
        // Skip `key`, `number`, `topic` and `body`.
        from.skip::<(String, u64, String, Vec<u8>)>();
        let attempt = from.get()?;
        Ok(ReservedRow { delivery: Delivery { message: id, attempt }, message })
    }
}

impl ToColumns for UndeliveredRow {
    fn write(&self, out: &mut dyn ColumnWriter) {
        let UndeliveredRow { message, key, topic, size, written, attempts, error, dead_since, holds_key } = self;
        ((message, key, topic, size, written), (attempts, error, dead_since, holds_key)).write(out);
    }
}

/// Columns: `message` `key` `topic` `size` `written` `attempts` `error` `dead_since` `holds_key`. The key, the topic and
/// `written` may be damaged, because such a message becomes a dead letter, and must then be listed.
impl FromColumns for UndeliveredRow {
    const WIDTH: usize = 9;

    fn read(from: &mut Columns<'_>) -> Result<UndeliveredRow, InvalidColumn> {
        let message = from.get()?;
        let key = from.lossy_text();
        let topic = from.lossy_text();
        let size = from.get()?;
        let written = from.get().unwrap_or(Timestamp(0));
        let (attempts, error, dead_since, holds_key) = from.get()?;
        Ok(UndeliveredRow { message, key, topic, size, written, attempts, error, dead_since, holds_key })
    }
}

impl ToColumns for ListedReview {
    fn write(&self, out: &mut dyn ColumnWriter) {
        let ListedReview { review, tenant, key, definition, length, assignee, proposal } = self;
        (review, (tenant, key, definition, length), assignee, proposal).write(out);
    }
}

/// Columns: `review` `tenant` `key` `definition` `length` `assignee` `proposal`. A damaged proposal is left out, so that
/// its review stays listed.
impl FromColumns for ListedReview {
    const WIDTH: usize = ReviewRow::WIDTH + DefinitionRow::WIDTH + Proposal::WIDTH + 4;

    fn read(from: &mut Columns<'_>) -> Result<ListedReview, InvalidColumn> {
        let (review, tenant, key, definition, length, assignee) = from.get()?;
        Ok(ListedReview { review, tenant, key, definition, length, assignee, proposal: from.get().unwrap_or(None) })
    }
}

/// Columns: those of [`InboxItem`], the [name of the kind](ItemKind::name), the signal's name, `once` and `taken`.
impl ToColumns for NewItem {
    fn write(&self, out: &mut dyn ColumnWriter) {
        let NewItem { item, kind, once, taken } = self;
        (item, kind.name(), kind.signal().map(String::from), once, taken).write(out);
    }
}

/// Columns: `number`, `at`, the [name of the kind](ItemKind::name), the signal's name, `once` and `taken`.
impl FromColumns for LoadedItem {
    const WIDTH: usize = 6;

    fn read(from: &mut Columns<'_>) -> Result<LoadedItem, InvalidColumn> {
        let (number, at, kind, signal, once, taken): (_, _, String, _, _, _) = from.get()?;
        Ok(LoadedItem { number, at, kind: ItemKind::named(&kind, signal), once, taken })
    }
}

/// Columns: those of [`ReviewRow`], and the due time and attempt count of its notice. Only the first two must be valid.
impl FromColumns for OpenReview {
    const WIDTH: usize = ReviewRow::WIDTH + 2;

    fn read(from: &mut Columns<'_>) -> Result<OpenReview, InvalidColumn> {
        // Peek at the first two columns, which identify the review even if the rest of its row is damaged.
        let (run, review) = from.clone().get()?;
        let log =
            |cause: &InvalidColumn| tracing::warn!(target: "saga_core::store", %run, %cause, "cannot read a review");
        let row = from.get().inspect_err(log).ok();
        let notice: Option<(Timestamp, u32)> = from.get().unwrap_or_default();
        Ok(OpenReview::new(run, review, notice.map_or(0, |(_, attempts)| attempts), row))
    }
}

/// Columns: `run`, `fence`, `aside` and `quarantined` of the run, and `owner` and `opened` of its open quarantine
/// review, which are null if it has none. Only the first must be valid.
impl FromColumns for Quarantined {
    const WIDTH: usize = 6;

    fn read(from: &mut Columns<'_>) -> Result<Quarantined, InvalidColumn> {
        Ok(Quarantined {
            run: from.get::<RunId>()?.to_string(),
            fence: from.get().ok().filter(|fence| *fence > 0),
            reason: from.get().unwrap_or(Reason::JournalBroken),
            cause: from.get().unwrap_or_default(),
            owner: from.get().unwrap_or_else(|_| rules::OPERATORS.to_owned()),
            since: from.get().ok(),
        })
    }
}

impl ToColumns for AuditEntry {
    fn write(&self, out: &mut dyn ColumnWriter) {
        let recorded = &self.recorded;
        let record = &recorded.deed;
        (recorded.number, &record.actor.id, &record.action, record.run, record.batch).write(out);
        (recorded.refused.is_some(), &self.text, &self.hash).write(out);
    }
}

/// Columns: `number`, the actor's ID, `action`, `run`, `batch`, whether it was refused, `text` and `hash`.
impl FromColumns for AuditEntry {
    const WIDTH: usize = 8;

    fn read(from: &mut Columns<'_>) -> Result<AuditEntry, InvalidColumn> {
        let (number, actor, action, run, batch, _): (_, String, String, _, _, bool) = from.get()?;
        let (text, hash) = from.clone().get()?;
        AuditEntry::from_row(text, hash, (number, &actor, &action, run, batch))
            .map_err(|error| from.invalid(&format!("an intact audit record ({error})")))
    }
}

/// The columns are `worker`, `until`, those of [`ClaimFigures`], and those of one optional [`DefinitionRow`]. Combine
/// the rows with [`Responder::merged`](crate::backend::Responder::merged).
impl FromColumns for WorkerRow {
    const WIDTH: usize = 2 + ClaimFigures::WIDTH + DefinitionRow::WIDTH;

    fn read(from: &mut Columns<'_>) -> Result<WorkerRow, InvalidColumn> {
        let (worker, until, claims, definition): (_, _, _, Option<DefinitionRow>) = FromColumns::read(from)?;
        Ok(WorkerRow { worker, until, claims, definitions: Vec::from_iter(definition) })
    }
}
