//! `allow(name)` turns off a warning on each kind of item.

use saga_tests::prelude::*;
use typed_sagas::{continue_as_new, part};

#[step(no_undo, idempotent, amount(value = cents, currency = "EUR"), allow(money_may_stay))]
pub async fn tip(_cx: &StepCx<Gateway>, cents: u64) -> Result<u64, Refused> {
    Ok(cents)
}

#[part(allow(dropped_answer))]
async fn pause(cx: &mut Saga) -> Result<(), Refusal> {
    signal::<Decision>(cx).within(days(1)).await;
    publish(cx, 1).await?;
    Ok(())
}

#[saga(version = 1, owner = "me", allow(half_done))]
pub async fn as_many_as_possible(cx: &mut Saga, ids: Vec<u64>) -> Result<bool, Refusal> {
    let slots = all!(cx, id in ids => { Ok(*reserve(cx, id).await?) }).await;
    Ok(slots.is_ok())
}

#[saga(version = 1, owner = "me", allow(busy_loop, dropped_answer))]
pub async fn allows_two_warnings(cx: &mut Saga) -> Result<(), Refusal> {
    look(cx).await?;
    continue_as_new(cx, allows_two_warnings()).await
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(allow(skipped_field))]
pub struct Confirmation {
    #[serde(skip)]
    pub code: String,
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[error("the gateway failed")]
#[failure(allow(overridden_class))]
pub enum OnTheType {
    #[failure(transient)]
    Gateway(#[from] Refused),
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[error("the gateway failed")]
pub enum OnTheVariant {
    #[failure(transient, allow(overridden_class))]
    Gateway(#[from] Refused),
}

#[allow(deprecated, reason = "this turns off every warning of the item")]
#[saga(version = 1, owner = "me")]
pub async fn all_warnings(cx: &mut Saga, ids: Vec<u64>) -> Result<bool, Refusal> {
    look(cx).await?;
    let slots = all!(cx, id in ids => { Ok(*reserve(cx, id).await?) }).await;
    Ok(slots.is_ok())
}
