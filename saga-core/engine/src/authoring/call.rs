//! The future that a call of a step returns.

use super::evidence::{Done, recorded, skipped};
use super::inputs::{InputReader, InputWriter};
use super::step::{Attempt, Operation, Step};
use saga_model::decide::StepReader;
use saga_model::exchange::{
    Answer, BodyFault, CallReaders, Callee, DecodeError, FullReader, RequestKind, Reread, Saga, StepError,
    StepErrorRecord, Unanswered, ValueReader,
};
use saga_model::journaled::Journaled;
use saga_model::run::{CallNumber, RunId};
use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

/// A call of the step `S`. It does nothing until it is awaited.
#[must_use = "a step that is not awaited does not run: add `.await`"]
#[derive(Debug)]
pub struct Call<'a, S: Step> {
    saga: &'a mut Saga,
    state: CallState,
    step: PhantomData<fn() -> S>,
}

#[derive(Debug)]
enum CallState {
    Ready(InputWriter),
    Submitted(CallNumber),
    Finished,
}

impl CallState {
    /// Submits the request to the run's driver on the first poll, and returns the driver's answer once it is available.
    fn advance(
        &mut self,
        saga: &Saga,
        step: &'static str,
        callee: &'static Callee,
        waker: &Waker,
    ) -> Option<(CallNumber, Answer)> {
        match std::mem::replace(self, CallState::Finished) {
            CallState::Ready(inputs) => match inputs.finish() {
                Ok(mut inputs) => {
                    inputs.callee = Some(callee);
                    *self = CallState::Submitted(saga.exchange.ask(RequestKind::Step { name: step, inputs }, waker))
                }
                Err(source) => {
                    let call = saga.exchange.next_call();
                    saga.exchange.fail(BodyFault::Inputs { call, step, source });
                }
            },
            CallState::Submitted(call) => match saga.exchange.take_answer(call, waker) {
                Some(answer) => return Some((call, answer)),
                None => *self = CallState::Submitted(call),
            },
            CallState::Finished => {}
        }
        None
    }
}

impl<'a, S: Step> Call<'a, S> {
    /// Creates a call whose inputs `write` serializes.
    pub(super) fn with(saga: &'a mut Saga, write: impl FnOnce(&mut InputWriter)) -> Self {
        let mut inputs = InputWriter::new(saga.exchange.run());
        write(&mut inputs);
        Call { saga, state: CallState::Ready(inputs), step: PhantomData }
    }

    /// Lets the body handle a duplicate of a step that declares `once`, which otherwise opens a review.
    ///
    /// The outer `Result` is the same as without this method, so `?` passes on only the step's failures. The inner one
    /// is `Ok` with the evidence if this call has made the effect, and `Err(Duplicate)` if another call has.
    ///
    /// The body gets a [`Duplicate`] only when that other effect is confirmed, and its run can no longer undo it. Until
    /// then the call waits, and it is sent if the other call fails or is undone. It waits for up to an hour before it
    /// opens a review, even if the other call's run is in a review.
    ///
    /// A review still opens if the other call:
    ///
    /// - has an unknown outcome, and is a `no_undo` step or belongs to an abandoned run;
    /// - has an undo and belongs to an abandoned run, so that a person may have undone it;
    /// - belongs to a purged run, so that nothing shows whether its effect exists. Keep runs for as long as you expect
    ///   duplicates;
    /// - may still be undone by the same run, its parent, its child or a sibling. So remove repeated items from a list
    ///   before you loop over it.
    ///
    /// If `?` follows the call, the compiler knows that a duplicate meets no `requires` and is no pivot. It rejects
    /// `.is_ok()` and `Ok(_)` on the outer `Result`, which would take a duplicate for a success.
    pub fn or_duplicate(self) -> OrDuplicate<'a, S>
    where
        S: DeclaresOnce,
    {
        OrDuplicate(self)
    }

    /// Returns the inputs of a call that has not been polled.
    #[cfg(feature = "testing")]
    pub(super) fn into_inputs(self) -> Option<InputWriter> {
        match self.state {
            CallState::Ready(inputs) => Some(inputs),
            CallState::Submitted(_) | CallState::Finished => None,
        }
    }
}

fn read_inputs<'r, S: Step>(inputs: &'r InputReader<'r>) -> Result<(), DecodeError> {
    Attempt::<S>::prepared(inputs, Operation::Read).map(drop)
}

