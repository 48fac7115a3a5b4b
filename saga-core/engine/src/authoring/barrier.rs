//! Steps that are `transactional(own_connection)`: they write in a transaction of the application's own pool.
//!
//! That transaction cannot include the journal, so it commits a *barrier row* with the effect. The step, its check and
//! its undo each lock that row first, which makes the database a remote service that never forgets a key:
//!
//! | row | step | check | undo |
//! | --- | --- | --- | --- |
//! | absent | runs, unless a later lease has seen the row | not applied | records the undo |
//! | applied | returns the stored output | applied | runs, and records the undo |
//! | undone | is refused | not applied | succeeds |
//! | in doubt | is unknown | fails | is refused |
//!
//! A row is in doubt after a function has ended the transaction itself, for example with `COMMIT`. Neither the step,
//! its check nor its undo can then resolve the unknown outcome, so a review opens.
//!
//! "Not applied" is proof. An earlier attempt that has the lock must end before the check gets it. One that does not
//! have it yet was either dropped by this worker, or has an older lease, whose epoch the check has raised in the row.

use super::arity::{by_number_of_inputs, offer};
use super::returned_error::{Downcast, IntoFailure, ReturnedError};
use super::step::{AttemptResult, Operation, OperationFuture, failed, step_failed};
use super::{Attempt, CheckResult, FailureReport, Input, PlainFailure, Step, StepCx};
use crate::encoding::Encoding;
use saga_model::contract::Class;
use saga_model::decide::Outcome;
use saga_model::exchange::{Basis, Code};
use saga_model::payload::{Payload, PayloadError};
use saga_model::run::RunId;
use std::error::Error;
use std::marker::PhantomData;
use std::ops::{Deref, DerefMut};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

/// The future of a database operation. The class of its error describes the statement that failed.
pub type BarrierFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, FailureReport>> + Send + 'a>>;

/// A database that keeps barrier rows, and whose transactions have the type `T`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not an application's database with transactions of type `{T}`",
    label = "write `cx: &StepCx<Database>, tx: &mut Transaction`, with both types from your driver's adapter",
    note = "to write in a transaction of the engine's store, declare `transactional` without `(own_connection)`"
)]
pub trait OwnConnection<T>: Send + Sync {
    /// Begins a transaction, and locks the barrier row. Creates the row if it is missing, and raises its epoch.
    fn lock(&self, request: BarrierRequest) -> BarrierFuture<'_, (T, BarrierRow)>;

    /// Writes the state of the locked row. Fails if an earlier statement has aborted or ended the transaction.
    fn record(transaction: &mut T, state: BarrierState) -> BarrierFuture<'_, ()>;

    /// Commits. The error is unknown, unless the server has said that it rolled back.
    fn commit(transaction: T) -> BarrierFuture<'static, ()>;

    /// Rolls back. Dropping the transaction must do so too. If it has already been ended, puts the row in doubt.
    fn roll_back(transaction: T) -> BarrierFuture<'static, Rollback>;

