//! A step that fails locally after its request. No error can be injected into the user's own code, so this step stands
//! in for the end of the attempt, and the engine classifies its error as it would in production.

use saga_engine::authoring::step_table::{AttemptInput, bind_step};
use saga_engine::authoring::{Attempt, AttemptCx, DecodeError, NoEnvironment, PlainFailure, Step, StepCx};
use saga_model::contract::{Class, Idempotency, Reversibility, StepContract};
use saga_model::decide::Outcome;
use saga_model::journal::Phase;
use std::sync::Arc;

pub(crate) const MESSAGE: &str = "the connection pool timed out after the request";

struct FailsLocally;

impl Step for FailsLocally {
    const OUTLINE: &'static str = "";
    const CONTRACT: StepContract =
        StepContract::plain("fails_locally", module_path!(), Reversibility::Irreversible, Idempotency::NotIdempotent);
    type Env = ();
    type Lookup = NoEnvironment;
    type Output = ();
    type Error = PlainFailure;

    fn act(attempt: Attempt<'_, Self>) -> Attempt<'_, Self> {
        attempt.run0(fail)
    }
}

async fn fail(cx: &StepCx) -> Result<(), PlainFailure> {
    cx.view().add_possible_effect();
    Err(PlainFailure::transient(MESSAGE))
}

/// Returns the class that the engine gives to a transient error after a request.
pub(crate) async fn class(cx: AttemptCx, input: AttemptInput) -> Result<Class, DecodeError> {
    let attempted = bind_step::<FailsLocally, ()>(Arc::new(())).attempt(Phase::Forward, cx, input).await?;
    Ok(if let Outcome::Failed(report, _) = attempted.outcome { report.class } else { Class::Unknown })
}
