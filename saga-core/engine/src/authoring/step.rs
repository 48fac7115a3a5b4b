//! The trait behind `#[step]`, and the dispatch to a step's functions.
//!
//! A single method dispatches all operations, because every item of an impl adds to the user's compile time.

use super::arity::{by_number_of_inputs, check, offer, undo};
use super::context::{CheckContext, StepCx, UndoContext, UndoOutput};
use super::inputs::{Input, InputReader};
use super::returned_error::{Downcast, IntoFailure, ReturnedError};
use saga_model::contract::{Class, StepContract, StepName};
use saga_model::decide::Outcome;
use saga_model::definition::outline::Chain;
use saga_model::exchange::{Author, Basis, CheckResult, Code, DecodeError, Failure, FailureReport, catch_panic};
use saga_model::journaled::Journaled;
use saga_model::payload::{Payload, PayloadError};
use saga_store::{Append, Refused, StoreFuture, Written};
use std::panic::Location;
use std::pin::Pin;

/// A step. `#[step]` implements this trait for a marker type named after the function. Do not implement it by hand.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a step",
    label = "declare it with `#[step(..)]`",
    note = "a saga leaves no evidence: if `{Self}` is a saga, take the child's output instead"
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
    /// The step itself, and then the steps that it wraps.
    #[doc(hidden)]
    const STANDS_FOR: Chain<StepName> = Chain { here: &[Self::CONTRACT.id()], rest: None };
    /// Recognizes an `HttpFailure` inside an `anyhow::Error` or a `Box`.
    #[doc(hidden)]
    const DOWNCAST: Downcast = |_| None;
    /// The environment that the step needs.
    type Env: Send + Sync + 'static;
    /// Finds `Env` in the engine's environment.
    #[doc(hidden)]
    type Lookup: 'static;
    /// The value that the step returns on success.
    type Output: Journaled + Send + Sync + 'static;
    /// The error that the step returns on failure. It is `PlainFailure` if the function returns `anyhow::Result` or a
    /// boxed error.
    type Error: Failure;

    /// Passes the step's function, check and undo to `attempt`, which picks the one that its operation needs.
    #[doc(hidden)]
    fn act(attempt: Attempt<'_, Self>) -> Attempt<'_, Self>;
}

/// Commits a step's transaction together with a journal append. Dropping it rolls the transaction back.
pub type Commit = Box<dyn FnOnce(Append) -> StoreFuture<'static, Result<Written, Refused>> + Send>;

/// A prepared attempt. `None` if the step has no such function, or if its undo needs an output that is unknown.
pub(crate) type OperationFuture<'a> = Option<Pin<Box<dyn Future<Output = AttemptEnd> + Send + 'a>>>;

/// The result of an attempt. It is an error if the worker's code or environment does not match the run.
pub type AttemptEnd = Result<AttemptResult, DecodeError>;

/// The outcome of an attempt, and its transaction if it has one.
pub struct AttemptResult {
    /// The result of the step, check or undo.
    pub outcome: Outcome,
    /// Whether the engine or the application chose the error code of a failure.
    pub author: Author,
    /// Commits the open transaction of a transactional step. Dropping it rolls back.
    pub commit: Option<Commit>,
    /// Set if the failure was the store's and not the step's.
    pub store_failed: Option<StoreFailure>,
    /// What the class of the returned error is based on.
    pub basis: Basis,
    /// Whether the engine has seen a request of the attempt that may have taken effect.
    pub has_seen_write: bool,
    /// The class of the error that the function returned. The outcome may have a more cautious one.
    pub returned_class: Option<Class>,
    /// The error value that the step, check or undo returned.
    #[cfg(feature = "testing")]
    pub error: Option<Box<dyn std::any::Any + Send + Sync>>,
}

impl AttemptResult {
    /// Records the error that the function returned. A unit test gets the value back with its own type.
    pub(super) fn with_error<E: Failure>(self, error: E) -> Self {
        AttemptResult {
            author: Author::of(&error),
            basis: error.__basis(),
            returned_class: Some(error.class()),
            #[cfg(feature = "testing")]
            error: Some(Box::new(error)),
            ..self
        }
    }
}

impl From<Outcome> for AttemptResult {
    fn from(outcome: Outcome) -> Self {
        AttemptResult {
            outcome,
            author: Author::Engine,
            commit: None,
            store_failed: None,
            basis: Basis::Declared,
            has_seen_write: false,
            returned_class: None,
            #[cfg(feature = "testing")]
            error: None,
        }
    }
}

/// The point at which the store failed during a transactional step. In both cases the step left no effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoreFailure {
    /// No transaction began, so the step's code was not called.
    Before,
    /// The store failed during the transaction, possibly because of the step's own statements.
    Within,
}

pub(crate) fn adapt_step<'a, S: Step, E: IntoFailure<S::Error, Form>, Form>(
    attempt: impl Future<Output = Result<S::Output, E>> + Send + 'a,
) -> OperationFuture<'a> {
    Some(Box::pin(async move {
        match attempt.await {
            Ok(output) => Ok(AttemptResult::from(serialize_output(&output, Outcome::Done))),
            Err(error) => {
                let error = error.into_failure(S::DOWNCAST);
                Ok(AttemptResult::from(step_failed(&error)).with_error(error))
            }
        }
    }))
}

