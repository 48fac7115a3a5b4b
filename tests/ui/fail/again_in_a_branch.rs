use saga_tests::prelude::*;
use typed_sagas::again;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    join!(cx, { again(cx, order(id)).await }, { Ok(*look(cx).await?) }).await?;
    Ok(())
}

fn main() {}
