//! Deduplication IDs: reads the item that has one, and frees those that a rewind takes back. A trigger of schema 10
//! keeps them right when runs are deleted.

use crate::columns::{Columns, whole};
use crate::fault::Fault;
use crate::read::page;
use crate::rows::{self, ITEM};
use rusqlite::{Connection, Row, params};
use saga_core::RunId;
use saga_core::store::{InboxItem, Page, StoredEntry};

/// The number of columns in [`ITEM`].
const ITEM_COLUMNS: usize = 5;

const FREE: &str = "
    UPDATE saga_inbox SET once = NULL WHERE run = ?1 AND once IS NOT NULL AND number IN (
        SELECT json_extract(CAST(body AS TEXT), '$.signal_received.signal') FROM saga_journal
        WHERE run = ?1 AND sequence < ?2 AND kind = 'signal_received'
            AND call >= json_extract(CAST(?3 AS TEXT), '$.went_back.to'))";

pub(crate) fn sent_once(connection: &Connection, run: RunId, once: &str) -> Result<Option<(RunId, InboxItem)>, Fault> {
    let sql = format!(
        "SELECT {ITEM}, run FROM saga_inbox WHERE run = ?1 AND once = ?2
         UNION ALL
         SELECT {ITEM}, run FROM saga_inbox
         WHERE turn_of = (SELECT tenant || char(10) || key FROM saga_runs WHERE run = ?1) AND once = ?2"
    );
    let read = |row: &Row<'_>| Ok((Columns::from(row, ITEM_COLUMNS).run()?, rows::item(row)?));
    Ok(page(connection, &sql, params![run.to_string(), once], Page::first(1), read)?.pop())
}

/// Frees the IDs of the signals whose receipt this `went_back` entry takes back.
pub(crate) fn free_ids(connection: &Connection, run: RunId, rewind: &StoredEntry) -> Result<(), Fault> {
    connection.prepare_cached(FREE)?.execute(params![run.to_string(), whole(rewind.sequence), rewind.body])?;
    Ok(())
}
