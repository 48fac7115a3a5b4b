//! Column lists and decoders for runs, journal entries, inbox items and reviews.
//!
//! Damage to a column that is only displayed does not make its row unreadable.

use crate::columns::{Columns, Unreadable};
use saga_model::exchange::FailureReport;
use saga_model::run::Timestamp;
use saga_store::{InboxItem, ReviewRow, RunRow, StoredEntry, WorkerId};

/// The columns that [`run`] decodes, from a table with the alias `r`.
pub(crate) const RUN: &str = "r.run, r.tenant, r.key, r.saga, r.version, r.fingerprint, r.owner, r.state, r.step, r.why, r.error, \
     r.past_pivot, r.cancel, r.length, r.inbox_last, \
     (SELECT count(*) FROM saga_inbox i WHERE i.run = r.run AND i.taken IS NULL AND i.kind = 'signal'), \
     r.fence, r.worker, r.due, r.claims, r.quarantined, r.created, r.updated";

pub(crate) const RUN_COLUMNS: usize = 23;

pub(crate) fn run(columns: &mut Columns<'_>) -> Result<RunRow, Unreadable> {
    Ok(RunRow {
        run: columns.run()?,
        tenant: columns.text()?,
        key: columns.text()?,
        definition: columns.definition()?,
        owner: columns.text_or_empty(),
        state: columns.state()?,
        step: columns.lossy_text(),
        why: columns.lossy_text(),
        error: columns.lossy_text(),
        past_pivot: columns.flag()?,
        cancel_requested: columns.optional_number()?.is_some(),
        length: columns.number()?,
        inbox_last: columns.number()?,
        unconsumed_signals: columns.number()?,
        fence: columns.number()?,
        worker: columns.lossy_text().map(WorkerId),
        due: columns.optional_timestamp()?,
        claims: columns.number_u32()?,
        quarantined: columns.lossy_text(),
        created: columns.timestamp()?,
        updated: columns.timestamp()?,
    })
}

/// Decodes the inbox number of the accepted cancel, from the columns of [`RUN`].
pub(crate) fn cancel(columns: &Columns<'_>) -> Result<Option<u64>, Unreadable> {
    columns.at(12).optional_number()
}

pub(crate) const ENTRY: &str = "sequence, at, kind, call, step, body";

/// Decodes a journal entry. Its body is validated later, when it is deserialized.
pub(crate) fn entry(columns: &mut Columns<'_>) -> Result<StoredEntry, Unreadable> {
    Ok(StoredEntry {
        sequence: columns.number()?,
        at: columns.timestamp().unwrap_or(Timestamp(0)),
        kind: columns.text_or_empty(),
        call: columns.call(),
        step: columns.lossy_text(),
        body: columns.bytes(),
    })
}

pub(crate) const ITEM: &str = "number, at, body, by, note";

/// Decodes an inbox item. Its body is validated later, when the item is consumed.
pub(crate) fn item(columns: &mut Columns<'_>) -> Result<InboxItem, Unreadable> {
    Ok(InboxItem {
        number: columns.number()?,
        at: columns.timestamp().unwrap_or(Timestamp(0)),
        body: columns.bytes(),
        by: columns.text_or_empty(),
        note: columns.text_or_empty(),
    })
}

pub(crate) const REVIEW: &str = "run, saga, review, call, step, reason, owner, level, last, first, actions, opened, \
     requested_by, requested_at, decision, settled_by, settled_at";

pub(crate) const REVIEW_COLUMNS: usize = 17;

pub(crate) fn review(columns: &mut Columns<'_>) -> Result<ReviewRow, Unreadable> {
    Ok(ReviewRow {
        run: columns.run()?,
        saga: columns.text()?,
        review: columns.number_u32()?,
        call: columns.call(),
        step: columns.lossy_text(),
        reason: columns.reason()?,
        owner: columns.text_or_empty(),
        level: columns.number_u32()?,
        last: FailureReport::stored(&columns.text_or_empty()),
        first: columns.lossy_text().as_deref().map(FailureReport::stored),
        actions: columns.lossy_text().and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default(),
        opened: columns.timestamp()?,
        requested: columns.lossy_text().zip(columns.optional_timestamp()?),
        settled: {
            let (decision, by) = (columns.text_or_empty(), columns.text_or_empty());
            columns.optional_timestamp()?.map(|at| (decision, by, at))
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use rusqlite::Connection;

    /// Applies `change` to a valid row. Returns whether the view considers it readable, and the decoder's result.
    fn decode_after(connection: &Connection, change: &str) -> (bool, Result<RunRow, Unreadable>) {
        let insert =
            "INSERT INTO saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, created, updated)
                      VALUES ('0198f0a2-7c1b-7d3e-8f00-0123456789ab', '', 'k', 'approval', 1, '00000000deadbeef', 'd',
                              'o', 'running', 1, 1)";
        connection.execute_batch(&format!("DELETE FROM saga_runs; {insert}; UPDATE saga_runs SET {change};")).unwrap();
        let sql = format!("SELECT {RUN}, r.rowid NOT IN (SELECT row FROM saga_unreadable) FROM saga_runs r");
        connection.query_row(&sql, [], |row| Ok((row.get(RUN_COLUMNS)?, run(&mut Columns::new(row))))).unwrap()
    }

    #[test]
    fn the_unreadable_view_agrees_with_the_decoder() {
        let connection = crate::schema::fresh();
        let good =
            ["version = 0", "version = 4294967295", "due = 253402300799999999", "state = 'abandoned'", "key = ''"];
        let bad = [
            "run = 'x'",
            "run = upper(run)",
            "run = replace(run, '-', '')",
            "run = '0198f0a27-c1b-7d3e-8f00-0123456789ab'",
            "run = '0198f0a2-7c1b-7d3e-8f00-0123456789ag'",
            "run = '0198f0a2-7c1b-7d3e-8f00-0123456789a-'",
            "version = -1",
            "version = 4294967296",
            "fingerprint = 'deadbeef'",
            "fingerprint = 'DEADBEEF00000000'",
            "fingerprint = '+000000000000001'",
            "state = 'Running'",
            "state = ''",
            "cancel = -1",
            "length = -1",
            "inbox_last = 9223372036854775807",
            "fence = 4611686018427387904",
            "claims = 4294967296",
            "due = -1",
            "due = 253402300800000000",
            "created = -1",
            "updated = 9223372036854775807",
        ];
        for change in good {
            let (readable, row) = decode_after(&connection, change);
            assert!(readable && row.is_ok(), "{change}: {row:?}");
        }
        for change in bad {
            let (readable, row) = decode_after(&connection, change);
            assert!(!readable && row.is_err(), "{change}: {readable} {row:?}");
        }
    }

    #[test]
    fn a_decoding_error_names_its_column() {
        let connection = crate::schema::fresh();
        for (change, message) in [
            ("state = 'runing'", "the column state is not known: `runing`"),
            ("created = -1", "the column created is out of range"),
            ("due = 253402300800000000", "the column due is not a timestamp before the year 10000"),
            ("key = CAST(x'ff' AS TEXT)", "the column key is not UTF-8 text"),
        ] {
            assert_eq!(decode_after(&connection, change).1.unwrap_err(), message);
        }
    }

    #[test]
    fn damaged_display_text_does_not_make_a_row_unreadable() {
        let connection = crate::schema::fresh();
        let (_, row) = decode_after(&connection, "why = CAST(x'61ff' AS TEXT), error = CAST(x'00' AS TEXT)");
        let row = row.unwrap();
        assert_eq!((row.why.as_deref(), row.error.as_deref()), (Some("a\u{fffd}"), Some("\0")));
    }
}
