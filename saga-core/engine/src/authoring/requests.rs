//! The state that a run publishes to callers, and its answers to requests. Both are journal entries.

use super::saga_type::SagaType;
use super::signals::Signal;
use super::waits::{SignalWait, Wait, ask, cannot_ask, nothing, received, signal_reader};
use saga_model::exchange::{EncodeError, RequestKind, Saga};
use saga_model::journaled::Journaled;
use saga_model::payload::Payload;
use saga_model::run::CallNumber;
use saga_model::shape::{JsonShape, Schemas};
use std::marker::PhantomData;

/// A signal that gets an answer. Derive it with the signal: `#[signal(answer = Quote)]`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` does not declare an answer type",
    label = "add `#[signal(answer = YourAnswer)]` to it"
)]
pub trait Request: Signal {
    /// The type of the answer.
    type Answer: Journaled + Send + 'static;
}

/// Returns the shape of a request's answer. Used by generated code.
pub fn answer_shape<M: Request>(schemas: &Schemas) -> JsonShape {
    M::Answer::shape(schemas)
}

/// A saga that answers requests of type `M`. Implemented by `#[saga]` for every `request::<M>(cx)` in the body.
#[diagnostic::on_unimplemented(
    message = "the saga `{Self}` never answers `{M}`",
    label = "sent to a saga that has no `request::<{M}>(cx)`"
)]
pub trait Answers<M>: SagaType {}

/// A request that the saga `S` answers. Implemented wherever [`Answers`] is.
pub trait AskedOf<S>: Request {}

impl<S: Answers<M>, M: Request> AskedOf<S> for M {}

/// A saga that shows a state. Implemented by `#[saga]` where the body calls
/// [`publish_state`](crate::authoring::publish_state()).
#[diagnostic::on_unimplemented(
    message = "the saga `{Self}` never shows a state",
    label = "its body has no `publish_state::<YourState>(cx, ..)`"
)]
pub trait Shows<State>: SagaType {}

/// The obligation to answer one request. Pass it to [`answer_request`](crate::authoring::answer_request()).
#[must_use = "a caller is waiting for the answer: pass this to `answer_request`"]
#[derive(Debug)]
pub struct Reply<M> {
    request: CallNumber,
    of: PhantomData<fn() -> M>,
}

/// Publishes the run's state, replacing the previous one: `publish_state::<Progress>(cx, Progress::Paid).await`.
///
/// The state is stored with the run's next commit, before the next step or wait.
/// [`Handle::published_state`](crate::Handle::published_state) reads it from the store and needs no worker. A saga can
/// show only one type.
///
/// An undo does not change the published value, so a reader should check the run's status too. A child publishes its
/// own value. A part cannot call this function.
#[doc(alias("show_state", "query", "set_event", "custom_status"))]
pub fn publish_state<State: Journaled>(saga: &mut Saga, state: State) -> Wait<'_, ()> {
    match Payload::round_tripped(&state) {
        Ok(state) => ask(saga, RequestKind::Show { state }, nothing),
        Err(source) => cannot_ask(saga, "publish_state", EncodeError::Whole(source)),
    }
}

/// Waits for a request as [`signal`](crate::authoring::signal()) waits for a signal, and returns it with its [`Reply`].
///
/// The compiler rejects any path on which the body continues or returns without answering.
/// That includes an exit with `?`, so make the answer a `Result` if a step before it can fail. If you move the `Reply`
/// into a struct or a part, the compiler loses track of it until it is bound to a variable again.
///
/// The caller gets [`ClientError::Unanswered`](crate::ClientError::Unanswered) in three cases:
///
/// - The run ends without answering, or the turn of an endless saga that has received the request does.
/// - An operator rewinds the run, which discards the request. If the rewind discards only the answer, the body answers
///   again, and the caller gets the new answer.
/// - The branch that has received the request loses a race.
///
/// To send a request without waiting for its answer, use [`Handle::send`](crate::Handle::send).
#[doc(alias = "update")]
pub fn request<M: Request>(saga: &mut Saga) -> SignalWait<'_, (M, Reply<M>)> {
    let read = |request, payload| {
        Ok(received::<M>(request, payload)?.map(|message| (message, Reply { request, of: PhantomData })))
    };
    SignalWait { saga, name: M::NAME, matching: None, read, reads: signal_reader::<M>() }
}

/// Answers a request. The requester receives the answer after the run's next commit.
pub fn answer_request<M: Request>(saga: &mut Saga, reply: Reply<M>, answer: M::Answer) -> Wait<'_, ()> {
    match Payload::round_tripped(&answer) {
        Ok(answer) => ask(saga, RequestKind::Reply { to: reply.request, answer }, nothing),
        Err(source) => cannot_ask(saga, "answer_request", EncodeError::Whole(source)),
    }
}
