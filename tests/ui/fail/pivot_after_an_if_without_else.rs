use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    if let Ok(_done) = publish(cx, 1).await {
        thank(cx).await?;
    }
    publish(cx, 2).await?;
    Ok(())
}

fn main() {}
