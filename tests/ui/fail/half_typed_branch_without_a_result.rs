use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    join!(cx, { sleep(cx, days(1)).await; }, { Ok(*reserve(cx, 1).await?) }).await?;
    Ok(())
}

fn main() {}