    /// Classifies an error that the driver's error has caused.
    fn classify_cause(error: &(dyn Error + 'static)) -> Option<PlainFailure>;
}

/// The attempt that locks a barrier row.
#[derive(Debug)]
pub struct BarrierRequest {
    /// The ID of the engine's store, if it has one.
    pub store: Option<uuid::Uuid>,
    /// The run that makes the call.
    pub run: RunId,
    /// The key of the step's effect. With `run`, it identifies the row.
    pub effect_key: Arc<str>,
    /// The key of the step or of the undo.
    pub key: Arc<str>,
    /// The epoch of the worker's lease.
    pub epoch: u64,
    /// The time after which the engine drops the attempt.
    pub time_left: Duration,
}

/// A locked barrier row.
#[derive(Debug)]
pub struct BarrierRow {
    /// The state of the effect.
    pub state: BarrierState,
    /// The highest epoch of all attempts that have committed the row, and of this one.
    pub epoch: u64,
    /// Whether a function has ended an earlier transaction itself, so that `state` proves nothing.
    pub is_in_doubt: bool,
}

/// The result of a rollback.
#[derive(Debug, PartialEq, Eq)]
pub enum Rollback {
    /// The attempt has no effect.
    Complete,
    /// The function has ended the transaction itself. Its writes before a `COMMIT` and after a `ROLLBACK` remain.
    TooLate,
}

/// The state of a step's effect.
#[derive(Debug)]
pub enum BarrierState {
    /// The step has not committed.
    Absent,
    /// The step has committed this output.
    Applied(StoredOutput),
    /// The undo has committed.
    Undone,
}

/// A step's output, in the form that the journal would have.
#[derive(Debug)]
pub struct StoredOutput {
    /// JSON, or the result of the engine's codec.
    pub bytes: Vec<u8>,
    /// Whether the codec has encoded the bytes.
    pub is_encoded: bool,
}

impl StoredOutput {
    fn encode<S: Step>(output: &S::Output, encoding: &Encoding) -> Result<(Payload, StoredOutput), PayloadError> {
        let mut payload = Payload::round_tripped(output)?;
        encoding.encode("its output", &mut payload)?;
        let stored = match payload.coded() {
            Some(coded) => StoredOutput { bytes: coded.to_vec(), is_encoded: true },
            None => StoredOutput { bytes: payload.bytes().to_vec(), is_encoded: false },
        };
        Ok((payload, stored))
    }

    /// Decodes the stored output. A failure has the class `Unknown`, because the step has committed its effect.
    fn decode<S: Step>(&self, encoding: &Encoding) -> Result<(Payload, S::Output), FailureReport> {
        let plain = if self.is_encoded { encoding.decode_bytes(&self.bytes) } else { Ok(self.bytes.clone()) };
        let decoded = plain.map(Payload::from_bytes).and_then(|payload| Ok((payload.clone(), payload.read()?)));
        decoded.map_err(|error| {
            let message = format!("the step has committed, but the output in its barrier row cannot be read: {error}");
            Code::UnrecordableOutput.report(Class::Unknown, message)
        })
    }
}

/// An open transaction that holds the lock on a barrier row. Used by generated code.
pub struct Locked<S, T> {
    transaction: T,
    encoding: Encoding,
    // These are the methods of `OwnConnection`. Only `lock` has that bound, so a wrong environment causes one error.
    record: fn(&mut T, BarrierState) -> BarrierFuture<'_, ()>,
    commit: fn(T) -> BarrierFuture<'static, ()>,
    roll_back: fn(T) -> BarrierFuture<'static, Rollback>,
    downcast: Downcast,
    step: PhantomData<fn() -> S>,
}

impl<S, T> Deref for Locked<S, T> {
    type Target = T;
    fn deref(&self) -> &T {
        &self.transaction
    }
}

impl<S, T> DerefMut for Locked<S, T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.transaction
    }
}

/// An attempt that is about to lock its barrier row. Used by generated code.
pub struct Locking<'a, S: Step, T> {
    cx: &'a StepCx<S::Env>,
    locked: BarrierFuture<'a, (Locked<S, T>, BarrierRow)>,
}

/// Prepares to lock the barrier row of an attempt. Used by generated code.
pub fn lock<S: Step, T: Send + 'static>(cx: &StepCx<S::Env>) -> Locking<'_, S, T>
where
    S::Env: OwnConnection<T>,
{
    let attempt = cx.attempt_cx();
    let locked = Box::pin(async move {
        let request = BarrierRequest {
            store: attempt.store_id,
            run: attempt.run,
            effect_key: attempt.effect_key.clone(),
            key: attempt.key.clone(),
            epoch: attempt.fence.epoch,
            time_left: cx.time_left(),
        };
        let locked = cx.env().lock(request).await;
        // This attempt has done nothing yet. The engine keeps any doubt about an earlier one.
        let (transaction, row) = locked.map_err(|report| FailureReport { class: Class::Transient, ..report })?;
        if row.is_in_doubt {
            return Err(Code::TransactionEnded.report(Class::Refused, ENDED_BY_FUNCTION));
        }
        let locked = Locked {
            transaction,
            encoding: attempt.encoding.clone(),
            record: S::Env::record,
            commit: S::Env::commit,
            roll_back: S::Env::roll_back,
            downcast: |error| S::DOWNCAST(error).or_else(|| S::Env::classify_cause(error)),
            step: PhantomData,
        };
        Ok((locked, row))
    });
    Locking { cx, locked }
}

/// The output that an undo receives. Used by generated code.
pub enum Made<'a, T> {
    /// The journal has the output.
    Journaled(&'a T),
    /// The engine has never received the output.
    Stored(T),
}

impl<T> Made<'_, T> {
    /// Returns the output.
    pub fn get(&self) -> &T {
        match self {
            Made::Journaled(output) => output,
            Made::Stored(output) => output,
        }
    }
}

