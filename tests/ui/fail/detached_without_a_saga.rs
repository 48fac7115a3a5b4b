use saga_tests::prelude::*;
use typed_sagas::start_detached;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    let start = reservation(id);
    start_detached(cx, start).await;
    Ok(())
}

fn main() {}
