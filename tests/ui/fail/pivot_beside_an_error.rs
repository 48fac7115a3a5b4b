use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    join!(cx, { Ok(publish(cx, id).await.is_ok()) }, { if id > 7 { Err(Refusal::No) } else { Ok(()) } }).await?;
    Ok(())
}

fn main() {}
