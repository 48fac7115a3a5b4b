//! A basket that answers requests for more items, and a delivery that publishes its stage.

use book_snippets::{ApiError, ReservationId, Shop, TrackingNumber, reserve, ship};
use serde::{Deserialize, Serialize};
use typed_sagas::prelude::*;
use typed_sagas::{answer_request, publish_state, request};

// ANCHOR: saga
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct AddItem(String);

#[saga(version = 1, owner = "shop")]
pub async fn basket(cx: &mut Saga, order: String) -> Result<TrackingNumber, StepError<ApiError>> {
    while let Some((AddItem(item), reply)) = request::<AddItem>(cx).within(hours(1)).await {
        let is_reserved = reserve(cx, &item).await.is_ok();
        answer_request(cx, reply, is_reserved).await;
    }
    Ok(ship(cx, &order).await?.into_inner())
}
// ANCHOR_END: saga

pub async fn add_item(run: &Handle<basket>, form_id: &str, item: String) -> Result<bool, ClientError> {
    // ANCHOR: ask
    let is_reserved = run.ask_once(form_id, AddItem(item)).await?;
    // ANCHOR_END: ask
    Ok(is_reserved)
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub enum Stage {
    Shipped(TrackingNumber),
    Delivered,
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Signed;

#[saga(version = 1, owner = "shop")]
pub async fn delivery(cx: &mut Saga, order: String) -> Result<(), StepError<ApiError>> {
    // ANCHOR: publish
    let parcel = ship(cx, &order).await?;
    publish_state::<Stage>(cx, Stage::Shipped(*parcel)).await;
    // ANCHOR_END: publish
    signal::<Signed>(cx).forever().await;
    publish_state::<Stage>(cx, Stage::Delivered).await;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::Act;
    use std::sync::Arc;
    use typed_sagas::journal::CallState;
    use typed_sagas::{decide::State, simulate::explore, store::VirtualClock};

    #[tokio::test(start_paused = true)]
    async fn a_repeated_request_gets_the_same_answer() -> Result<(), Box<dyn std::error::Error>> {
        let (store, shop) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Shop::default());
        let _worker = Engine::builder(store.clone(), shop.clone()).saga::<basket>().start().await?;
        let client = Client::new(store);
        let run = client.start(basket("A-1".to_owned())).await?;
        assert!(add_item(&run, "form 17", "lamp".to_owned()).await?);
        assert!(add_item(&run, "form 17", "lamp".to_owned()).await?);
        assert_eq!(shop.mock.sent(), ["reserve"]);

        shop.mock.script("reserve", &[Act::Refuse]);
        assert!(!run.ask(AddItem("piano".to_owned())).await?);
        assert_eq!(run.outcome().await?, RunOutcome::Completed(TrackingNumber(3)));
        assert_eq!(shop.mock.bodies(), ["lamp", "A-1"]);
        Ok(())
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_reads_the_stage_during_and_after_the_run() -> Result<(), Box<dyn std::error::Error>> {
        let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
        let _worker = Engine::builder(store.clone(), Shop::default()).saga::<delivery>().start().await?;
        let run = Client::new(store).start(delivery("A-1".to_owned())).await?;
        tokio::time::sleep(minutes(1)).await;
        assert_eq!(run.published_state().await?, Some(Stage::Shipped(TrackingNumber(1))));
        run.send(Signed).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
        assert_eq!(run.published_state().await?, Some(Stage::Delivered));
        Ok(())
    }

    #[test]
    fn each_request_is_answered_once_under_faults() {
        let summary = explore(|| basket("A-1".to_owned()))
            .environment(|_| Shop::default())
            .output::<reserve>(|| ReservationId(7))
            .signal(AddItem("lamp".to_owned()))
            .times(1)
            .check("a run that completes has answered what it received", |end| {
                let received = end
                    .run
                    .calls
                    .iter()
                    .filter(|call| matches!(call, CallState::Wait(wait) if matches!(wait.ended, Some(Some(_)))));
                let answers = end
                    .run
                    .calls
                    .iter()
                    .filter(|call| matches!(call, CallState::Value(value) if value.kind.starts_with("answer")));
                end.state != State::Completed || received.count() == answers.count()
            })
            .prove();
        assert!(summary.ends.contains_key("completed, there: reserve, ship"), "{summary}");
    }
}
