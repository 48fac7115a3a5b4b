//! Writes in a transaction of the caller's, with the code of the store's own writer.
//!
//! Decides that the transaction takes the write lock before it reads: then its answers hold until its commit.

use crate::SqliteStore;
use crate::backend::execute_one;
use crate::fault::{Fault, is_busy, store};
use crate::options::Place;
use crate::writer::{Guard, alone};
use crate::{operators, read};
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
        is_in(&self.steps.place, connection)?;
        self.steps.watch.check()?;
        lock(connection)?;
        run_blocking(request.perform(&mut Open { connection, now: self.backend().clock.reading() }))
    }

    fn commit_then<'a, T: Send + 'static>(
        &self,
        transaction: Self::Transaction<'a>,
        then: impl FnOnce() -> T + Send + 'static,
    ) -> Self::Answer<'a, Result<T, rusqlite::Error>> {
        transaction.commit().map(|()| then())
    }
}

fn is_in(place: &Place, connection: &Connection) -> Result<(), StoreError> {
    let Place::File(path) = place else {
        return Err(StoreError::NotAStore("no other connection reaches a store in memory: open a file".to_owned()));
    };
    // rusqlite has no name for a path that is not UTF-8.
    match connection.path() {
        Some(theirs) if std::fs::canonicalize(theirs).ok() != path.canonicalize().ok() => Err(StoreError::NotAStore(
            format!("the transaction is in \"{theirs}\": begin it in the file of the store, {}", path.display()),
        )),
        _ => Ok(()),
    }
}

fn lock(connection: &Connection) -> Result<(), StoreError> {
    connection.execute_batch("DELETE FROM saga_migrations WHERE false").map_err(|error| match is_busy(&error) {
        true => StoreError::Unavailable(format!(
            "{error}. SQLite does not wait for the write lock in a transaction that has read already: begin it with \
             `TransactionBehavior::Immediate`, and keep a busy timeout on the connection"
        )),
        false => store(&error),
    })
}

struct Open<'a> {
    connection: &'a Connection,
    now: Timestamp,
}

impl Open<'_> {
    fn write(&self, write: Write) -> Result<(), ClientError> {
        match alone(self.connection, Guard::Savepoints, || execute_one(self.connection, &write.into(), self.now)) {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(fault)) | Err(fault) => Err(fault.refusal()?.into()),
        }
    }
}

impl OpenTransaction for Open<'_> {
    async fn find(&mut self, tenant: &str, key: &str) -> Result<Option<KnownRun>, StoreError> {
        Ok(read::find(self.connection, tenant, key).map_err(Fault::store)?.map(|row| (row.run, row.definition)))
    }

    async fn first_entries(&mut self, run: RunId) -> Result<Vec<StoredEntry>, StoreError> {
        read::journal(self.connection, run, 0, 2).map_err(Fault::store)
    }

    async fn described(&mut self, definition: &DefinitionRow) -> Result<Option<String>, StoreError> {
        operators::description(self.connection, definition).map_err(Fault::store)
    }

    async fn create(&mut self, new: NewRun) -> Result<KnownRun, ClientError> {
        if let Some(there) = self.find(&new.tenant, &new.key).await? {
            return Ok(there);
        }
        let known = (new.run, new.definition.clone());
        self.write(Write::Create(new)).map(|()| known)
    }

    async fn post(&mut self, tenant: &str, key: &str, post: InboxPost) -> Result<(), ClientError> {
        let row =
            read::find(self.connection, tenant, key).map_err(Fault::store)?.ok_or(Refused::NoSuchRun(post.run))?;
        // The row of a run in review does not say whether it was unwinding before.
        if matches!(post.kind, InboxKind::Cancel) && row.state == State::Review {
            let sql = "SELECT EXISTS (SELECT 1 FROM saga_journal WHERE run = ?1 AND kind = 'unwind_started')";
            if self.connection.query_row(sql, [row.run.to_string()], |row| row.get(0)).map_err(|error| store(&error))? {
                return Err(Refused::AlreadyUnwinding(row.run).into());
            }
        }
        self.write(Write::Post(InboxPost { run: row.run, ..post }))
    }

    async fn is_cancelled(&mut self, run: RunId) -> Result<bool, StoreError> {
        Ok(read::runs(self.connection, &[run]).map_err(Fault::store)?.iter().any(|row| row.is_cancelled()))
    }

    async fn sent_once(&mut self, tenant: &str, key: &str, once: &str) -> Result<Option<InboxItem>, StoreError> {
        let Some((run, _)) = self.find(tenant, key).await? else { return Ok(None) };
        Ok(read::item_with_id(self.connection, run, once).map_err(Fault::store)?.pop().map(|(_, item)| item))
    }
}
