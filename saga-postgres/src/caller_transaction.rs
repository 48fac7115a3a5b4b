//! Starts, signals and cancels runs in the caller's transaction. `saga-connection` has the SQL, for all drivers.

use crate::PgStore;
use saga_connection::SharedStore;
use saga_connection::internal::perform;
use saga_connection::sqlx::StoreConnection;
use saga_engine::ClientError;
use saga_engine::client::inside::request::{JoinsTransactions, Request, no_transaction};
use saga_model::run::Timestamp;
use saga_store::outbox::Targets;
use sqlx::{Connection, PgConnection, Postgres, Transaction};
use std::pin::Pin;

impl JoinsTransactions for PgStore {
    type Connection<'a> = &'a mut PgConnection;
    type Transaction<'a> = Transaction<'a, Postgres>;
    type Error = sqlx::Error;
    type Answer<'a, T: Send + 'static> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

    fn perform_inside<'a, T: Send + 'static>(
        &self,
        connection: Self::Connection<'a>,
        request: Request<T>,
    ) -> Self::Answer<'a, Result<T, ClientError>> {
        let store = self.clone();
        Box::pin(async move {
            if !connection.is_in_transaction() {
                return Err(no_transaction("begin()"));
            }
            let mut open = StoreConnection { connection, is_persistent: store.backend().statements.are_persistent };
            perform(&store, &mut open, request).await
        })
    }

    fn commit_then<'a, T: Send + 'static>(
        &self,
        transaction: Self::Transaction<'a>,
        then: impl FnOnce() -> T + Send + 'static,
    ) -> Self::Answer<'a, Result<T, sqlx::Error>> {
        let notifier = self.backend().notifier.clone();
        Box::pin(async move {
            let mut transaction = transaction;
            // After a failed statement, `COMMIT` silently rolls back. Run a query first, which fails in that case.
            sqlx::raw_sql("SELECT").execute(&mut *transaction).await?;
            transaction.commit().await?;
            if let Some(notifier) = notifier {
                notifier.notify_due();
            }
            Ok(then())
        })
    }
}

impl SharedStore for PgStore {
    fn quoted_schema(&self) -> &str {
        self.backend().statements.schema()
    }

    fn injected_time(&self) -> Option<Timestamp> {
        self.backend().reading()
    }

    fn outbox_targets(&self) -> &Targets {
        &self.targets
    }

    fn wake_workers(&self) {
        if let Some(notifier) = &self.backend().notifier {
            notifier.notify_due();
        }
    }
}
