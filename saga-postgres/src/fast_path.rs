//! Writes about whose runs nothing has to be known: the beginning of a run that its worker keeps, and an append that is the next of its run.
//! Most writes are of these kinds. Together they are one statement, in place of a transaction of several; one alone is a smaller one.
//!
//! Decides which these are. Whatever is not done so, every refusal included, is judged in the ordinary way.

use crate::fault::Fault;
use crate::instant::Instant;
use crate::rows::{Columns, whole};
use crate::statements::Statements;
use crate::unit::{Answer, Outcome, Unit};
use crate::words::kept;
use crate::write_back::{column, maybe};
use saga_core::store::working::Touched;
use saga_core::store::{Append, LeaseAction, NewEntry, NewRun, SetAside, Write, Written, limits};
use saga_core::{RunId, Timestamp};
use sqlx::PgConnection;
use sqlx::postgres::PgRow;
use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;
use std::time::Duration;

fn is_plain(write: &Write) -> bool {
    let is_plain = match write {
        Write::Create(new) => new.claim.is_some() && !new.head.state.is_terminal() && !new.entries.is_empty(),
        Write::Append(append) => {
            append.reviews.is_empty()
                && append.relatives.is_empty()
                && append.inbox_taken.is_empty()
                && !append.entries.is_empty()
                // Of a run that goes on without its worker, the inbox says when it is due.
                && (append.then == LeaseAction::Keep || append.head.state.is_terminal())
        }
        Write::Post(_) => false,
    };
    is_plain && limits::check(write).is_ok()
}

/// The places of these writes. What another write touches too is done in the order in which it was asked for.
pub(crate) fn places(units: &[Unit]) -> Vec<usize> {
    let touched: Vec<Touched> = units.iter().map(touched).collect();
    let runs = counted(touched.iter().flat_map(|touched| &touched.runs));
    let keys = counted(touched.iter().flat_map(|touched| &touched.keys));
    let alone = |touched: &Touched| {
        touched.runs.iter().all(|run| runs.get(run) == Some(&1))
            && touched.keys.iter().all(|key| keys.get(key) == Some(&1))
    };
    let is_plain = |unit: &Unit| matches!(unit, Unit::Write(write) if is_plain(write));
    (0..units.len()).filter(|place| is_plain(&units[*place]) && alone(&touched[*place])).collect()
}

/// Adds what a unit needs to be judged.
pub(crate) fn touch(touched: &mut Touched, unit: &Unit) {
    match unit {
        Unit::Write(write) => touched.add(write),
        Unit::Aside(SetAside { run, .. }, _) | Unit::Missing(run, _) => touched.add_aside(*run),
    }
}

fn touched(unit: &Unit) -> Touched {
    let mut touched = Touched::default();
    touch(&mut touched, unit);
    touched
}

fn counted<T: Hash + Eq>(all: impl Iterator<Item = T>) -> HashMap<T, u32> {
    let mut counts = HashMap::new();
    all.for_each(|one| *counts.entry(one).or_default() += 1);
    counts
}

/// When each was written, by its run; those that are not there were not.
pub(crate) async fn write(
    connection: &mut PgConnection,
    statements: &Statements,
    writes: &[Arc<Write>],
    clock: Option<Timestamp>,
) -> Result<HashMap<RunId, Timestamp>, Fault> {
    if let [write] = writes {
        let (run, at) = match &**write {
            Write::Create(new) => (new.run, create(connection, statements, new, clock).await?),
            Write::Append(append) => (append.run, alone(connection, statements, append, clock).await?),
            Write::Post(_) => return Ok(HashMap::new()),
        };
        return Ok(at.map(|at| (run, at)).into_iter().collect());
    }
    let (mut begun, mut appends, mut entries) = (Vec::new(), Vec::new(), Vec::new());
    for write in writes {
        let (run, length, new) = match &**write {
            Write::Create(new) => {
                begun.extend(Begun::of(new));
                (new.run, 0, &new.entries)
            }
            Write::Append(append) => {
                appends.push((append, entries.len() as u64 + 1));
                (append.run, append.length, &append.entries)
            }
            Write::Post(_) => continue,
        };
        entries.extend((length + 1..).zip(new).map(|(sequence, entry)| (run, sequence, entry)));
    }
    // Two that begin the same runs wait for each other's keys: in one order, so that they never do so crosswise.
    begun.sort_by_key(|begun| (&begun.new.tenant, &begun.new.key));
    let rows = together(connection, statements, &begun, &appends, &entries, clock).await?;
    let read = |row: &PgRow| {
        let from = &mut Columns::of(row);
        Ok((from.run()?, from.instant()?))
    };
    rows.iter().map(read).collect()
}

