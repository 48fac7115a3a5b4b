//! Loads what a write touches. Decides that a row which cannot be read refuses the write, and says why.

use crate::columns::{Columns, Unreadable, whole};
use crate::fault::Fault;
use crate::rows::{self, REVIEW, REVIEW_COLUMNS, RUN, RUN_COLUMNS};
use rusqlite::{Connection, OptionalExtension, Params, Row, ToSql, params};
use saga_core::RunId;
use saga_core::store::Refused;
use saga_core::store::working::{ItemKind, LoadedItem, LoadedRun, Touched, WorkingSet};
use std::collections::BTreeMap;

/// The runs that are there, with what of their inboxes and reviews matters.
///
/// # Errors
/// `Rejected` if the row of one of them cannot be read.
pub(super) fn load(connection: &Connection, touched: &Touched) -> Result<WorkingSet, Fault> {
    let mut set = WorkingSet::default();
    let (mut inboxes, mut reviews) = (touched.inboxes.clone(), touched.reviews.clone());
    for run in &touched.runs {
        if let Some(found) = by_identity(connection, *run)? {
            reviews.extend(found.row.quarantined.is_some().then_some(*run));
            set.load(found);
        }
    }
    for (tenant, key) in &touched.keys {
        let whose = || format!("the key `{key}` belongs to a run whose row");
        if let Some(found) = run(connection, "r.tenant = ?1 AND r.key = ?2", params![tenant, key], whose)? {
            // Whoever asks for its key is told how many signals wait.
            inboxes.insert(found.row.run);
            if !touched.runs.contains(&found.row.run) {
                set.load(found);
            }
        }
    }
    let loaded: Vec<_> = set
        .loaded()
        .map(|(run, LoadedRun { row, cancel, .. })| (run, row.inbox_last > 0, *cancel, row.quarantined.is_some()))
        .collect();
    for (run, has_inbox, cancel, is_aside) in loaded {
        if has_inbox {
            let once = touched.once.iter().filter(|(of, _)| *of == run).map(|(_, once)| once.as_str());
            items(connection, &mut set, run, inboxes.contains(&run), cancel, once)?;
        }
        if is_aside && reviews.contains(&run) {
            let last = "SELECT coalesce(max(sequence), 0) FROM saga_journal WHERE run = ?1";
            let last: i64 = connection.prepare_cached(last)?.query_row([run.to_string()], |row| row.get(0))?;
            set.load_reach(run, last.unsigned_abs());
        }
    }
    for run in reviews {
        questions(connection, &mut set, run)?;
    }
    Ok(set)
}

/// The head of one run.
///
/// # Errors
/// `Rejected` if its row cannot be read.
pub(super) fn by_identity(connection: &Connection, which: RunId) -> Result<Option<LoadedRun>, Fault> {
    run(connection, "r.run = ?1", [which.to_string()], || format!("the row of run {which}"))
}

fn run(
    connection: &Connection,
    which: &str,
    of: impl Params,
    whose: impl FnOnce() -> String,
) -> Result<Option<LoadedRun>, Fault> {
    let sql = format!("SELECT {RUN}, r.input_digest, r.quarantined_as FROM saga_runs r WHERE {which}");
    match connection.prepare_cached(&sql)?.query_row(of, |row| Ok(head(row))).optional()? {
        None => Ok(None),
        Some(Ok(found)) => Ok(Some(found)),
        Some(Err(cause)) => Err(Refused::Rejected(format!("{} cannot be read: {cause}", whose())).into()),
    }
}

fn head(row: &Row<'_>) -> Result<LoadedRun, Unreadable> {
    let (cancel, more) = (rows::cancel(row)?, &mut Columns::from(row, RUN_COLUMNS));
    Ok(LoadedRun {
        row: rows::run(row)?,
        cancel,
        input_digest: more.words().unwrap_or_default(),
        aside: more.reason().ok(),
    })
}

/// What waits in the inbox, if that matters, the cancel that was accepted, and items that are there under a value of `once`.
fn items<'a>(
    connection: &Connection,
    set: &mut WorkingSet,
    run: RunId,
    waiting: bool,
    cancel: Option<u64>,
    once: impl Iterator<Item = &'a str>,
) -> Result<(), Fault> {
    let mut found = BTreeMap::new();
    let mut find = |which: &str, of: &dyn ToSql| -> Result<(), Fault> {
        let sql = format!("SELECT number, at, kind, name, once, taken FROM saga_inbox WHERE {which}");
        let mut statement = connection.prepare_cached(&sql)?;
        let mut rows = statement.query(params![run.to_string(), of])?;
        while let Some(row) = rows.next()? {
            match item(row) {
                Ok(item) => drop(found.insert(item.number, item)),
                Err(cause) => tracing::warn!(%run, cause, "cannot read an item of an inbox"),
            }
        }
        Ok(())
    };
    if waiting {
        find("run = ?1 AND taken IS NULL AND number > ?2", &0)?;
        if let Some(cancel) = cancel {
            find("run = ?1 AND number = ?2", &whole(cancel))?;
        }
    }
    for once in once {
        find("run = ?1 AND once = ?2", &once)?;
        find("turn_of = (SELECT tenant || char(10) || key FROM saga_runs WHERE run = ?1) AND once = ?2", &once)?;
    }
    for item in found.into_values() {
        set.load_item(run, item);
    }
    Ok(())
}

fn item(row: &Row<'_>) -> Result<LoadedItem, Unreadable> {
    let from = &mut Columns::of(row);
    let (number, at) = (from.number()?, from.instant()?);
    let (kind, name) = (from.words().unwrap_or_default(), from.words());
    let kind = ItemKind::named(&kind, name);
    Ok(LoadedItem { number, at, kind, once: from.words(), taken: from.maybe_instant()? })
}

fn questions(connection: &Connection, set: &mut WorkingSet, run: RunId) -> Result<(), Fault> {
    let sql = format!("SELECT {REVIEW}, notify_at, notify_tries FROM saga_reviews WHERE run = ?1");
    let mut statement = connection.prepare_cached(&sql)?;
    let mut found = statement.query([run.to_string()])?;
    while let Some(row) = found.next()? {
        let more = &mut Columns::from(row, REVIEW_COLUMNS);
        let to_tell = more.maybe_instant().ok().flatten().map(|at| (at, more.small().unwrap_or_default()));
        match rows::review(row) {
            Ok(review) => set.load_review(review, to_tell),
            Err(cause) => tracing::warn!(%run, cause, "cannot read a review"),
        }
    }
    Ok(())
}
