//! The storage rules, implemented once over [`Backend`].
//!
//! Every transaction loads, decides and only then writes, so a refusal needs no rollback.

mod actions;
mod fast_writes;
mod jobs;
mod operations;
mod register_changes;
mod retention;
mod store;

pub use fast_writes::{FastWrite, fast_path_candidates};
pub(super) use jobs::commit_in_transactions;
pub use jobs::{Job, JobOutput};
pub use operations::{Operation, OperationStore, Outcome, execute, execute_write};

use super::{Backend, Load, Query, Transaction};
use crate::StoreError;
use crate::limits::LONGEST_BATCH;
use crate::start_keys::KeyRegisters;

/// A store built on a [`Backend`]. It implements [`Store`](crate::Store), [`OperatorStore`](crate::OperatorStore) and
/// all their optional parts.
#[derive(Debug, Clone)]
pub struct Kernel<B> {
    backend: B,
}

impl<B: Backend> Kernel<B> {
    /// Creates a store on this backend.
    pub fn new(backend: B) -> Kernel<B> {
        Kernel { backend }
    }

    /// Returns the backend.
    pub fn backend(&self) -> &B {
        &self.backend
    }
}

/// A source of query results, for rules that apply both inside and outside a transaction.
trait Reader {
    type Error: From<StoreError>;

    async fn rows<R: 'static>(&mut self, query: Query) -> Result<Vec<R>, Self::Error>;

    /// Runs a query for each chunk of `keys`, so that no statement has too many parameters.
    async fn rows_for<K: Clone, R: 'static>(
        &mut self,
        keys: &[K],
        query: fn(Vec<K>) -> Query,
    ) -> Result<Vec<R>, Self::Error> {
        let mut rows = Vec::new();
        for chunk in keys.chunks(LONGEST_BATCH as usize) {
            rows.extend(self.rows(query(chunk.to_vec())).await?);
        }
        Ok(rows)
    }
}

impl<T: Transaction> Reader for T {
    type Error = T::Error;

    async fn rows<R: 'static>(&mut self, query: Query) -> Result<Vec<R>, T::Error> {
        Ok(self.query(&query).await?.into_vec()?)
    }
}

impl<B: Backend> Reader for &Kernel<B> {
    type Error = StoreError;

    async fn rows<R: 'static>(&mut self, query: Query) -> Result<Vec<R>, StoreError> {
        self.backend.query(query).await?.into_vec()
    }
}

/// Reads the key policy, and the registers of these tenants and keys.
async fn key_registers<T: Transaction>(tx: &mut T, keys: Vec<(&str, &str)>) -> Result<KeyRegisters, T::Error> {
    if keys.is_empty() {
        return Ok(KeyRegisters::default());
    }
    Ok(tx.key_registers(&KeyRegisters::names(keys)).await?.into())
}

async fn load<T: Transaction, R: 'static>(tx: &mut T, load: Load) -> Result<Vec<R>, T::Error> {
    Ok(tx.load(&load).await?.into_vec()?)
}
