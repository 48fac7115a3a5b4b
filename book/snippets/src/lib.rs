//! Code that the book's snippets share: an approval saga, a mock gateway, and test helpers.

mod harness;
mod mock;
mod operators;
mod shop;

pub use harness::{RunReport, run_in_shop, run_scripted, settings, wait_for_state};
pub use mock::{Act, ApiError, ApiError as GatewayError, Mock, Mock as Gateway};
pub use operators::{export_open_runs, operator};
pub use shop::{Carrier, Mail, PaymentId, Payments, ReservationId, Shop, TrackingNumber, Warehouse};

use serde::{Deserialize, Serialize};
use typed_sagas::{
    CheckResult, Done, Saga, Signal, StepCx, StepError, StepOutput, UndoCx, saga, signal, step, time::days,
};

/// An article that an author wants published.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Submission {
    /// The headline.
    pub title: String,
}

/// The ID of a reserved slot in the publishing schedule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Slot(pub u64);

/// The ID of a published article.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Publication(pub u64);

// ANCHOR: reserve
/// Reserves a slot for the submission.
#[step(compensable(undo = release_slot), idempotent(key))]
pub async fn reserve_slot(cx: &StepCx<Gateway>, submission: &Submission) -> Result<Slot, GatewayError> {
    let id = cx.env().post("reserve", cx.key(), &submission.title).await?;
    Ok(Slot(id))
}

/// Releases the slot. Succeeds even if nothing was reserved.
pub async fn release_slot(
    cx: &UndoCx<Gateway>,
    _submission: &Submission,
    _slot: StepOutput<'_, Slot>,
) -> Result<(), GatewayError> {
    cx.env().revert("release", cx.effect_key()).await
}
// ANCHOR_END: reserve

/// Publishes the submission in its slot.
#[step(irreversible, verifiable(check = find_publication), idempotent(key))]
pub async fn publish(
    cx: &StepCx<Gateway>,
    slot: Done<reserve_slot>,
    submission: &Submission,
) -> Result<Publication, GatewayError> {
    let Slot(slot) = slot.into_inner();
    let id = cx.env().post("publish", cx.key(), &format!("{} in slot {slot}", submission.title)).await?;
    Ok(Publication(id))
}

/// Asks the gateway whether the submission was published.
pub async fn find_publication(
    cx: &StepCx<Gateway>,
    _slot: Done<reserve_slot>,
    _submission: &Submission,
) -> Result<CheckResult<Publication>, GatewayError> {
    Ok(match cx.env().find("find", cx.effect_key()).await? {
        Some(id) => CheckResult::Applied(Publication(id)),
        None => CheckResult::NotApplied,
    })
}

/// An editor's decision.
#[derive(Debug, Serialize, Deserialize, Signal)]
pub enum Decision {
    /// Publish the submission.
    Approve,
    /// Return it to its author.
    Reject {
        /// The explanation for the author.
        reason: String,
    },
}

/// The reason why a submission was not published.
#[derive(Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum Refusal {
    /// An editor rejected it.
    #[error("rejected: {0}")]
    Rejected(String),
    /// No editor decided in time.
    #[error("nobody decided in time")]
    Expired,
    /// A step failed.
    #[error(transparent)]
    Gateway(#[from] StepError<GatewayError>),
}

/// Reserves a slot, waits for an editor, and publishes.
#[saga(version = 1, owner = "editors", deadline = "7d")]
pub async fn approval(cx: &mut Saga, submission: Submission) -> Result<Publication, Refusal> {
    let slot = reserve_slot(cx, &submission).await?;
    match signal::<Decision>(cx).within(days(3)).await {
        Some(Decision::Approve) => {}
        Some(Decision::Reject { reason }) => return Err(Refusal::Rejected(reason)),
        None => return Err(Refusal::Expired),
    }
    Ok(publish(cx, slot, &submission).await?.into_inner())
}
