//! The argument of a part's stub, which makes up evidence.

use crate::fail;
use saga_engine::authoring::{Done, Step, test_hooks};
use saga_model::contract::StepContract;
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId};
use std::cell::RefCell;
use std::rc::Rc;

/// A step that a stubbed part has completed: its call, its contract and its output.
pub(super) type MadeUp = (CallNumber, &'static StepContract, Payload);

/// The argument of a part's stub. See [`BodyTest::stub`](crate::BodyTest::stub).
#[derive(Debug)]
#[non_exhaustive]
pub struct StubbedPart {
    pub(super) run: RunId,
    /// The number of the body's next call.
    pub(super) first: CallNumber,
    pub(super) steps: Rc<RefCell<Vec<MadeUp>>>,
}

impl StubbedPart {
    /// Records that the part has completed the step `S`, and returns the evidence.
    ///
    /// The step counts for `requires`, and is undone if the run is undone. It has no inputs, and none of its code runs.
    ///
    /// # Panics
    /// Panics if the output cannot be journaled.
    pub fn done<S: Step>(&self, output: S::Output) -> Done<S> {
        let mut steps = self.steps.borrow_mut();
        let call = steps.last().map_or(self.first, |(last, ..)| CallNumber(last.0 + 1));
        steps.push((call, const { &S::CONTRACT }, Payload::round_tripped(&output).unwrap_or_else(|error| fail(error))));
        test_hooks::evidence(self.run, call, output)
    }
}
