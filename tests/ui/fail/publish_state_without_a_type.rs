use saga_tests::prelude::*;

use typed_sagas::publish_state;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    publish_state(cx, 1_u64).await;
    Ok(())
}

fn main() {}
