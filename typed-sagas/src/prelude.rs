//! The items that a typical program needs to write and run sagas: `use typed_sagas::prelude::*;`.
//!
//! Import [`StepOutput`](crate::StepOutput) and [`CheckResult`](crate::CheckResult) by name. The prelude takes no new
//! names, because they could clash with a program's other glob imports.
//!
//! If one of your steps has the name of a function here, such as `sleep` or `undo`, the name is ambiguous: rename the
//! step, or import items by name. `use tokio::signal;` hides `signal`, so write `tokio::signal::ctrl_c()` in full.

#[cfg(feature = "mysql-no-provider")]
#[doc(no_inline)]
pub use crate::MySqlStore;
#[cfg(feature = "postgres")]
#[doc(no_inline)]
pub use crate::PgStore;
#[cfg(feature = "sqlite")]
#[doc(no_inline)]
pub use crate::SqliteStore;
#[doc(no_inline)]
pub use crate::time::{days, hours, millis, minutes, seconds};
#[doc(no_inline)]
pub use crate::{
    Classify, Client, ClientError, Done, Engine, Environment, Failure, Handle, MemoryStore, OutcomeOrReview,
    PlainFailure, Retry, RunId, RunOutcome, RunState, Saga, Signal, StepCx, StepError, Timestamp, UndoCx, all, child,
    first, join, new_uuid, now, part, saga, signal, sleep, sleep_until, step, undo, undo_on_error,
};

// Former names.
#[doc(hidden)]
pub use crate::{Found, Made};
