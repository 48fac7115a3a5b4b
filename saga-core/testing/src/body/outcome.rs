//! The result of a body test.

use super::inputs::{Callable, NOT_A_CALL};
use super::record::Record;
use crate::fail;
use saga_engine::authoring::{Request, SagaType, Shows};
use saga_model::journaled::Journaled;
use saga_model::payload::Payload;
use std::fmt;
use std::time::Duration;

/// The point at which a body test stopped.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum BodyOutcome<T, E> {
    /// The body returned this output.
    Completed(T),
    /// The body returned this error, and its effects were undone.
    Refused(E),
    /// The run was cancelled, and its effects were undone.
    Cancelled,
    /// The saga's deadline passed, and its effects were undone.
    DeadlineExceeded,
    /// The last turn that [`BodyTest::turns`](crate::BodyTest::turns) allows called `continue_as_new`.
    Again,
    /// The run waits for a person's decision. Contains the message of the failure that opened the review.
    InReview(String),
}

/// The outcome and the calls of a body test. Returned by [`BodyTest::run`](crate::BodyTest::run).
#[must_use = "the run may have been refused: assert on its `outcome`"]
#[non_exhaustive]
pub struct BodyRun<S: SagaType> {
    /// The point at which the run stopped.
    pub outcome: BodyOutcome<S::Output, S::Error>,
    pub(super) record: Record,
    pub(super) elapsed: Duration,
}

impl<S: SagaType> fmt::Debug for BodyRun<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BodyRun").field("calls", &self.calls()).finish_non_exhaustive()
    }
}

impl<S: SagaType> BodyRun<S> {
    /// Returns the calls in order, one line each. Retries add no line.
    ///
    /// Inputs appear as JSON, and evidence appears as the output of its step.
    ///
    /// | line | meaning |
    /// | --- | --- |
    /// | `reserve("Dune", 2)` | the step was called |
    /// | `check reserve("Dune", 2)`, `undo reserve("Dune", 2)` | its check or its undo was called |
    /// | `child ship(7)`, `undo ship(7)` | the child was started, or undone |
    /// | `start_detached notify(7)`, `after_undo notify(7)` | an independent run would start |
    /// | `signal Paid`, `timeout Paid` | a wait for a signal or a request ended |
    /// | `part secure` | the stub of a part was called |
    /// | `sleep 5d` | a sleep ended |
    /// | `again subscription(2)` | the turn ended |
    pub fn calls(&self) -> Vec<&str> {
        self.record.lines.iter().map(|line| line.text.as_str()).collect()
    }

    /// Returns the names of the steps and children that were undone, in the order of their undos.
    ///
    /// A step whose check found nothing can get its undo as a precaution. Only [`calls`](Self::calls) lists that.
    pub fn undone(&self) -> Vec<&str> {
        self.record.undone.iter().map(String::as_str).collect()
    }

    /// Returns the typed inputs of each call of a step, or of each start of a saga: `run.inputs(charge)`.
    ///
    /// # Panics
    /// Panics if an input cannot be deserialized, or if the function is a part or only a namesake of the one called.
    pub fn inputs<F: Callable<Signature>, Signature>(&self, _function: F) -> Vec<F::Inputs> {
        let target = F::target();
        let Some(name) = target.name else { fail(NOT_A_CALL) };
        if let Some(called) = self.record.called.get(name)
            && let Err(error) = target.check_against(*called)
        {
            fail(error);
        }
        let calls = self.record.lines.iter().filter_map(|line| line.call.as_ref()).filter(|(name, _)| name == F::NAME);
        let inputs: Result<_, _> = calls.map(|(_, inputs)| F::read(inputs)).collect();
        inputs.unwrap_or_else(|error| fail(format_args!("the inputs of `{}` cannot be deserialized: {error}", F::NAME)))
    }

    /// Returns the states that the body published with `publish_state`, in order.
    pub fn shown<State: Journaled>(&self) -> Vec<State>
    where
        S: Shows<State>,
    {
        self.record.shown.iter().map(read).collect()
    }

    /// Returns the body's answers to the requests of type `M`, in order.
    pub fn answers<M: Request>(&self) -> Vec<M::Answer> {
        self.record.answers.iter().filter(|(name, _)| name == M::NAME).map(|(_, answer)| read(answer)).collect()
    }

    /// Returns the virtual time that the run took.
    pub fn elapsed(&self) -> Duration {
        self.elapsed
    }
}

fn read<T: Journaled>(payload: &Payload) -> T {
    payload.read().unwrap_or_else(|error| fail(error))
}
