//! Transactional steps, whose effect is committed in the same store transaction as its journal entry.
//!
//! An attempt yields either an outcome with a pending commit, or a failure that left no effect.

use super::arity::{by_number_of_inputs, offer};
use super::returned_error::{IntoFailure, ReturnedError};
use super::step::{AttemptEnd, AttemptResult, Commit, Operation, OperationFuture, failed, step_failed};
use super::step_table::missing;
use super::{Attempt, DecodeError, Input, Step, StepCx, StepOutput, StoreFailure, UndoOutput};
use saga_model::contract::Class;
use saga_model::decide::Outcome;
use saga_model::exchange::Code;
use saga_model::journal::Phase;
use saga_model::payload::Payload;
use saga_store::outbox::MessageIds;
use saga_store::{Append, Refused, StoreError, StoreFuture, TransactionalStore, Written};
use std::borrow::Borrow;
use std::ops::{Deref, DerefMut};
use std::pin::Pin;

type Finish<T> = Box<dyn FnOnce(T, Append) -> StoreFuture<'static, Result<Written, Refused>> + Send>;
type RollBack<T> = Box<dyn FnOnce(T) -> StoreFuture<'static, ()> + Send>;

/// An open transaction, with the functions that commit it and roll it back. Used by generated code.
pub struct Open<T> {
    transaction: T,
    finish: Finish<T>,
    roll_back: RollBack<T>,
}

impl<T> Deref for Open<T> {
    type Target = T;
    fn deref(&self) -> &T {
        &self.transaction
    }
}

impl<T> DerefMut for Open<T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.transaction
    }
}

/// The future that [`begin`] returns.
pub type Begin<'a, T> = Pin<Box<dyn Future<Output = Result<Open<T>, NoTransaction>> + Send + 'a>>;

/// The reason that no transaction began. Used by generated code.
#[derive(Debug)]
pub enum NoTransaction {
    /// The store failed to begin one.
    Store(StoreError),
    /// The environment holds a different store than the engine.
    OtherStore,
    /// The undo takes the step's output by reference, and a unit test has passed none.
    NoOutput,
}

/// A parameter type through which the undo of a transactional step can receive its output. Used by generated code.
///
/// Such an undo runs only after its step has committed, so it may take a reference even without `needs = output`. The
/// contract stays as declared, because it is part of the fingerprint.
#[diagnostic::on_unimplemented(
    message = "an undo cannot receive its step's output as `{Self}`",
    label = "this undo's parameter does not match the step's output",
    note = "write `output: &{T}`",
    note = "to take inputs without the output, name them in the step's attribute, as in `undo = refund(booking)`"
)]
pub trait CommittedOutput<'a, T>: Sized {
    /// Converts the output. Returns `None` if it is unknown and this type cannot say so.
    fn of(output: Option<&'a T>) -> Option<Self>;
}

/// `Borrow` lets the undo take a `String` as `&str`, and a `Vec<T>` as `&[T]`.
#[diagnostic::do_not_recommend]
impl<'a, T: Borrow<U>, U: ?Sized> CommittedOutput<'a, T> for &'a U {
    fn of(output: Option<&'a T>) -> Option<Self> {
        output.map(T::borrow)
    }
}

#[diagnostic::do_not_recommend]
impl<'a, T> CommittedOutput<'a, T> for Option<&'a T> {
    fn of(output: Option<&'a T>) -> Option<Self> {
        Some(output)
    }
}

#[diagnostic::do_not_recommend]
impl<'a, T> CommittedOutput<'a, T> for StepOutput<'a, T> {
    fn of(output: Option<&'a T>) -> Option<Self> {
        Some(UndoOutput::of(output))
    }
}

/// Begins the transaction of an attempt. Used by generated code.
///
/// Only this function has the `TransactionalStore` bound, so a missing store causes a single compile error.
pub fn begin<E, T>(cx: &StepCx<E>) -> Begin<'_, T>
where
    E: TransactionalStore<T>,
    T: Send + 'static,
{
    Box::pin(async move {
        let is_same_store = cx.store().downcast_ref::<E>().is_some_and(|engine_store| engine_store.is(cx.env()));
        // A unit test has no engine, so the store in its environment is the only one.
        #[cfg(feature = "testing")]
        let is_same_store = match cx.store().downcast_ref::<super::test_hooks::TestStore>() {
            Some(test) => {
                test.create_run(std::sync::Arc::new(cx.env().clone())).await.map_err(NoTransaction::Store)?;
                true
            }
            None => is_same_store,
        };
        if !is_same_store {
            return Err(NoTransaction::OtherStore);
        }
        // A timeout here counts as a failure of the store, not of the step.
        let begun = tokio::time::timeout(cx.time_left(), cx.env().begin_for_a_step(cx.time_left())).await;
        let timed_out =
            |_| Err(StoreError::Unavailable("no transaction could be started within the step's timeout".to_owned()));
        let mut transaction = begun.unwrap_or_else(timed_out).map_err(NoTransaction::Store)?;
        cx.env().set_run(&mut transaction, cx.run());
        // A unit test, which has no engine's store, may commit one call several times.
        if cx.store().is::<E>() {
            cx.env().set_message_ids(&mut transaction, MessageIds::of_request(cx.run(), cx.view().key.into()));
        }
        let store = cx.env().clone();
        let rollback_store = cx.env().clone();
        let finish: Finish<T> =
            Box::new(move |transaction, append| Box::pin(async move { store.finish(transaction, append).await }));
        let roll_back: RollBack<T> =
            Box::new(move |transaction| Box::pin(async move { rollback_store.roll_back(transaction).await }));
        Ok(Open { transaction, finish, roll_back })
    })
}

