//! What a row says. One function for each kind of row.
//!
//! Decides which columns a row has, in which order. The tables refuse most of what could not be read; what cannot be read all the same
//! is an error of that row.

use crate::escape;
use crate::instant::Instant;
use saga_model::decide::State;
use saga_model::definition::Fingerprint;
use saga_model::exchange::FailureReport;
use saga_model::journal::Reason;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::backend::OpenReview;
use saga_store::{DefinitionRow, InboxItem, ReviewRow, RunRow, StoredEntry, WorkerId};
use sqlx::postgres::{PgRow, Postgres};
use sqlx::{Decode, Row, Type};

/// Reads the columns of a row one after the other.
pub(crate) struct Columns<'r> {
    row: &'r PgRow,
    next: usize,
}

type Read<T> = Result<T, sqlx::Error>;

impl<'r> Columns<'r> {
    pub(crate) fn of(row: &'r PgRow) -> Columns<'r> {
        Columns::from(row, 0)
    }

    pub(crate) fn from(row: &'r PgRow, next: usize) -> Columns<'r> {
        Columns { row, next }
    }

    pub(crate) fn next<T: Decode<'r, Postgres> + Type<Postgres>>(&mut self) -> Read<T> {
        let value = self.row.try_get(self.next);
        self.next += 1;
        value
    }

    fn wrong(&self, words: &str) -> sqlx::Error {
        sqlx::Error::ColumnDecode { index: (self.next - 1).to_string(), source: words.to_owned().into() }
    }

    pub(crate) fn words(&mut self) -> Read<Option<String>> {
        Ok(self.next::<Option<String>>()?.map(escape::read))
    }

    pub(crate) fn text(&mut self) -> Read<String> {
        Ok(escape::read(self.next()?))
    }

    pub(crate) fn number(&mut self) -> Read<u64> {
        u64::try_from(self.next::<i64>()?).map_err(|_| self.wrong("is below zero"))
    }

    pub(crate) fn maybe_number(&mut self) -> Read<Option<u64>> {
        let number = self.next::<Option<i64>>()?.map(u64::try_from).transpose();
        number.map_err(|_| self.wrong("is below zero"))
    }

    pub(crate) fn small(&mut self) -> Read<u32> {
        u32::try_from(self.next::<i64>()?).map_err(|_| self.wrong("is out of range"))
    }

    pub(crate) fn instant(&mut self) -> Read<Timestamp> {
        Ok(self.next::<Instant>()?.0)
    }

    pub(crate) fn maybe_instant(&mut self) -> Read<Option<Timestamp>> {
        Ok(self.next::<Option<Instant>>()?.map(|instant| instant.0))
    }

    pub(crate) fn run(&mut self) -> Read<RunId> {
        Ok(RunId(self.next()?))
    }

    pub(crate) fn call(&mut self) -> Read<Option<CallNumber>> {
        let call = self.next::<Option<i64>>()?.map(u32::try_from).transpose();
        Ok(call.map_err(|_| self.wrong("is out of range"))?.map(CallNumber))
    }

    pub(crate) fn state(&mut self) -> Read<State> {
        let name: String = self.next()?;
        State::named(&name).ok_or_else(|| self.wrong(&format!("is not known: `{name}`")))
    }

    pub(crate) fn maybe_reason(&mut self) -> Read<Option<Reason>> {
        let name = self.next::<Option<String>>()?;
        let known = |name: String| Reason::named(&name).ok_or_else(|| self.wrong(&format!("is not known: `{name}`")));
        name.map(known).transpose()
    }

    fn reason(&mut self) -> Read<Reason> {
        self.maybe_reason()?.ok_or_else(|| self.wrong("is missing"))
    }

    pub(crate) fn definition(&mut self) -> Read<DefinitionRow> {
        let (saga, version) = (self.text()?, self.small()?);
        let hexadecimal: String = self.next()?;
        let fingerprint = u64::from_str_radix(&hexadecimal, 16).map(Fingerprint);
        let fingerprint = fingerprint.map_err(|_| self.wrong("is not 16 hexadecimal digits"))?;
        Ok(DefinitionRow { saga, version, fingerprint })
    }
}

/// The columns of a run, in the order in which [`run`] reads them, of a table called `r`.
pub(crate) const RUN: &str = "r.run, r.tenant, r.key, r.saga, r.version, r.fingerprint, r.owner, r.state, r.step, r.why, r.error, \
     r.past_pivot, r.cancel, r.length, r.inbox_last, r.fence, r.worker, r.due, r.claims, r.quarantined, r.created, r.updated";

/// How many columns [`RUN`] has.
pub(crate) const RUN_COLUMNS: usize = 22;

/// A run's head, and the number of its accepted cancel, from the columns of [`RUN`]; without its unconsumed signals.
pub(crate) fn run(from: &mut Columns<'_>) -> Read<(RunRow, Option<u64>)> {
    let (run, tenant, key, definition, owner, state) =
        (from.run()?, from.text()?, from.text()?, from.definition()?, from.text()?, from.state()?);
    let (step, why, error, past_pivot) = (from.words()?, from.words()?, from.words()?, from.next()?);
    let cancel = from.maybe_number()?;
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
        length: from.number()?,
        inbox_last: from.number()?,
        unconsumed_signals: 0,
        fence: from.number()?,
        worker: from.words()?.map(WorkerId),
        due: from.maybe_instant()?,
        claims: from.small()?,
        quarantined: from.words()?,
        created: from.instant()?,
        updated: from.instant()?,
    };
    Ok((row, cancel))
}

