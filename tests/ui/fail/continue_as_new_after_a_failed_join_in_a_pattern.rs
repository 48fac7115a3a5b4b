use saga_tests::prelude::*;
use typed_sagas::continue_as_new;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    if let Err(_) = join!(cx, { Ok(*reserve(cx, 1).await?) }, { Ok(*reserve(cx, 2).await?) }).await {
        sleep(cx, days(1)).await;
        return continue_as_new(cx, order()).await;
    }
    Ok(())
}

fn main() {}
