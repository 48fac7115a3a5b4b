//! What a body may wait for besides steps: children, signals and time; and the values it may draw: `now` and `new_uuid`.
//!
//! All are journaled, so that a replay sees what the first execution saw.

use super::evidence::Done;
use super::inputs::InputWriter;
use super::saga_type::{SagaType, Start, can_begin};
use super::signals::{Matching, Signal, compared};
use super::step::Step;
use saga_model::contract::duration::LONGEST;
use saga_model::exchange::{
    Answer, BodyFault, DecodeError, EncodeError, Limit, RequestKind, Saga, SignalReader, StepError, StepErrorRecord,
    Unanswered, WrittenInputs,
};
use saga_model::payload::{Payload, PayloadError};
use saga_model::run::{CallNumber, RunId, Timestamp};
use serde::Serialize;
use std::borrow::Borrow;
use std::future::{Future, IntoFuture, poll_fn};
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;
use uuid::Uuid;

pub(super) type Wait<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Asks and waits for the answer; `read` turns it into the value.
pub(super) fn ask<'a, T: Send + 'a>(
    saga: &'a mut Saga,
    kind: RequestKind,
    read: impl Fn(CallNumber, Answer) -> Result<T, BodyFault> + Send + 'a,
) -> Wait<'a, T> {
    let mut kind = Some(kind);
    let mut asked = None;
    Box::pin(poll_fn(move |_| {
        match (kind.take(), asked) {
            (Some(kind), _) => asked = Some(saga.exchange.ask(kind)),
            (None, Some(call)) => {
                if let Some(answer) = saga.exchange.take_answer(call) {
                    match read(call, answer) {
                        Ok(value) => return Poll::Ready(value),
                        Err(fault) => saga.exchange.fail(fault),
                    }
                }
            }
            (None, None) => {}
        }
        Poll::Pending
    }))
}

/// Waits for a signal of type `M`. Add how long: `.within(..)`, `.until(..)` or `.forever()`.
///
/// The store keeps signals when they arrive. The run gets each signal once, in order, also one that came before the wait began.
pub fn signal<M: Signal>(saga: &mut Saga) -> SignalWait<'_, M> {
    SignalWait { saga, name: M::NAME, matching: None, read: received::<M>, reads: SignalReader(reads::<M>) }
}

/// A wait for a signal that still needs its limit: call [`SignalWait::within`], [`SignalWait::until`] or [`SignalWait::forever`].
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
    /// Waits only for a signal whose field, which `#[signal(matching = field)]` names, has this value. So branches that go on side by side can wait
    /// for one type of signal, and each gets its own. People who look at the run see the value.
    pub fn matching<V: Serialize + ?Sized>(self, value: &V) -> Self
    where
        M: Matching<Field: Borrow<V>>,
    {
        SignalWait { matching: Some(compared(value)), ..self }
    }

    /// Takes the next signal of this type, whichever it is. Say so where several branches wait for one type at the same time, and any signal will do.
    pub fn any(self) -> Self {
        self
    }

    /// Waits at most `limit`, and returns `None` after that. The time runs on the store's clock from the moment when the run first reaches the wait,
    /// and a restart does not reset it. A limit of more than 36,500 days counts as 36,500 days.
    pub fn within(self, limit: Duration) -> Wait<'a, Option<M>> {
        self.limited(Limit::After(limit.min(LONGEST)))
    }

    /// Waits until this instant at most, on the store's clock. A signal that arrived before the instant counts, also if the run reaches the wait later.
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

    /// Waits until the signal comes. Only the deadline of the saga ends the wait before.
    pub fn forever(self) -> Wait<'a, M> {
        let SignalWait { saga, name, matching, read, reads } = self;
        ask(saga, RequestKind::Signal { name, matching, limit: None, reads }, move |call, answer| match answer {
            Answer::Signal(payload) => read(call, payload)?.ok_or(BodyFault::Mismatch { call }),
            _ => Err(BodyFault::Mismatch { call }),
        })
    }
}

/// Exists so that forgetting the end of a wait is reported by `#[saga]`, in words, and not as a missing `Future`.
impl<'a, M: Send + 'a> IntoFuture for SignalWait<'a, M> {
    type Output = M;
    type IntoFuture = Wait<'a, M>;
    fn into_future(self) -> Self::IntoFuture {
        self.forever()
    }
}

pub(super) fn reads<M: Signal>(payload: &Payload) -> Result<Option<String>, PayloadError> {
    payload.read::<M>().map(|message| message.chosen_by())
}

