//! `undo_on_error!`: a trip by air fails partway, and the saga books a train instead.

use book_snippets::{Gateway, GatewayError};
use typed_sagas::{Saga, StepCx, StepError, StepOutput, UndoCx, part, saga, step, undo_on_error};

// ANCHOR: saga
#[part]
async fn by_air(cx: &mut Saga) -> Result<(), StepError<GatewayError>> {
    book(cx, "flight").await?;
    book(cx, "hotel").await?;
    Ok(())
}

#[saga(version = 1, owner = "travel", parts(by_air))]
pub async fn trip(cx: &mut Saga) -> Result<(), StepError<GatewayError>> {
    if undo_on_error!(cx, { by_air(cx).await }).await.is_err() {
        book(cx, "night train").await?;
    }
    Ok(())
}
// ANCHOR_END: saga

#[step(compensable(undo = cancel), idempotent(key))]
pub async fn book(cx: &StepCx<Gateway>, _item: &str) -> Result<u64, GatewayError> {
    cx.env().apply("book", cx.key()).await
}

pub async fn cancel(cx: &UndoCx<Gateway>, _item: &str, _booked: StepOutput<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("cancel", cx.effect_key()).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::Act;
    use std::sync::Arc;
    use typed_sagas::{Engine, MemoryStore, RunOutcome, store::VirtualClock};

    #[tokio::test(start_paused = true)]
    async fn a_failed_block_is_undone_before_the_fallback() -> Result<(), Box<dyn std::error::Error>> {
        let (store, gateway) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Gateway::default());
        let engine = Engine::builder(store, gateway.clone()).saga::<trip>().start().await?;
        gateway.script("book", &[Act::Apply, Act::Refuse]); // the hotel is full
        assert_eq!(engine.start(trip()).await?.outcome().await?, RunOutcome::Completed(()));
        assert_eq!(gateway.sent(), ["book", "book", "cancel", "book"]); // the flight is cancelled first
        Ok(())
    }
}