const ENDED_BY_FUNCTION: &str = "the step or its undo has ended its own transaction, so some of its writes may remain, \
     and a retry would not run it: find out which of the step's writes still exist, revert those by hand, and mark the \
     step as not applied or as undone. Then remove the `COMMIT` or `ROLLBACK` from the code";
const ALREADY_UNDONE: &str = "the step was not run, because its undo has already committed";
const LEASE_LOST: &str = "the step was not run, because another worker has taken over its run";
const NO_ROW: &str = "the journal records the step, but the database has no barrier row for it, so the undo was not \
     run: check whether the effect exists, as the database may be another one or a restored one";

#[expect(clippy::result_large_err, reason = "the error is the attempt's result, which the caller returns as it is")]
impl<'a, S: Step, T: Send + 'static> Locking<'a, S, T> {
    /// Returns the transaction if the step's function must run, and otherwise the result of the attempt.
    pub async fn for_step(self) -> Result<Locked<S, T>, AttemptResult> {
        let (locked, row) = match self.locked.await {
            Ok(locked) => locked,
            // The function of an earlier attempt sent `COMMIT` itself and then lost its connection, so the engine
            // believes that it had no effect. The row is in doubt, so report an unknown outcome instead of a refusal.
            Err(report) if Code::of(&report) == Some(Code::TransactionEnded) => {
                return Err(failure(FailureReport { class: Class::Unknown, ..report }));
            }
            Err(report) => return Err(failure(report)),
        };
        let outcome = match &row.state {
            BarrierState::Absent if row.epoch == self.cx.fence().epoch => return Ok(locked),
            // A later lease has raised the epoch, and its check may already have reported "not applied".
            BarrierState::Absent => own_failure(Class::Transient, Code::LeaseLost, LEASE_LOST),
            BarrierState::Applied(stored) => match stored.decode::<S>(&locked.encoding) {
                Ok((payload, _)) => Outcome::Done(payload),
                Err(report) => Outcome::Failed(report, None),
            },
            BarrierState::Undone => own_failure(Class::Refused, Code::AlreadyUndone, ALREADY_UNDONE),
        };
        Err(locked.commit(row.state, outcome).await)
    }

    /// Performs the step's check.
    pub async fn check(self) -> AttemptResult {
        let (locked, row) = match self.locked.await {
            Ok(locked) => locked,
            Err(report) => return failure(report),
        };
        let outcome = match &row.state {
            // After a restore, a run confirms its effects. The row says nothing about an adopted one until its undo.
            BarrierState::Absent if is_adopted(self.cx) => Outcome::Found(CheckResult::CannotTell),
            BarrierState::Absent | BarrierState::Undone => Outcome::Found(CheckResult::NotApplied),
            BarrierState::Applied(stored) => match stored.decode::<S>(&locked.encoding) {
                Ok((payload, _)) => Outcome::Found(CheckResult::Applied(payload)),
                Err(report) => Outcome::Failed(report, None),
            },
        };
        locked.commit(row.state, outcome).await
    }

    /// Returns the transaction and the output if the undo's function must run, and otherwise the result of the attempt.
    pub async fn for_undo(
        self,
        journaled: Option<&'a S::Output>,
    ) -> Result<(Locked<S, T>, Made<'a, S::Output>), AttemptResult> {
        let (locked, row) = self.locked.await.map_err(failure)?;
        match (row.state, journaled) {
            (BarrierState::Applied(_), Some(output)) => Ok((locked, Made::Journaled(output))),
            (BarrierState::Applied(stored), None) => match stored.decode::<S>(&locked.encoding) {
                Ok((_, output)) => Ok((locked, Made::Stored(output))),
                Err(report) => Err(locked.roll_back(failure(report)).await),
            },
            (BarrierState::Absent, Some(output)) if is_adopted(self.cx) => Ok((locked, Made::Journaled(output))),
            (BarrierState::Absent, Some(_)) => {
                Err(locked.roll_back(own_failure(Class::Refused, Code::NoBarrierRow, NO_ROW).into()).await)
            }
            // There is nothing to undo. Recording the undo makes the row refuse a late attempt of the step.
            (BarrierState::Absent, None) | (BarrierState::Undone, _) => {
                Err(locked.commit(BarrierState::Undone, Outcome::Undone).await)
            }
        }
    }
}

/// The end of a transaction. If its type named a boxed error, the compiler could not prove the attempt to be `Send`.
type Finishing = Pin<Box<dyn Future<Output = AttemptResult> + Send>>;