pub(super) fn received<M: Signal>(call: CallNumber, payload: Option<Payload>) -> Result<Option<M>, BodyFault> {
    payload.map(|payload| payload.read().map_err(|source| BodyFault::Recorded { call, source })).transpose()
}

/// Sleeps for this time on the store's clock. More than 36,500 days count as 36,500 days.
pub fn sleep(saga: &mut Saga, length: Duration) -> Wait<'_, ()> {
    sleep_for(saga, Limit::After(length.min(LONGEST)))
}

/// Sleeps until this instant on the store's clock. If it has passed, the body goes on at once.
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
/// - The child is a run of its own, with its own journal, owner and deadline.
/// - `Err` means that the child is undone, because its body returned an error or somebody cancelled it.
/// - If this saga is undone later, the child is undone with it. So a child that has completed waits until this saga has ended.
/// - A saga with an irreversible step cannot be undone once it has completed. As a child, it counts as an irreversible step from its beginning.
///
/// ```
/// # use saga_core::{Failure, Saga, StepCx, StepError, saga, step, all, join, child};
/// # use serde::{Deserialize, Serialize};
/// # #[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
/// # pub enum Full { #[failure(refused)] #[error("full")] Full }
/// # #[step(compensable(undo = cancel), idempotent)]
/// # pub async fn book(_cx: &StepCx, _what: u32) -> Result<u64, Full> { Ok(1) }
/// # pub async fn cancel(_: &StepCx, _what: u32, _made: Option<&u64>) -> Result<(), Full> { Ok(()) }
/// #[saga(version = 1, owner = "reception")]
/// pub async fn stay(cx: &mut Saga, night: u32) -> Result<u64, StepError<Full>> {
///     Ok(book(cx, night).await?.into_inner())
/// }
/// #[saga(version = 1, owner = "travel desk")]
/// pub async fn trip(cx: &mut Saga) -> Result<u64, StepError<StepError<Full>>> {
///     child(cx, stay(7)).await
/// }
/// ```
pub fn child<S: SagaType>(saga: &mut Saga, start: Start<S>) -> Wait<'_, Result<S::Output, StepError<S::Error>>> {
    let name = S::DEFINITION.name;
    let inputs = match start.inputs() {
        Ok(payload) => WrittenInputs { payload, needs: Vec::new(), consumes: Vec::new() },
        Err(source) => return cannot_ask(saga, name, source),
    };
    ask(saga, RequestKind::Step { name, inputs }, |call, answer| {
        let recorded = |source| BodyFault::Recorded { call, source };
        match answer {
            Answer::Done(output) => output.read().map(Ok).map_err(recorded),
            Answer::Failed(StepErrorRecord::Failed(error)) => {
                error.read().map(|error| Err(StepError::Failed(error))).map_err(recorded)
            }
            Answer::Failed(StepErrorRecord::Unanswered(message)) => {
                Ok(Err(StepError::Unanswered(Unanswered { message })))
            }
            _ => Err(BodyFault::Mismatch { call }),
        }
    })
}

/// Undoes one step, and goes on: `undo(cx, seat).await?`. So plan B can follow plan A, and nothing of plan A stays.
///
/// - It takes the result of the step by value, so that no later step can use it.
/// - The engine writes it to the journal, tries it again and asks a person as it does when it undoes the whole run. It returns when the effect is undone.
/// - The compiler refuses it for a step without an undo, and after the irreversible step.
///
/// It returns a `Result` so that `?` works as behind a step, also where a later version of the library has something to report. Today it is always `Ok`.
///
/// ```
/// # use saga_core::{Failure, Saga, StepCx, StepError, saga, step, undo};
/// # use serde::{Deserialize, Serialize};
/// # #[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
/// # pub enum Full { #[failure(refused)] #[error("full")] Full }
/// # #[step(compensable(undo = cancel), idempotent)]
/// # pub async fn book(_cx: &StepCx, _what: u32) -> Result<u64, Full> { Ok(1) }
/// # pub async fn cancel(_: &StepCx, _what: u32, _made: Option<&u64>) -> Result<(), Full> { Ok(()) }
/// #[saga(version = 1, owner = "travel desk")]
/// pub async fn trip(cx: &mut Saga) -> Result<u64, StepError<Full>> {
///     let flight = book(cx, 1).await?;
///     if let Ok(hotel) = book(cx, 2).await {
///         return Ok(*flight + *hotel);
///     }
///     undo(cx, flight).await?;
///     Ok(book(cx, 3).await?.into_inner()) // the train
/// }
/// ```
pub fn undo<S: Step>(saga: &mut Saga, made: Done<S>) -> Wait<'_, Result<(), StepError<S::Error>>> {
    let mut written = InputWriter::new(saga.exchange.run());
    written.consumes("made", &made);
    match written.finish() {
        Ok(_) => ask(saga, RequestKind::Undo { undone: made.call() }, |call, answer| match answer {
            Answer::Nothing => Ok(Ok(())),
            _ => Err(BodyFault::Mismatch { call }),
        }),
        Err(source) => cannot_ask(saga, "undo", source),
    }
}

