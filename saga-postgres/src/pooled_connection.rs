//! Borrows connections from the pool. A connection that is unresponsive, or leads to a read-only server, is closed
//! instead of returned.

use crate::dedicated_connection::{RetryState, Work};
use crate::fault::Fault;
use crate::servers::{Primary, Servers};
use saga_store::StoreError;
use sqlx::Postgres;
use sqlx::pool::PoolConnection;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// How often a caller that waits for a new connection checks the pool for an idle one. sqlx does not do this: while the
/// server refuses new connections, it only keeps trying to connect.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The maximum backoff after borrowing an unusable connection.
const MAX_BACKOFF: Duration = Duration::from_secs(1);

pub(crate) struct Borrowed {
    pub(crate) connection: PoolConnection<Postgres>,
    pub(crate) primary: Arc<Primary>,
    /// Whether to close the connection on drop, so that the pool can replace it.
    pub(crate) is_broken: bool,
}

/// sqlx pings each returned connection without a timeout. This adds a timeout, after which the connection is closed and
/// the pool can replace it.
impl Drop for Borrowed {
    fn drop(&mut self) {
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            if self.is_broken || self.primary.is_abandoned() {
                self.connection.close_on_drop();
            } else {
                runtime.spawn(tokio::time::timeout(self.primary.timeout, self.connection.return_to_pool()));
            }
        }
    }
}

/// The shared pool of the current primary.
#[derive(Clone)]
pub(crate) struct Pool {
    servers: Servers,
    /// Whether the pool is opening a connection that no caller waits for.
    growing: Arc<AtomicBool>,
}

impl Pool {
    pub(crate) fn new(servers: Servers) -> Pool {
        Pool { servers, growing: Arc::default() }
    }

    /// Borrows a connection to the primary. Fails if there is no primary, or no usable connection within the pool's
    /// acquire timeout.
    pub(crate) async fn borrow(&self) -> Result<Borrowed, Fault> {
        loop {
            let primary = self.servers.primary().await?;
            let borrowed = primary.until_abandoned(self.borrow_from(&primary)).await;
            if !primary.is_abandoned() {
                return borrowed;
            }
        }
    }

    async fn borrow_from(&self, primary: &Arc<Primary>) -> Result<Borrowed, sqlx::Error> {
        let until = Instant::now() + primary.pool.options().get_acquire_timeout();
        let mut pause = Duration::from_millis(1);
        let mut is_renewed = false;
        let mut acquired = Box::pin(primary.pool.acquire());
        loop {
            // The store's own pool checks a connection in `acquire`, but not in `try_acquire`.
            let polled = tokio::time::timeout(IDLE_CHECK_INTERVAL, &mut acquired).await;
            let (connection, is_checked) = match polled {
                // The credentials, or the address of the host, may have changed since the last renewal.
                Ok(Err(error)) if primary.has_own_pool && !is_renewed => {
                    primary.renew_pool(Duration::ZERO).await;
                    if matches!(error, sqlx::Error::PoolTimedOut) {
                        return Err(error);
                    }
                    (is_renewed, acquired) = (true, Box::pin(primary.pool.acquire()));
                    continue;
                }
                Ok(connection) => (connection?, primary.has_own_pool),
                Err(_) => match primary.pool.try_acquire() {
                    Some(connection) => {
                        self.finish_in_background(acquired);
                        (connection, false)
                    }
                    None => continue,
                },
            };
            let mut borrowed = Borrowed { connection, primary: Arc::clone(primary), is_broken: false };
            if is_checked || primary.with_timeout(primary.check(&mut borrowed.connection)).await.is_ok() {
                return Ok(borrowed);
            }
            borrowed.is_broken = true;
            drop(borrowed);
            if Instant::now() >= until {
                return Err(sqlx::Error::PoolTimedOut);
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(MAX_BACKOFF);
            acquired = Box::pin(primary.pool.acquire());
        }
    }

    /// Finishes opening a connection in the background, which can take long on a slow network. At most one such task
    /// runs.
    fn finish_in_background(
        &self,
        acquired: impl Future<Output = Result<PoolConnection<Postgres>, sqlx::Error>> + Send + 'static,
    ) {
        if !self.growing.swap(true, Ordering::AcqRel) {
            let growing = Arc::clone(&self.growing);
            tokio::spawn(async move {
                drop(acquired.await);
                growing.store(false, Ordering::Release);
            });
        }
    }

    /// Runs `work` on a pooled connection. Retries after conflicts, and once if the connection was lost.
    pub(crate) async fn perform<T: Send>(&self, work: impl Work<T>) -> Result<T, StoreError> {
        let mut retries = RetryState::default();
        loop {
            let fault = match self.borrow().await {
                Ok(mut borrowed) => match borrowed.primary.with_timeout(work(&mut borrowed.connection)).await {
                    Ok(value) => return Ok(value),
                    Err(fault) => {
                        borrowed.is_broken = fault.is_lost();
                        fault
                    }
                },
                Err(fault @ Fault::Sql(sqlx::Error::PoolTimedOut)) => return Err(fault.into_store_error()),
                Err(fault) => fault,
            };
            retries.backoff(fault).await.map_err(Fault::into_store_error)?;
        }
    }
}
