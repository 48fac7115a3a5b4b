//! The handle that a variant of a state type carries. Its type says which calls are legal.

use super::snapshot::StateSnapshot;
use super::traits::HasState;
use crate::authoring::{Request, Signal, check_signal_type};
use crate::client::deduplication::Message;
use crate::client::error::{ClientError, ClientFuture};
use saga_model::run::RunId;
use std::fmt;
use std::marker::PhantomData;

/// A state in which a run is starting, or is at a step, wait, child or part.
///
/// `#[saga(state = TripState)]` implements this trait for the types in the module `trip_state`. Do not implement it by
/// hand.
pub trait CallState: 'static {
    /// The saga whose state this is.
    type Saga: HasState;

    /// Either `BeforePivot<true>` or `BeforePivot<false>`.
    #[doc(hidden)]
    type Phase;

    /// The variants whose calls can be open in this state: its own, and those of concurrent branches.
    #[doc(hidden)]
    const OPEN: &'static [usize];
}

/// A state in which the run can be waiting for the signal `M`.
#[diagnostic::on_unimplemented(
    message = "a run in the state `{Self}` does not wait for this signal",
    label = "not accepted in this state",
    note = "send it from the variant that waits for it. To send it ahead of its wait, use `Handle::send`"
)]
pub trait Accepts<M>: CallState {}

/// A state in which the run can be waiting for the request `M`.
#[diagnostic::on_unimplemented(
    message = "a run in the state `{Self}` does not answer this request",
    label = "not accepted in this state",
    note = "ask from the variant that waits for it. To ask ahead of its wait, use `Handle::ask`"
)]
pub trait AnswersAt<M>: CallState {}

/// A state that is before the saga's pivot on every path, so that a run in it can be cancelled.
#[diagnostic::on_unimplemented(
    message = "a run in the state `{Self}` cannot be cancelled",
    label = "an irreversible step may have taken effect in this state",
    note = "cancel from a variant before the pivot. To try it anyway, use `Handle::cancel`, which can return `PastPivot`"
)]
pub trait Cancellable: CallState {}

#[diagnostic::do_not_recommend]
impl<P: CallState<Phase = BeforePivot<true>>> Cancellable for P {}

/// Whether a state is before the pivot, as a type. Used by generated code.
#[derive(Debug)]
pub struct BeforePivot<const IS: bool>;

/// A handle to a run that was in the state `P` when [`Handle::state`](crate::Handle::state) read it.
///
/// Only the calls that are legal in `P` compile. The run can move on before you make one. The call then fails with
/// [`ClientError::MovedOn`], and never acts on the new state, even if that is a later iteration of the same loop.
///
/// A call also fails that way if a timeout, a cancel, an operator's answer or a signal from another such handle has ended
/// the state, even though no worker has processed it yet, and [`Handle::state`](crate::Handle::state) still returns `P`.
/// Of two calls at the same moment, one succeeds and the other fails at once.
pub struct At<P> {
    snapshot: StateSnapshot,
    state: PhantomData<fn() -> P>,
}

impl<P: CallState> At<P> {
    /// Used by generated code.
    #[doc(hidden)]
    pub fn new(snapshot: StateSnapshot) -> Self {
        At { snapshot, state: PhantomData }
    }

    /// Returns the ID of the run. For an endless saga, this is the turn that was read.
    pub fn id(&self) -> RunId {
        self.snapshot.run
    }

    /// Sends a signal to the wait that was open when the state was read. No other wait can receive it.
    ///
    /// The signal is durable when the future completes. Like any signal, it is not received if the run is cancelled or
    /// passes its deadline first.
    ///
    /// The call usually needs no worker. But if an earlier event may still end the wait, such as an unread signal from
    /// [`Handle::send`](crate::Handle::send) or for another branch of a race, it returns only when a worker has decided.
    /// Dropping the future does not withdraw the signal.
    ///
    /// # Errors
    /// Fails with [`ClientError::MovedOn`] if that wait has ended or timed out, or another signal or a cancel was
    /// first. Fails with [`ClientError::Signal`] if the wait matches another value than the signal has.
    pub fn send<M: Signal>(&self, message: M) -> ClientFuture<'_, ()>
    where
        P: Accepts<M>,
    {
        Box::pin(async move { self.deliver(message).await.map(drop) })
    }

    /// Like [`At::send`] for a request, and then waits for its answer as [`Handle::ask`](crate::Handle::ask) does.
    pub fn ask<M: Request>(&self, request: M) -> ClientFuture<'_, M::Answer>
    where
        P: AnswersAt<M>,
    {
        Box::pin(async move {
            let item = self.deliver(request).await?;
            Ok(self.snapshot.handle.answer_of(M::NAME, self.id(), item, false).await?.read()?)
        })
    }

    /// Cancels the run, unless it has started another step, wait or child since the state was read.
    ///
    /// After `Ok`, the run stops and undoes its effects. It can no longer complete. The call needs no worker.
    ///
    /// # Errors
    /// Fails with [`ClientError::MovedOn`] if the run has moved on, or is about to: see [`At`]. Also fails if `by` or
    /// `reason` is too long.
    pub fn cancel<'a>(&'a self, by: &'a str, reason: &'a str) -> ClientFuture<'a, ()>
    where
        P: Cancellable,
    {
        Box::pin(async move { self.snapshot.post_cancel(by, reason).await.map(drop) })
    }

    /// Posts a message, and returns its inbox number.
    async fn deliver<M: Signal>(&self, message: M) -> Result<u64, ClientError> {
        // The macro cannot see the signals of a part, so the state of a part accepts every type until this check.
        const { assert!(P::Saga::STATE_MAP.waits_for(P::OPEN, M::NAME), "this state does not wait for this signal") }
        check_signal_type::<P::Saga, M>()?;
        let matching = message.chosen_by();
        self.snapshot.post_signal(Message::of(&message)?, matching).await?.confirm().await
    }
}

impl<P> Clone for At<P> {
    fn clone(&self) -> Self {
        At { snapshot: self.snapshot.clone(), state: PhantomData }
    }
}

impl<P> fmt::Debug for At<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "At({})", self.snapshot.run)
    }
}
