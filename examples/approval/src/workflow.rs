//! The saga and its steps. The rest of the example is the gateway, a command line and a demo.
//!
//! The steps declare short retries and timeouts, so that the demo takes seconds. In a service, keep the defaults.

use crate::gateway::wire::Lookup;
use crate::gateway::{Gateway, GatewayError};
use crate::model::{Publication, Slot, Submission};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use typed_sagas::{CheckResult, Done, Saga, Signal, StepCx, StepError, StepOutput, UndoCx, saga, signal, step};

/// Should this submission be published?
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Signal)]
#[signal(ask = "editors", remind = "1d")]
pub enum Decision {
    /// Publish it as it is.
    Approve,
    /// Do not publish it, and release its slot.
    Reject {
        /// The reason for the rejection. The author reads this.
        reason: String,
    },
}

/// The reason that a submission was not published.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum Refusal {
    /// An editor rejected it.
    #[error("rejected: {0}")]
    Rejected(String),
    /// No editor decided before the timeout.
    #[error("nobody decided in time")]
    Expired,
    /// The gateway refused a request or was unavailable.
    #[error(transparent)]
    Gateway(#[from] StepError<GatewayError>),
}

/// Reserves a slot for the submission. The slot is `provisional`: a run cannot succeed and leave it unused.
#[step(
    compensable(undo = release_slot, retry(max_attempts = 4, initial_interval = "100ms", max_interval = "1s")),
    provisional,
    idempotent(key),
    retry(max_attempts = 5, initial_interval = "100ms", max_interval = "2s", jitter),
    timeout = "2s"
)]
pub async fn reserve_slot(cx: &StepCx<Gateway>, submission: &Submission) -> Result<Slot, GatewayError> {
    cx.env().reserve(cx.key(), submission).await
}

/// Releases the slot. If the outcome of `reserve_slot` is unknown, its request may not have arrived. The release is
/// still safe, because the gateway refuses that request if it arrives later.
///
/// # Errors
/// Returns the gateway's error.
pub async fn release_slot(
    cx: &UndoCx<Gateway>,
    submission: &Submission,
    _made: StepOutput<'_, Slot>,
) -> Result<(), GatewayError> {
    cx.env().release(cx.undo_key(), cx.effect_key(), submission).await
}

/// Publishes the submission. This is the pivot: it consumes the slot, so nothing can be undone after it. Each
/// revision is published at most once, whichever run asks.
#[step(
    irreversible,
    verifiable(check = find_publication, settle = "1s", retry(max_attempts = 10, initial_interval = "200ms", max_interval = "2s")),
    idempotent(key),
    once(publication = (&submission.id, submission.revision)),
    retry(max_attempts = 4, initial_interval = "100ms", max_interval = "2s", jitter),
    timeout = "2s"
)]
pub async fn publish(
    cx: &StepCx<Gateway>,
    slot: Done<reserve_slot>,
    submission: &Submission,
) -> Result<Publication, GatewayError> {
    cx.env().publish(cx.key(), &slot, submission).await
}

/// Checks whether the submission was published. The engine calls this if the outcome of `publish` is unknown.
///
/// # Errors
/// Returns the gateway's error.
pub async fn find_publication(
    cx: &StepCx<Gateway>,
    _slot: Done<reserve_slot>,
    _submission: &Submission,
) -> Result<CheckResult<Publication>, GatewayError> {
    Ok(match cx.env().find_publication(cx.effect_key()).await? {
        Lookup::Applied { publication } => CheckResult::Applied(publication),
        Lookup::Pending => CheckResult::Pending,
        Lookup::NotFound => CheckResult::NotApplied,
    })
}

/// Reserves a slot, waits up to `timeout` for an editor, and publishes. The engine releases the slot after a
/// rejection, a timeout, a cancellation or a failed step.
#[saga(version = 1, owner = "editors", deadline = "7d")]
pub async fn approval(cx: &mut Saga, submission: Submission, timeout: Duration) -> Result<Publication, Refusal> {
    let slot = reserve_slot(cx, &submission).await?;
    match signal::<Decision>(cx).within(timeout).await {
        Some(Decision::Approve) => {}
        Some(Decision::Reject { reason }) => return Err(Refusal::Rejected(reason)),
        None => return Err(Refusal::Expired),
    }
    Ok(publish(cx, slot, &submission).await?.into_inner())
}
