use saga_tests::prelude::*;
use typed_sagas::continue_as_new;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    reserve(cx, id).await?;
    if id > 7 {
        publish(cx, id).await?;
    }
    continue_as_new(cx, order(id + 1)).await
}

fn main() {}
