//! `saga run retry`, `saga run take-over` and `saga run restart`.

use super::decision::{WORKER_TIMEOUT, decide};
use super::request::{Confirm, Request};
use crate::arguments::{ReviewSelector, RunAction};
use crate::connection::{find_review_offering, find_run};
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::journal::{Action, Decision};
use saga_core::operator::{Operator, OperatorAction};
use saga_operator::Stopped;
use saga_operator::text::{NOT_STOPPED_YET, RESTART, TAKE_OVER};

/// Decides the review that offers a retry, or else ends the run's backoffs.
pub(super) async fn retry(operator: &Operator, args: &RunAction, screen: Screen) -> Result<(), Exit> {
    let run = find_run(operator, &args.run).await?;
    let reason = &args.reason.text;
    let selector = ReviewSelector { run: args.run.clone(), number: None };
    let now =
        async || Request::new(operator, OperatorAction::RetryNow { run }, reason, format!("retry run {run} now")).await;
    let request = match find_review_offering(operator, &selector, Action::Retry).await {
        Ok(view) => {
            let is_offered = view.offers.iter().any(|offer| offer.action == Action::Retry);
            let request = if is_offered { None } else { now().await.ok() };
            match request.filter(|request| request.plan.refusal.is_none()) {
                Some(request) => request,
                // Without a backoff, the refusal says who has decided the review, or what it offers.
                None => return decide(operator, &view, Decision::Retry, reason, screen).await,
            }
        }
        Err(Exit::Refused(_)) => now().await?,
        Err(other) => return Err(other),
    };
    request.confirmed(Confirm::Yes, "This ends its backoff and those of its children.").run(screen).await
}

/// Succeeds only if the run has stopped, so that a script cannot act by hand while the engine still retries.
pub(super) async fn take_over(operator: &Operator, args: &RunAction, screen: Screen) -> Result<(), Exit> {
    let run = find_run(operator, &args.run).await?;
    let action = OperatorAction::TakeOver { run };
    let intent = format!("take over run {run}");
    let request = Request::new(operator, action, &args.reason.text, intent).await?.confirmed(Confirm::Yes, TAKE_OVER);
    if request.submit(screen, ()).await?.is_none() {
        return Ok(());
    }
    let stopped = operator.wait_until_stopped(run, WORKER_TIMEOUT).await?;
    let failure = match &stopped {
        Stopped::Yes { review } => {
            return screen.one(&stopped, || format!("stopped: review {review} is open. See `saga review show {run}`"));
        }
        Stopped::No { why } => Exit::Refused(format!("not stopped: {why}")),
        _ => Exit::Partial(format!("accepted. {NOT_STOPPED_YET} Follow it with `saga run show {run}`")),
    };
    if screen.format.is_json() {
        screen.one(&stopped, String::new)?;
    }
    Err(failure)
}

pub(super) async fn restart(
    operator: &Operator,
    args: &RunAction,
    key: Option<String>,
    screen: Screen,
) -> Result<(), Exit> {
    let run = find_run(operator, &args.run).await?;
    let action = OperatorAction::RestartWithStoredInput { run, key };
    let intent = format!("restart run {run} with its stored input");
    let request = Request::new(operator, action, &args.reason.text, intent).await?;
    let version = request.plan.details.version.map(|version| format!("The new run uses v{version}. "));
    request.confirmed(Confirm::Yes, version.unwrap_or_default() + RESTART).run(screen).await
}