/// A new run, and how long its worker has it.
struct Begun<'a> {
    new: &'a NewRun,
    worker: &'a str,
    lease: Duration,
}

impl Begun<'_> {
    fn of(new: &NewRun) -> Option<Begun<'_>> {
        new.claim.as_ref().map(|(worker, lease)| Begun { new, worker: &worker.0, lease: *lease })
    }
}

/// Rows are locked in the order of their identities, as everybody does. The conditions are those of
/// [`saga_core::store::rules::Standing::append`]; a quarantined run has a review to be settled. They are asked of the row that was found:
/// as conditions of the search they would invite the database to search all runs that are open. A trigger that keeps an entry out says nothing, and
/// the row would still be acknowledged: the division by zero ends the statement then.
///
/// The entries of a run that goes on are a slice of all, and those of a new run are found by a hashed list: a join, which may not be a hash join
/// here, would look at each run for each entry.
const TOGETHER: &str = "
    WITH clock AS MATERIALIZED (SELECT least(coalesce($1::timestamptz, clock_timestamp()), $2) AS now),
    asked AS MATERIALIZED (
        SELECT a.*, r.fence = a.fence AND r.length = a.length AND r.inbox_last <= a.seen AND r.worker IS NOT NULL AND NOT r.ended
                    AND r.quarantined IS NULL AS fits
        FROM unnest($3::uuid[], $4::bigint[], $5::bigint[], $6::bigint[], $7::text[], $8::text[], $9::text[], $10::text[],
                    $11::bool[], $12::bool[], $13::bigint[], $36::bigint[])
            a (run, fence, length, seen, state, step, why, error, past_pivot, ends, entries, first)
        JOIN {schema}.saga_runs r ON r.run = a.run ORDER BY r.run FOR UPDATE OF r),
    changed AS (
        UPDATE {schema}.saga_runs r
        SET state = a.state, step = a.step, why = a.why, error = a.error, past_pivot = a.past_pivot, length = a.length + a.entries,
            claims = 0, worker = CASE WHEN a.ends THEN NULL ELSE r.worker END, due = CASE WHEN a.ends THEN NULL ELSE r.due END,
            updated = greatest(clock.now, r.updated)
        FROM asked a, clock
        WHERE r.run = a.run AND a.fits
        RETURNING r.run, r.updated AS at, a.entries, a.length, a.first),
    created AS (
        INSERT INTO {schema}.saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, step, why, error,
                                        past_pivot, length, worker, due, inbox_last, fence, claims, created, updated)
        SELECT n.run, n.tenant, n.key, n.saga, n.version, n.fingerprint, n.input_digest, n.owner, n.state, n.step, n.why, n.error,
               n.past_pivot, n.entries, n.worker, least(clock.now + n.lease * interval '1 microsecond', $2), 0, 1, 1, clock.now, clock.now
        FROM unnest($14::uuid[], $15::text[], $16::text[], $17::text[], $18::bigint[], $19::text[], $20::text[], $21::text[], $22::text[],
                    $23::text[], $24::text[], $25::text[], $26::bool[], $27::bigint[], $28::text[], $29::bigint[])
            n (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, step, why, error, past_pivot, entries, worker, lease),
            clock
        ON CONFLICT DO NOTHING
        RETURNING run, updated AS at, length AS entries),
    done AS (SELECT run, at, entries FROM changed UNION ALL SELECT run, at, entries FROM created),
    written AS (
        INSERT INTO {schema}.saga_journal (run, sequence, at, kind, call, step, body)
        SELECT c.run, c.length + e.place, c.at, e.kind, e.call, e.step, e.body
        FROM changed c, unnest(($32::text[])[c.first : c.first + c.entries - 1], ($33::bigint[])[c.first : c.first + c.entries - 1],
                               ($34::text[])[c.first : c.first + c.entries - 1], ($35::bytea[])[c.first : c.first + c.entries - 1])
            WITH ORDINALITY e (kind, call, step, body, place)
        UNION ALL
        SELECT e.run, e.sequence, clock.now, e.kind, e.call, e.step, e.body
        FROM clock, unnest($30::uuid[], $31::bigint[], $32::text[], $33::bigint[], $34::text[], $35::bytea[])
            e (run, sequence, kind, call, step, body)
        WHERE (e.run IN (SELECT run FROM created)) IS TRUE
        RETURNING run)
    SELECT run, at, 1 / ((SELECT count(*) FROM written) = (SELECT sum(entries) FROM done))::integer FROM done";

