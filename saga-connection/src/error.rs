//! The error of this crate's operations, and its class in a step.

use saga_engine::authoring::PlainFailure;
use saga_engine::authoring::sqlstate::class_of_sqlstate;
use saga_model::contract::Class;
use saga_model::exchange::FailureReport;
use saga_store::StoreError;
use saga_store::outbox::Undeliverable;

/// An error of any driver or pool.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// The error of an operation on a [`Database`](crate::Database). In a step, `?` converts it to a `PlainFailure`.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The driver or its pool has failed.
    #[error("{}", with_sqlstate(FailureReport::message_of(&**error), sqlstate.as_deref()))]
    #[non_exhaustive]
    Driver {
        /// The server's error code, if the server has answered.
        sqlstate: Option<String>,
        /// The error of the driver or its pool.
        error: BoxError,
    },
    /// The outbox's target could never accept the message, so it was not written.
    #[error("the message cannot be delivered")]
    Undeliverable(#[from] Undeliverable),
    /// The operation needs the store's tables, but the `Database` has no store.
    #[error("the `Database` has no store: call `with_store`, with a `PgStore` that is in the same database")]
    NoStore,
    /// The engine's store has no ID, so its barrier rows cannot be told from those of another store.
    #[error("the store has no ID, so its barrier rows cannot be pruned: expected a store with registers")]
    NoStoreId,
    /// The operation needs a transaction, but the connection has none.
    #[error("the connection has no open transaction: begin one, and pass that")]
    NoTransaction,
    /// The table of barrier rows does not exist.
    #[error(
        "the database has no table `saga_barriers`: add the adapter's `MIGRATION` to your migrations, or call \
         `Database::install`"
    )]
    NotInstalled,
    /// The database has returned a value that this library cannot have written.
    #[error("the database has returned an unexpected value: expected {0}")]
    Unexpected(&'static str),
    /// The engine's store has failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

pub(crate) fn with_sqlstate(message: String, sqlstate: Option<&str>) -> String {
    match sqlstate {
        Some(sqlstate) => format!("{message} (code {sqlstate})"),
        None => message,
    }
}

/// Without the server's answer, nothing is known about a statement.
pub(crate) fn class_of(sqlstate: Option<&str>) -> Class {
    sqlstate.map_or(Class::Unknown, class_of_sqlstate)
}

impl Error {
    /// Returns the server's error code, such as `40001`, if the server has answered.
    pub fn sqlstate(&self) -> Option<&str> {
        if let Error::Driver { sqlstate, .. } = self { sqlstate.as_deref() } else { None }
    }

    /// Returns what the error proves about the statement that failed.
    pub(crate) fn class(&self) -> Class {
        match self {
            Error::Driver { .. } | Error::Unexpected(_) | Error::Store(_) => class_of(self.sqlstate()),
            Error::Undeliverable(_) => Class::Refused,
            // Someone can fix these in a deploy.
            Error::NoStore | Error::NoStoreId | Error::NoTransaction | Error::NotInstalled => Class::Transient,
        }
    }
}

impl From<Error> for PlainFailure {
    fn from(error: Error) -> PlainFailure {
        PlainFailure::converted(error.class(), FailureReport::message_of(&error))
    }
}
