//! The built-in calls that a body can await, such as children, signals, timers, `now` and `new_uuid`.
//!
//! Their results come from the journal, so a replay sees the same results as the first execution.

use super::call::step_result;
use super::evidence::Done;
use super::inputs::InputWriter;
use super::saga_inputs::{full_saga_readers, saga_reader};
use super::saga_type::{SagaType, Start, can_begin};
use super::signals::{Matching, Signal, compared};
use super::step::Step;
use saga_model::contract::duration::LONGEST;
use saga_model::exchange::{
    Answer, BodyFault, Callee, DecodeError, EncodeError, FullReader, Limit, RequestKind, Saga, SignalReader, StepError,
    WrittenInputs,
};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId, Timestamp};
use serde::Serialize;
use std::borrow::Borrow;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;
use uuid::Uuid;

pub(super) type Wait<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Submits a request and waits for its answer, which `read` converts to the value.
pub(super) fn ask<'a, T: Send + 'a>(
    saga: &'a mut Saga,
    kind: RequestKind,
    read: impl Fn(CallNumber, Answer) -> Result<T, BodyFault> + Send + 'a,
) -> Wait<'a, T> {
    let mut kind = Some(kind);
    let mut asked = None;
    Box::pin(poll_fn(move |context| {
        // The first poll submits the request, and later polls look for its answer.
        if let Some(kind) = kind.take() {
            asked = Some(saga.exchange.ask(kind, context.waker()));
            return Poll::Pending;
        }
        let Some(call) = asked else { return Poll::Pending };
        let Some(answer) = saga.exchange.take_answer(call, context.waker()) else { return Poll::Pending };
        match read(call, answer) {
            Ok(value) => Poll::Ready(value),
            Err(fault) => {
                saga.exchange.fail(fault);
                Poll::Pending
            }
        }
    }))
}

/// Waits for a signal of type `M`. Choose a timeout with `.within(..)`, `.until(..)` or `.forever()`.
///
/// Signals are stored when they arrive. The run receives each one once and in order, including those that arrived
/// before the wait started.
///
#[doc = include_str!("../docs/signal.md")]
#[doc(alias("external_event", "awakeable", "recv"))]
pub fn signal<M: Signal>(saga: &mut Saga) -> SignalWait<'_, M> {
    SignalWait { saga, name: M::NAME, matching: None, read: received::<M>, reads: signal_reader::<M>() }
}

/// A wait for a signal that still needs its timeout: call [`SignalWait::within`], [`SignalWait::until`] or
/// [`SignalWait::forever`].
#[must_use = "say how long to wait, `.within(..)` or `.forever()`, and await it"]
#[derive(Debug)]
pub struct SignalWait<'a, M> {
    pub(super) saga: &'a mut Saga,
    pub(super) name: &'static str,
    pub(super) matching: Option<String>,
    pub(super) read: fn(CallNumber, Option<Payload>) -> Result<Option<M>, BodyFault>,
    pub(super) reads: SignalReader,
}

