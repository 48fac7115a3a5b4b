use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    let _id = slot.;
    publish(cx, 1).await?;
    Ok(())
}

pub async fn start(client: typed_sagas::Client) {
    let _ = client.start(order()).await;
}

fn main() {}
