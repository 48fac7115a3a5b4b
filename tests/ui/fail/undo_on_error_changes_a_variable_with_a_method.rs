#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::undo_on_error;

struct Total(u64);

impl Total {
    fn raise(&mut self, cents: u64) {
        self.0 += cents;
    }
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let mut total = Total(0);
    let _ = undo_on_error!(cx, {
        total.raise(*reserve(cx, 1).await?);
        reserve(cx, 2).await
    })
    .await;
    publish(cx, total.0).await?;
    Ok(())
}

fn main() {}