impl<'a, M: Send + 'a> SignalWait<'a, M> {
    /// Accepts only a signal whose `#[signal(matching = field)]` field equals `value`.
    ///
    /// This lets concurrent branches wait for the same signal type and each receive their own. The value is visible to
    /// anyone who inspects the run.
    pub fn matching<V: Serialize + ?Sized>(self, value: &V) -> Self
    where
        M: Matching<Field: Borrow<V>>,
    {
        SignalWait { matching: Some(compared(value)), ..self }
    }

    /// Accepts the next signal of this type, whatever its fields.
    ///
    /// Use it to state that concurrent branches wait for the same type on purpose, and that any signal will do.
    pub fn any(self) -> Self {
        self
    }

    /// Waits for at most `limit`, and returns `None` on timeout.
    ///
    /// The time is measured on the store's clock from when the run first reaches the wait, so a restart does not reset
    /// it. The limit is capped at 36,500 days.
    pub fn within(self, limit: Duration) -> Wait<'a, Option<M>> {
        self.limited(Limit::After(limit.min(LONGEST)))
    }

    /// Waits until `instant` on the store's clock, and returns `None` on timeout.
    ///
    /// A signal that arrived before `instant` is accepted even if the run reaches the wait later.
    pub fn until(self, instant: impl Into<Timestamp>) -> Wait<'a, Option<M>> {
        self.limited(at(instant.into()))
    }

    fn limited(self, limit: Limit) -> Wait<'a, Option<M>> {
        let SignalWait { saga, name, matching, read, reads } = self;
        let kind = RequestKind::Signal { name, matching, limit: Some(limit), reads };
        ask(saga, kind, move |call, answer| match answer {
            Answer::Signal(payload) => read(call, payload),
            _ => Err(BodyFault::Mismatch { call }),
        })
    }

    /// Waits for the signal without a timeout. The saga's deadline still applies.
    pub fn forever(self) -> Wait<'a, M> {
        let SignalWait { saga, name, matching, read, reads } = self;
        ask(saga, RequestKind::Signal { name, matching, limit: None, reads }, move |call, answer| match answer {
            Answer::Signal(payload) => read(call, payload)?.ok_or(BodyFault::Mismatch { call }),
            _ => Err(BodyFault::Mismatch { call }),
        })
    }
}

/// Lets `#[saga]` report a forgotten timeout with its own message, instead of a missing `Future` impl.
impl<'a, M: Send + 'a> IntoFuture for SignalWait<'a, M> {
    type Output = M;
    type IntoFuture = Wait<'a, M>;
    fn into_future(self) -> Self::IntoFuture {
        self.forever()
    }
}

pub(super) const fn signal_reader<M: Signal>() -> SignalReader {
    SignalReader {
        matching: |payload| payload.read::<M>().map(|message| message.chosen_by()),
        in_full: FullReader::of::<M>(),
    }
}

pub(super) fn received<M: Signal>(call: CallNumber, payload: Option<Payload>) -> Result<Option<M>, BodyFault> {
    payload.map(|payload| payload.read().map_err(|source| BodyFault::Recorded { call, source })).transpose()
}

/// Sleeps for `length` on the store's clock. The duration is capped at 36,500 days.
#[doc(alias = "timer")]
pub fn sleep(saga: &mut Saga, length: Duration) -> Wait<'_, ()> {
    sleep_for(saga, Limit::After(length.min(LONGEST)))
}

/// Sleeps until `instant` on the store's clock. Returns immediately if it has passed.
pub fn sleep_until(saga: &mut Saga, instant: impl Into<Timestamp>) -> Wait<'_, ()> {
    sleep_for(saga, at(instant.into()))
}

fn at(instant: Timestamp) -> Limit {
    Limit::At(instant.clamp(Timestamp(0), Timestamp::LATEST))
}

fn sleep_for(saga: &mut Saga, limit: Limit) -> Wait<'_, ()> {
    ask(saga, RequestKind::Sleep { limit }, |call, answer| match answer {
        Answer::Slept => Ok(()),
        _ => Err(BodyFault::Mismatch { call }),
    })
}

