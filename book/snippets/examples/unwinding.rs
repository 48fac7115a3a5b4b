//! The body of a saga: an unwind before the pivot, a sleep after it, and a saga that starts after an undo.

use book_snippets::{ApiError, Shop, charge, reserve, ship};

// ANCHOR: body
use typed_sagas::prelude::*;

#[saga(version = 1, owner = "shop")]
pub async fn checkout(cx: &mut Saga, order: String, item: String) -> Result<(), StepError<ApiError>> {
    let cents = price(cx, &item).await?;
    reserve(cx, &item).await?;
    charge(cx, &order, *cents).await?;
    ship(cx, &order).await?;
    Ok(())
}
// ANCHOR_END: body

#[saga(version = 1, owner = "shop")]
pub async fn deliver(cx: &mut Saga, order: String, email: String) -> Result<(), StepError<ApiError>> {
    // ANCHOR: sleep
    ship(cx, &order).await?;
    sleep(cx, days(7)).await;
    send_mail(cx, &email, "How was your order?").await.ok();
    // ANCHOR_END: sleep
    Ok(())
}

// ANCHOR: after_undo
#[saga(version = 1, owner = "shop", after_undo = |_reason, error| apologize(email, error))]
pub async fn preorder(cx: &mut Saga, order: String, email: String) -> Result<(), StepError<ApiError>> {
    reserve(cx, "book").await?;
    charge(cx, &order, 1_500).await?;
    send_mail(cx, &email, "Your book is reserved.").await.ok();
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn apologize(
    cx: &mut Saga,
    email: String,
    error: Option<StepError<ApiError>>,
) -> Result<(), StepError<ApiError>> {
    let text = match error {
        Some(StepError::Failed(ApiError::Refused { .. })) => "Your card was declined.",
        _ => "We could not take your order.",
    };
    send_mail(cx, &email, text).await?;
    Ok(())
}
// ANCHOR_END: after_undo

#[step(read_only, idempotent)]
pub async fn price(cx: &StepCx<Shop>, item: &str) -> Result<u64, ApiError> {
    cx.env().warehouse.price(item).await
}

#[step(no_undo, not_idempotent)]
pub async fn send_mail(cx: &StepCx<Shop>, to: &str, text: &str) -> Result<(), ApiError> {
    cx.env().mail.send(to, text).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::{Act, run_in_shop};
    use std::{error::Error, sync::Arc};
    use typed_sagas::store::{Store, VirtualClock};

    #[tokio::test]
    async fn a_refused_pivot_undoes_the_earlier_steps_in_reverse_order() -> Result<(), Box<dyn Error>> {
        let run = run_in_shop(checkout("order-1".to_owned(), "book".to_owned()), &[("ship", &[Act::Refuse])]).await?;
        assert_eq!(run.sent, ["price", "reserve", "charge", "ship", "cancel_payment", "release"]);
        assert_eq!((run.status.state, run.effects), (RunState::Refused, vec![]));
        Ok(())
    }

    #[tokio::test(start_paused = true)]
    async fn the_run_sleeps_and_completes_without_its_email() -> Result<(), Box<dyn Error>> {
        let (store, shop) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Shop::default());
        let engine = Engine::builder(store.clone(), shop.clone()).saga::<deliver>().start().await?;
        let in_a_week = store.now().await?.plus(days(7));
        shop.mock.script("send", &[Act::Refuse]);
        let run = engine.start(deliver("order-1".to_owned(), "anna".to_owned())).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
        assert!(store.now().await? >= in_a_week);
        assert_eq!(shop.mock.sent(), ["ship", "send"]);
        Ok(())
    }

    #[tokio::test(start_paused = true)]
    async fn the_apology_gets_the_typed_error() -> Result<(), Box<dyn Error>> {
        let (store, shop) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Shop::default());
        let engine = Engine::builder(store, shop.clone()).saga::<preorder>().saga::<apologize>().start().await?;
        shop.mock.script("charge", &[Act::Refuse]);
        let run = engine.start(preorder("order-1".to_owned(), "anna".to_owned())).await?;
        assert!(matches!(run.outcome().await?, RunOutcome::Refused(_)));
        let apology = engine.find::<apologize>(&format!("{}:after_undo:apologize", run.id())).await?;
        assert_eq!(apology.ok_or("the apology did not start")?.outcome().await?, RunOutcome::Completed(()));
        assert_eq!(shop.mock.sent(), ["reserve", "charge", "release", "send"]);
        assert_eq!(shop.mock.bodies(), ["to anna: Your card was declined."]);
        Ok(())
    }
}
