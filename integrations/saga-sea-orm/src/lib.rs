//! Exactly-once steps of typed-sagas on your own SeaORM connection, on PostgreSQL.
//!
//! Enable the feature `v1` or `v2` for your major version of SeaORM, and use the module of that name.
//!
//! A step passes `&**tx` to its queries. `in_transaction` and `publish` take a `&DatabaseTransaction`.
//! [`saga_connection::Database`] has the rules.

pub use saga_connection::MIGRATION;

/// Defines the adapter. The two versions differ only in the name of the method that runs a raw statement.
#[cfg(any(feature = "v1", feature = "v2"))]
macro_rules! adapter {
    ($sea_orm:ident, $query_one:ident) => {
        use saga_connection::driver::{Async, BoxError, BoxFuture, Driver, Query, Statement};
        use $sea_orm::{ConnectionTrait, DatabaseConnection, DatabaseTransaction, TransactionTrait};
        use $sea_orm::{DbBackend, DbErr, RuntimeErr, Value};

        /// The environment of steps that write through a `DatabaseConnection`.
        pub type Database = saga_connection::Database<SeaOrm>;

        /// The transaction of such a step. It dereferences to a `DatabaseTransaction`.
        pub type Transaction = saga_connection::Transaction<SeaOrm>;

        /// The driver SeaORM.
        #[derive(Debug)]
        #[non_exhaustive]
        pub enum SeaOrm {}

        impl Driver for SeaOrm {
            type Pool = DatabaseConnection;
            type Error = DbErr;
            type Transaction = Box<DatabaseTransaction>;
            type Borrowed<'a> = &'a DatabaseTransaction;
            type Mode = Async;

            fn begin(pool: &DatabaseConnection) -> BoxFuture<'_, Result<Self::Transaction, BoxError>> {
                Box::pin(async move {
                    let transaction = pool.begin().await?;
                    match transaction.get_database_backend() {
                        DbBackend::Postgres => Ok(Box::new(transaction)),
                        other => Err(format!("expected a connection to PostgreSQL, found {other:?}").into()),
                    }
                })
            }

            fn query(transaction: &mut Self::Transaction, statement: Statement) -> Query<'_, DbErr> {
                Box::pin(query(transaction, statement))
            }

            fn commit(transaction: Self::Transaction) -> BoxFuture<'static, Result<(), DbErr>> {
                Box::pin(transaction.commit())
            }

            fn roll_back(transaction: Self::Transaction) -> BoxFuture<'static, Result<(), DbErr>> {
                Box::pin(transaction.rollback())
            }

            fn is_in_transaction(_: &mut Self::Borrowed<'_>) -> bool {
                true
            }

            fn query_borrowed<'c>(transaction: &'c mut Self::Borrowed<'_>, statement: Statement) -> Query<'c, DbErr> {
                Box::pin(query(transaction, statement))
            }

            fn sqlstate(error: &DbErr) -> Option<String> {
                let (DbErr::Conn(cause) | DbErr::Exec(cause) | DbErr::Query(cause)) = error else { return None };
                let RuntimeErr::SqlxError(cause) = cause else { return None };
                Some(cause.as_database_error()?.code()?.into_owned())
            }
        }

        async fn query(transaction: &DatabaseTransaction, statement: Statement) -> Result<Option<String>, DbErr> {
            let values = statement.parameters.into_iter().map(Value::from);
            let statement = $sea_orm::Statement::from_sql_and_values(DbBackend::Postgres, statement.sql, values);
            match transaction.$query_one(statement).await? {
                Some(row) => row.try_get("", "value"),
                None => Ok(None),
            }
        }
    };
}

/// The adapter for SeaORM 1.
#[cfg(feature = "v1")]
pub mod v1 {
    adapter!(sea_orm1, query_one);
}

/// The adapter for SeaORM 2.
#[cfg(feature = "v2")]
pub mod v2 {
    adapter!(sea_orm2, query_one_raw);
}
