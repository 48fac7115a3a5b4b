//! The interface of a store whose tables are in the application's database.

use saga_model::run::Timestamp;
use saga_store::outbox::Targets;

/// A store whose tables the application's connections can write. Only `PgStore` implements it.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a store in a PostgreSQL database",
    label = "pass a `PgStore`",
    note = "steps do not need `with_store`: it is only for `in_transaction` and `publish`"
)]
pub trait SharedStore: Send + Sync + 'static {
    /// Returns the store's schema, as a validated and quoted identifier.
    #[doc(hidden)]
    fn quoted_schema(&self) -> &str;

    /// Returns the time of the store's injected clock, if it has one.
    #[doc(hidden)]
    fn injected_time(&self) -> Option<Timestamp>;

    /// Returns the targets that validate the messages of the outbox.
    #[doc(hidden)]
    fn outbox_targets(&self) -> &Targets;

    /// Tells the workers of all processes that a run may be due.
    #[doc(hidden)]
    fn wake_workers(&self);
}
