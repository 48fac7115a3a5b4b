use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    typed_sagas::undo_on_error!(cx, { Ok(*reserve(cx, 1).await?) });
    Ok(())
}

fn main() {}
