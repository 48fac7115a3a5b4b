use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let mut is_reserved = false;
    for _ in 0..3 {
        if reserve(cx, 1).await.is_ok() {
            is_reserved = true;
            break;
        }
        sleep(cx, days(1)).await;
    }
    if !is_reserved {
        return Err(Refusal::No);
    }
    publish_any(cx).await?;
    Ok(())
}

fn main() {}
