use saga_tests::prelude::*;
use typed_sagas::{continue_as_new, undo_on_error};

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    sleep(cx, days(1)).await;
    undo_on_error!(cx, { continue_as_new(cx, order()).await }).await
}

fn main() {}
