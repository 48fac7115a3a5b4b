//! The application's pool, as the environment of steps and as a way into the store's tables.

use crate::driver::{Borrowed, Driver, Execute, Mode};
use crate::error::{Error, class_of, with_sqlstate};
use crate::outbox::Publisher;
use crate::shared_store::SharedStore;
use crate::transaction::{Owned, Transaction};
use crate::{barriers, caller_transaction};
use saga_engine::authoring::barrier::{
    BarrierFuture, BarrierRequest, BarrierRow, BarrierState, OwnConnection, Rollback,
};
use saga_engine::authoring::{PlainFailure, SagaType};
use saga_engine::client::inside::request::{JoinsTransactions, Request};
use saga_engine::{Client, ClientError, Handle, Uncommitted};
use saga_model::contract::Class;
use saga_model::exchange::{Code, FailureReport};
use saga_store::outbox::MessageIds;
use saga_store::{Refused, registers};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use uuid::Uuid;

/// Your application's PostgreSQL database, reached through your own pool. Clones share the pool.
///
/// It is the environment of `transactional(own_connection)` steps. Each such step commits a *barrier row* in the table
/// `saga_barriers` together with its writes:
///
/// - A repeated step returns the stored output, and does not run again.
/// - The undo runs once, and only if the step has committed. It always gets the output.
/// - A step that arrives after its undo does nothing.
/// - An error of the step or the undo rolls back, so it has no effect. Unknown errors count as transient.
/// - After a lost worker or a lost reply to `COMMIT`, the engine repeats the step or looks at the row.
/// - A step or an undo that ends the transaction itself does not run again, and a review opens.
///
/// The row holds the output as the journal does: encoded by the engine's codec if it has one, and otherwise as JSON,
/// even if it is redacted. The undo erases the output, and [`Database::prune`] deletes the row.
///
#[doc = include_str!("docs/database.md")]
pub struct Database<D: Driver> {
    pool: Arc<D::Pool>,
    store: Option<Arc<dyn SharedStore>>,
}

impl<D: Driver> Clone for Database<D> {
    fn clone(&self) -> Self {
        Database { pool: self.pool.clone(), store: self.store.clone() }
    }
}

impl<D: Driver> fmt::Debug for Database<D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Database").field("has_store", &self.store.is_some()).finish_non_exhaustive()
    }
}

impl<D: Driver> Database<D> {
    /// Wraps your pool. Its database needs the table of [`MIGRATION`](crate::MIGRATION).
    pub fn new(pool: impl Into<D::Pool>) -> Database<D> {
        Database { pool: Arc::new(pool.into()), store: None }
    }

    /// Declares that the engine's store is in the same database. You can then pass this value to `in_transaction`, and
    /// publish to the outbox.
    #[must_use]
    pub fn with_store(self, store: impl SharedStore) -> Database<D> {
        Database { store: Some(Arc::new(store)), ..self }
    }

    /// Returns your pool.
    pub fn pool(&self) -> &D::Pool {
        &self.pool
    }

    /// Runs [`MIGRATION`](crate::MIGRATION), unless its table exists. Several processes may call this at once.
    ///
    /// # Errors
    /// Fails if the database is unavailable, or the role may not create the table.
    pub async fn install(&self) -> Result<(), Error> {
        let mut transaction = self.begin().await?;
        barriers::install(&mut transaction).await?;
        transaction.commit().await
    }

    /// Deletes the barrier rows of purged runs, and returns their number. Rows that were used within `keep_for` stay.
    ///
    /// A restore of the store can bring a purged run back, so let `keep_for` cover the age of the oldest backup that
    /// you would restore. Each row has the ID of its store, and this deletes only those of the client's store.
    ///
    /// # Errors
    /// Fails if the database or the store is unavailable. The rows that were deleted until then stay deleted. Also
    /// fails for a custom store without registers, which has no ID.
    pub async fn prune(&self, client: &Client, keep_for: Duration) -> Result<u64, Error> {
        let store = registers::store_id(client.store().registers().ok_or(Error::NoStoreId)?).await?;
        let mut after = Uuid::nil();
        let mut deleted = 0;
        loop {
            // The store may share the pool, so hold no connection while it answers.
            let mut transaction = self.begin().await?;
            let mut runs = barriers::old_runs(&mut transaction, store, after, keep_for).await?;
            transaction.commit().await?;
            let Some(last) = runs.last() else { return Ok(deleted) };
            after = last.0;
            // Delete only the rows of runs that the store no longer has.
            let existing = client.store().runs_by_id(runs.clone()).await?;
            runs.retain(|run| existing.iter().all(|row| row.run != *run));
            let mut transaction = self.begin().await?;
            deleted += barriers::delete(&mut transaction, &runs, keep_for).await?;
            transaction.commit().await?;
        }
    }

