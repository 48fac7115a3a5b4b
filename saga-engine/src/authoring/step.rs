//! The trait behind `#[step]`: a contract, the types, and the user's own functions.
//!
//! One function does all that can be done with a step, because every item of an impl costs the user's compiler by itself.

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

/// A step. `#[step]` implements it for a marker type with the name of the function; it is not meant to be written by hand.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a step",
    label = "declare it with `#[step(..)]`",
    note = "a saga leaves no evidence: where `{Self}` is one, take what the child gives, its output"
)]
pub trait Step: Sized + 'static {
    /// What every step declares, in short.
    #[doc(hidden)]
    const OUTLINE: &'static str;
    /// What the step promises.
    const CONTRACT: StepContract = StepContract::read(Self::OUTLINE);
    /// What it declares besides.
    #[doc(hidden)]
    const EXTRAS: Option<super::Extras> = None;
    /// Whether it takes evidence by value.
    #[doc(hidden)]
    const CONSUMES_EVIDENCE: bool = false;
    /// What the compile-time checks know of a `Done<Self>`.
    #[doc(hidden)]
    const EVIDENCE: Evidence = Evidence { step: Self::CONTRACT.name, consumes_others: Self::CONSUMES_EVIDENCE };
    /// The environment it works in.
    type Env: Send + Sync + 'static;
    /// How it gets that from the engine's environment.
    #[doc(hidden)]
    type Lookup: 'static;
    /// What it makes.
    type Output: Journaled + Send + Sync + 'static;
    /// How it fails.
    type Error: Failure;

    /// Offers the step's functions to an attempt, which takes the one that it is for.
    #[doc(hidden)]
    fn act(attempt: Attempt<'_, Self>) -> Attempt<'_, Self>;
}

/// Commits a step's transaction together with an append. Dropped, it rolls back.
pub type Commit = Box<dyn FnOnce(Append) -> StoreFuture<'static, Result<Written, Refused>> + Send>;

/// An attempt that was prepared; `None` if the step has no such function, or if its undo needs an output that is not known.
pub(crate) type OperationFuture<'a> = Option<Pin<Box<dyn Future<Output = OperationResult> + Send + 'a>>>;

/// How an attempt ended, as it can be journaled. Made by the functions below only.
pub(crate) struct OperationResult {
    pub(crate) answered: StepReply,
    /// Where the effect is in a transaction: what commits it with the entry that says so.
    pub(crate) commit: Option<Commit>,
}

impl fmt::Debug for OperationResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Acted").field("answered", &self.answered).finish_non_exhaustive()
    }
}

#[derive(Debug)]
pub(crate) enum StepReply {
    Done(Payload),
    Undone,
    Found(Found<Payload>),
    /// With what is known of it, the step's own error, and how long to wait before the next attempt where the error says so.
    Failed(FailureReport, Option<Payload>, Option<Duration>),
    /// The effect is there, but its output cannot be kept.
    Unrecordable(PayloadError),
    /// The step's transaction would not be its engine's.
    OtherStore,
    /// The store failed, and not the step, whatever that said.
    StoreFailed(StoreFailure, FailureReport, Option<Payload>),
}

/// When the store failed under a step that works in its transaction. Nothing of it is there.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoreFailure {
    /// It began no transaction: the step's code was not called.
    Before,
    /// In the middle of it. Perhaps the step's own statements are what the store cannot bear.
    Within,
}

/// An attempt of the effect.
pub(crate) fn ran<'a, S: Step>(
    attempt: impl Future<Output = Result<S::Output, S::Error>> + Send + 'a,
) -> OperationFuture<'a> {
    Some(Box::pin(async move {
        OperationResult::of(match attempt.await {
            Ok(output) => recorded(&output, StepReply::Done),
            Err(error) => StepReply::failed(&error),
        })
    }))
}

/// A lookup, likewise.
pub(crate) fn checked<'a, S: Step, E: Failure>(
    attempt: impl Future<Output = Result<Found<S::Output>, E>> + Send + 'a,
) -> OperationFuture<'a> {
    Some(Box::pin(async move {
        OperationResult::of(match attempt.await {
            Ok(Found::Applied(output)) => recorded(&output, |output| StepReply::Found(Found::Applied(output))),
            Ok(Found::NotApplied) => StepReply::Found(Found::NotApplied),
            Ok(Found::Pending) => StepReply::Found(Found::Pending),
            Ok(Found::CannotTell) => StepReply::Found(Found::CannotTell),
            Err(error) => StepReply::without_value(&error),
        })
    }))
}

