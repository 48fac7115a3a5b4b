use saga_tests::prelude::*;
use typed_sagas::Handle;

#[saga(version = 1, owner = "me", state = OrderState)]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx, 1).await?;
    let _ = signal::<Decision>(cx).forever().await;
    publish(cx, 1).await?;
    sleep(cx, days(1)).await;
    Ok(())
}

pub async fn cancel(run: Handle<order>) {
    if let Ok(OrderState::Publish(run)) = run.state().await {
        let _ = run.cancel("anna", "too late").await;
    }
}

fn main() {}
