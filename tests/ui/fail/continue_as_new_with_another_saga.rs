use saga_tests::prelude::*;
use typed_sagas::continue_as_new;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    continue_as_new(cx, publication(id)).await
}

fn main() {}
