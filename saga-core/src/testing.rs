//! Unit tests of steps and bodies, and contract tests against a sandbox. None of them needs an engine.
//!
//! | task | start with |
//! | --- | --- |
//! | call one step, its check or its undo | [`TestCx`] |
//! | run a body along one path, with stubs for its steps | [`body()`] |
//! | verify a step's declaration against a test instance of its remote service | [`contract()`], [`contract_with`] |
//! | find the changes that open runs would not survive | [`lock_file`] |
//! | simulate a saga with transactional steps, without a database | [`without_store!`] |
//!
//! ```
//! # use saga_core::{StepOutput, PlainFailure, Saga, StepCx, UndoCx, saga, step};
//! use saga_core::testing::{BodyOutcome, TestCx, body};
//! # #[step(compensable(undo = release), idempotent)]
//! # pub async fn reserve(_cx: &StepCx, seats: u32) -> Result<u32, PlainFailure> { Ok(seats) }
//! # pub async fn release(_: &UndoCx, _: u32, _: StepOutput<'_, u32>) -> Result<(), PlainFailure> { Ok(()) }
//! # #[saga(version = 1, owner = "support")]
//! # pub async fn trip(cx: &mut Saga, seats: u32) -> Result<u32, PlainFailure> {
//! #     Ok(reserve(cx, seats).await?.into_inner())
//! # }
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() {
//!
//! let reserved = TestCx::new(()).call(|cx| reserve(cx, 2)).run().await.unwrap();
//! assert_eq!(*reserved, 2);
//!
//! let run = body(trip(2)).stub(reserve, |seats| Ok(seats * 10)).run();
//! assert_eq!(run.outcome, BodyOutcome::Completed(20));
//! assert_eq!(run.calls(), ["reserve(2)"]);
//! # }
//! ```

pub use saga_testing::{
    BodyOutcome, BodyRun, BodyTest, ContractReport, ContractTest, Experiment, Finding, LockFile, LockReport,
    StubbedPart, TestCall, TestCx, Verdict, body, contract, contract_with, lock_file, without_store,
};
#[doc(hidden)]
pub use saga_testing::{Callable, StubInput};
