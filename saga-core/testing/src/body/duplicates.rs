//! The calls of a body test that find the effect of their `once` key made by another run.

use super::inputs::RawInput;
use super::target::Target;
use saga_model::decide::{BodyState, once};
use saga_model::journal::Entry;
use saga_model::run::{CallNumber, RunId};
use uuid::Uuid;

/// The run that has made the effects.
pub(super) const HOLDER: RunId = RunId(Uuid::nil());

type Selects<'a> = Box<dyn FnMut(&[RawInput]) -> Result<bool, String> + 'a>;

/// The duplicates among the calls of one step.
pub(super) struct Duplicates<'a> {
    pub(super) target: Target,
    pub(super) selects: Selects<'a>,
}

/// Returns whether the test has declared this call a duplicate.
pub(super) fn is_selected(all: &mut [Duplicates<'_>], step: &str, inputs: &[RawInput]) -> Result<bool, String> {
    for duplicates in all.iter_mut().filter(|duplicates| duplicates.target.name == Some(step)) {
        if (duplicates.selects)(inputs)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the entries with which a call that has just been intended asks for its claim.
pub(super) fn claim_request(body: &BodyState, call: CallNumber) -> [Entry; 2] {
    let handles_duplicate = once::handles_duplicate(body, call);
    [Entry::StepQueued { call }, once::request(call, "key", String::new(), None, handles_duplicate)]
}
