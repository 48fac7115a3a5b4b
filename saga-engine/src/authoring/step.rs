//! The trait behind `#[step]`, and the dispatch to a step's functions.
//!
//! A single method dispatches all operations, because every item of an impl adds to the user's compile time.

use super::arity::{by_number_of_inputs, check, offer, undo};
use super::context::{CheckContext, StepCx, UndoContext, UndoOutput};
use super::inputs::{Input, InputReader};
use saga_model::contract::StepContract;
use saga_model::definition::notes::Evidence;
use saga_model::exchange::{DecodeError, Failure, FailureReport, Found, catch_panic};
use saga_model::journaled::Journaled;
use saga_model::payload::{Payload, PayloadError};
use saga_store::{Append, Refused, StoreFuture, Written};
use std::fmt;
use std::future::Future;
use std::panic::Location;
use std::pin::Pin;
use std::time::Duration;

/// A step. `#[step]` implements this trait for a marker type named after the function. Do not implement it by hand.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a step",
    label = "declare it with `#[step(..)]`",
    note = "a saga leaves no evidence: where `{Self}` is one, take what the child gives, its output"
)]
pub trait Step: Sized + 'static {
    /// The compact encoding of the contract.
    #[doc(hidden)]
    const OUTLINE: &'static str;
    /// The guarantees that the step declares.
    const CONTRACT: StepContract = StepContract::read(Self::OUTLINE);
    /// The declarations that are not part of the contract.
    #[doc(hidden)]
    const EXTRAS: Option<super::Extras> = None;
    /// Whether it takes evidence by value.
    #[doc(hidden)]
    const CONSUMES_EVIDENCE: bool = false;
    /// What the compile-time checks know of a `Done<Self>`.
    #[doc(hidden)]
    const EVIDENCE: Evidence = Evidence { step: Self::CONTRACT.name, consumes_others: Self::CONSUMES_EVIDENCE };
    /// The environment that the step needs.
    type Env: Send + Sync + 'static;
    /// Finds `Env` in the engine's environment.
    #[doc(hidden)]
    type Lookup: 'static;
    /// The value that the step returns on success.
    type Output: Journaled + Send + Sync + 'static;
    /// The error that the step returns on failure.
    type Error: Failure;

    /// Offers each of the step's functions to `attempt`, which picks the one for its operation.
    #[doc(hidden)]
    fn act(attempt: Attempt<'_, Self>) -> Attempt<'_, Self>;
}

/// Commits a step's transaction together with a journal append. Dropping it rolls the transaction back.
pub type Commit = Box<dyn FnOnce(Append) -> StoreFuture<'static, Result<Written, Refused>> + Send>;

/// A prepared attempt. `None` if the step has no such function, or if its undo needs an output that is unknown.
pub(crate) type OperationFuture<'a> = Option<Pin<Box<dyn Future<Output = OperationResult> + Send + 'a>>>;

/// The serialized result of an attempt.
pub(crate) struct OperationResult {
    pub(crate) reply: StepReply,
    /// Commits the effect together with its journal entry. Set only for a transactional step.
    pub(crate) commit: Option<Commit>,
}

impl fmt::Debug for OperationResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OperationResult").field("reply", &self.reply).finish_non_exhaustive()
    }
}

#[derive(Debug)]
pub(crate) enum StepReply {
    Done(Payload),
    Undone,
    Found(Found<Payload>),
    /// The report, the step's serialized error, and the retry delay that the error requests.
    Failed(FailureReport, Option<Payload>, Option<Duration>),
    /// The effect exists, but its output cannot be journaled.
    Unrecordable(PayloadError),
    /// The step's environment holds a different store than the engine.
    OtherStore,
    /// The store failed. This overrides the error that the step returned.
    StoreFailed(StoreFailure, FailureReport, Option<Payload>),
}

/// The point at which the store failed during a transactional step. In both cases the step left no effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoreFailure {
    /// No transaction began, so the step's code was not called.
    Before,
    /// The store failed during the transaction, possibly because of the step's own statements.
    Within,
}

/// Adapts the future of a step's function.
pub(crate) fn adapt_step<'a, S: Step>(
    attempt: impl Future<Output = Result<S::Output, S::Error>> + Send + 'a,
) -> OperationFuture<'a> {
    Some(Box::pin(async move {
        OperationResult::of(match attempt.await {
            Ok(output) => serialize_output(&output, StepReply::Done),
            Err(error) => StepReply::failed(&error),
        })
    }))
}

/// Adapts the future of a check.
pub(crate) fn adapt_check<'a, S: Step, E: Failure>(
    attempt: impl Future<Output = Result<Found<S::Output>, E>> + Send + 'a,
) -> OperationFuture<'a> {
    Some(Box::pin(async move {
        OperationResult::of(match attempt.await {
            Ok(Found::Applied(output)) => serialize_output(&output, |output| StepReply::Found(Found::Applied(output))),
            Ok(Found::NotApplied) => StepReply::Found(Found::NotApplied),
            Ok(Found::Pending) => StepReply::Found(Found::Pending),
            Ok(Found::CannotTell) => StepReply::Found(Found::CannotTell),
            Err(error) => StepReply::without_value(&error),
        })
    }))
}

