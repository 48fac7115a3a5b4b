//! Borrows connections from the pool. A connection that is unresponsive, or leads to a read-only server, is closed
//! instead of returned.
//!
//! Steps can hold every pooled connection until their runs have had an answer from the store. The store's own requests
//! therefore fall back to a dedicated connection.

use crate::borrowed::Borrowed;
use crate::dedicated_connection::{DedicatedConnection, RetryState, Work, work};
use crate::fault::Fault;
use crate::own_task::in_own_task;
use crate::servers::{Primary, Servers};
use saga_store::StoreError;
use sqlx::Connection;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::{Mutex, MutexGuard};

/// How often a caller that waits for a new connection checks the pool for an idle one. sqlx does not do this: while the
/// server refuses new connections, it only keeps trying to connect.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// How long a request waits for the pool before it also waits for the fallback connection.
const FALLBACK_DELAY: Duration = Duration::from_millis(100);

/// The maximum backoff after borrowing an unusable connection.
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// The shared pool of the current primary.
#[derive(Clone)]
pub(crate) struct Pool {
    servers: Servers,
    fallback: Arc<Mutex<DedicatedConnection>>,
    /// Whether a background task is still waiting for a connection that its caller no longer needs.
    is_slow: Arc<AtomicBool>,
}

impl Pool {
    pub(crate) fn new(servers: Servers, fallback: Arc<Mutex<DedicatedConnection>>) -> Pool {
        Pool { servers, fallback, is_slow: Arc::default() }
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

    /// Takes connections from the pool until one passes the primary's check, or the acquire timeout is over.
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
                    is_renewed = true;
                    acquired = Box::pin(primary.pool.acquire());
                    continue;
                }
                Ok(connection) => (connection?, primary.has_own_pool),
                // `acquire` is still waiting. Take an idle connection instead, if there is one by now.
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
    fn finish_in_background(&self, acquired: impl Future + Send + 'static) {
        if !self.is_slow.swap(true, Ordering::AcqRel) {
            let is_slow = Arc::clone(&self.is_slow);
            tokio::spawn(async move {
                drop(acquired.await);
                is_slow.store(false, Ordering::Release);
            });
        }
    }

    /// Runs `work` on a pooled connection, or on the fallback. Retries after conflicts, and once if the connection was
    /// lost.
    pub(crate) async fn perform<T: Send + 'static>(&self, work: impl Work<T> + 'static) -> Result<T, StoreError> {
        let pool = self.clone();
        in_own_task(async move {
            if pool.servers.is_pool_only {
                return DedicatedConnection::to(&pool.servers).perform(work).await.map_err(Fault::into_store_error);
            }
            let mut retries = RetryState::default();
            loop {
                match pool.attempt(&work).await {
                    Ok(value) => return Ok(value),
                    Err(fault @ Fault::Sql(sqlx::Error::PoolTimedOut)) => return Err(fault.into_store_error()),
                    Err(fault) => retries.backoff(fault).await.map_err(Fault::into_store_error)?,
                }
            }
        })
        .await
    }

    async fn attempt<T: Send>(&self, work: &impl Work<T>) -> Result<T, Fault> {
        let pool = self.clone();
        let mut borrow = Box::pin(async move { pool.borrow().await });
        // Use whichever is available first: a pooled connection, or the fallback.
        let mut borrowed = tokio::select! {
            biased;
            borrowed = &mut borrow => borrowed?,
            mut fallback = Box::pin(self.lock_fallback()) => {
                // Cancelling now would close a connection that the pool is just checking or opening.
                let mut leftover = Box::pin(async { drop(borrow.await) });
                let mut request = Box::pin(fallback.perform_once(work));
                let result = tokio::select! {
                    () = &mut leftover => request.await,
                    result = &mut request => {
                        drop(request);
                        self.finish_in_background(leftover);
                        result
                    }
                };
                if result.is_err() {
                    // The work may have left a transaction open.
                    fallback.close();
                }
                return result;
            }
        };
        let result = borrowed.primary.with_timeout(work(&mut borrowed.connection)).await;
        borrowed.is_broken = result.as_ref().is_err_and(Fault::is_lost);
        result
    }

    /// Waits until the pool has proved slow, and the fallback connection is free and open.
    async fn lock_fallback(&self) -> MutexGuard<'_, DedicatedConnection> {
        if !self.is_slow.load(Ordering::Acquire) {
            tokio::time::sleep(FALLBACK_DELAY).await;
        }
        loop {
            let mut fallback = self.fallback.lock().await;
            if fallback.is_ready() || fallback.perform(work!(connection, [] connection.ping())).await.is_ok() {
                return fallback;
            }
            drop(fallback);
            tokio::time::sleep(MAX_BACKOFF).await;
        }
    }
}
