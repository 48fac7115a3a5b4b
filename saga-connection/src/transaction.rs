//! The transaction of a step on the application's own connection.

use crate::driver::{Driver, Execute, Query, Statement, driver_error};
use crate::error::Error;
use crate::outbox::Publisher;
use crate::shared_store::SharedStore;
use saga_engine::authoring::barrier::BarrierRequest;
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use uuid::Uuid;

/// A transaction that this crate has begun.
pub(crate) struct Owned<D: Driver>(pub(crate) D::Transaction);

impl<D: Driver> Owned<D> {
    /// Begins in a task of its own. If a driver's future is dropped after it has sent `BEGIN`, the connection can
    /// return to the pool inside that transaction, as in sqlx 0.8.
    pub(crate) async fn begin(pool: Arc<D::Pool>) -> Result<Owned<D>, Error> {
        match tokio::spawn(async move { D::begin(&pool).await }).await {
            Ok(Ok(transaction)) => Ok(Owned(transaction)),
            Ok(Err(error)) => Err(Error::Driver { sqlstate: error.downcast_ref().and_then(D::sqlstate), error }),
            Err(panic) => Err(Error::Driver { sqlstate: None, error: Box::new(panic) }),
        }
    }

    pub(crate) async fn commit(self) -> Result<(), Error> {
        D::commit(self.0).await.map_err(driver_error::<D>)
    }

    pub(crate) async fn roll_back(self) -> Result<(), Error> {
        D::roll_back(self.0).await.map_err(driver_error::<D>)
    }
}

impl<D: Driver> Execute for Owned<D> {
    fn execute(&mut self, statement: Statement) -> Query<'_, Error> {
        let query = D::query(&mut self.0, statement);
        Box::pin(async move { query.await.map_err(driver_error::<D>) })
    }
}

/// The transaction of a `transactional(own_connection)` step or of its undo. It dereferences to the driver's connection.
///
/// It commits when the function returns `Ok`, and rolls back if the function fails, panics or times out. A failed
/// statement aborts the whole transaction: return an error, or use a savepoint.
///
/// Do not end it yourself. After a `COMMIT` or a `ROLLBACK`, the engine cannot know which writes remain, so it opens a
/// review, whatever the function returns. It cannot see a `ROLLBACK` of a function that never returns.
///
/// The transaction has your pool's default isolation level, which the step cannot change. Its `statement_timeout` and
/// `idle_in_transaction_session_timeout` are at most the step's timeout, and its `synchronous_commit` is at least `on`.
pub struct Transaction<D: Driver> {
    pub(crate) owned: Owned<D>,
    pub(crate) request: BarrierRequest,
    pub(crate) pool: Arc<D::Pool>,
    pub(crate) store: Option<Arc<dyn SharedStore>>,
    pub(crate) publisher: Publisher,
}

impl<D: Driver> Transaction<D> {
    /// Writes a message to the outbox in this transaction, and returns its ID.
    ///
    /// If the transaction commits, a relay delivers the message at least once, after all earlier messages with the same
    /// key. Other transactions that publish with that key wait until this one ends.
    ///
    /// # Errors
    /// Fails like [`Database::publish`](crate::Database::publish). Return the error from the step.
    pub async fn publish(&mut self, topic: &str, key: &str, body: impl Into<Vec<u8>>) -> Result<Uuid, Error> {
        let message = self.publisher.prepare(self.store.as_deref(), topic, key, &body.into())?;
        message.write(&mut self.owned).await
    }
}

impl<D: Driver> Deref for Transaction<D> {
    type Target = <D::Transaction as Deref>::Target;
    fn deref(&self) -> &Self::Target {
        &self.owned.0
    }
}

impl<D: Driver<Transaction: DerefMut>> DerefMut for Transaction<D> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.owned.0
    }
}

impl<D: Driver> fmt::Debug for Transaction<D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Transaction")
    }
}
