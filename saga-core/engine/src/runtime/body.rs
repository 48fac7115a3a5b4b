//! The type-erased future of a saga's body. Only its driver polls it, after each answer.

use crate::authoring::{Begun, SagaType};
use saga_model::decide::{BodyState, PendingRequests};
use saga_model::definition::PartVersions;
use saga_model::exchange::{
    Answer, BodyFault, DecodeError, Exchange, NO_ERROR, RunHistory, Saga, catch_panic, cut, display_safely,
};
use saga_model::journal::Run;
use saga_model::journaled::Journaled;
use saga_model::payload::{Payload, PayloadError};
use saga_model::run::{CallNumber, RunId};
use std::fmt::Display;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

/// The body's serialized output, or its serialized error with the message. The outer error is a failed conversion.
type Returned = Result<Result<Payload, (Payload, String)>, PayloadFailure>;

/// A failure to deserialize the body's inputs or to serialize its output.
enum PayloadFailure {
    Inputs(DecodeError),
    Value(PayloadError),
}

/// Returns a saga's serialized error and its message. It never fails, so that the run is undone in any case.
fn serialize_error<E: Journaled + Display>(error: &E) -> (Payload, String) {
    let message = display_safely(error);
    let cause = match catch_panic(|| Payload::round_tripped(error)) {
        Some(Ok(payload)) => return (payload, cut(&message)),
        Some(Err(cause)) => cause.to_string(),
        None => "its `Serialize` panicked".to_owned(),
    };
    (Payload::from_bytes(NO_ERROR), cut(&format!("{message} (the error itself cannot be journaled: {cause})")))
}

/// The future of a saga's body, with its unanswered requests.
pub struct Body {
    future: Option<Pin<Box<dyn Future<Output = Returned> + Send>>>,
    exchange: Exchange,
    /// The result of the last poll, without the requests that were answered since.
    pub state: BodyState,
}

impl Body {
    /// Creates the body of the saga `S` for a run. It starts when it is first polled.
    pub fn of<S: SagaType>(run: RunId, inputs: Payload) -> Body {
        let exchange = Exchange::new(run);
        let mut saga = Saga { exchange: exchange.clone() };
        let future = Box::pin(async move {
            let body = Begun::<S>::body(&mut saga, run, &inputs).map_err(PayloadFailure::Inputs)?;
            let returned = match body.await {
                Ok(output) => Payload::round_tripped(&output).map(Ok),
                Err(error) => Ok(Err(serialize_error(&error))),
            };
            returned.map_err(PayloadFailure::Value)
        });
        Body { future: Some(future), exchange, state: BodyState::Unknown }
    }

    /// Sets the run's version, and the calls that a rewind has withdrawn. Call it before the first poll.
    pub fn set_history(&self, run: &Run) {
        self.exchange.set_history(RunHistory { version: run.version, withdrawn: run.withdrawn().to_vec() });
    }

    /// Sets the versions of the parts, for a run that started with other code. Call it before the first poll.
    pub fn set_part_versions(&self, versions: PartVersions) {
        self.exchange.set_part_versions(versions);
    }

    /// Returns the channel to the body, through which a test replaces parts.
    #[cfg(feature = "testing")]
    pub fn exchange(&self) -> &Exchange {
        &self.exchange
    }

    pub(crate) fn next_call(&self) -> CallNumber {
        self.exchange.next_call()
    }

    /// Takes the calls of the failed parts and branches whose error the body has handled.
    #[cfg(feature = "simulate")]
    pub fn take_failed_calls(&self) -> Vec<CallNumber> {
        self.exchange.take_failed()
    }

    /// Answers one request. The body sees the answer at its next poll.
    pub fn answer(&mut self, call: CallNumber, answer: Answer) {
        if let BodyState::Pending(unanswered) = &mut self.state {
            unanswered.remove(call);
        }
        self.exchange.answer(call, answer);
    }

    /// Polls until the body submits a request, returns or gets stuck. Catches panics in the user's code.
    pub fn poll(&mut self) -> &BodyState {
        let unanswered = match std::mem::replace(&mut self.state, BodyState::Unknown) {
            BodyState::Pending(unanswered) => unanswered,
            _ => PendingRequests::default(),
        };
        self.state = self.advance(unanswered);
        &self.state
    }

    /// Prepares the search for recorded answers: see [`PendingRequests::sync_with_journal`].
    pub fn sync_with_journal(&mut self, run: &Run) {
        if let BodyState::Pending(unanswered) = &mut self.state {
            unanswered.sync_with_journal(run);
        }
    }

    fn advance(&mut self, mut unanswered: PendingRequests) -> BodyState {
        let Some(future) = &mut self.future else { return BodyState::Stuck(BodyFault::NotJournaled.to_string()) };
        // The driver polls the body again after each answer, so the body needs no waker.
        let polled = catch_unwind(AssertUnwindSafe(|| future.as_mut().poll(&mut Context::from_waker(Waker::noop()))));
        let fault = match polled {
            Ok(Poll::Ready(Ok(returned))) => return BodyState::Returned(returned, self.exchange.next_call()),
            Ok(Poll::Ready(Err(PayloadFailure::Inputs(error)))) => return BodyState::Incompatible(error.to_string()),
            Ok(Poll::Ready(Err(PayloadFailure::Value(error)))) => {
                return BodyState::Stuck(format!("what the body returned: {error}"));
            }
            Ok(Poll::Pending) => match self.exchange.take_requests(|request| unanswered.push(request)) {
                // The body is pending without an open request, so it awaits something that the driver cannot answer.
                Ok(()) if unanswered.is_empty() => BodyFault::NotJournaled,
                Ok(()) => return BodyState::Pending(unanswered.with_fan_outs(self.exchange.fan_outs())),
                Err(fault) => fault,
            },
            Err(panic) => BodyFault::Panicked(panic_message(panic.as_ref())),
        };
        match fault {
            BodyFault::Recorded { .. } | BodyFault::Mismatch { .. } => BodyState::Incompatible(fault.to_string()),
            _ => BodyState::Stuck(fault.to_string()),
        }
    }
}

impl Drop for Body {
    /// Catches a panic in the `Drop` of one of the body's values, so that the run can continue.
    fn drop(&mut self) {
        let future = self.future.take();
        let dropped = catch_unwind(AssertUnwindSafe(|| drop(future)));
        if let Err(panic) = dropped {
            let panic = panic_message(panic.as_ref());
            warn!(run = %self.exchange.run(), panic, "a value in the saga's body panicked in its `Drop`");
        }
    }
}

/// Wraps a future so that a panic becomes an `Err` with the panic's message.
pub fn catch_async_panic<F: Future + Unpin>(mut future: F) -> impl Future<Output = Result<F::Output, String>> {
    std::future::poll_fn(move |context| match catch_unwind(AssertUnwindSafe(|| Pin::new(&mut future).poll(context))) {
        Ok(poll) => poll.map(Ok),
        Err(panic) => Poll::Ready(Err(panic_message(panic.as_ref()))),
    })
}

fn panic_message(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().copied().or_else(|| panic.downcast_ref::<String>().map(String::as_str));
    cut(text.unwrap_or("a panic without a message"))
}
