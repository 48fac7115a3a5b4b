//! Loads what some writes touch, and locks it. Decides nothing about the writes.
//!
//! Rows are locked in the order of their identities, so that two writers never wait for each other.

use crate::fault::Fault;
use crate::instant::Instant;
use crate::rows::{self, Columns, RUN, RUN_COLUMNS};
use crate::statements::Statements;
use crate::words;
use saga_core::store::working::{ItemKind, LoadedItem, LoadedRun, Touched, WorkingSet};
use saga_core::{RunId, Timestamp};
use sqlx::PgConnection;
use sqlx::postgres::PgRow;
use std::borrow::Cow;
use std::sync::LazyLock;
use uuid::Uuid;

/// The time, and the runs that are there. One row at least.
static LOAD_RUNS: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT t.at, r.* FROM (SELECT coalesce($2::timestamptz, clock_timestamp()) AS at) t LEFT JOIN (
             SELECT {RUN}, r.input_digest, r.quarantined_as FROM {{schema}}.saga_runs r
             WHERE r.run = ANY($1) ORDER BY r.run FOR UPDATE) r ON true"
    )
});

/// Runs that have one of these tenants and keys.
static LOAD_KEYS: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT {RUN}, r.input_digest, r.quarantined_as FROM unnest($1::text[], $2::text[]) k (tenant, key)
         JOIN {{schema}}.saga_runs r ON r.tenant = k.tenant AND r.key = k.key"
    )
});

/// What waits in these inboxes, the cancels that were accepted, and items that are there under a value of `once`.
const INBOXES: &str = "
    SELECT run, number, at, kind, name, once, taken FROM {schema}.saga_inbox WHERE run = ANY($1) AND taken IS NULL
    UNION
    SELECT i.run, i.number, i.at, i.kind, i.name, i.once, i.taken FROM {schema}.saga_inbox i
    JOIN {schema}.saga_runs r ON r.run = i.run AND r.cancel = i.number WHERE i.run = ANY($1)
    UNION
    SELECT i.run, i.number, i.at, i.kind, i.name, i.once, i.taken FROM {schema}.saga_inbox i
    JOIN unnest($2::uuid[], $3::text[]) o (run, once) ON o.run = i.run AND o.once = i.once
    UNION
    SELECT o.run, i.number, i.at, i.kind, i.name, i.once, i.taken FROM unnest($2::uuid[], $3::text[]) o (run, once)
    JOIN {schema}.saga_inbox i ON i.once = o.once AND i.turn_of = (SELECT r.tenant || chr(10) || r.key FROM {schema}.saga_runs r WHERE r.run = o.run)
    ORDER BY run, number";

static LOAD_REVIEWS: LazyLock<String> =
    LazyLock::new(|| format!("SELECT {} FROM {{schema}}.saga_reviews WHERE run = ANY($1)", rows::REVIEW));

/// How far the journals of these runs reach, whatever their rows tell.
const REACH: &str = "SELECT run, max(sequence) FROM {schema}.saga_journal WHERE run = ANY($1) GROUP BY run";

/// Locks and loads; the time by the server's clock, or by `clock`.
pub(crate) async fn load(
    connection: &mut PgConnection,
    statements: &Statements,
    touched: &Touched,
    clock: Option<Timestamp>,
) -> Result<(WorkingSet, Timestamp), Fault> {
    let mut set = WorkingSet::default();
    let (mut inboxes, mut reviews) = (touched.inboxes.clone(), touched.reviews.clone());
    let wanted: Vec<Uuid> = touched.runs.iter().map(|run| run.0).collect();
    let found = sqlx::query(statements.get(&LOAD_RUNS))
        .bind(wanted)
        .bind(clock.map(Instant))
        .fetch_all(&mut *connection)
        .await?;
    let mut now = Timestamp(0);
    for row in &found {
        now = Columns::of(row).instant()?;
        if Columns::from(row, 1).next::<Option<Uuid>>()?.is_some() {
            let run = loaded(row, 1)?;
            reviews.extend(run.row.quarantined.is_some().then_some(run.row.run));
            set.load(run);
        }
    }
    if !touched.keys.is_empty() {
        let (tenants, keys): (Vec<&str>, Vec<&str>) =
            touched.keys.iter().map(|(tenant, key)| (tenant.as_str(), key.as_str())).unzip();
        let query = sqlx::query(statements.get(&LOAD_KEYS)).bind(tenants).bind(keys);
        for row in &query.fetch_all(&mut *connection).await? {
            let run = loaded(row, 0)?;
            // Whoever asks for its key is told how many signals wait.
            inboxes.insert(run.row.run);
            if !touched.runs.contains(&run.row.run) {
                set.load(run);
            }
        }
    }
    let ever: Vec<Uuid> = set
        .loaded()
        .filter(|(run, loaded)| loaded.row.inbox_last > 0 && inboxes.contains(run))
        .map(|(run, _)| run.0)
        .collect();
    if !ever.is_empty() || !touched.once.is_empty() {
        items(connection, statements, touched, ever, &mut set).await?;
    }
    let aside: Vec<Uuid> = set
        .loaded()
        .filter(|(run, loaded)| loaded.row.quarantined.is_some() && reviews.contains(run))
        .map(|(run, _)| run.0)
        .collect();
    if !aside.is_empty() {
        for row in &sqlx::query(statements.get(REACH)).bind(aside).fetch_all(&mut *connection).await? {
            let from = &mut Columns::of(row);
            set.load_reach(from.run()?, from.number()?);
        }
    }
    if !reviews.is_empty() {
        let of: Vec<Uuid> = reviews.iter().map(|run| run.0).collect();
        for row in &sqlx::query(statements.get(&LOAD_REVIEWS)).bind(of).fetch_all(&mut *connection).await? {
            let (review, at, tries) = rows::review(row)?;
            set.load_review(review, at.map(|at| (at, tries)));
        }
    }
    Ok((set, now))
}

async fn items(
    connection: &mut PgConnection,
    statements: &Statements,
    touched: &Touched,
    of: Vec<Uuid>,
    set: &mut WorkingSet,
) -> Result<(), Fault> {
    let (runs, once): (Vec<Uuid>, Vec<Cow<'_, str>>) =
        touched.once.iter().map(|(run, once)| (run.0, words::kept(once))).unzip();
    let found = sqlx::query(statements.get(INBOXES)).bind(of).bind(runs).bind(once).fetch_all(connection).await?;
    for row in &found {
        let from = &mut Columns::of(row);
        let run: RunId = from.run()?;
        let (number, at) = (from.number()?, from.instant()?);
        let (kind, name): (String, Option<String>) = (from.next()?, from.words()?);
        let kind = ItemKind::named(&kind, name);
        set.load_item(run, LoadedItem { number, at, kind, once: from.words()?, taken: from.maybe_instant()? });
    }
    Ok(())
}

fn loaded(row: &PgRow, skip: usize) -> Result<LoadedRun, sqlx::Error> {
    let (head, cancel) = rows::run(&mut Columns::from(row, skip))?;
    let more = &mut Columns::from(row, skip + RUN_COLUMNS);
    Ok(LoadedRun { row: head, cancel, input_digest: more.text()?, aside: more.maybe_reason()? })
}
