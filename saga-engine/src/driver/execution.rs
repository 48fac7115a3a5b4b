//! Performs one attempt: its time limit, its panics, its interruption. The only place where effects happen.

use crate::authoring::AttemptCx;
use crate::authoring::step_table::{AnyStep, AttemptFuture, AttemptInput, AttemptResult};
use crate::runtime::body::catch_async_panic;
use saga_model::contract::duration::LONGEST;
use saga_model::contract::{Class, StepContract};
use saga_model::decide::Outcome;
use saga_model::exchange::{BLOB_STORE_FAILED, DecodeError, FailureReport};
use saga_model::journal::Phase;
use saga_model::run::{CallNumber, RunId};
use saga_store::blobs::BlobAccess;
use std::fmt::Write as _;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tracing::Instrument;

/// Runs an attempt to its end, its time limit, or its panic. Dropping the future gives the attempt up.
pub(crate) fn perform(
    step: &dyn AnyStep,
    phase: Phase,
    cx: AttemptCx,
    material: AttemptInput,
) -> impl Future<Output = Result<AttemptResult, DecodeError>> + Send + use<> {
    let (contract, span, blobs) = (step.contract(), cx.span.clone(), cx.blobs.clone());
    // What it needs is moved there at once, and not kept here too.
    let attempt = step.attempt(phase, cx, material);
    timed(contract, phase, attempt, blobs).instrument(span)
}

/// A timer has a longest span of its own; a longer limit is no limit a person would see the end of.
fn limit(contract: &StepContract) -> Duration {
    contract.timeout.min(LONGEST)
}

async fn timed(
    contract: &'static StepContract,
    phase: Phase,
    attempt: AttemptFuture,
    blobs: Option<Arc<BlobAccess>>,
) -> Result<AttemptResult, DecodeError> {
    let began = Instant::now();
    let mut outcome = match tokio::time::timeout(limit(contract), catch_async_panic(attempt)).await {
        Ok(Ok(outcome)) => outcome,
        Ok(Err(words)) => {
            let who = match phase {
                Phase::Forward => "the step",
                Phase::Check => "the check",
                Phase::Undo => "the undo",
            };
            let report = FailureReport::internal(Class::Unknown, "panicked", format!("{who} panicked: {words}"));
            Ok(Outcome::Failed(report, None).into())
        }
        Err(_) => {
            let report =
                FailureReport::internal(Class::Unknown, "timed_out", format!("no answer within {:?}", limit(contract)));
            Ok(Outcome::Failed(report, None).into())
        }
    };
    if outcome.as_ref().is_ok_and(|attempted| attempted.store_failed.is_some()) {
        // It is made once more, and counts then.
        return outcome;
    }
    if let (Ok(attempted), Some(blobs)) = (&mut outcome, &blobs) {
        attribute_to_blob_store(&mut attempted.outcome, blobs);
    }
    let label = outcome.as_ref().map_or("unreadable", |attempted| attempted.outcome.label());
    let labels = [("step", contract.name), ("phase", phase.name()), ("outcome", label)];
    metrics::counter!("saga_attempts_total", &labels).increment(1);
    metrics::histogram!("saga_attempt_seconds", &labels[..2]).record(began.elapsed().as_secs_f64());
    outcome
}

/// Reports a failure that followed one of the blob store as the blob store's, whatever error the step made of it.
fn attribute_to_blob_store(outcome: &mut Outcome, blobs: &BlobAccess) {
    let (Outcome::Failed(report, _), Some(error)) = (&*outcome, blobs.failure()) else { return };
    metrics::counter!("saga_blob_store_failures_total").increment(1);
    tracing::warn!(%error, "the attempt failed because of the blob store");
    let class = if report.class == Class::Unknown { Class::Unknown } else { Class::Transient };
    let seen = FailureReport::internal(class, BLOB_STORE_FAILED, error.to_string());
    *outcome = Outcome::Failed(FailureReport { reference: report.reference.clone(), ..seen }, None);
}

/// The idempotency key of a call: a function of run, call, step and nothing else; an undo has its own.
pub fn key_of(run: RunId, call: CallNumber, step: &str, phase: Phase) -> String {
    let mut key = String::with_capacity(64 + step.len());
    // Into a string nothing fails to be written.
    let _ = write!(key, "{run}:{call}:{step}");
    // A check must ask about the very key under which the effect was sent.
    if phase == Phase::Undo {
        key.extend([":", phase.name()]);
    }
    key
}