/// `appends` with the place of their first entry in `entries`, from 1.
async fn together(
    connection: &mut PgConnection,
    statements: &Statements,
    begun: &[Begun<'_>],
    appends: &[(&Append, u64)],
    entries: &[(RunId, u64, &NewEntry)],
    clock: Option<Timestamp>,
) -> Result<Vec<PgRow>, Fault> {
    let query = sqlx::query(statements.get(TOGETHER))
        .bind(clock.map(Instant))
        .bind(Instant(Timestamp::LATEST))
        .bind(column(appends, |(append, _)| append.run.0))
        .bind(column(appends, |(append, _)| whole(append.fence)))
        .bind(column(appends, |(append, _)| whole(append.length)))
        .bind(column(appends, |(append, _)| whole(append.inbox_seen.unwrap_or(u64::MAX))))
        .bind(column(appends, |(append, _)| append.head.state.name()))
        .bind(column(appends, |(append, _)| maybe(append.head.step.as_ref())))
        .bind(column(appends, |(append, _)| maybe(append.head.why.as_ref())))
        .bind(column(appends, |(append, _)| maybe(append.head.error.as_ref())))
        .bind(column(appends, |(append, _)| append.head.past_pivot))
        .bind(column(appends, |(append, _)| append.head.state.is_terminal()))
        .bind(column(appends, |(append, _)| whole(append.entries.len() as u64)))
        .bind(column(begun, |begun| begun.new.run.0))
        .bind(column(begun, |begun| kept(&begun.new.tenant)))
        .bind(column(begun, |begun| kept(&begun.new.key)))
        .bind(column(begun, |begun| kept(&begun.new.definition.saga)))
        .bind(column(begun, |begun| i64::from(begun.new.definition.version)))
        .bind(column(begun, |begun| begun.new.definition.fingerprint.to_string()))
        .bind(column(begun, |begun| kept(&begun.new.input_digest)))
        .bind(column(begun, |begun| kept(&begun.new.owner)))
        .bind(column(begun, |begun| begun.new.head.state.name()))
        .bind(column(begun, |begun| maybe(begun.new.head.step.as_ref())))
        .bind(column(begun, |begun| maybe(begun.new.head.why.as_ref())))
        .bind(column(begun, |begun| maybe(begun.new.head.error.as_ref())))
        .bind(column(begun, |begun| begun.new.head.past_pivot))
        .bind(column(begun, |begun| whole(begun.new.entries.len() as u64)))
        .bind(column(begun, |begun| kept(begun.worker)))
        .bind(column(begun, |begun| i64::try_from(begun.lease.as_micros()).unwrap_or(i64::MAX)))
        .bind(column(entries, |(run, ..)| run.0))
        .bind(column(entries, |(_, sequence, _)| whole(*sequence)))
        .bind(column(entries, |(.., entry)| kept(entry.kind)))
        .bind(column(entries, |(.., entry)| entry.call.map(|call| i64::from(call.0))))
        .bind(column(entries, |(.., entry)| maybe(entry.step.as_ref())))
        .bind(column(entries, |(.., entry)| entry.body.as_slice()))
        .bind(column(appends, |(_, first)| whole(*first)));
    Ok(query.fetch_all(connection).await?)
}

/// The same for one append: the plan of this is made in half the time.
const APPEND: &str = "
    WITH changed AS (
        UPDATE {schema}.saga_runs r
        SET state = $5, step = $6, why = $7, error = $8, past_pivot = $9, length = $3 + cardinality($11::text[]), claims = 0,
            worker = CASE WHEN $10 THEN NULL ELSE r.worker END, due = CASE WHEN $10 THEN NULL ELSE r.due END,
            updated = greatest(least(coalesce($15::timestamptz, clock_timestamp()), $16), r.updated)
        WHERE r.run = $1 AND r.fence = $2 AND r.length = $3 AND r.inbox_last <= $4
          AND (r.worker IS NULL OR r.ended OR r.quarantined IS NOT NULL) IS FALSE
        RETURNING r.updated),
    written AS (
        INSERT INTO {schema}.saga_journal (run, sequence, at, kind, call, step, body)
        SELECT $1, $3 + e.place, changed.updated, e.kind, e.call, e.step, e.body
        FROM changed, unnest($11::text[], $12::bigint[], $13::text[], $14::bytea[]) WITH ORDINALITY e (kind, call, step, body, place)
        RETURNING sequence)
    SELECT updated, 1 / (SELECT (count(*) = cardinality($11::text[]))::integer FROM written) FROM changed";

async fn alone(
    connection: &mut PgConnection,
    statements: &Statements,
    append: &Append,
    clock: Option<Timestamp>,
) -> Result<Option<Timestamp>, Fault> {
    let Append { head, entries, .. } = append;
    let query = sqlx::query(statements.get(APPEND))
        .bind(append.run.0)
        .bind(whole(append.fence))
        .bind(whole(append.length))
        .bind(whole(append.inbox_seen.unwrap_or(u64::MAX)))
        .bind(head.state.name())
        .bind(maybe(head.step.as_ref()))
        .bind(maybe(head.why.as_ref()))
        .bind(maybe(head.error.as_ref()))
        .bind(head.past_pivot)
        .bind(head.state.is_terminal())
        .bind(column(entries, |entry| kept(entry.kind)))
        .bind(column(entries, |entry| entry.call.map(|call| i64::from(call.0))))
        .bind(column(entries, |entry| maybe(entry.step.as_ref())))
        .bind(column(entries, |entry| entry.body.as_slice()))
        .bind(clock.map(Instant))
        .bind(Instant(Timestamp::LATEST));
    at(query.fetch_optional(connection).await?)
}

/// The same for one run that begins.
const CREATE: &str = "
    WITH clock AS MATERIALIZED (SELECT least(coalesce($1::timestamptz, clock_timestamp()), $2) AS now),
    created AS (
        INSERT INTO {schema}.saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, step, why, error,
                                        past_pivot, length, worker, due, inbox_last, fence, claims, created, updated)
        SELECT $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, cardinality($18::text[]), $16,
               least(clock.now + $17::bigint * interval '1 microsecond', $2), 0, 1, 1, clock.now, clock.now
        FROM clock
        ON CONFLICT DO NOTHING
        RETURNING run, updated),
    written AS (
        INSERT INTO {schema}.saga_journal (run, sequence, at, kind, call, step, body)
        SELECT created.run, e.place, created.updated, e.kind, e.call, e.step, e.body
        FROM created, unnest($18::text[], $19::bigint[], $20::text[], $21::bytea[]) WITH ORDINALITY e (kind, call, step, body, place)
        RETURNING sequence)
    SELECT updated, 1 / (SELECT (count(*) = cardinality($18::text[]))::integer FROM written) FROM created";

