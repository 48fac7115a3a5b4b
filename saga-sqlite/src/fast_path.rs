//! The fast path: writes to a run without loading it, using a statement that changes nothing if its condition fails.

use crate::decode::to_i64;
use crate::fault::{Fault, exactly_one};
use crate::{load, mutation, write_back};
use rusqlite::{CachedStatement, Connection, ToSql, params};
use saga_model::run::Timestamp;
use saga_store::backend::Operation;
use saga_store::start_keys::{KEY_POLICY_REGISTER, KeyRegisters, has_key};
use saga_store::{Append, NewEntry, NewRun, RegisterChange, Write, Written, rules};

/// The fast path of one batch. It holds its statements, to avoid a cache lookup for each write.
pub(crate) struct FastPath<'c> {
    connection: &'c Connection,
    prepared: [Option<CachedStatement<'c>>; 5],
    /// Whether the store has a key policy, once a start has asked.
    has_policy: Option<bool>,
}

/// A statement of the fast path. Its discriminant is its index in [`FastPath::prepared`].
#[derive(Clone, Copy)]
enum Sql {
    Create,
    Continue,
    End,
    AddEntry,
    TakeItem,
}

impl<'c> FastPath<'c> {
    pub(crate) fn new(connection: &'c Connection) -> Self {
        FastPath { connection, prepared: Default::default(), has_policy: None }
    }

    /// Returns `None` if nothing was written, and the operation has to go through the kernel.
    pub(crate) fn write(&mut self, operation: &Operation, now: Timestamp) -> Result<Option<Written>, Fault> {
        let Some((write, register)) = operation.fast_path_with_register() else { return Ok(None) };
        if let Some(RegisterChange::Add { name, .. }) = register
            && self.connection.prepare_cached(load::USED_PREFIX)?.exists([name])?
        {
            return Ok(None);
        }
        let written = match write {
            Write::Create(new) if !self.policy_allows(new, now)? => None,
            Write::Create(new) => create(self, new, now)?,
            Write::Append(append) => append_entries(self, append, now)?,
            Write::Post(_) => None,
        };
        if written.is_none() {
            return Ok(None);
        }
        let (sql, name, value) = match register {
            Some(RegisterChange::Add { name, value }) => (mutation::ADD_REGISTER, name, value),
            Some(RegisterChange::Delete { name, value }) => (mutation::DELETE_REGISTER, name, value),
            None => return Ok(written),
        };
        self.connection.prepare_cached(sql)?.execute([name, value])?;
        Ok(written)
    }

    /// Returns whether the store's key policy, if it has one, lets this run start. If not, the kernel handles the
    /// start.
    fn policy_allows(&mut self, new: &NewRun, now: Timestamp) -> Result<bool, Fault> {
        if !has_key(new.run, &new.key) {
            return Ok(true);
        }
        if self.has_policy.is_none() {
            self.has_policy = Some(!load::registers(self.connection, &[KEY_POLICY_REGISTER.to_owned()])?.is_empty());
        }
        if self.has_policy == Some(false) {
            return Ok(true);
        }
        let registers = load::registers(self.connection, &KeyRegisters::names([(&*new.tenant, &*new.key)]))?;
        Ok(KeyRegisters::from(registers).check_start(new, now).is_ok())
    }

    fn execute(&mut self, sql: Sql, values: &[&dyn ToSql]) -> rusqlite::Result<usize> {
        let text = match sql {
            Sql::Create => CREATE,
            Sql::Continue => CONTINUE,
            Sql::End => END,
            Sql::AddEntry => write_back::ADD_ENTRY,
            Sql::TakeItem => write_back::TAKE_ITEM,
        };
        match &mut self.prepared[sql as usize] {
            Some(statement) => statement.execute(values),
            empty_slot => empty_slot.insert(self.connection.prepare_cached(text)?).execute(values),
        }
    }
}

const CREATE: &str = "
    INSERT INTO saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, step, why, error, past_pivot,
                           length, worker, due, fence, claims, created, updated, priority)
    VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?18, ?18, ?17, ?17, ?19)
    ON CONFLICT DO NOTHING";

