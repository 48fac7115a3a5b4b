//! The tools with which users test their steps and bodies without an engine.
//!
//! This crate is internal: its API can change in any release. Use the `testing` module of `typed-sagas`.
//!
//! | module | contents |
//! | --- | --- |
//! | `contract` | experiments that compare a step's declaration with its remote service |
//! | `body` | runs a body with stubs, through the engine's decision function |
//! | `lock` | compares definitions and payload shapes with a lock file |
//! | `step` | the typed API that calls one step, check or undo |
//! | `attempt` | type-erased attempts, and the record of their effects |
//! | `transaction` | the run that lets a transactional step commit |

mod attempt;
mod body;
mod contract;
mod lock;
mod step;
mod transaction;

pub use body::{BodyOutcome, BodyRun, BodyTest, Callable, StubInput, StubbedPart, body};
pub use contract::{ContractReport, ContractTest, Experiment, Finding, Verdict, contract, contract_with};
pub use lock::{LockFile, LockReport, lock_file};
#[doc(hidden)]
pub use saga_engine::authoring::Provides;
pub use step::{TestCall, TestCx};
pub use transaction::TransactionRun;

/// Lets a simulation's environment omit the store that transactional steps take: `without_store!(Remotes, PgStore);`.
///
/// The compiler requires every environment to provide the store of its transactional steps. The simulator replaces
/// those steps with their `.output(..)`, so it never asks for the store. The first argument must be a type of your own
/// crate. If the simulation needs no other environment, use a unit struct.
///
/// Use it only on a type for tests. A step that does ask this environment for the store panics.
#[macro_export]
macro_rules! without_store {
    ($environment:ty, $store:ty $(,)?) => {
        impl $crate::Provides<$store> for $environment {
            fn provide(&self) -> &$store {
                $crate::missing_store(::core::stringify!($environment), ::core::stringify!($store))
            }
        }
    };
}

/// Reports that a step used the store of an environment that has none. Used by [`without_store!`].
#[doc(hidden)]
pub fn missing_store(environment: &str, store: &str) -> ! {
    fail(format_args!(
        "a step uses the `{store}`, but `{environment}` is declared `without_store!`: in a simulation, give that step \
         an `.output(..)`; elsewhere, use an environment that has the store"
    ))
}

/// Fails the user's test.
#[track_caller]
#[allow(clippy::panic, reason = "that is how a test fails")]
fn fail(message: impl std::fmt::Display) -> ! {
    panic!("{message}")
}

/// Formats a duration as attributes spell it, in the largest unit that divides it.
fn duration_text(duration: std::time::Duration) -> String {
    let millis = duration.as_millis();
    let units = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "m"), (1_000, "s")];
    let (size, unit) =
        units.into_iter().find(|(size, _)| millis > 0 && millis.is_multiple_of(*size)).unwrap_or((1, "ms"));
    format!("{}{unit}", millis / size)
}