/// An undo, likewise.
pub(crate) fn undone<'a, E: Failure>(attempt: impl Future<Output = Result<(), E>> + Send + 'a) -> OperationFuture<'a> {
    Some(Box::pin(async move {
        OperationResult::of(match attempt.await {
            Ok(()) => StepReply::Undone,
            Err(error) => StepReply::without_value(&error),
        })
    }))
}

fn recorded<T: Journaled>(output: &T, answer: impl FnOnce(Payload) -> StepReply) -> StepReply {
    Payload::round_tripped(output).map_or_else(StepReply::Unrecordable, answer)
}

impl StepReply {
    /// A failed attempt of the effect, with the step's own error where that can be kept.
    pub(crate) fn failed<E: Failure>(error: &E) -> StepReply {
        let value = catch_panic(|| Payload::round_tripped(error).ok()).flatten();
        StepReply::Failed(FailureReport::of(error), value, error.retry_after())
    }

    /// The same where nobody reads the error itself.
    pub(crate) fn without_value<E: Failure>(error: &E) -> StepReply {
        StepReply::Failed(FailureReport::of(error), None, error.retry_after())
    }
}

impl OperationResult {
    /// Nothing is left to be committed.
    pub(crate) fn of(answered: StepReply) -> OperationResult {
        OperationResult { answered, commit: None }
    }
}

/// What is to be done with a step.
pub(crate) enum Operation<'a, S: Step> {
    /// Nothing: only the inputs are read.
    Read,
    /// One attempt of the effect.
    Run(&'a StepCx<S::Env>),
    /// One lookup of an unknown outcome.
    Check(&'a StepCx<S::Env>),
    /// One attempt of the undo; what was made, if that is known.
    Undo(&'a StepCx<S::Env>, Option<&'a S::Output>),
    /// Nothing more.
    Found,
}

/// An attempt that looks for its function. Used by generated code.
pub struct Attempt<'a, S: Step> {
    inputs: &'a InputReader<'a>,
    pub(crate) act: Operation<'a, S>,
    found: Result<OperationFuture<'a>, DecodeError>,
    /// Where the step is declared.
    place: Option<&'static Location<'static>>,
}

impl<S: Step> fmt::Debug for Attempt<'_, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Attempt").finish_non_exhaustive()
    }
}

impl<'a, S: Step> Attempt<'a, S> {
    /// What `act` asks of the step; `None` if the step has no such function, or if its undo needs an output that is not known.
    ///
    /// # Errors
    /// When the journal was written by other code.
    pub(crate) fn prepared(
        inputs: &'a InputReader<'a>,
        act: Operation<'a, S>,
    ) -> Result<OperationFuture<'a>, DecodeError> {
        S::act(Attempt { inputs, act, found: Ok(None), place: None }).found
    }

    /// Where the step is declared.
    pub(crate) fn place(inputs: &'a InputReader<'a>) -> Option<&'static Location<'static>> {
        S::act(Attempt { inputs, act: Operation::Found, found: Ok(None), place: None }).place
    }

    /// Remembers where the step is declared.
    pub(crate) fn declared_at(self, place: &'static Location<'static>) -> Self {
        Attempt { place: Some(place), ..self }
    }

    /// This function is the one.
    pub(crate) fn found(
        mut self,
        prepare: impl FnOnce(&'a InputReader<'a>) -> Result<OperationFuture<'a>, DecodeError>,
    ) -> Self {
        self.found = prepare(self.inputs);
        self.act = Operation::Found;
        self
    }
}

// One block, because a compiler that looks for a method looks into each.
impl<'a, S: Step> Attempt<'a, S> {
    by_number_of_inputs! {
        offer! run0 run1 run2 run3 run4 run5 run6 run7 run8 run9 run10 run11 run12
        for Operation::Run(cx) => cx, answers<> Result<S::Output, S::Error>, ran::<S>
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