/// Runs another saga as a child, and waits for its result: `child(cx, payment(order, amount)).await?`.
///
/// - The child is a separate run with its own journal, owner and deadline.
/// - `Err` means that the child was undone, because its body returned an error or it was cancelled.
/// - If this saga is undone later, so is the child. A completed child therefore stays open until this saga ends.
/// - A child that has an irreversible step cannot be undone once it has completed. This saga therefore treats the child
///   as an irreversible step from the moment the child starts.
///
/// ```
/// # use saga_core::{PlainFailure, Saga, StepCx, StepError, child, saga, step};
/// # #[step(compensable(undo = cancel), idempotent)]
/// # pub async fn book(_cx: &StepCx, _what: u32) -> Result<u64, PlainFailure> { Ok(1) }
/// # pub async fn cancel(_: &StepCx, _what: u32, _made: Option<&u64>) -> Result<(), PlainFailure> { Ok(()) }
/// #[saga(version = 1, owner = "reception")]
/// pub async fn stay(cx: &mut Saga, night: u32) -> Result<u64, PlainFailure> {
///     Ok(book(cx, night).await?.into_inner())
/// }
/// #[saga(version = 1, owner = "travel")]
/// pub async fn trip(cx: &mut Saga) -> Result<u64, StepError<PlainFailure>> {
///     child(cx, stay(7)).await
/// }
/// ```
///
#[doc = include_str!("../docs/child.md")]
#[doc(alias("child_workflow", "sub_orchestration"))]
pub fn child<S: SagaType>(saga: &mut Saga, start: Start<S>) -> Wait<'_, Result<S::Output, StepError<S::Error>>> {
    let name = S::DEFINITION.name;
    match start.inputs() {
        Ok(payload) => {
            let callee = Some(const { &Callee::of::<S>(saga_reader::<S>(), full_saga_readers::<S>()) });
            let inputs = WrittenInputs { payload, needs: Vec::new(), consumes: Vec::new(), callee };
            ask(saga, RequestKind::Step { name, inputs }, step_result)
        }
        Err(source) => cannot_ask(saga, name, source),
    }
}

/// Undoes one step and continues: `undo(cx, seat).await?`. Use it to clean up before trying an alternative.
///
/// - It consumes the step's evidence, so no later step can use it.
/// - The undo is journaled, retried and reviewed just as when the whole run is undone. The call returns once the effect
///   is undone.
/// - The compiler rejects it for a step without an undo, and after an irreversible step.
///
/// The result is always `Ok`. It is a `Result` so that `?` works as it does after a step, and so that a later release
/// can report errors.
///
/// ```
/// # use saga_core::{PlainFailure, Saga, StepCx, saga, step, undo};
/// # #[step(compensable(undo = cancel), idempotent)]
/// # pub async fn book(_cx: &StepCx, _what: u32) -> Result<u64, PlainFailure> { Ok(1) }
/// # pub async fn cancel(_: &StepCx, _what: u32, _made: Option<&u64>) -> Result<(), PlainFailure> { Ok(()) }
/// #[saga(version = 1, owner = "travel")]
/// pub async fn trip(cx: &mut Saga) -> Result<u64, PlainFailure> {
///     let flight = book(cx, 1).await?;
///     if let Ok(hotel) = book(cx, 2).await {
///         return Ok(*flight + *hotel);
///     }
///     undo(cx, flight).await?;
///     Ok(book(cx, 3).await?.into_inner()) // the train
/// }
/// ```
#[doc(alias("compensate", "rollback"))]
pub fn undo<S: Step>(saga: &mut Saga, made: Done<S>) -> Wait<'_, Result<(), StepError<S::Error>>> {
    // The inputs are written only to check that the evidence belongs to this run.
    let mut written = InputWriter::new(saga.exchange.run());
    written.consumes("made", &made);
    match written.finish() {
        Ok(_) => ask(saga, RequestKind::Undo { undone: made.call }, |call, answer| nothing(call, answer).map(Ok)),
        Err(source) => cannot_ask(saga, "undo", source),
    }
}

/// Ends this turn of an endless saga and starts the next: `continue_as_new(cx, subscription(plan, month + 1)).await`.
///
/// - The call never returns.
/// - Each turn is a separate run with an empty journal and a new deadline. The commit that ends this turn passes the
///   run key and the unread signals to the next turn.
/// - A later turn cannot undo this turn. The compiler therefore rejects the call while an effect could still be undone,
///   unless the saga lists that effect's step in `keeps(..)`.
///
#[doc = include_str!("../docs/continue_as_new.md")]
#[doc(alias = "again")]
pub fn continue_as_new<S: SagaType>(saga: &mut Saga, next: Start<S>) -> Wait<'_, Result<S::Output, S::Error>> {
    match readable_inputs(saga, next) {
        Ok(inputs) => ask(saga, RequestKind::Again { inputs }, |call, _| Err(BodyFault::Mismatch { call })),
        Err(source) => cannot_ask(saga, "continue_as_new", source),
    }
}

