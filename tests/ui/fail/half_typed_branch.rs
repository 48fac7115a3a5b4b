use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<bool, Refusal> {
    let (_, is_free) = join!(cx, { Ok(reserve(cx, 1).await?.) }, { Ok(*look(cx).await?) }).await?;
    Ok(is_free)
}

fn main() {}