async fn create(
    connection: &mut PgConnection,
    statements: &Statements,
    new: &NewRun,
    clock: Option<Timestamp>,
) -> Result<Option<Timestamp>, Fault> {
    let Some(Begun { worker, lease, .. }) = Begun::of(new) else { return Ok(None) };
    let NewRun { definition, head, entries, .. } = new;
    let query = sqlx::query(statements.get(CREATE))
        .bind(clock.map(Instant))
        .bind(Instant(Timestamp::LATEST))
        .bind(new.run.0)
        .bind(kept(&new.tenant))
        .bind(kept(&new.key))
        .bind(kept(&definition.saga))
        .bind(i64::from(definition.version))
        .bind(definition.fingerprint.to_string())
        .bind(kept(&new.input_digest))
        .bind(kept(&new.owner))
        .bind(head.state.name())
        .bind(maybe(head.step.as_ref()))
        .bind(maybe(head.why.as_ref()))
        .bind(maybe(head.error.as_ref()))
        .bind(head.past_pivot)
        .bind(kept(worker))
        .bind(i64::try_from(lease.as_micros()).unwrap_or(i64::MAX))
        .bind(column(entries, |entry| kept(entry.kind)))
        .bind(column(entries, |entry| entry.call.map(|call| i64::from(call.0))))
        .bind(column(entries, |entry| maybe(entry.step.as_ref())))
        .bind(column(entries, |entry| entry.body.as_slice()));
    at(query.fetch_optional(connection).await?)
}

