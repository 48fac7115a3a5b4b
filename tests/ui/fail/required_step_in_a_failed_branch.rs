use saga_tests::prelude::*;

#[saga(version = 1, owner = "me", allow(half_done))]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    let _ = join!(cx, { if id > 7 { Err(Refusal::No) } else { Ok(()) } }, { Ok(*reserve(cx, id).await?) }).await;
    publish_any(cx).await?;
    Ok(())
}

fn main() {}
