//! The pools of diesel-async behind one type, so that steps do not depend on which one the application uses.

use diesel_async::AsyncPgConnection;
use saga_connection::driver::{BoxError, BoxFuture};
use std::fmt;
use std::ops::DerefMut;

/// A connection that returns to its pool when it is dropped.
pub(crate) type Pooled = Box<dyn DerefMut<Target = AsyncPgConnection> + Send>;

type Get = BoxFuture<'static, Result<Pooled, BoxError>>;

/// Your pool, converted from that of deadpool or bb8.
pub struct Pool(Box<dyn Fn() -> Get + Send + Sync>);

impl Pool {
    /// Takes a connection from the pool.
    ///
    /// # Errors
    /// Returns the error of the pool.
    pub async fn get(&self) -> Result<Box<dyn DerefMut<Target = AsyncPgConnection> + Send>, BoxError> {
        (self.0)().await
    }
}

impl fmt::Debug for Pool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Pool")
    }
}

#[cfg(feature = "deadpool")]
impl From<diesel_async::pooled_connection::deadpool::Pool<AsyncPgConnection>> for Pool {
    fn from(pool: diesel_async::pooled_connection::deadpool::Pool<AsyncPgConnection>) -> Pool {
        Pool(Box::new(move || {
            let pool = pool.clone();
            Box::pin(async move { Ok(Box::new(pool.get().await?) as Pooled) })
        }))
    }
}

#[cfg(feature = "bb8")]
impl From<diesel_async::pooled_connection::bb8::Pool<AsyncPgConnection>> for Pool {
    fn from(pool: diesel_async::pooled_connection::bb8::Pool<AsyncPgConnection>) -> Pool {
        Pool(Box::new(move || {
            let pool = pool.clone();
            Box::pin(async move { Ok(Box::new(pool.get_owned().await?) as Pooled) })
        }))
    }
}