/// Starts an independent run of another saga, and returns its ID: `start_detached(cx, warranty(order)).await`.
///
/// - The run starts exactly once, in the commit that records the call.
/// - Its run key is `<run>:<call>:<saga>`, from the ID of this run and the number of this call. The operator tools link
///   the two runs.
/// - It is not undone with this saga, and may outlive it.
/// - The call cannot fail, so it may follow the pivot.
pub fn start_detached<S: SagaType>(saga: &mut Saga, start: Start<S>) -> Wait<'_, RunId> {
    let name = S::DEFINITION.name;
    match readable_inputs(saga, start) {
        Ok(inputs) => ask(saga, RequestKind::Detach { saga: name, inputs }, value),
        Err(source) => cannot_ask(saga, name, source),
    }
}

/// Serializes another run's inputs and checks that they deserialize. Bad inputs thus stop the calling run, which a
/// person can still undo, and never reach the new run.
fn readable_inputs<S: SagaType>(saga: &Saga, start: Start<S>) -> Result<Payload, EncodeError> {
    let inputs = start.inputs()?;
    match can_begin::<S>(saga.exchange.run(), &inputs) {
        Err(DecodeError::Input { name, source }) => Err(EncodeError::Input { name, source }),
        _ => Ok(inputs),
    }
}

/// Stops the body with a fault, because one of its values cannot be journaled.
pub(super) fn cannot_ask<'a, T: Send + 'a>(saga: &'a mut Saga, step: &'static str, source: EncodeError) -> Wait<'a, T> {
    let mut fault = Some(BodyFault::Inputs { call: saga.exchange.next_call(), step, source });
    Box::pin(poll_fn(move |_| {
        if let Some(fault) = fault.take() {
            saga.exchange.fail(fault);
        }
        Poll::Pending
    }))
}

/// Returns the time on the store's clock. It is journaled, so a replay gets the same value.
pub fn now(saga: &mut Saga) -> Wait<'_, Timestamp> {
    ask(saga, RequestKind::Now, value)
}

/// Returns a version 4 UUID that cannot be guessed without access to the store or its blobs. A replay gets the same
/// value, and so does a run that repeats the call after a restore.
pub fn new_uuid(saga: &mut Saga) -> Wait<'_, Uuid> {
    ask(saga, RequestKind::Uuid, value)
}

/// Returns whether the run started under this version of its saga or a later one: `if since(cx, 2).await { .. }`.
///
/// A saga that `continues` an earlier version uses it to guard new calls. The result never changes during a run.
///
/// In a `#[part(version = ..)]`, and in the parts without a version that it calls, the number is that part's version.
#[doc(alias("patched", "get_version"))]
pub fn since(saga: &mut Saga, version: u32) -> Wait<'_, bool> {
    Box::pin(std::future::ready(saga.exchange.began_since(version)))
}

/// Accepts the answer to a request that returns no value.
pub(super) fn nothing(call: CallNumber, answer: Answer) -> Result<(), BodyFault> {
    if answer == Answer::Nothing { Ok(()) } else { Err(BodyFault::Mismatch { call }) }
}

fn value<T: saga_model::journaled::Journaled>(call: CallNumber, answer: Answer) -> Result<T, BodyFault> {
    match answer {
        Answer::Value(payload) => payload.read().map_err(|source| BodyFault::Recorded { call, source }),
        _ => Err(BodyFault::Mismatch { call }),
    }
}
