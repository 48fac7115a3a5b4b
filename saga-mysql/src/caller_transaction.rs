//! Starts, signals and cancels runs in the caller's transaction.

use crate::connection::{Fault, WorkKind, sql, work};
use crate::shared_transaction::SharedTx;
use crate::store::MySqlStore;
use saga_core::ClientError;
use saga_core::inside::{JoinsTransactions, Request, no_transaction};
use saga_core::store::StoreError;
use sqlx::{Connection, Executor, MySql, MySqlConnection};
use std::pin::Pin;

/// Fails unless a transaction is open. After a deadlock the server has rolled back, but sqlx does not know that.
const CHECK_OPEN: &str = "SAVEPOINT saga_check; RELEASE SAVEPOINT saga_check";

/// Identifies a store and its server. The store's ID is not enough, because a restored copy has the same one.
const IDENTITY: &str = "CONCAT_WS(' ', (SELECT HEX(id) FROM saga_store), HEX(@@hostname), @@port, HEX(@@datadir)
    /*!80000 , HEX(@@server_uuid) */)";

impl JoinsTransactions for MySqlStore {
    type Connection<'a> = &'a mut MySqlConnection;
    type Transaction<'a> = sqlx::Transaction<'a, MySql>;
    type Error = sqlx::Error;
    type Answer<'a, T: Send + 'static> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

    fn perform_inside<'a, T: Send + 'static>(
        &self,
        connection: Self::Connection<'a>,
        request: Request<T>,
    ) -> Self::Answer<'a, Result<T, ClientError>> {
        let store = self.clone();
        Box::pin(async move {
            check(&store, connection).await?;
            request.perform_in(&mut SharedTx::of_caller(&store, connection)).await
        })
    }

    fn commit_then<'a, T: Send + 'static>(
        &self,
        mut transaction: Self::Transaction<'a>,
        then: impl FnOnce() -> T + Send + 'static,
    ) -> Self::Answer<'a, Result<T, sqlx::Error>> {
        let store = self.clone();
        Box::pin(async move {
            transaction.execute(CHECK_OPEN).await.map_err(|error| match error {
                sqlx::Error::Database(_) => sqlx::Error::InvalidArgument(format!(
                    "the transaction has already ended, as it does after a deadlock or a DDL statement: {error}"
                )),
                error => error,
            })?;
            transaction.commit().await?;
            store.backend().due.notify_waiters();
            Ok(then())
        })
    }
}

/// Checks that a transaction is open, and that it is on the store's server.
async fn check(store: &MySqlStore, connection: &mut MySqlConnection) -> Result<(), ClientError> {
    match connection.execute(CHECK_OPEN).await {
        Ok(_) if connection.is_in_transaction() => {}
        Ok(_) | Err(sqlx::Error::Database(_)) => return Err(no_transaction("begin()")),
        Err(error) => return Err(Fault::Sql(error).into()),
    }
    // Run the same query on the store's connection and on the caller's, and compare the results.
    let select = &sql!("SELECT {IDENTITY}, @@autocommit = 1");
    let read = work!(pipeline, [select] pipeline.select::<(String, bool)>(select).await);
    let expected = store.sessions().run(WorkKind::Lookups, read).await?;
    let cause = match SharedTx::of_caller(store, connection).pipeline().select::<(String, bool)>(select.clone()).await {
        Ok(found) if expected == found => return Ok(()),
        // With `autocommit = 0`, the connection would silently begin another transaction after a deadlock, and
        // `CHECK_OPEN` would pass although the earlier writes are gone.
        Ok(found) if matches!(found[..], [(_, false)]) => {
            return Err(StoreError::Unsafe("`autocommit` is 0 on your connection, but must be 1".to_owned()).into());
        }
        Ok(_) => "its database holds another store, or a copy".to_owned(),
        Err(fault) if fault.is_schema_error() => fault.server_error().map(ToString::to_string).unwrap_or_default(),
        Err(fault) => return Err(fault.into()),
    };
    Err(StoreError::NotAStore(format!("begin the transaction on the server of the store: {cause}")).into())
}
