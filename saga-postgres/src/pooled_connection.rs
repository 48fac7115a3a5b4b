//! A connection of the shared pool. Decides how it is given back: one that does not answer, or leads to a server that takes no writes, keeps no place
//! there. Knows no run.

use crate::dedicated_connection::{Patience, Work};
use crate::fault::Fault;
use crate::servers::{Primary, Servers};
use saga_store::StoreError;
use sqlx::pool::PoolConnection;
use sqlx::{PgConnection, Postgres};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// How often somebody for whom the pool opens a connection looks whether another was given back. The pool itself does not look: while the server refuses
/// the new one, it only tries again.
const LOOK: Duration = Duration::from_millis(100);

/// Between two connections that are of no use: the longest time.
const LONGEST_PAUSE: Duration = Duration::from_secs(1);

/// Borrowed from the pool.
pub(crate) struct Borrowed {
    pub(crate) connection: PoolConnection<Postgres>,
    pub(crate) primary: Arc<Primary>,
    /// It is of no more use, and the pool may open another in its place.
    pub(crate) is_spent: bool,
}

impl Deref for Borrowed {
    type Target = PgConnection;
    fn deref(&self) -> &PgConnection {
        &self.connection
    }
}

impl DerefMut for Borrowed {
    fn deref_mut(&mut self) -> &mut PgConnection {
        &mut self.connection
    }
}

/// The pool asks each connection that it gets back whether it is well, and waits for the answer for as long as the system does. Here that
/// has a limit; after it the connection is closed, and the pool may open another.
impl Drop for Borrowed {
    fn drop(&mut self) {
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            if self.is_spent || self.primary.is_left() {
                self.connection.close_on_drop();
            } else {
                runtime.spawn(tokio::time::timeout(self.primary.within, self.connection.return_to_pool()));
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

    /// A connection of the pool, to the server that takes writes.
    ///
    /// # Errors
    /// Also when there is none for as long as the pool waits.
    pub(crate) async fn borrow(&self) -> Result<Borrowed, Fault> {
        loop {
            let primary = self.servers.primary().await?;
            let borrowed = primary.until_left(self.borrow_of(&primary)).await;
            if !primary.is_left() {
                return borrowed;
            }
        }
    }

    async fn borrow_of(&self, primary: &Arc<Primary>) -> Result<Borrowed, sqlx::Error> {
        let until = Instant::now() + primary.pool.options().get_acquire_timeout();
        let mut pause = Duration::from_millis(1);
        let mut is_renewed = false;
        let mut acquired = Box::pin(primary.pool.acquire());
        loop {
            // A pool of the store's own has asked it whether it is well.
            let looked = tokio::time::timeout(LOOK, &mut acquired).await;
            let (connection, is_known) = match looked {
                // The credentials, or the server behind a name, may have changed since the pool got its options.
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
                        self.leave(acquired);
                        (connection, false)
                    }
                    None => continue,
                },
            };
            let mut borrowed = Borrowed { connection, primary: Arc::clone(primary), is_spent: false };
            if is_known || primary.in_time(primary.check(&mut borrowed)).await.is_ok() {
                return Ok(borrowed);
            }
            borrowed.is_spent = true;
            drop(borrowed);
            if Instant::now() >= until {
                return Err(sqlx::Error::PoolTimedOut);
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(LONGEST_PAUSE);
            acquired = Box::pin(primary.pool.acquire());
        }
    }

    /// Lets the pool finish the connection that it opens, which may take long on a slow network, unless it does that already for somebody else who left.
    fn leave(&self, acquired: impl Future<Output = Result<PoolConnection<Postgres>, sqlx::Error>> + Send + 'static) {
        if !self.growing.swap(true, Ordering::AcqRel) {
            let growing = Arc::clone(&self.growing);
            tokio::spawn(async move {
                drop(acquired.await);
                growing.store(false, Ordering::Release);
            });
        }
    }

    /// Work on a connection of the pool: repeated while others are in the way, and once more if the connection was lost.
    pub(crate) async fn read<T: Send>(&self, work: impl Work<T>) -> Result<T, StoreError> {
        let mut patience = Patience::default();
        loop {
            let fault = match self.borrow().await {
                Ok(mut borrowed) => match borrowed.primary.in_time(work(&mut borrowed.connection)).await {
                    Ok(value) => return Ok(value),
                    Err(fault) => {
                        borrowed.is_spent = fault.is_lost();
                        fault
                    }
                },
                Err(fault @ Fault::Sql(sqlx::Error::PoolTimedOut)) => return Err(fault.store()),
                Err(fault) => fault,
            };
            patience.again(fault).await.map_err(Fault::store)?;
        }
    }
}
