//! What operators look at: counts, reviews with what is arranged about them, machines, batches.

use super::arranged::{PROPOSAL, proposal};
use crate::fault::Fault;
use crate::filter::Filtered;
use crate::read::listed;
use crate::rows::{self, Columns, REVIEW, REVIEW_COLUMNS, whole};
use crate::statements::Statements;
use crate::words::kept;
use saga_core::decide::State;
use saga_core::store::{
    BatchRow, DefinitionRow, DescriptionRow, ListedReview, NewBatch, Page, PausedRow, ReviewFilter, RunFilter,
};
use sqlx::PgConnection;
use sqlx::postgres::PgRow;
use std::sync::LazyLock;
use uuid::Uuid;

static COUNT: LazyLock<Filtered> = LazyLock::new(|| {
    Filtered::around(|wanted| {
        format!("SELECT r.state, count(*) FROM {{schema}}.saga_runs r WHERE {wanted} GROUP BY r.state")
    })
});

pub(crate) async fn count(
    connection: &mut PgConnection,
    statements: &Statements,
    filter: &RunFilter,
) -> Result<Vec<(State, u64)>, Fault> {
    let rows = COUNT.query(statements, filter).fetch_all(connection).await?;
    let mut counts = listed(&rows, |row| {
        let from = &mut Columns::of(row);
        Ok((from.state()?, from.number()?))
    });
    counts.sort_by_key(|(state, _)| State::ALL.iter().position(|known| known == state));
    Ok(counts)
}

static QUESTIONS: LazyLock<String> = LazyLock::new(|| {
    let columns = REVIEW.split(", ").map(|column| format!("v.{}", column.trim())).collect::<Vec<_>>().join(", ");
    format!(
        "SELECT {columns}, r.tenant, r.key, r.saga, r.version, r.fingerprint, r.length, a.assignee, {PROPOSAL}
         FROM {{schema}}.saga_reviews v JOIN {{schema}}.saga_runs r ON r.run = v.run
         LEFT JOIN {{schema}}.saga_arranged a ON a.run = v.run AND a.review = v.review AND a.opened = v.opened
         WHERE ($1 OR v.settled_at IS NULL) AND ($2::uuid IS NULL OR v.run = $2) AND ($3::text IS NULL OR v.saga = $3)
             AND ($4::text IS NULL OR v.owner = $4) AND ($5::text IS NULL OR v.reason = $5)
             AND ($6::text IS NULL OR a.assignee = $6)
         ORDER BY v.opened, v.run, v.review OFFSET $7 LIMIT $8"
    )
});

pub(crate) async fn questions(
    connection: &mut PgConnection,
    statements: &Statements,
    filter: &ReviewFilter,
    page: Page,
) -> Result<Vec<ListedReview>, Fault> {
    let query = sqlx::query(statements.get(&QUESTIONS))
        .bind(filter.settled)
        .bind(filter.run.map(|run| run.0))
        .bind(filter.saga.as_deref().map(kept))
        .bind(filter.owner.as_deref().map(kept))
        .bind(filter.reason.map(|reason| reason.name()))
        .bind(filter.assignee.as_deref().map(kept))
        .bind(whole(page.skip))
        .bind(rows::page(page.limit));
    Ok(listed(&query.fetch_all(connection).await?, |row| {
        let (review, ..) = rows::review(row)?;
        let from = &mut Columns::from(row, REVIEW_COLUMNS);
        Ok(ListedReview {
            review,
            tenant: from.text()?,
            key: from.text()?,
            definition: from.definition()?,
            length: from.number()?,
            assignee: from.words()?,
            proposal: proposal(from)?,
        })
    }))
}

const DESCRIBE: &str = "
    INSERT INTO {schema}.saga_definitions (saga, version, fingerprint, machine) VALUES ($1, $2, $3, $4)
    ON CONFLICT (saga, version, fingerprint) DO UPDATE SET machine = excluded.machine";

