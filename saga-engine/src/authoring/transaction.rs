//! Steps whose effect is written in a transaction of the engine's store, with the entry that says so.
//!
//! Decides what an attempt of theirs brings: an answer and what commits it, or a failure that left nothing. Knows no database.

use super::step::Commit;
use super::{
    Attempt, Failure, FailureReport, Input, Operation, OperationFuture, OperationResult, Step, StepCx, StepReply,
    StoreFailure, by_number_of_inputs, offer,
};
use saga_model::contract::Class;
use saga_model::payload::Payload;
use saga_store::{Append, Refused, StoreError, StoreFuture, TransactionalStore, Written};
use std::fmt;
use std::future::Future;
use std::ops::{Deref, DerefMut};
use std::pin::Pin;

type Finish<T> = Box<dyn FnOnce(T, Append) -> StoreFuture<'static, Result<Written, Refused>> + Send>;
type RollBack<T> = Box<dyn FnOnce(T) -> StoreFuture<'static, ()> + Send>;

/// An open transaction, and what ends it. Used by generated code.
pub struct Open<T> {
    transaction: T,
    finish: Finish<T>,
    roll_back: RollBack<T>,
}

impl<T: fmt::Debug> fmt::Debug for Open<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Open").field("transaction", &self.transaction).finish_non_exhaustive()
    }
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

/// A transaction that begins.
pub type Begin<'a, T> = Pin<Box<dyn Future<Output = Result<Open<T>, NoTransaction>> + Send + 'a>>;

/// Why there is no transaction. Used by generated code.
#[derive(Debug)]
pub enum NoTransaction {
    /// The store did not begin one.
    Store(StoreError),
    /// The environment holds another store than the engine's.
    OtherStore,
}

/// Begins the transaction of an attempt. Used by generated code: the one place that asks for a store, so that one is missed once.
pub fn begin<E, T>(cx: &StepCx<E>) -> Begin<'_, T>
where
    E: TransactionalStore<T>,
    T: Send + 'static,
{
    Box::pin(async move {
        if !cx.store().get().downcast_ref::<E>().is_some_and(|own| own.is(cx.env())) {
            return Err(NoTransaction::OtherStore);
        }
        // Whoever waits for the store does not use up the time of the step.
        let begun = tokio::time::timeout(cx.time_left(), cx.env().begin_for_a_step(cx.time_left())).await;
        let silent =
            |_| Err(StoreError::Unavailable("it began no transaction in the time that the step has".to_owned()));
        let transaction = begun.unwrap_or_else(silent).map_err(NoTransaction::Store)?;
        let (store, same) = (cx.env().clone(), cx.env().clone());
        let finish: Finish<T> =
            Box::new(move |transaction, append| Box::pin(async move { store.finish(transaction, append).await }));
        let roll_back: RollBack<T> =
            Box::new(move |transaction| Box::pin(async move { same.roll_back(transaction).await }));
        Ok(Open { transaction, finish, roll_back })
    })
}

/// What a step's own code gave, with the transaction in which it worked. Used by generated code.
pub type Worked<T, R> = Result<(Open<T>, R), NoTransaction>;

/// An attempt of the effect, in a transaction; one that failed drops it, and it rolls back.
fn ran_in_a_transaction<'a, S: Step, T: Send + 'static>(
    attempt: impl Future<Output = Worked<T, Result<S::Output, S::Error>>> + Send + 'a,
) -> OperationFuture<'a> {
    Some(Box::pin(async move {
        match attempt.await {
            Ok((open, Ok(output))) => match Payload::round_tripped(&output) {
                Ok(output) => committed(open, StepReply::Done(output)),
                Err(error) => {
                    let words = format!("the step answered, but {error}");
                    let report = FailureReport::internal(Class::Refused, "unrecordable_output", words);
                    OperationResult::of(StepReply::Failed(report, None, None))
                }
            },
            Ok((open, Err(error))) => failed(open, StepReply::failed(&error)).await,
            Err(none) => without(none),
        }
    }))
}

/// An undo in a transaction, likewise.
fn undone_in_a_transaction<'a, T: Send + 'static, E: Failure>(
    attempt: impl Future<Output = Worked<T, Result<(), E>>> + Send + 'a,
) -> OperationFuture<'a> {
    Some(Box::pin(async move {
        match attempt.await {
            Ok((open, Ok(()))) => committed(open, StepReply::Undone),
            Ok((open, Err(error))) => failed(open, StepReply::without_value(&error)).await,
            Err(none) => without(none),
        }
    }))
}

/// What a step's own code says is its failure, unless the store had failed under it.
async fn failed<T>(Open { transaction, roll_back, .. }: Open<T>, answered: StepReply) -> OperationResult {
    OperationResult::of(match (roll_back(transaction).await, answered) {
        (Err(error), StepReply::Failed(report, own, _)) => {
            tracing::debug!(%error, "the store failed in the middle of a step");
            StepReply::StoreFailed(StoreFailure::Within, report, own)
        }
        (_, answered) => answered,
    })
}

fn committed<T: Send + 'static>(Open { transaction, finish, .. }: Open<T>, answered: StepReply) -> OperationResult {
    let commit: Commit = Box::new(move |append: Append| finish(transaction, append));
    OperationResult { answered, commit: Some(commit) }
}

fn without(none: NoTransaction) -> OperationResult {
    OperationResult::of(match none {
        NoTransaction::OtherStore => StepReply::OtherStore,
        NoTransaction::Store(error) => {
            let report = FailureReport::internal(Class::Transient, "no_transaction", error.to_string());
            match error {
                StoreError::Unavailable(_) | StoreError::Replaced(_) => {
                    StepReply::StoreFailed(StoreFailure::Before, report, None)
                }
                // Waiting does not help.
                _ => StepReply::Failed(report, None, None),
            }
        }
    })
}

/// What a store calls a transaction: anything that may move to another thread. A trait, because a macro takes only a name of a bound.
pub trait Transaction: Send + 'static {}
impl<T: Send + 'static> Transaction for T {}

impl<'a, S: Step> Attempt<'a, S> {
    by_number_of_inputs! {
        offer! work0 work1 work2 work3 work4 work5 work6 work7 work8 work9 work10 work11 work12
        for Operation::Run(cx) => cx, answers<T: Transaction> Worked<T, Result<S::Output, S::Error>>, ran_in_a_transaction::<S, _>
    }
    by_number_of_inputs! {
        offer! undo_work0 undo_work1 undo_work2 undo_work3 undo_work4 undo_work5 undo_work6 undo_work7 undo_work8 undo_work9 undo_work10
        undo_work11 undo_work12
        for Operation::Undo(cx, made) => cx made: Option<&'a S::Output>,
        answers<T: Transaction, Error: Failure> Worked<T, Result<(), Error>>, undone_in_a_transaction
    }
    by_number_of_inputs! {
        offer! undo_made_work0 undo_made_work1 undo_made_work2 undo_made_work3 undo_made_work4 undo_made_work5 undo_made_work6 undo_made_work7
        undo_made_work8 undo_made_work9 undo_made_work10 undo_made_work11 undo_made_work12
        for Operation::Undo(cx, Some(made)) => cx made: &'a S::Output,
        answers<T: Transaction, Error: Failure> Worked<T, Result<(), Error>>, undone_in_a_transaction
    }
}
