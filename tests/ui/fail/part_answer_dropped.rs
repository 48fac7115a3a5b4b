#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
pub async fn ask_editor(cx: &mut Saga) -> Result<Option<Decision>, Refusal> {
    Ok(signal::<Decision>(cx).within(days(1)).await)
}

#[saga(version = 1, owner = "me", parts(ask_editor))]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    ask_editor(cx).await?;
    publish(cx, 1).await?;
    Ok(())
}

fn main() {}
