//! The column lists, in the order that the shared decoders expect.
//!
//! Some expressions replace a damaged value with a default. 253402300799999999 is the last microsecond of the year
//! 9999, the latest valid time, and 4294967295 is `u32::MAX`.

/// The columns of a `RunRow`, from a table with the alias `r`. They start with those of a `LoadedRun`.
pub(crate) const RUN: &str = "r.run, r.tenant, r.key, r.saga, r.version, r.fingerprint, r.input_digest, r.owner, \
     r.created, r.state, r.ended, r.step, r.why, r.error, r.past_pivot, r.cancel, r.length, r.inbox_last, r.fence, \
     r.worker, r.due, r.claims, r.quarantined, r.quarantined_as, r.updated, \
     (SELECT count(*) FROM saga_inbox i WHERE i.run = r.run AND i.taken IS NULL AND i.kind = 'signal')";

/// The columns of a `StoredEntry`, from a table with the alias `e`. An entry with a damaged time or call is still
/// returned. Its body is validated later, when it is deserialized.
pub(crate) const ENTRY: &str = "e.sequence, iif(e.at BETWEEN 0 AND 253402300799999999, e.at, 0), e.kind, \
     iif(e.call BETWEEN 0 AND 4294967295, e.call, NULL), e.step, e.body";

/// The columns of an `InboxItem`. An item with a damaged time is still returned.
pub(crate) const ITEM: &str = "number, iif(at BETWEEN 0 AND 253402300799999999, at, 0), body, by, note";

/// The columns of a `ReviewRow`, from a table with the alias `v`. A review with a damaged call is still returned.
/// `settled_at` alone says whether it is settled, as in all conditions.
pub(crate) const REVIEW: &str = "v.run, v.review, v.saga, iif(v.call BETWEEN 0 AND 4294967295, v.call, NULL), v.step, \
     v.reason, v.owner, v.level, v.last, v.first, v.actions, v.opened, v.requested_by, v.requested_at, \
     CASE WHEN v.settled_at IS NOT NULL THEN coalesce(v.decision, '') END, coalesce(v.settled_by, ''), v.settled_at";

/// The due time and the attempts of the notice of the review `v`. A damaged time is clamped to the valid range, and a
/// damaged count becomes 0.
pub(crate) const NOTICE: &str = "min(max(v.notify_at, 0), 253402300799999999), \
     iif(v.notify_tries BETWEEN 0 AND 4294967295, v.notify_tries, 0)";

/// The columns of a `ScheduleRow`. A schedule keeps firing if the ID of the run that it waits for is damaged.
pub(crate) const SCHEDULE: &str = "name, saga, due, iif(length(unhex(waits_for, '-')) = 16 AND waits_for LIKE '________-____-____-____-%', waits_for, NULL), plan";

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decode::decode;
    use rusqlite::Connection;
    use saga_store::RunRow;
    use saga_store::backend::columns::{FromColumns, InvalidColumn};

    /// Applies `change` to a valid row. Returns whether the view considers it readable, and the decoder's result.
    fn decode_after(connection: &Connection, change: &str) -> (bool, Result<RunRow, InvalidColumn>) {
        let insert =
            "INSERT INTO saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, created, updated)
                      VALUES ('0198f0a2-7c1b-7d3e-8f00-0123456789ab', '', 'k', 'approval', 1, '00000000deadbeef', 'd',
                              'o', 'running', 1, 1)";
        connection.execute_batch(&format!("DELETE FROM saga_runs; {insert}; UPDATE saga_runs SET {change};")).unwrap();
        let sql = format!("SELECT {RUN}, r.rowid NOT IN (SELECT row FROM saga_unreadable) FROM saga_runs r");
        connection.query_row(&sql, [], |row| Ok((row.get(RunRow::WIDTH)?, decode(row, 0)))).unwrap()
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
            ("state = 'runing'", "the column state is not valid: expected the name of a state"),
            ("created = -1", "the column created is not valid: expected microseconds from 1970 to the year 9999"),
            ("key = CAST(x'ff' AS TEXT)", "the column key is not valid: expected UTF-8 text"),
        ] {
            assert_eq!(decode_after(&connection, change).1.unwrap_err().to_string(), message);
        }
    }

    #[test]
    fn an_unknown_reason_for_a_quarantine_does_not_make_a_row_unreadable() {
        let (_, row) =
            decode_after(&crate::schema::fresh(), "quarantined = 'why', quarantined_as = 'of a later release'");
        assert_eq!(row.unwrap().quarantined.as_deref(), Some("why"));
    }

    #[test]
    fn a_schedule_is_readable_whatever_it_waits_for() {
        let connection = crate::schema::fresh();
        for (run, is_kept) in [("0198f0a2-7c1b-7d3e-8f00-0123456789ab", true), ("0198f0a2-7c1b", false), ("x", false)] {
            connection.execute("REPLACE INTO saga_schedules VALUES ('n', 's', NULL, ?1, '{}')", [run]).unwrap();
            let sql = format!("SELECT {SCHEDULE} FROM saga_schedules");
            let row = connection.query_row(&sql, [], |row| Ok(decode::<saga_store::ScheduleRow>(row, 0))).unwrap();
            assert_eq!(row.unwrap().waits_for.is_some(), is_kept, "{run}");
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
