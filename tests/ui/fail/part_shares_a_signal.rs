#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
pub async fn ask_editor(cx: &mut Saga) -> Result<Decision, Refusal> {
    Ok(signal::<Decision>(cx).forever().await)
}

#[saga(version = 1, owner = "me", parts(ask_editor))]
pub async fn order(cx: &mut Saga) -> Result<(Decision, Decision), Refusal> {
    join!(cx, { ask_editor(cx).await }, { ask_editor(cx).await }).await
}

fn main() {}
