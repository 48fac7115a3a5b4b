use saga_tests::prelude::*;
use typed_sagas::continue_as_new;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let pair = join!(cx, { Ok(*reserve(cx, 1).await?) }, { Ok(*reserve(cx, 2).await?) }).await;
    if pair.is_err() {
        sleep(cx, days(1)).await;
        return continue_as_new(cx, order()).await;
    }
    Ok(())
}

fn main() {}
