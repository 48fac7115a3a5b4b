use saga_tests::prelude::*;
use typed_sagas::continue_as_new;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    join!(cx, { continue_as_new(cx, order(id)).await }, { Ok(*look(cx).await?) }).await?;
    Ok(())
}

fn main() {}