pub(crate) fn adapt_check<'a, S: Step, E: ReturnedError<Form>, Form>(
    attempt: impl Future<Output = Result<CheckResult<S::Output>, E>> + Send + 'a,
) -> OperationFuture<'a> {
    Some(Box::pin(async move {
        let outcome = match attempt.await {
            Ok(CheckResult::Applied(output)) => {
                serialize_output(&output, |output| Outcome::Found(CheckResult::Applied(output)))
            }
            Ok(CheckResult::NotApplied) => Outcome::Found(CheckResult::NotApplied),
            Ok(CheckResult::Pending) => Outcome::Found(CheckResult::Pending),
            Ok(CheckResult::CannotTell) => Outcome::Found(CheckResult::CannotTell),
            Err(error) => {
                let error = error.stored(S::DOWNCAST);
                return Ok(AttemptResult::from(failed(&error, None)).with_error(error));
            }
        };
        Ok(AttemptResult::from(outcome))
    }))
}

pub(crate) fn adapt_undo<'a, S: Step, E: ReturnedError<Form>, Form>(
    attempt: impl Future<Output = Result<(), E>> + Send + 'a,
) -> OperationFuture<'a> {
    Some(Box::pin(async move {
        match attempt.await {
            Ok(()) => Ok(AttemptResult::from(Outcome::Undone)),
            Err(error) => {
                let error = error.stored(S::DOWNCAST);
                Ok(AttemptResult::from(failed(&error, None)).with_error(error))
            }
        }
    }))
}

fn serialize_output<T: Journaled>(output: &T, outcome: impl FnOnce(Payload) -> Outcome) -> Outcome {
    Payload::round_tripped(output).map_or_else(|error| unrecordable(&error), outcome)
}

/// Returns the outcome of a failed step. It includes the step's error if that can be journaled.
pub(super) fn step_failed<E: Failure>(error: &E) -> Outcome {
    failed(error, catch_panic(|| Payload::round_tripped(error).ok()).flatten())
}

/// Returns the outcome of a failed attempt. A check or an undo has no `value`, because the body never sees its error.
pub(super) fn failed<E: Failure>(error: &E, value: Option<Payload>) -> Outcome {
    match (FailureReport::of(error), error.retry_after()) {
        (report, Some(wait)) if report.class != Class::Refused => Outcome::Deferred(report, value, wait),
        (report, _) => Outcome::Failed(report, value),
    }
}

/// Returns an unknown outcome for an output that cannot be journaled: the effect exists, but cannot be recorded.
pub(crate) fn unrecordable(error: &PayloadError) -> Outcome {
    let message = match error {
        // The usual cause is an infinite number or a NaN, which JSON cannot represent.
        PayloadError::Decode { .. } => {
            let has_other_cause = ["field `", "variant"].iter().any(|word| error.to_string().contains(word));
            let hint = if has_other_cause { "" } else { " (JSON has no infinity or NaN)" };
            format!("the step returned, but its output cannot be read back{hint}: {error}")
        }
        _ => format!("the step returned, but {error}"),
    };
    Outcome::Failed(Code::UnrecordableOutput.report(Class::Unknown, message), None)
}

pub(crate) enum Operation<'a, S: Step> {
    /// Only deserialize the inputs.
    Read,
    /// One attempt of the effect.
    Run(&'a StepCx<S::Env>),
    /// One lookup of an unknown outcome.
    Check(&'a StepCx<S::Env>),
    /// One attempt of the undo, with the step's output if it is known.
    Undo(&'a StepCx<S::Env>, Option<&'a S::Output>),
    /// A function has been selected, so the step's remaining functions are ignored.
    Found,
}

/// Selects the step function that matches an operation. Used by generated code.
pub struct Attempt<'a, S: Step> {
    inputs: &'a InputReader<'a>,
    pub(crate) act: Operation<'a, S>,
    found: Result<OperationFuture<'a>, DecodeError>,
    location: Option<&'static Location<'static>>,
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

    /// Selects the function that was just passed in, and calls `prepare` to create its future.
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
        for Operation::Run(cx) => cx,
        answers<Error: IntoFailure<S::Error, ErrorForm>, ErrorForm: Sized> Result<S::Output, Error>, adapt_step::<S, _, _>
    }
    by_number_of_inputs! {
        check! check0 check1 check2 check3 check4 check5 check6 check7 check8 check9 check10 check11 check12
    }
    by_number_of_inputs! {
        undo! undo0 undo1 undo2 undo3 undo4 undo5 undo6 undo7 undo8 undo9 undo10 undo11 undo12
        for Operation::Undo(cx, made) => cx, StepOutput = StepOutput::of(made), StepOutput: UndoOutput<'a, S::Output>
    }
    by_number_of_inputs! {
        undo! undo_made0 undo_made1 undo_made2 undo_made3 undo_made4 undo_made5 undo_made6 undo_made7 undo_made8 undo_made9 undo_made10
        undo_made11 undo_made12
        for Operation::Undo(cx, Some(made)) => cx, &'a S::Output = made
    }
}
