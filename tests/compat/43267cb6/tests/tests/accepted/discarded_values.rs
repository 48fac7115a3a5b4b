//! Statements that discard no value, or that discard one on purpose.

use saga_tests::prelude::*;
use typed_sagas::{part, undo};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Rejected;

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(matching = parcel)]
pub struct Scanned {
    parcel: u64,
}

/// Has the name of a type in the generated code.
#[step(read_only, idempotent)]
pub async fn warning(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

#[step(no_undo, idempotent)]
pub async fn is_valid(_cx: &StepCx<Gateway>) -> Result<bool, Refused> {
    Ok(true)
}

#[part]
async fn wait(cx: &mut Saga) -> Result<Rejected, Refusal> {
    Ok(signal::<Rejected>(cx).forever().await)
}

#[saga(version = 1, owner = "me", parts(wait), deadline = "30m")]
pub async fn nothing_to_read(cx: &mut Saga, parcel: u64) -> Result<(), Refusal> {
    warning(cx).await?;
    is_valid(cx).await?;
    wait(cx).await?;
    signal::<Rejected>(cx).forever().await;
    signal::<Scanned>(cx).matching(&parcel).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn on_purpose(cx: &mut Saga) -> Result<(), Refusal> {
    let _ = look(cx).await?;
    _ = signal::<Decision>(cx).within(days(1)).await;
    let _ = join!(cx, { Ok(*look(cx).await?) }, { Ok(signal::<Decision>(cx).within(days(1)).await) }).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn borrower_without_an_undo(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    label(cx, &slot).await?;
    undo(cx, slot).await?;
    Ok(())
}
