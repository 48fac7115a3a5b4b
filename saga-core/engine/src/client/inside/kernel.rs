//! Performs a request in the caller's transaction with the kernel's rules, so that a backend needs none of its own.

use super::request::{KnownRun, OpenTransaction, Request};
use crate::client::error::ClientError;
use saga_model::decide::State;
use saga_model::run::RunId;
use saga_store::backend::{Query, Transaction, execute_write};
use saga_store::{
    DefinitionRow, InboxItem, InboxKind, InboxPost, NewRun, Refused, RunRow, StoreError, StoredEntry, Write, Written,
    start_keys,
};

impl<T> Request<T> {
    /// Executes the request in a backend's [`Transaction`] on the caller's connection. It awaits only the methods of
    /// `transaction`, and concerns one run at a time.
    ///
    /// The caller may commit after an error, so [`Transaction::store`] must write either everything or nothing. The
    /// transaction's error must convert to [`ClientError::Refused`] if the database rejected the data.
    pub async fn perform_in<X>(self, transaction: &mut X) -> Result<T, ClientError>
    where
        X: Transaction<Error: Into<ClientError>>,
    {
        self.perform(&mut KernelTransaction(transaction)).await
    }
}

struct KernelTransaction<'t, X>(&'t mut X);

impl<X: Transaction<Error: Into<ClientError>>> KernelTransaction<'_, X> {
    async fn rows<R: 'static>(&mut self, query: Query) -> Result<Vec<R>, StoreError> {
        match self.0.query(&query).await.map_err(Into::into) {
            Ok(rows) => rows.into_vec(),
            Err(ClientError::Store(error)) => Err(error),
            Err(error) => Err(StoreError::Unavailable(error.to_string())),
        }
    }

    async fn run_with_key(&mut self, tenant: &str, key: &str) -> Result<Option<RunRow>, StoreError> {
        Ok(self.rows(Query::RunByKey { tenant: tenant.to_owned(), key: key.to_owned() }).await?.pop())
    }

    async fn write(&mut self, write: Write) -> Result<Written, ClientError> {
        Ok(execute_write(self.0, write).await.map_err(Into::into)??)
    }

    async fn post_to(&mut self, row: &RunRow, post: InboxPost) -> Result<(), ClientError> {
        // The state `Review` hides whether the run is unwinding, so check the journal.
        if matches!(post.kind, InboxKind::Cancel) && row.state == State::Review {
            let unwinds = Query::EntriesOfKind { runs: vec![row.run], kind: "unwind_started" };
            if !self.rows::<(RunId, StoredEntry)>(unwinds).await?.is_empty() {
                return Err(Refused::AlreadyUnwinding(row.run).into());
            }
        }
        self.write(Write::Post(InboxPost { run: row.run, ..post })).await.map(drop)
    }
}

impl<X: Transaction<Error: Into<ClientError>>> OpenTransaction for KernelTransaction<'_, X> {
    async fn find(&mut self, tenant: &str, key: &str) -> Result<Option<KnownRun>, StoreError> {
        Ok(self.run_with_key(tenant, key).await?.map(|row| (row.run, row.definition)))
    }

    async fn first_entries(&mut self, run: RunId) -> Result<Vec<StoredEntry>, StoreError> {
        self.rows(Query::Journal { run, after: 0, limit: 2 }).await
    }

    async fn described(&mut self, definition: &DefinitionRow) -> Result<Option<String>, StoreError> {
        Ok(self.rows(Query::Description(definition.clone())).await?.pop())
    }

    async fn create(&mut self, new: NewRun) -> Result<KnownRun, ClientError> {
        Ok(self.find_or_create(new).await?.0)
    }

    async fn find_or_create(&mut self, mut new: NewRun) -> Result<(KnownRun, bool), ClientError> {
        if let Some(existing) = self.find(&new.tenant, &new.key).await? {
            return Ok((existing, false));
        }
        let mut written = self.write(Write::Create(new.clone())).await;
        // The store derives the ID of a run from its own seed and the key. Retry with the seed that it has reported.
        if let Err(ClientError::Refused(Refused::WrongRunId { seed })) = written {
            new.run = start_keys::run_id(seed, &new.tenant, &new.definition.saga, Some(&new.key));
            written = self.write(Write::Create(new.clone())).await;
        }
        // Another transaction may take the key first. The write then finds that run, or is refused.
        match written {
            Ok(Written::Existing(row)) => Ok(((row.run, row.definition), false)),
            Ok(_) => Ok(((new.run, new.definition), true)),
            Err(ClientError::Refused(refused)) => {
                let existing = self.find(&new.tenant, &new.key).await?.ok_or(refused)?;
                Ok((existing, false))
            }
            Err(error) => Err(error),
        }
    }

    async fn post(&mut self, tenant: &str, key: &str, post: InboxPost) -> Result<(), ClientError> {
        let mut row = self.run_with_key(tenant, key).await?.ok_or(Refused::NoSuchRun(post.run))?;
        loop {
            let posted = self.post_to(&row, post.clone()).await;
            if !matches!(posted, Err(ClientError::Refused(Refused::AlreadyEnded { .. }))) {
                return posted;
            }
            // An endless saga may have started its next turn before the run was locked.
            match self.run_with_key(tenant, key).await? {
                Some(next) if next.run != row.run && next.definition.saga == row.definition.saga => row = next,
                _ => return posted,
            }
        }
    }

    async fn is_cancelled(&mut self, run: RunId) -> Result<bool, StoreError> {
        Ok(self.rows(Query::RunsById(vec![run])).await?.iter().any(RunRow::is_cancelled))
    }

    async fn sent_once(&mut self, tenant: &str, key: &str, once: &str) -> Result<Option<InboxItem>, StoreError> {
        let Some((run, _)) = self.find(tenant, key).await? else { return Ok(None) };
        let mut items: Vec<(RunId, InboxItem)> =
            self.rows(Query::DeduplicatedItem { run, id: once.to_owned() }).await?;
        Ok(items.pop().map(|(_, item)| item))
    }
}
