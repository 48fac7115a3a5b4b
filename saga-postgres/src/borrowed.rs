//! A connection that is borrowed from the pool of a primary.

use crate::servers::Primary;
use sqlx::Postgres;
use sqlx::pool::PoolConnection;
use std::sync::Arc;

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