/// The result of a step's function, with its transaction. Used by generated code.
pub type Worked<T, R> = Result<(Open<T>, R), NoTransaction>;

fn adapt_transactional_step<'a, S: Step, T: Send + 'static, E: IntoFailure<S::Error, Form>, Form>(
    attempt: impl Future<Output = Worked<T, Result<S::Output, E>>> + Send + 'a,
) -> OperationFuture<'a> {
    Some(Box::pin(async move {
        let worked = with_failure(attempt.await, |error| error.into_failure(S::DOWNCAST));
        match worked {
            Ok((open, Ok(output))) => match Payload::round_tripped(&output) {
                Ok(output) => Ok(with_commit(open, Outcome::Done(output))),
                Err(error) => {
                    let message = format!("the step returned, but {error}");
                    Ok(Outcome::Failed(Code::UnrecordableOutput.report(Class::Refused, message), None).into())
                }
            },
            Ok((open, Err(error))) => Ok(roll_back(open, step_failed(&error)).await.with_error(error)),
            Err(cause) => no_transaction(cause),
        }
    }))
}

fn adapt_transactional_undo<'a, S: Step, T: Send + 'static, E: ReturnedError<Form>, Form>(
    attempt: impl Future<Output = Worked<T, Result<(), E>>> + Send + 'a,
) -> OperationFuture<'a> {
    Some(Box::pin(async move {
        let worked = with_failure(attempt.await, |error| error.stored(S::DOWNCAST));
        match worked {
            Ok((open, Ok(()))) => Ok(with_commit(open, Outcome::Undone)),
            Ok((open, Err(error))) => Ok(roll_back(open, failed(&error, None)).await.with_error(error)),
            Err(cause) => no_transaction(cause),
        }
    }))
}

/// Converts the function's error.
fn with_failure<T, O, E, F>(worked: Worked<T, Result<O, E>>, convert: impl FnOnce(E) -> F) -> Worked<T, Result<O, F>> {
    let (open, result) = worked?;
    Ok((open, result.map_err(convert)))
}

/// Rolls back a failed attempt. If the rollback fails, the failure is attributed to the store instead of the step.
async fn roll_back<T>(Open { transaction, roll_back, .. }: Open<T>, failure: Outcome) -> AttemptResult {
    match (roll_back(transaction).await, failure) {
        (Err(error), Outcome::Failed(report, error_value) | Outcome::Deferred(report, error_value, _)) => {
            tracing::debug!(target: "saga_core::saga::transaction", %error, "the store failed in the middle of a step");
            AttemptResult { store_failed: Some(StoreFailure::Within), ..Outcome::Failed(report, error_value).into() }
        }
        (_, failure) => failure.into(),
    }
}

fn with_commit<T: Send + 'static>(Open { transaction, finish, .. }: Open<T>, outcome: Outcome) -> AttemptResult {
    let commit: Commit = Box::new(move |append: Append| finish(transaction, append));
    AttemptResult { commit: Some(commit), ..outcome.into() }
}

fn no_transaction(cause: NoTransaction) -> AttemptEnd {
    let error = match cause {
        NoTransaction::Store(error) => error,
        NoTransaction::OtherStore => return Err(DecodeError::OtherStore),
        NoTransaction::NoOutput => return Ok(missing(Phase::Undo).into()),
    };
    let report = Code::NoTransaction.report(Class::Transient, error.to_string());
    // Other errors are not outages, so waiting for the store would not help.
    let is_outage = matches!(error, StoreError::Unavailable(_) | StoreError::Replaced(_));
    let store_failed = if is_outage { Some(StoreFailure::Before) } else { None };
    Ok(AttemptResult { store_failed, ..Outcome::Failed(report, None).into() })
}

/// A store's transaction type. This is a trait because `offer!` accepts only a single path as a bound.
pub trait Transaction: Send + 'static {}
impl<T: Send + 'static> Transaction for T {}

// Generated code passes a transactional function to one of these methods. The digits in a name are the function's
// number of inputs. `offer!` in `arity.rs` explains the syntax.
impl<'a, S: Step> Attempt<'a, S> {
    // The step's own function.
    by_number_of_inputs! {
        offer! work0 work1 work2 work3 work4 work5 work6 work7 work8 work9 work10 work11 work12
        for Operation::Run(cx) => cx,
        answers<T: Transaction, Error: IntoFailure<S::Error, ErrorForm>, ErrorForm: Sized> Worked<T, Result<S::Output, Error>>,
        adapt_transactional_step::<S, _, _, _>
    }
    // The undo. Generated code converts the output to the type that the undo takes.
    by_number_of_inputs! {
        offer! undo_work0 undo_work1 undo_work2 undo_work3 undo_work4 undo_work5 undo_work6 undo_work7 undo_work8 undo_work9 undo_work10
        undo_work11 undo_work12
        for Operation::Undo(cx, made) => cx made: Option<&'a S::Output>,
        answers<T: Transaction, Error: ReturnedError<ErrorForm>, ErrorForm: Sized> Worked<T, Result<(), Error>>,
        adapt_transactional_undo::<S, _, _, _>
    }
}
