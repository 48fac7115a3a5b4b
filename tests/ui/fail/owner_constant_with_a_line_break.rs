use saga_tests::prelude::*;

const TEAM: &str = "payments\n";

#[saga(version = 1, owner = TEAM)]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    publish(cx, 1).await?;
    Ok(())
}

fn main() {}
