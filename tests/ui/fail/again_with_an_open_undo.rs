use saga_tests::prelude::*;
use typed_sagas::again;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    reserve(cx, id).await?;
    if id > 7 {
        publish(cx, id).await?;
    }
    again(cx, order(id + 1)).await
}

fn main() {}
