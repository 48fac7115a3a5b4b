use saga_tests::prelude::*;
use typed_sagas::publish_state;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    publish_state::<u32>(cx, 1).await;
    publish_state::<bool>(cx, true).await;
    Ok(())
}

fn main() {}
