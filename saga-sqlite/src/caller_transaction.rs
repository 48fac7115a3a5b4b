//! Starts, signals and cancels runs in the caller's transaction.
//!
//! The write lock is taken before the first read, so the results stay valid until the caller commits.

use crate::SqliteStore;
use crate::backend::Tx;
use crate::fault::{Fault, is_busy, store_error};
use crate::options::Location;
use crate::writer::{Savepoints, atomically};
use crate::{operator_reads, read};
use rusqlite::{Connection, Transaction};
use saga_engine::ClientError;
use saga_engine::client::inside::request::{JoinsTransactions, KnownRun, OpenTransaction, Request, no_transaction};
use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};
use saga_store::backend::run_blocking;
use saga_store::{DefinitionRow, InboxItem, InboxKind, InboxPost, NewRun, Refused, StoreError, StoredEntry, Write};

impl JoinsTransactions for SqliteStore {
    type Connection<'a> = &'a Connection;
    type Transaction<'a> = Transaction<'a>;
    type Error = rusqlite::Error;
    type Answer<'a, T: Send + 'static> = T;

    fn perform_inside<'a, T: Send + 'static>(
        &self,
        connection: Self::Connection<'a>,
        request: Request<T>,
    ) -> Self::Answer<'a, Result<T, ClientError>> {
        if connection.is_autocommit() {
            return Err(no_transaction("transaction()"));
        }
        ensure_same_file(&self.steps.database.location, connection)?;
        self.steps.database.check_file()?;
        take_write_lock(connection)?;
        run_blocking(request.perform(&mut CallerTransaction { connection, now: self.backend().clock.reading() }))
    }

    fn commit_then<'a, T: Send + 'static>(
        &self,
        transaction: Self::Transaction<'a>,
        then: impl FnOnce() -> T + Send + 'static,
    ) -> Self::Answer<'a, Result<T, rusqlite::Error>> {
        transaction.commit()?;
        self.backend().updates.notify_due();
        Ok(then())
    }
}

fn ensure_same_file(location: &Location, connection: &Connection) -> Result<(), StoreError> {
    let Location::File(path) = location else {
        return Err(StoreError::NotAStore(
            "another connection cannot reach an in-memory store: open a file".to_owned(),
        ));
    };
    // rusqlite returns `None` for a path that is not UTF-8.
    match connection.path() {
        Some(theirs) if std::fs::canonicalize(theirs).ok() != path.canonicalize().ok() => Err(StoreError::NotAStore(
            format!("the transaction is in \"{theirs}\": begin it in the file of the store, {}", path.display()),
        )),
        _ => Ok(()),
    }
}

/// Takes the write lock with a statement that changes nothing.
fn take_write_lock(connection: &Connection) -> Result<(), StoreError> {
    connection.execute_batch("DELETE FROM saga_migrations WHERE false").map_err(|error| match is_busy(&error) {
        true => StoreError::Unavailable(format!(
            "{error}. SQLite does not wait for the write lock in a transaction that has read already: begin it with \
             `TransactionBehavior::Immediate`, and keep a busy timeout on the connection"
        )),
        false => store_error(error),
    })
}

struct CallerTransaction<'a> {
    connection: &'a Connection,
    now: Timestamp,
}

impl CallerTransaction<'_> {
    fn write(&self, write: Write) -> Result<(), ClientError> {
        match atomically(self.connection, Savepoints::On, || {
            Tx::new(self.connection, self.now).execute_one(&write.into())
        }) {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(fault)) | Err(fault) => Err(fault.into_refusal()?.into()),
        }
    }
}

impl OpenTransaction for CallerTransaction<'_> {
    async fn find(&mut self, tenant: &str, key: &str) -> Result<Option<KnownRun>, StoreError> {
        let found = read::find(self.connection, tenant, key).map_err(Fault::into_store_error)?;
        Ok(found.map(|row| (row.run, row.definition)))
    }

    async fn first_entries(&mut self, run: RunId) -> Result<Vec<StoredEntry>, StoreError> {
        read::journal(self.connection, run, 0, 2).map_err(Fault::into_store_error)
    }

    async fn described(&mut self, definition: &DefinitionRow) -> Result<Option<String>, StoreError> {
        operator_reads::description(self.connection, definition).map_err(Fault::into_store_error)
    }

    async fn create(&mut self, new: NewRun) -> Result<KnownRun, ClientError> {
        if let Some(existing) = self.find(&new.tenant, &new.key).await? {
            return Ok(existing);
        }
        let known = (new.run, new.definition.clone());
        self.write(Write::Create(new)).map(|()| known)
    }

    async fn post(&mut self, tenant: &str, key: &str, post: InboxPost) -> Result<(), ClientError> {
        let found = read::find(self.connection, tenant, key).map_err(Fault::into_store_error)?;
        let row = found.ok_or(Refused::NoSuchRun(post.run))?;
        // The state `Review` hides whether the run is unwinding, so check the journal.
        if matches!(post.kind, InboxKind::Cancel) && row.state == State::Review {
            let sql = "SELECT EXISTS (SELECT 1 FROM saga_journal WHERE run = ?1 AND kind = 'unwind_started')";
            if self.connection.query_row(sql, [row.run.to_string()], |row| row.get(0)).map_err(store_error)? {
                return Err(Refused::AlreadyUnwinding(row.run).into());
            }
        }
        self.write(Write::Post(InboxPost { run: row.run, ..post }))
    }

    async fn is_cancelled(&mut self, run: RunId) -> Result<bool, StoreError> {
        Ok(read::runs(self.connection, &[run]).map_err(Fault::into_store_error)?.iter().any(|row| row.is_cancelled()))
    }

    async fn sent_once(&mut self, tenant: &str, key: &str, once: &str) -> Result<Option<InboxItem>, StoreError> {
        let Some((run, _)) = self.find(tenant, key).await? else { return Ok(None) };
        Ok(read::item_with_id(self.connection, run, once).map_err(Fault::into_store_error)?.pop().map(|(_, item)| item))
    }
}
