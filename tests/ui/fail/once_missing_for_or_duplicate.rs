use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let _ = thank(cx).or_duplicate().await?;
    Ok(())
}

fn main() {}