/// Plain writes that were not answered, by their runs, each with the fence and the length that it named. They may be there. Whoever asked for
/// one asks again.
#[derive(Debug, Default, Clone)]
pub(crate) struct Doubts(HashMap<RunId, (u64, u64)>);

impl Doubts {
    fn which(write: &Write) -> Option<(RunId, (u64, u64))> {
        match write {
            Write::Create(new) => Some((new.run, (0, 0))),
            Write::Append(append) => Some((append.run, (append.fence, append.length))),
            Write::Post(_) => None,
        }
    }

    pub(crate) fn add(&mut self, write: &Write) {
        self.0.extend(Doubts::which(write));
    }

    pub(crate) fn has(&self, write: &Write) -> bool {
        Doubts::which(write).is_some_and(|(run, which)| self.0.get(&run) == Some(&which))
    }

    /// It was asked for again, and what became of it is known.
    pub(crate) fn settle(&mut self, write: &Write) {
        if let Some((run, _)) = Doubts::which(write).filter(|_| self.has(write)) {
            self.0.remove(&run);
        }
    }
}

/// When the last entry of a run was written, if it has this length and this fence.
const WRITTEN: &str = "
    SELECT e.at FROM {schema}.saga_runs r JOIN {schema}.saga_journal e ON e.run = r.run AND e.sequence = r.length
    WHERE r.run = $1 AND r.fence = $2 AND r.length = $3";

/// What a write that was in doubt did after all, if the answer to it is that it comes too late: under one fence nobody else writes to a run.
pub(crate) async fn done_before(
    connection: &mut PgConnection,
    statements: &Statements,
    write: &Write,
    answer: &Answer,
) -> Result<Option<Written>, Fault> {
    match (write, answer) {
        (Write::Create(new), Ok(Outcome::Written(Written::Existing(there)))) if there.run == new.run => {
            Ok(Some(Written::Created { at: there.created }))
        }
        (Write::Append(append), Err(_)) => {
            let length = append.length + append.entries.len() as u64;
            let query =
                sqlx::query(statements.get(WRITTEN)).bind(append.run.0).bind(whole(append.fence)).bind(whole(length));
            let at = at(query.fetch_optional(connection).await?)?;
            Ok(at.map(|at| Written::Appended { at, told: Vec::new() }))
        }
        _ => Ok(None),
    }
}

fn at(row: Option<PgRow>) -> Result<Option<Timestamp>, Fault> {
    Ok(row.map(|row| Columns::of(&row).instant()).transpose()?)
}