const fn inputs_reader<S: Step>() -> ValueReader {
    ValueReader(|inputs, evidence| InputReader::reread(inputs, evidence, read_inputs::<S>))
}

const fn full_readers<S: Step>() -> CallReaders {
    CallReaders {
        inputs: FullReader(|inputs, evidence| InputReader::unread(inputs, evidence, read_inputs::<S>)),
        parameters: FullReader::ANY,
        output: FullReader::of::<S::Output>(),
        error: FullReader::of::<S::Error>(),
    }
}

/// Returns the functions that read the recorded calls of a step with its current types.
pub(super) fn step_reader<S: Step>() -> StepReader {
    StepReader {
        name: S::CONTRACT.name,
        inputs: inputs_reader::<S>(),
        output: Reread::of::<S::Output>,
        in_full: full_readers::<S>(),
        checkpoint: S::EXTRAS.and_then(|extras| extras.checkpoint).map_or(FullReader::ANY, |declared| declared.reader),
    }
}

/// Deserializes the answer to a call of a step or a child.
pub(super) fn step_result<T: Journaled, E: Journaled>(
    call: CallNumber,
    answer: Answer,
) -> Result<Result<T, StepError<E>>, BodyFault> {
    let unreadable = |source| BodyFault::Recorded { call, source };
    Ok(match answer {
        Answer::Done(output) => Ok(output.read().map_err(unreadable)?),
        Answer::Failed(StepErrorRecord::Failed(error)) => Err(StepError::Failed(error.read().map_err(unreadable)?)),
        Answer::Failed(StepErrorRecord::Unanswered(message)) => Err(StepError::Unanswered(Unanswered { message })),
        _ => return Err(BodyFault::Mismatch { call }),
    })
}

impl<S: Step> Future for Call<'_, S> {
    type Output = Result<Done<S>, StepError<S::Error>>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let callee = const { &Callee::of::<S>(inputs_reader::<S>(), full_readers::<S>()) };
        let Call { saga, state, .. } = &mut *self;
        if let Some((call, answer)) = state.advance(saga, S::CONTRACT.name, callee, context.waker()) {
            if answer == Answer::Nothing {
                return Poll::Ready(Ok(skipped(saga.exchange.run(), call)));
            }
            match step_result(call, answer) {
                Ok(result) => return Poll::Ready(result.map(|output| recorded(saga.exchange.run(), call, output))),
                Err(fault) => saga.exchange.fail(fault),
            }
        }
        Poll::Pending
    }
}

/// A step that declares `once`, or wraps one that does.
#[diagnostic::on_unimplemented(
    message = "`{Self}` does not declare `once`, so it is never a duplicate",
    label = "`or_duplicate` needs a step with a `once` key",
    note = "declare the step `once(name = value)`, or remove `.or_duplicate()`"
)]
pub trait DeclaresOnce {}

/// The answer to `step(cx, ..).or_duplicate().await?` if the effect of the step's `once` key exists already.
///
/// The step was not sent. The call has no evidence, meets no `requires`, is never undone, and is not the run's pivot.
///
/// This type does not implement `Error`, so that `?` cannot turn it into a failure by accident.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Duplicate {
    /// The run that has made the effect. It may be this run.
    pub run: RunId,
}

/// The future that [`Call::or_duplicate`] returns.
#[must_use = "a step that is not awaited does not run: add `.await`"]
#[derive(Debug)]
pub struct OrDuplicate<'a, S: Step>(Call<'a, S>);

impl<S: Step> Future for OrDuplicate<'_, S> {
    type Output = Result<Result<Done<S>, Duplicate>, StepError<S::Error>>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let callee =
            const { &Callee { handles_duplicate: true, ..Callee::of::<S>(inputs_reader::<S>(), full_readers::<S>()) } };
        let Call { saga, state, .. } = &mut self.0;
        match state.advance(saga, S::CONTRACT.name, callee, context.waker()) {
            Some((_, Answer::Duplicate(run))) => return Poll::Ready(Ok(Err(Duplicate { run }))),
            Some((call, Answer::Nothing)) => return Poll::Ready(Ok(Ok(skipped(saga.exchange.run(), call)))),
            Some((call, answer)) => match step_result(call, answer) {
                Ok(result) => return Poll::Ready(result.map(|output| Ok(recorded(saga.exchange.run(), call, output)))),
                Err(fault) => saga.exchange.fail(fault),
            },
            None => {}
        }
        Poll::Pending
    }
}
