//! Executes one attempt, with its timeout, heartbeat and panic handling. All effects happen here.

use crate::authoring::AttemptCx;
use crate::authoring::reporter::Reporter;
use crate::authoring::step::AttemptEnd;
use crate::authoring::step_table::{AnyStep, ApplyHooks, AttemptFuture, AttemptInput, AttemptResult};
use crate::runtime::body::catch_async_panic;
use crate::runtime::hooks::HookChain;
use saga_model::contract::duration::LONGEST;
use saga_model::contract::{Class, StepContract};
use saga_model::decide::Outcome;
use saga_model::exchange::{Author, Code, FailureReport};
use saga_model::journal::Phase;
use saga_store::blobs::BlobAccess;
use saga_store::metrics;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tracing::Instrument;

/// Runs an attempt inside its hooks until it returns, times out or panics. Dropping the future interrupts the attempt.
pub(crate) fn perform(
    step: &dyn AnyStep,
    phase: Phase,
    cx: AttemptCx,
    input: AttemptInput,
    hooks: Option<HookChain>,
) -> AttemptFuture {
    let hooks = hooks.map(|chain| -> ApplyHooks { Arc::new(move |attempt, deadline| chain.wrap(attempt, deadline)) });
    if let Some(hooks) = &hooks
        && let Some(hooked_step) = step.with_hooks(hooks)
    {
        return perform(&*hooked_step, phase, cx, input, None);
    }
    let contract = step.contract();
    let span = cx.span.clone();
    let blobs = cx.blobs.clone();
    let heartbeat = cx.reporter.heartbeat.map(|heartbeat| (cx.reporter.clone(), heartbeat));
    // Move the inputs into the attempt first, so that this future does not hold a second copy.
    let mut attempt = step.attempt(phase, cx, input);
    if let Some((reporter, heartbeat)) = heartbeat {
        attempt = Box::pin(until_silent(attempt, reporter, heartbeat));
    }
    let Some(hooks) = hooks else {
        return Box::pin(run_with_timeout(contract, phase, attempt, blobs, None).instrument(span));
    };
    let hooked = async move {
        let deadline = Instant::now() + contract.timeout.min(LONGEST);
        let attempt = Box::pin(unless_overdue(attempt, deadline));
        hooks(Box::pin(run_with_timeout(contract, phase, attempt, blobs, Some(deadline))), deadline).await
    };
    Box::pin(hooked.instrument(span))
}

/// Gives an attempt up if it stops reporting. As after a timeout, its request may still be in progress.
async fn until_silent(attempt: AttemptFuture, reporter: Arc<Reporter>, heartbeat: Duration) -> AttemptEnd {
    tokio::select! {
        biased;
        end = attempt => end,
        () = reporter.silence(heartbeat) => {
            let message = format!("the step has reported no progress within its heartbeat of {heartbeat:?}");
            Ok(Outcome::Failed(Code::HeartbeatMissed.report(Class::Unknown, message), None).into())
        }
    }
}

/// Keeps the step from sending a request after its timeout, if the hooks have used up all of that.
async fn unless_overdue(attempt: AttemptFuture, deadline: Instant) -> AttemptEnd {
    if Instant::now() < deadline {
        return attempt.await;
    }
    let message = "a hook did not start the attempt within the step's timeout";
    Ok(Outcome::Failed(Code::HookTimedOut.report(Class::Transient, message), None).into())
}

/// Without a `deadline`, the timeout starts at the first poll.
async fn run_with_timeout(
    contract: &'static StepContract,
    phase: Phase,
    attempt: AttemptFuture,
    blobs: Option<Arc<BlobAccess>>,
    deadline: Option<Instant>,
) -> AttemptEnd {
    let started = Instant::now();
    // The timer does not support longer durations.
    let timeout = contract.timeout.min(LONGEST);
    let deadline = deadline.unwrap_or(started + timeout);
    let mut outcome = match tokio::time::timeout_at(deadline, catch_async_panic(attempt)).await {
        Ok(Ok(outcome)) => outcome,
        Ok(Err(message)) => {
            let function = match phase {
                Phase::Forward => "the step",
                Phase::Check => "the check",
                Phase::Undo => "the undo",
            };
            let report = Code::Panicked.report(Class::Unknown, format!("{function} panicked: {message}"));
            Ok(Outcome::Failed(report, None).into())
        }
        Err(_) => {
            let report = Code::TimedOut.report(Class::Unknown, format!("no answer within {timeout:?}"));
            Ok(Outcome::Failed(report, None).into())
        }
    };
    if outcome.as_ref().is_ok_and(|result| result.store_failed.is_some()) {
        // The attempt will be retried, and is counted then.
        return outcome;
    }
    if let Ok(result) = &mut outcome
        && let Some(blobs) = &blobs
    {
        attribute_to_blob_store(result, blobs);
    }
    let label = outcome.as_ref().map_or("unreadable", |result| result.outcome.label());
    let labels = [("step", contract.name), ("phase", phase.name()), ("outcome", label)];
    metrics::counter!("saga_attempts_total", &labels).increment(1);
    metrics::histogram!("saga_attempt_seconds", &labels[..2]).record(started.elapsed().as_secs_f64());
    outcome
}

/// If the blob store failed during a failed attempt, reports the blob store's error instead of the step's.
fn attribute_to_blob_store(AttemptResult { outcome, author, .. }: &mut AttemptResult, blobs: &BlobAccess) {
    let Some(error) = blobs.failure() else { return };
    let Outcome::Failed(report, _) = &*outcome else { return };
    metrics::counter!("saga_blob_store_failures_total").increment(1);
    warn!(%error, "the attempt failed because of the blob store");
    let class = if report.class == Class::Unknown { Class::Unknown } else { Class::Transient };
    let attributed = Code::BlobStoreFailed.report(class, error.to_string());
    *outcome = Outcome::Failed(FailureReport { reference: report.reference.clone(), ..attributed }, None);
    *author = Author::Engine;
}