pub(crate) async fn describe(
    connection: &mut PgConnection,
    statements: &Statements,
    machines: &[(DefinitionRow, String)],
) -> Result<(), Fault> {
    // In one order: workers that start at the same time do not lock each other out.
    let mut machines: Vec<&(DefinitionRow, String)> = machines.iter().collect();
    machines.sort_by_key(|(definition, _)| (&definition.saga, definition.version, definition.fingerprint.0));
    for (definition, machine) in machines {
        let query =
            sqlx::query(statements.get(DESCRIBE)).bind(kept(&definition.saga)).bind(i64::from(definition.version));
        query.bind(definition.fingerprint.to_string()).bind(kept(machine)).execute(&mut *connection).await?;
    }
    Ok(())
}

const DESCRIBED: &str =
    "SELECT machine FROM {schema}.saga_definitions WHERE saga = $1 AND version = $2 AND fingerprint = $3";

pub(crate) async fn described(
    connection: &mut PgConnection,
    statements: &Statements,
    definition: &DefinitionRow,
) -> Result<Option<String>, Fault> {
    let query = sqlx::query(statements.get(DESCRIBED)).bind(kept(&definition.saga)).bind(i64::from(definition.version));
    let row = query.bind(definition.fingerprint.to_string()).fetch_optional(connection).await?;
    Ok(row.and_then(|row| Columns::of(&row).text().ok()))
}

const MACHINES: &str = "
    SELECT d.saga, d.version, d.fingerprint, d.machine,
           (SELECT count(*) FROM {schema}.saga_runs r
            WHERE r.saga = d.saga AND r.version = d.version AND r.fingerprint = d.fingerprint AND NOT r.ended)
    FROM {schema}.saga_definitions d ORDER BY d.saga, d.version, d.fingerprint";

pub(crate) async fn machines(
    connection: &mut PgConnection,
    statements: &Statements,
) -> Result<Vec<DescriptionRow>, Fault> {
    Ok(listed(&sqlx::query(statements.get(MACHINES)).fetch_all(connection).await?, |row| {
        let from = &mut Columns::of(row);
        Ok(DescriptionRow { definition: from.definition()?, machine: from.text()?, open: from.number()? })
    }))
}

const PAUSED: &str = "SELECT saga, version, paused_by, at, why FROM {schema}.saga_paused ORDER BY saga, version";

pub(crate) async fn paused(connection: &mut PgConnection, statements: &Statements) -> Result<Vec<PausedRow>, Fault> {
    Ok(listed(&sqlx::query(statements.get(PAUSED)).fetch_all(connection).await?, |row| {
        let from = &mut Columns::of(row);
        let (saga, version, by, at) = (from.text()?, from.small()?, from.text()?, from.instant()?);
        Ok(PausedRow { saga, version, by, at, why: from.text()? })
    }))
}

const BATCHES: &str = "
    SELECT b.batch, b.what, b.items, b.frozen_by, b.at, b.why, b.stopped_by, b.stopped_at,
           (SELECT count(*) FROM {schema}.saga_audit a WHERE a.batch = b.batch AND a.run IS NOT NULL AND NOT a.refused),
           (SELECT count(*) FROM {schema}.saga_audit a WHERE a.batch = b.batch AND a.run IS NOT NULL AND a.refused)
    FROM {schema}.saga_batches b WHERE $1::uuid IS NULL OR b.batch = $1
    ORDER BY b.at DESC, b.batch DESC OFFSET $2 LIMIT $3";

/// One, or a page of all.
pub(crate) async fn batches(
    connection: &mut PgConnection,
    statements: &Statements,
    one: Option<Uuid>,
    page: Page,
) -> Result<Vec<BatchRow>, Fault> {
    let query = sqlx::query(statements.get(BATCHES)).bind(one).bind(whole(page.skip)).bind(rows::page(page.limit));
    Ok(listed(&query.fetch_all(connection).await?, batch_row))
}

fn batch_row(row: &PgRow) -> Result<BatchRow, sqlx::Error> {
    let from = &mut Columns::of(row);
    let (batch, what, items) = (from.next()?, from.text()?, from.next::<String>()?);
    let items = serde_json::from_str(&items)
        .map_err(|error| sqlx::Error::ColumnDecode { index: "items".to_owned(), source: error.into() })?;
    Ok(BatchRow {
        frozen: NewBatch { batch, what, items },
        by: from.text()?,
        at: from.instant()?,
        why: from.text()?,
        stopped: from.words()?.zip(from.maybe_instant()?),
        done: from.number()?,
        refused: from.number()?,
    })
}
