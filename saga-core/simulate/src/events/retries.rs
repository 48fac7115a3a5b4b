//! An operator's "retry now" and "take over".

use crate::choice::event::{Event, Kind};
use crate::context::Context;
use crate::runs::RunSnapshot;
use saga_engine::ClientError;
use saga_model::decide::retrying_calls;
use saga_operator::OperatorAction;

/// Offers the event whenever an attempt is planned. Some of those waits are not backoffs, and must not get shorter.
pub(super) fn option(context: &Context, run: &RunSnapshot) -> Option<Event> {
    let mut planned =
        run.unsettled_steps().flat_map(|(_, step)| [step.forward.again, step.check.again, step.undo.again]);
    let awaits_attempt = run.is_open() && planned.any(|time| time > Some(context.now()));
    if awaits_attempt { Some(run.event(Kind::RetryNow)) } else { None }
}

pub(super) async fn perform(context: &Context, run: &RunSnapshot) -> Result<(), ClientError> {
    context.person().perform(&OperatorAction::RetryNow { run: run.id }, "simulated").await.map(drop)
}

pub(super) fn review_option(run: &RunSnapshot) -> Option<Event> {
    let is_retrying = run.is_open() && run.open_review().is_none() && !retrying_calls(run).is_empty();
    if is_retrying { Some(run.event(Kind::RequestReview)) } else { None }
}

pub(super) async fn request_review(context: &Context, run: &RunSnapshot) -> Result<(), ClientError> {
    let action = OperatorAction::TakeOver { run: run.id };
    if context.person().perform(&action, "simulated").await?.is_ok() {
        let item = context.inbox_last(run.id).await;
        context.record().taken_over.extend(retrying_calls(run).into_iter().map(|call| ((run.id, call), item)));
    }
    Ok(())
}