/// How many signals of a run, of a table called `r`, no wait has taken up: looked for only where anything ever arrived.
pub(crate) const UNCONSUMED: &str = "CASE WHEN r.inbox_last = 0 THEN 0 ELSE (SELECT count(*) FROM {schema}.saga_inbox i \
     WHERE i.run = r.run AND i.taken IS NULL AND i.kind = 'signal') END";

/// A run's head from the columns of [`RUN`] and then [`UNCONSUMED`].
pub(crate) fn whole_run(row: &PgRow) -> Read<RunRow> {
    let from = &mut Columns::of(row);
    let (run, _) = run(from)?;
    Ok(RunRow { unconsumed_signals: from.number()?, ..run })
}

/// The columns of an entry, as [`entry`] reads them.
pub(crate) const ENTRY: &str = "sequence, at, kind, call, step, body";

/// How many columns [`ENTRY`] has.
pub(crate) const ENTRY_COLUMNS: usize = 6;

/// An entry. Its body is judged by whoever folds the journal.
pub(crate) fn entry(row: &PgRow) -> Read<StoredEntry> {
    let from = &mut Columns::of(row);
    Ok(StoredEntry {
        sequence: from.number()?,
        at: from.instant()?,
        kind: from.text()?,
        call: from.call()?,
        step: from.words()?,
        body: from.next()?,
    })
}

/// The columns of an inbox item, as [`item`] reads them.
pub(crate) const ITEM: &str = "number, at, body, sent_by, note";

/// The number of columns in [`ITEM`].
pub(crate) const ITEM_COLUMNS: usize = 5;

/// An inbox item. Its body is judged by whoever takes it up.
pub(crate) fn item(row: &PgRow) -> Read<InboxItem> {
    let from = &mut Columns::of(row);
    Ok(InboxItem {
        number: from.number()?,
        at: from.instant()?,
        body: from.next()?,
        by: from.text()?,
        note: from.text()?,
    })
}

/// The columns of a review, as [`review`] reads them.
pub(crate) const REVIEW: &str = "run, saga, review, call, step, reason, owner, level, last, first, actions, opened, \
     requested_by, requested_at, decision, settled_by, settled_at, notify_at, notify_tries";

/// How many columns [`REVIEW`] has.
pub(crate) const REVIEW_COLUMNS: usize = 19;

/// A review; when its owner is to be told, and how often that was tried.
pub(crate) fn review(row: &PgRow) -> Read<(ReviewRow, Option<Timestamp>, u32)> {
    let from = &mut Columns::of(row);
    let review = ReviewRow {
        run: from.run()?,
        saga: from.text()?,
        review: from.small()?,
        call: from.call()?,
        step: from.words()?,
        reason: from.reason()?,
        owner: from.text()?,
        level: from.small()?,
        last: FailureReport::stored(&from.next::<String>()?),
        first: from.next::<Option<String>>()?.as_deref().map(FailureReport::stored),
        actions: serde_json::from_str(&from.next::<String>()?).unwrap_or_default(),
        opened: from.instant()?,
        requested: from.words()?.zip(from.maybe_instant()?),
        settled: match (from.words()?, from.words()?, from.maybe_instant()?) {
            (decision, by, Some(at)) => Some((decision.unwrap_or_default(), by.unwrap_or_default(), at)),
            _ => None,
        },
    };
    Ok((review, from.maybe_instant()?, from.small()?))
}

/// Decodes an unsettled review from the columns of [`REVIEW`].
pub(crate) fn open_review(row: &PgRow) -> Read<OpenReview> {
    let (run, number) = (Columns::of(row).run()?, Columns::from(row, 2).small()?);
    let attempts = Columns::from(row, REVIEW_COLUMNS - 1).small().unwrap_or_default();
    let decoded = review(row).inspect_err(|cause| tracing::warn!(%run, %cause, "cannot read a review"));
    Ok(OpenReview::new(run, number, attempts, decoded.ok().map(|(review, ..)| review)))
}

/// Returns the runs as an array parameter.
pub(crate) fn ids(runs: &[RunId]) -> Vec<uuid::Uuid> {
    runs.iter().map(|run| run.0).collect()
}

/// A number as the database takes it. Larger ones than it can hold name nothing that is stored.
pub(crate) fn whole(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
