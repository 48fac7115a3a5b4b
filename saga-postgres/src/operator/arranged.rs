//! What is arranged about a review: who looks after it, and what waits for a second person.

use crate::fault::Fault;
use crate::instant::Instant;
use crate::load::load;
use crate::rows::Columns;
use crate::statements::Statements;
use crate::words::kept;
use saga_core::journal::Action;
use saga_core::store::working::{LoadedRun, Touched};
use saga_core::store::{Proposal, Refused, rules};
use saga_core::{RunId, Timestamp};
use sqlx::PgConnection;
use std::sync::LazyLock;

const QUESTION: &str = "
    SELECT opened, requested_by, requested_at FROM {schema}.saga_reviews WHERE run = $1 AND review = $2 AND settled_at IS NULL";

const PREPARE: &str = "
    INSERT INTO {schema}.saga_arranged AS a (run, review, opened) VALUES ($1, $2, $3)
    ON CONFLICT (run, review) DO UPDATE SET opened = excluded.opened, assignee = NULL, proposed_by = NULL,
        proposed_at = NULL, proposed_action = NULL, proposed_note = NULL, proposed = NULL
    WHERE a.opened <> excluded.opened";

/// Checks that the review is open and, where it matters, not decided; puts the row there that says what is arranged. The run's row is
/// locked: who decides the review waits.
async fn prepare(
    connection: &mut PgConnection,
    statements: &Statements,
    run: RunId,
    review: u32,
    undecided: bool,
) -> Result<(), Fault> {
    let standing = standing(&mut *connection, statements, run).await?;
    let question = sqlx::query(statements.get(QUESTION)).bind(run.0).bind(i64::from(review));
    let question = match question.fetch_optional(&mut *connection).await? {
        None => None,
        Some(row) => {
            let from = &mut Columns::of(&row);
            Some((from.instant()?, from.words()?.zip(from.maybe_instant()?)))
        }
    };
    let requested = question.as_ref().map(|(_, requested)| requested.clone().filter(|_| undecided));
    standing.arrange(review, requested).map_err(Fault::Refused)?;
    let opened = question.map_or(Timestamp(0), |(opened, _)| opened);
    let query = sqlx::query(statements.get(PREPARE)).bind(run.0).bind(i64::from(review)).bind(Instant(opened));
    query.execute(connection).await?;
    Ok(())
}

/// What decides about a run, whose row is locked.
pub(super) async fn standing(
    connection: &mut PgConnection,
    statements: &Statements,
    run: RunId,
) -> Result<rules::Standing, Fault> {
    let touched = Touched { runs: [run].into(), ..Touched::default() };
    let (set, _) = load(connection, statements, &touched, Some(Timestamp(0))).await?;
    let found = set.loaded().find(|(found, _)| *found == run).map(|(_, loaded)| LoadedRun::standing(loaded));
    found.ok_or(Fault::Refused(Refused::NoSuchRun(run)))
}

const ASSIGN: &str = "UPDATE {schema}.saga_arranged SET assignee = $3 WHERE run = $1 AND review = $2";

pub(super) async fn assign(
    connection: &mut PgConnection,
    statements: &Statements,
    run: RunId,
    review: u32,
    to: Option<&str>,
) -> Result<(), Fault> {
    prepare(&mut *connection, statements, run, review, false).await?;
    let query = sqlx::query(statements.get(ASSIGN)).bind(run.0).bind(i64::from(review)).bind(to.map(kept));
    query.execute(connection).await?;
    Ok(())
}

const PROPOSE: &str = "
    UPDATE {schema}.saga_arranged
    SET proposed_by = $3, proposed_at = $4, proposed_action = $5, proposed_note = $6, proposed = $7
    WHERE run = $1 AND review = $2";

/// What is proposed; nothing takes it back.
pub(super) async fn propose(
    connection: &mut PgConnection,
    statements: &Statements,
    run: RunId,
    review: u32,
    proposal: Option<&Proposal>,
    now: Timestamp,
) -> Result<(), Fault> {
    prepare(&mut *connection, statements, run, review, proposal.is_some()).await?;
    let query = sqlx::query(statements.get(&PROPOSED)).bind(run.0).bind(i64::from(review));
    let waiting = match query.fetch_optional(&mut *connection).await? {
        Some(row) => self::proposal(&mut Columns::of(&row))?,
        None => None,
    };
    match proposal {
        Some(_) => rules::propose(run, review, waiting.as_ref()).map_err(Fault::Refused)?,
        None if waiting.is_none() => return Err(Fault::Refused(Refused::NothingProposed { run, review })),
        None => {}
    }
    set(connection, statements, run, review, proposal, now).await
}

/// Nothing about this review waits for a second person any more.
pub(super) async fn forget(
    connection: &mut PgConnection,
    statements: &Statements,
    run: RunId,
    review: u32,
) -> Result<(), Fault> {
    set(connection, statements, run, review, None, Timestamp(0)).await
}

async fn set(
    connection: &mut PgConnection,
    statements: &Statements,
    run: RunId,
    review: u32,
    proposal: Option<&Proposal>,
    now: Timestamp,
) -> Result<(), Fault> {
    let query = sqlx::query(statements.get(PROPOSE))
        .bind(run.0)
        .bind(i64::from(review))
        .bind(proposal.map(|proposal| kept(&proposal.by)))
        .bind(proposal.map(|_| Instant(now)))
        .bind(proposal.map(|proposal| proposal.action.name()))
        .bind(proposal.map(|proposal| kept(&proposal.note)))
        .bind(proposal.map(|proposal| proposal.body.as_slice()));
    query.execute(connection).await?;
    Ok(())
}

/// The columns of a proposal, as [`proposal`] reads them, of a table called `a`.
pub(super) const PROPOSAL: &str = "a.proposed_by, a.proposed_at, a.proposed_action, a.proposed_note, a.proposed";

static PROPOSED: LazyLock<String> =
    LazyLock::new(|| format!("SELECT {PROPOSAL} FROM {{schema}}.saga_arranged a WHERE a.run = $1 AND a.review = $2"));

pub(super) fn proposal(from: &mut Columns<'_>) -> Result<Option<Proposal>, sqlx::Error> {
    let (by, at, action) = (from.words()?, from.maybe_instant()?, from.next::<Option<String>>()?);
    let (note, body) = (from.words()?.unwrap_or_default(), from.next::<Option<Vec<u8>>>()?.unwrap_or_default());
    let action = action.and_then(|name| Action::named(&name));
    Ok(by.zip(at).zip(action).map(|((by, at), action)| Proposal { by, at, action, note, body }))
}