/// Inserts a run that is due now or leased to its creator, unless its ID or its key is taken.
fn create(path: &mut FastPath<'_>, new: &NewRun, now: Timestamp) -> Result<Option<Written>, Fault> {
    let NewRun { definition, head, entries, .. } = new;
    let (worker, due) = new.claim.as_ref().map(|(worker, lease)| (&worker.0, now.plus(*lease))).unzip();
    let run = new.run.to_string();
    let at = rules::stamp(now, Timestamp(0));
    let created = path.execute(
        Sql::Create,
        params![
            run,
            new.tenant,
            new.key,
            definition.saga,
            definition.version,
            definition.fingerprint.to_string(),
            new.input_digest,
            new.owner,
            head.state.name(),
            head.step,
            head.why,
            head.error,
            head.past_pivot,
            to_i64(entries.len() as u64),
            worker,
            due.unwrap_or(now).0,
            at.0,
            // The fence and the number of claims: 1 if the run starts with a lease, and otherwise 0.
            worker.is_some(),
            new.priority().name(),
        ],
    )?;
    if created == 0 {
        return Ok(None);
    }
    add_entries(path, &run, 0, entries, at)?;
    Ok(Some(Written::Created { at }))
}

/// The update for a run that keeps its state and lease. It omits indexed columns, because SQLite rewrites an index
/// whenever one of its columns is set, even to the same value.
const CONTINUE: &str = "
    UPDATE saga_runs SET step = ?5, why = ?6, error = ?7, past_pivot = ?8, length = length + ?9, updated = ?10, claims = 0
    WHERE run = ?1 AND fence = ?2 AND length = ?3 AND state = ?4 AND worker IS NOT NULL AND quarantined IS NULL
        AND updated <= ?10 AND inbox_last <= ?11";

/// The update for a run that ends. It avoids `IN`, for which SQLite would build a temporary table each time.
const END: &str = "
    UPDATE saga_runs SET state = ?4, step = ?5, why = ?6, error = ?7, past_pivot = ?8, length = length + ?9, updated = ?10, claims = 0,
                         worker = NULL, due = NULL
    WHERE run = ?1 AND fence = ?2 AND length = ?3 AND (state = 'running' OR state = 'waiting' OR state = 'unwinding' OR state = 'review')
        AND worker IS NOT NULL AND quarantined IS NULL
        AND updated <= ?10 AND inbox_last <= ?11";

fn append_entries(path: &mut FastPath<'_>, append: &Append, now: Timestamp) -> Result<Option<Written>, Fault> {
    let Append { head, entries, .. } = append;
    let update = if head.state.is_terminal() { Sql::End } else { Sql::Continue };
    let run = append.run.to_string();
    let at = now.min(Timestamp::LATEST);
    let changed = path.execute(
        update,
        params![
            run,
            to_i64(append.fence),
            to_i64(append.length),
            head.state.name(),
            head.step,
            head.why,
            head.error,
            head.past_pivot,
            to_i64(entries.len() as u64),
            at.0,
            to_i64(append.inbox_seen.unwrap_or(u64::MAX)),
        ],
    )?;
    if changed == 0 {
        return Ok(None);
    }
    add_entries(path, &run, append.length, entries, at)?;
    for number in &append.inbox_taken {
        path.execute(Sql::TakeItem, params![run, to_i64(*number), at.0])?;
    }
    Ok(Some(Written::Appended { at, told: Vec::new() }))
}

/// Appends entries to a journal that has `length` entries.
fn add_entries(
    path: &mut FastPath<'_>,
    run: &str,
    length: u64,
    entries: &[NewEntry],
    at: Timestamp,
) -> Result<(), Fault> {
    for (sequence, entry) in (length + 1..).zip(entries) {
        let call = entry.call.map(|call| call.0);
        let NewEntry { kind, step, body, .. } = entry;
        exactly_one(path.execute(Sql::AddEntry, params![run, to_i64(sequence), at.0, kind, call, step, body])?)?;
    }
    Ok(())
}
