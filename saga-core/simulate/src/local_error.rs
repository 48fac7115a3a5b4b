//! The fault `local-error`: a step's request takes effect, and the step then fails locally, as with a pool timeout.
//!
//! The simulator cannot inject an error into the user's own code. It therefore lets the real attempt finish, and then
//! runs a stand-in step that only fails. The engine classifies that error as in production, and knows of the request
//! only if it saw the real one.

use saga_engine::authoring::step_table::{AttemptInput, AttemptResult, bind_step};
use saga_engine::authoring::{
    Attempt, AttemptCx, Classify, DecodeError, PlainFailure, ProvidedEnvironment, Step, StepCx,
};
use saga_model::contract::{Class, Idempotency, Reversibility, StepContract};
use saga_model::decide::Outcome;
use saga_model::journal::Phase;
use std::sync::Arc;

pub(crate) const MESSAGE: &str = "the connection pool timed out after the request";

/// The request that the real attempt has sent.
struct Request {
    /// Whether the engine saw it, as it sees a write through `Remote`. It does not see the call of an SDK or a fake.
    was_seen: bool,
}

struct FailsLocally;

impl Step for FailsLocally {
    const OUTLINE: &'static str = "";
    const CONTRACT: StepContract =
        StepContract::plain("fails_locally", module_path!(), Reversibility::Irreversible, Idempotency::NotIdempotent);
    type Env = Request;
    type Lookup = ProvidedEnvironment;
    type Output = ();
    type Error = PlainFailure;

    fn act(attempt: Attempt<'_, Self>) -> Attempt<'_, Self> {
        attempt.run0(fail)
    }
}

/// Returns the strongest claim that the engine promises to correct.
async fn fail(cx: &StepCx<Request>) -> Result<(), PlainFailure> {
    if cx.env().was_seen {
        cx.view().add_possible_effect();
        return Err(PlainFailure::transient(MESSAGE));
    }
    Err(MESSAGE).or_transient()
}

/// Returns the class that the engine gives to a transient error at the end of the attempt `real`.
pub(crate) async fn class(real: AttemptResult, cx: AttemptCx, input: AttemptInput) -> Result<Class, DecodeError> {
    let request = Arc::new(Request { was_seen: real.has_seen_write });
    let attempted = bind_step::<FailsLocally, Request>(request).attempt(Phase::Forward, cx, input).await?;
    Ok(if let Outcome::Failed(report, _) = attempted.outcome { report.class } else { Class::Unknown })
}
