//! Allows for the attempts that workers with an earlier configuration have sent under a longer timeout.
//!
//! For example, a deploy lowers a step's timeout from 60 to 10 seconds. A request of an old worker may still arrive
//! after 50 seconds, so the new worker must wait for it as the old one would. The longer timeout is called *raised*.

use super::rewrite::Rewrite;
use super::target::steps_of;
use crate::runtime::registry::RegisteredSaga;
use saga_model::contract::StepContract;
use saga_model::definition::Values;
use saga_model::run::Timestamp;
use std::sync::Arc;

/// Adds the raised timeouts of the saga's stored description. Call it before this worker replaces that description.
pub(crate) fn inherit_timeouts(saga: &mut Arc<RegisteredSaga>, description: &str, now: Timestamp) {
    for (name, raised) in Values::read(description).map(|values| values.raised_timeouts).unwrap_or_default() {
        let Some(step) = steps_of(saga.definition).find(|step| step.name == name) else { continue };
        let Some(raised) = raised.outlasting(step.longest_timeout(), now) else { continue };
        let contract = |other: &StepContract| {
            if other == step { other.with_earlier_timeout(raised.timeout) } else { *other }
        };
        let saga = Arc::make_mut(saga);
        Rewrite { contract: &contract, owner: &|saga| saga.owner }.saga(saga);
        saga.raised_timeouts.insert(name, raised);
    }
}
