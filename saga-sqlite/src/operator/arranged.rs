//! What is arranged about a review: who looks after it, and what waits for a second person.

use crate::columns::{Columns, Unreadable};
use crate::fault::{Fault, exactly_one};
use crate::write::standing;
use rusqlite::{Connection, OptionalExtension, params};
use saga_core::store::{Proposal, Refused, rules};
use saga_core::{RunId, Timestamp};

/// Checks that the review is open and, where it matters, not decided; puts the row there that says what is arranged.
fn prepare(connection: &Connection, run: RunId, review: u32, undecided: bool) -> Result<(), Fault> {
    let standing = standing(connection, run)?;
    let mut statement = connection.prepare_cached(
        "SELECT opened, requested_by, requested_at FROM saga_reviews WHERE run = ?1 AND review = ?2 AND settled_at IS NULL",
    )?;
    let read = |row: &rusqlite::Row<'_>| {
        let from = &mut Columns::of(row);
        Ok((from.instant().unwrap_or(Timestamp(0)), from.words().zip(from.maybe_instant().ok().flatten())))
    };
    let question = statement.query_row(params![run.to_string(), review], read).optional()?;
    let requested = question.as_ref().map(|(_, requested)| requested.clone().filter(|_| undecided));
    standing.arrange(review, requested)?;
    let opened = question.map_or(0, |(opened, _)| opened.0);
    connection
        .prepare_cached(
            "INSERT INTO saga_arranged (run, review, opened) VALUES (?1, ?2, ?3)
             ON CONFLICT (run, review) DO UPDATE SET opened = excluded.opened, assignee = NULL, proposed_by = NULL,
                 proposed_at = NULL, proposed_action = NULL, proposed_note = NULL, proposed = NULL
             WHERE opened <> excluded.opened",
        )?
        .execute(params![run.to_string(), review, opened])?;
    Ok(())
}

pub(super) fn assign(connection: &Connection, run: RunId, review: u32, to: Option<String>) -> Result<(), Fault> {
    prepare(connection, run, review, false)?;
    let sql = "UPDATE saga_arranged SET assignee = ?3 WHERE run = ?1 AND review = ?2";
    exactly_one(connection.prepare_cached(sql)?.execute(params![run.to_string(), review, to])?)
}

pub(super) fn propose(
    connection: &Connection,
    run: RunId,
    review: u32,
    proposal: &Proposal,
    now: Timestamp,
) -> Result<(), Fault> {
    prepare(connection, run, review, true)?;
    rules::propose(run, review, waiting(connection, run, review)?.as_ref())?;
    let changed = connection
        .prepare_cached(
            "UPDATE saga_arranged SET proposed_by = ?3, proposed_at = ?4, proposed_action = ?5, proposed_note = ?6,
                    proposed = ?7
             WHERE run = ?1 AND review = ?2",
        )?
        .execute(params![
            run.to_string(),
            review,
            proposal.by,
            now.0,
            proposal.action.name(),
            proposal.note,
            proposal.body,
        ])?;
    exactly_one(changed)
}

pub(super) fn withdraw(connection: &Connection, run: RunId, review: u32) -> Result<(), Fault> {
    prepare(connection, run, review, false)?;
    if waiting(connection, run, review)?.is_none() {
        return Err(Refused::NothingProposed { run, review }.into());
    }
    forget(connection, run, review)
}

/// Nothing about this review waits for a second person any more.
pub(super) fn forget(connection: &Connection, run: RunId, review: u32) -> Result<(), Fault> {
    connection
        .prepare_cached(
            "UPDATE saga_arranged SET proposed_by = NULL, proposed_at = NULL, proposed_action = NULL, proposed_note = NULL,
                    proposed = NULL
             WHERE run = ?1 AND review = ?2",
        )?
        .execute(params![run.to_string(), review])?;
    Ok(())
}

fn waiting(connection: &Connection, run: RunId, review: u32) -> Result<Option<Proposal>, Fault> {
    let sql = format!("SELECT {PROPOSAL} FROM saga_arranged a WHERE run = ?1 AND review = ?2");
    let mut statement = connection.prepare_cached(&sql)?;
    let read = |row: &rusqlite::Row<'_>| Ok(proposal(&mut Columns::of(row)).ok().flatten());
    Ok(statement.query_row(params![run.to_string(), review], read).optional()?.flatten())
}

/// The columns of a proposal, as [`proposal`] reads them, of a table called `a`.
pub(super) const PROPOSAL: &str = "a.proposed_by, a.proposed_at, a.proposed_action, a.proposed_note, a.proposed";

pub(super) fn proposal(from: &mut Columns<'_>) -> Result<Option<Proposal>, Unreadable> {
    let (by, at, action) = (from.words(), from.maybe_instant()?, from.words());
    let (note, body) = (from.words().unwrap_or_default(), from.bytes());
    let action = action.and_then(|name| saga_core::journal::Action::named(&name));
    Ok(by.zip(at).zip(action).map(|((by, at), action)| Proposal { by, at, action, note, body }))
}
