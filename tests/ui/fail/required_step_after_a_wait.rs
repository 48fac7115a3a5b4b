use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    if let Some(Decision::Approve) = signal::<Decision>(cx).within(days(1)).await {
        reserve(cx, 1).await?;
    }
    publish_any(cx).await?;
    Ok(())
}

fn main() {}
