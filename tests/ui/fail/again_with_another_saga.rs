use saga_tests::prelude::*;
use typed_sagas::again;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    again(cx, publication(id)).await
}

fn main() {}