    /// Writes a message to the outbox in your own transaction, and returns its ID. In a step, use
    /// [`Transaction::publish`].
    ///
    /// # Errors
    /// Fails without writing if there is no [store](Database::with_store) or no open transaction, or if the target
    /// could never accept the message. If the database rejects the write, your transaction has failed.
    pub fn publish<'a>(
        &self,
        tx: D::Borrowed<'a>,
        topic: &str,
        key: &str,
        body: impl Into<Vec<u8>>,
    ) -> <D::Mode as Mode>::Answer<'a, Result<Uuid, Error>> {
        let message = Publisher::default().prepare(self.store.as_deref(), topic, key, &body.into());
        let transaction = Borrowed::<D>::erased(tx);
        D::Mode::answer(Box::pin(async move {
            let mut transaction = transaction.ok_or(Error::NoTransaction)?;
            message?.write(&mut *transaction).await
        }))
    }

    /// Wakes the workers, and returns a handle that can wait for the run. Call it after you have committed the
    /// transaction of `in_transaction`. Otherwise workers find the run only at their next poll.
    pub fn committed<S: SagaType>(&self, run: Uncommitted<S, Database<D>>) -> Handle<S> {
        if let Some(store) = &self.store {
            store.wake_workers();
        }
        run.assume_committed()
    }

    /// Converts the driver's error by its SQLSTATE: `query.await.map_err(Database::classify)?`.
    ///
    /// | class | errors |
    /// | --- | --- |
    /// | transient | a deadlock, a serialization failure, a lock timeout, a missing table or privilege, invalid SQL |
    /// | refused | a constraint, a trigger or the column's type rejects the data |
    /// | unknown | anything else, such as a lost connection or a missing row |
    ///
    /// A `transactional(own_connection)` step that returns `anyhow::Result` or a boxed error needs only `?`. In a step
    /// that has an effect but no transaction, every class counts as unknown, because the error may follow the effect.
    pub fn classify(error: D::Error) -> PlainFailure {
        driver_failure::<D>(&error, &error)
    }

    async fn begin(&self) -> Result<Owned<D>, Error> {
        Owned::begin(self.pool.clone()).await
    }
}

/// Returns a failure with the message of `error`, and the class of its `cause`.
fn driver_failure<D: Driver>(error: &dyn std::error::Error, cause: &D::Error) -> PlainFailure {
    let sqlstate = D::sqlstate(cause);
    let message = with_sqlstate(FailureReport::message_of(error), sqlstate.as_deref());
    PlainFailure::converted(class_of(sqlstate.as_deref()), message)
}

/// Commits the lock on a row without a record, as a function's own `COMMIT` does.
async fn put_in_doubt<D: Driver>(pool: Arc<D::Pool>, request: &BarrierRequest) -> Result<(), Error> {
    let mut transaction = Owned::<D>::begin(pool).await?;
    barriers::lock(&mut transaction, request).await?;
    transaction.commit().await
}

fn report(error: Error) -> FailureReport {
    Code::DatabaseFailed.report(error.class(), FailureReport::message_of(&error))
}