/// Ends this turn of an endless saga, and begins the next with new input: `again(cx, subscription(plan, month + 1)).await`. It never returns.
///
/// - Each turn is a run of its own, with an empty journal and a new deadline. It gets the key and the unread signals in the commit that ends this one.
/// - A later turn cannot undo this one. So the compiler refuses an effect that could still be undone here, unless the saga names its step in `keeps(..)`.
pub fn again<S: SagaType>(saga: &mut Saga, next: Start<S>) -> Wait<'_, Result<S::Output, S::Error>> {
    match readable_inputs(saga, next) {
        Ok(inputs) => ask(saga, RequestKind::Again { inputs }, |call, _| Err(BodyFault::Mismatch { call })),
        Err(source) => cannot_ask(saga, "again", source),
    }
}

/// Starts another saga that goes on by itself, and returns the ID of its run: `start_detached(cx, warranty(order)).await`.
///
/// - The run begins exactly once, in the same commit as the entry that records the call.
/// - Nothing that happens to this saga reaches it: it is not undone, and it may outlive this run. The call cannot fail, so it may follow the pivot.
pub fn start_detached<S: SagaType>(saga: &mut Saga, start: Start<S>) -> Wait<'_, RunId> {
    let name = S::DEFINITION.name;
    match readable_inputs(saga, start) {
        Ok(inputs) => ask(saga, RequestKind::Detach { saga: name, inputs }, value),
        Err(source) => cannot_ask(saga, name, source),
    }
}

/// The inputs of another run, if it can read them back. Otherwise this run stops, while a person can still undo it.
fn readable_inputs<S: SagaType>(saga: &Saga, start: Start<S>) -> Result<Payload, EncodeError> {
    let inputs = start.inputs()?;
    match can_begin::<S>(saga.exchange.run(), &inputs) {
        Err(DecodeError::Input { name, source }) => Err(EncodeError::Input { name, source }),
        _ => Ok(inputs),
    }
}

/// A body that cannot go on from here: what it gives cannot be journaled.
pub(super) fn cannot_ask<'a, T: Send + 'a>(saga: &'a mut Saga, step: &'static str, source: EncodeError) -> Wait<'a, T> {
    let mut fault = Some(BodyFault::Inputs { call: saga.exchange.next_call(), step, source });
    Box::pin(poll_fn(move |_| {
        if let Some(fault) = fault.take() {
            saga.exchange.fail(fault);
        }
        Poll::Pending
    }))
}

/// Returns the time on the store's clock. The journal keeps it, so a replay gets the same time.
pub fn now(saga: &mut Saga) -> Wait<'_, Timestamp> {
    ask(saga, RequestKind::Now, value)
}

/// Returns a random UUID. The journal keeps it, so a replay gets the same one.
pub fn new_uuid(saga: &mut Saga) -> Wait<'_, Uuid> {
    ask(saga, RequestKind::Uuid, value)
}

/// Whether the run began under this version of its saga, or a later one: `if since(cx, 2).await { .. }`.
///
/// A saga that `continues` an earlier version puts its new calls behind it. The answer never changes in the life of a run.
pub fn since(saga: &mut Saga, version: u32) -> Wait<'_, bool> {
    Box::pin(std::future::ready(saga.exchange.began_since(version)))
}

/// Reads the answer to a request that gives no value.
pub(super) fn nothing(call: CallNumber, answer: Answer) -> Result<(), BodyFault> {
    if answer == Answer::Nothing { Ok(()) } else { Err(BodyFault::Mismatch { call }) }
}

fn value<T: saga_model::journaled::Journaled>(call: CallNumber, answer: Answer) -> Result<T, BodyFault> {
    match answer {
        Answer::Value(payload) => payload.read().map_err(|source| BodyFault::Recorded { call, source }),
        _ => Err(BodyFault::Mismatch { call }),
    }
}
