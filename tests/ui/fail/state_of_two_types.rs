use saga_tests::prelude::*;
use typed_sagas::show_state;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    show_state::<u32>(cx, 1).await;
    show_state::<bool>(cx, true).await;
    Ok(())
}

fn main() {}