impl<D: Driver> OwnConnection<Transaction<D>> for Database<D> {
    fn lock(&self, request: BarrierRequest) -> BarrierFuture<'_, (Transaction<D>, BarrierRow)> {
        Box::pin(async move {
            let mut owned = self.begin().await.map_err(report)?;
            let row = barriers::lock(&mut owned, &request).await.map_err(report)?;
            let ids = MessageIds::of_request(request.run, request.key.clone());
            let publisher = Publisher { run: Some(request.run), ids };
            Ok((Transaction { owned, request, pool: self.pool.clone(), store: self.store.clone(), publisher }, row))
        })
    }

    fn record(transaction: &mut Transaction<D>, state: BarrierState) -> BarrierFuture<'_, ()> {
        const IN_FAILED_TRANSACTION: &str = "25P02";
        let recorded = transaction.owned.execute(barriers::record(&transaction.request, state));
        Box::pin(async move {
            match recorded.await {
                Ok(Some(_)) => Ok(()),
                // The function has ended the transaction, which the rollback then finds and reports.
                Ok(None) => Err(report(Error::NoTransaction)),
                Err(error) if error.sqlstate() == Some(IN_FAILED_TRANSACTION) => {
                    let message = "a statement failed, but the function returned `Ok`, so nothing was committed: \
                         return the error, or use a savepoint";
                    Err(Code::IgnoredError.report(Class::Refused, message))
                }
                Err(error) => Err(report(error)),
            }
        })
    }

    fn commit(transaction: Transaction<D>) -> BarrierFuture<'static, ()> {
        Box::pin(async move { transaction.owned.commit().await.map_err(report) })
    }

    fn roll_back(transaction: Transaction<D>) -> BarrierFuture<'static, Rollback> {
        let Transaction { mut owned, request, pool, .. } = transaction;
        Box::pin(async move {
            let has_ended = barriers::has_ended(&mut owned).await;
            let rolled_back = owned.roll_back().await;
            if !has_ended {
                return rolled_back.map(|()| Rollback::Complete).map_err(report);
            }
            // The function has ended the transaction itself, so some of its writes may have committed. Unless the
            // barrier row is put in doubt, a retry would repeat them. The attempt's timeout ends this loop.
            while put_in_doubt::<D>(pool.clone(), &request).await.is_err() {
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
            Ok(Rollback::TooLate)
        })
    }

    /// The whole transaction rolls back, so a cause is as good as the outermost error.
    fn classify_cause(error: &(dyn std::error::Error + 'static)) -> Option<PlainFailure> {
        // Bounded, because an error may name itself as its source.
        for cause in std::iter::successors(Some(error), |error| (*error).source()).take(64) {
            if let Some(cause) = cause.downcast_ref::<D::Error>() {
                return Some(driver_failure::<D>(error, cause));
            }
            if let Some(cause) = cause.downcast_ref::<Error>() {
                return Some(PlainFailure::converted(cause.class(), FailureReport::message_of(error)));
            }
        }
        None
    }
}

/// The type of a transaction that `Uncommitted::commit` could commit on a [`Database`]. It has no values: commit with
/// your driver, and then call [`Database::committed`].
#[derive(Debug)]
#[non_exhaustive]
pub enum CommitItYourself {}

impl<D: Driver> JoinsTransactions for Database<D> {
    type Connection<'a> = D::Borrowed<'a>;
    type Transaction<'a> = CommitItYourself;
    type Error = D::Error;
    type Answer<'a, T: Send + 'static> = <D::Mode as Mode>::Answer<'a, T>;

    fn perform_inside<'a, T: Send + 'static>(
        &self,
        connection: Self::Connection<'a>,
        request: Request<T>,
    ) -> Self::Answer<'a, Result<T, ClientError>> {
        let store = self.store.clone();
        let transaction = Borrowed::<D>::erased(connection);
        D::Mode::answer(Box::pin(async move {
            let rejected = |error: Error| Refused::Rejected(error.to_string());
            let store = store.ok_or_else(|| rejected(Error::NoStore))?;
            let mut transaction = transaction.ok_or_else(|| rejected(Error::NoTransaction))?;
            caller_transaction::perform(&*store, &mut *transaction, request).await
        }))
    }

    fn commit_then<'a, T: Send + 'static>(
        &self,
        transaction: Self::Transaction<'a>,
        _: impl FnOnce() -> T + Send + 'static,
    ) -> Self::Answer<'a, Result<T, D::Error>> {
        match transaction {}
    }
}