impl<S: Step, T: Send + 'static> Locked<S, T> {
    /// Ends the transaction of a step whose function has returned.
    pub fn finish_step<E: IntoFailure<S::Error, Form>, Form>(self, returned: Result<S::Output, E>) -> Finishing {
        let output = match returned {
            Ok(output) => output,
            Err(error) => {
                let error = error.into_failure(self.downcast);
                return self.fail(AttemptResult::from(step_failed(&error)).with_error(error));
            }
        };
        match StoredOutput::encode::<S>(&output, &self.encoding) {
            Ok((payload, stored)) => Box::pin(self.commit(BarrierState::Applied(stored), Outcome::Done(payload))),
            Err(error) => {
                let message = format!("the step returned, but {error}");
                self.fail(own_failure(Class::Refused, Code::UnrecordableOutput, &message).into())
            }
        }
    }

    /// Ends the transaction of an undo whose function has returned.
    pub fn finish_undo<E: ReturnedError<Form>, Form>(self, returned: Result<(), E>) -> Finishing {
        match returned {
            Ok(()) => Box::pin(self.commit(BarrierState::Undone, Outcome::Undone)),
            Err(error) => {
                let error = error.stored(self.downcast);
                self.fail(AttemptResult::from(failed(&error, None)).with_error(error))
            }
        }
    }

    /// Rolls back a failed attempt, which then has no effect, whatever its error claims.
    fn fail(self, mut result: AttemptResult) -> Finishing {
        if let Outcome::Failed(report, _) | Outcome::Deferred(report, ..) = &mut result.outcome
            && report.class == Class::Unknown
        {
            report.class = Class::Transient;
        }
        result.basis = Basis::Answer;
        Box::pin(self.roll_back(result))
    }

    /// Writes the row's state, and commits.
    ///
    /// An attempt that has only read the row commits too. That stores its epoch, and waits until the state that it has
    /// read is on the synchronous standbys.
    async fn commit(mut self, state: BarrierState, outcome: Outcome) -> AttemptResult {
        if let Err(report) = (self.record)(&mut self.transaction, state).await {
            return self.fail(failure(report)).await;
        }
        match (self.commit)(self.transaction).await {
            Ok(()) => outcome.into(),
            Err(report) => failure(report),
        }
    }

    async fn roll_back(self, result: AttemptResult) -> AttemptResult {
        match (self.roll_back)(self.transaction).await {
            Ok(Rollback::Complete) => result,
            Ok(Rollback::TooLate) => own_failure(Class::Unknown, Code::TransactionEnded, ENDED_BY_FUNCTION).into(),
            // Nothing will send a `COMMIT`, so the transaction has no effect even if the rollback fails.
            Err(report) => {
                tracing::debug!(target: "saga_core::saga::transaction", error = report.message, "a rollback failed");
                result
            }
        }
    }
}

/// Returns whether another system has made the effect, which then has no row.
fn is_adopted<E>(cx: &StepCx<E>) -> bool {
    let attempt = cx.attempt_cx();
    !attempt.effect_target().is_own_key(&attempt.effect_key)
}

fn failure(report: FailureReport) -> AttemptResult {
    Outcome::Failed(report, None).into()
}

fn own_failure(class: Class, code: Code, message: &str) -> Outcome {
    Outcome::Failed(code.report(class, message), None)
}

fn boxed<'a>(attempt: impl Future<Output = AttemptResult> + Send + 'a) -> OperationFuture<'a> {
    Some(Box::pin(async move { Ok(attempt.await) }))
}

impl<'a, S: Step> Attempt<'a, S> {
    by_number_of_inputs! {
        offer! own_step0 own_step1 own_step2 own_step3 own_step4 own_step5 own_step6 own_step7 own_step8 own_step9 own_step10
        own_step11 own_step12
        for Operation::Run(cx) => cx, answers<> AttemptResult, boxed
    }
    by_number_of_inputs! {
        offer! own_undo0 own_undo1 own_undo2 own_undo3 own_undo4 own_undo5 own_undo6 own_undo7 own_undo8 own_undo9 own_undo10
        own_undo11 own_undo12
        for Operation::Undo(cx, made) => cx made: Option<&'a S::Output>, answers<> AttemptResult, boxed
    }

    /// Offers the check that reads the barrier row.
    #[doc(hidden)]
    pub fn own_check<T: Send + 'static>(self, lock: impl FnOnce(&'a StepCx<S::Env>) -> Locking<'a, S, T>) -> Self {
        match self.act {
            Operation::Check(cx) => self.found(|_| Ok(boxed(lock(cx).check()))),
            _ => self,
        }
    }
}