/// Adapts the future of an undo.
pub(crate) fn adapt_undo<'a, E: Failure>(
    attempt: impl Future<Output = Result<(), E>> + Send + 'a,
) -> OperationFuture<'a> {
    Some(Box::pin(async move {
        OperationResult::of(match attempt.await {
            Ok(()) => StepReply::Undone,
            Err(error) => StepReply::without_value(&error),
        })
    }))
}

fn serialize_output<T: Journaled>(output: &T, answer: impl FnOnce(Payload) -> StepReply) -> StepReply {
    Payload::round_tripped(output).map_or_else(StepReply::Unrecordable, answer)
}

impl StepReply {
    /// Creates the reply for a failed step. It includes the step's error if that can be journaled.
    pub(crate) fn failed<E: Failure>(error: &E) -> StepReply {
        let value = catch_panic(|| Payload::round_tripped(error).ok()).flatten();
        StepReply::Failed(FailureReport::of(error), value, error.retry_after())
    }

    /// Creates the reply for a failed check or undo, whose error value is never read.
    pub(crate) fn without_value<E: Failure>(error: &E) -> StepReply {
        StepReply::Failed(FailureReport::of(error), None, error.retry_after())
    }
}

impl OperationResult {
    /// Creates a result that has no transaction to commit.
    pub(crate) fn of(reply: StepReply) -> OperationResult {
        OperationResult { reply, commit: None }
    }
}

/// The operation to perform on a step.
pub(crate) enum Operation<'a, S: Step> {
    /// Only deserialize the inputs.
    Read,
    /// One attempt of the effect.
    Run(&'a StepCx<S::Env>),
    /// One lookup of an unknown outcome.
    Check(&'a StepCx<S::Env>),
    /// One attempt of the undo, with the step's output if it is known.
    Undo(&'a StepCx<S::Env>, Option<&'a S::Output>),
    /// The function has been selected, so further offers are ignored.
    Found,
}

/// Selects the step function that matches an operation. Used by generated code.
pub struct Attempt<'a, S: Step> {
    inputs: &'a InputReader<'a>,
    pub(crate) act: Operation<'a, S>,
    found: Result<OperationFuture<'a>, DecodeError>,
    location: Option<&'static Location<'static>>,
}

impl<S: Step> fmt::Debug for Attempt<'_, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Attempt").finish_non_exhaustive()
    }
}

impl<'a, S: Step> Attempt<'a, S> {
    /// Prepares the operation. Fails if incompatible code wrote the inputs.
    pub(crate) fn prepared(
        inputs: &'a InputReader<'a>,
        act: Operation<'a, S>,
    ) -> Result<OperationFuture<'a>, DecodeError> {
        S::act(Attempt { inputs, act, found: Ok(None), location: None }).found
    }

    /// Returns the source location of the step's declaration.
    pub(crate) fn location(inputs: &'a InputReader<'a>) -> Option<&'static Location<'static>> {
        S::act(Attempt { inputs, act: Operation::Found, found: Ok(None), location: None }).location
    }

    pub(crate) fn declared_at(self, location: &'static Location<'static>) -> Self {
        Attempt { location: Some(location), ..self }
    }

    /// Selects the function that `prepare` calls.
    pub(crate) fn found(
        mut self,
        prepare: impl FnOnce(&'a InputReader<'a>) -> Result<OperationFuture<'a>, DecodeError>,
    ) -> Self {
        self.found = prepare(self.inputs);
        self.act = Operation::Found;
        self
    }
}

// A single impl block, because method resolution searches every block.
impl<'a, S: Step> Attempt<'a, S> {
    by_number_of_inputs! {
        offer! run0 run1 run2 run3 run4 run5 run6 run7 run8 run9 run10 run11 run12
        for Operation::Run(cx) => cx, answers<> Result<S::Output, S::Error>, adapt_step::<S>
    }
    by_number_of_inputs! {
        check! check0 check1 check2 check3 check4 check5 check6 check7 check8 check9 check10 check11 check12
    }
    by_number_of_inputs! {
        undo! undo0 undo1 undo2 undo3 undo4 undo5 undo6 undo7 undo8 undo9 undo10 undo11 undo12
        for Operation::Undo(cx, made) => cx, Made = Made::of(made), Made: UndoOutput<'a, S::Output>
    }
    by_number_of_inputs! {
        undo! undo_made0 undo_made1 undo_made2 undo_made3 undo_made4 undo_made5 undo_made6 undo_made7 undo_made8 undo_made9 undo_made10
        undo_made11 undo_made12
        for Operation::Undo(cx, Some(made)) => cx, &'a S::Output = made
    }
}
