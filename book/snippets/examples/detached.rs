//! Detached runs: an apology after an undo, and a survey that outlives its order.

use book_snippets::{ApiError, Shop, TrackingNumber, reserve, ship};
use typed_sagas::prelude::*;
use typed_sagas::{UndoReason, start_detached};

#[saga(version = 1, owner = "shop", after_undo = |reason| apology(email, reason))]
pub async fn order(cx: &mut Saga, id: String, email: String) -> Result<TrackingNumber, StepError<ApiError>> {
    reserve(cx, "lamp").await?;
    // ANCHOR: detached
    let parcel = ship(cx, &id).await?;
    start_detached(cx, survey(email)).await; // sleeps for a week, then sends an email
    // ANCHOR_END: detached
    Ok(*parcel)
}

#[saga(version = 1, owner = "shop")]
pub async fn apology(cx: &mut Saga, email: String, reason: UndoReason) -> Result<(), StepError<ApiError>> {
    let text = match reason {
        UndoReason::Cancelled { .. } => "Your order is cancelled.",
        _ => "We could not fulfil your order.",
    };
    notify(cx, &email, text).await?;
    Ok(())
}

#[saga(version = 1, owner = "marketing")]
pub async fn survey(cx: &mut Saga, email: String) -> Result<(), StepError<ApiError>> {
    sleep(cx, days(7)).await;
    notify(cx, &email, "How do you like your order?").await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", after_undo = |_reason, error| explanation(email, error))]
pub async fn replacement(cx: &mut Saga, order: String, item: String, email: String) -> Result<(), StepError<ApiError>> {
    notify(cx, &email, "We are replacing your item.").await?;
    reserve(cx, &item).await?;
    ship(cx, &order).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn explanation(
    cx: &mut Saga,
    email: String,
    error: Option<StepError<ApiError>>,
) -> Result<(), StepError<ApiError>> {
    let text = match error {
        Some(StepError::Failed(ApiError::Refused { .. })) => "Your replacement was declined.",
        _ => "We could not send your replacement.",
    };
    notify(cx, &email, text).await?;
    Ok(())
}

#[step(no_undo, not_idempotent)]
pub async fn notify(cx: &StepCx<Shop>, email: &str, text: &str) -> Result<(), ApiError> {
    cx.env().mail.send(email, text).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::Act;
    use std::sync::Arc;
    use typed_sagas::store::VirtualClock;
    use typed_sagas::{decide::State, simulate::explore};

    #[tokio::test(start_paused = true)]
    async fn an_apology_follows_an_undo_and_a_survey_a_shipment() -> Result<(), Box<dyn std::error::Error>> {
        let (store, shop) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Shop::default());
        let engine = Engine::builder(store, shop.clone());
        let engine = engine.saga::<order>().saga::<survey>().saga::<apology>().start().await?;

        shop.mock.script("ship", &[Act::Refuse]);
        let run = engine.start(order("A-1".to_owned(), "anna@example.com".to_owned())).await?;
        assert!(matches!(run.outcome().await?, RunOutcome::Refused(_)));
        let apology = engine.find::<apology>(&format!("{}:after_undo:apology", run.id())).await?;
        let apology = apology.ok_or("the apology did not start")?;
        assert_eq!(apology.outcome().await?, RunOutcome::Completed(()));
        assert_eq!(shop.mock.sent(), ["reserve", "ship", "release", "send"]);

        let run = engine.start(order("A-2".to_owned(), "ben@example.com".to_owned())).await?;
        assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
        assert_eq!(shop.mock.sent()[4..], ["reserve", "ship"]);
        let survey = engine.find::<survey>(&format!("{}:2:survey", run.id())).await?;
        assert_eq!(survey.ok_or("the survey did not start")?.outcome().await?, RunOutcome::Completed(()));
        Ok(())
    }

    #[test]
    fn exactly_one_run_follows_under_faults() {
        let summary = explore(|| order("A-1".to_owned(), "anna@example.com".to_owned()))
            .environment(|_| Shop::default())
            .child::<survey>()
            .child::<apology>()
            .check("a survey follows a shipment, and an apology an undo", |end| {
                let follow: Vec<&str> = end.children.iter().map(|next| next.run.saga.as_str()).collect();
                match end.state {
                    State::Completed => follow == ["survey"],
                    State::Refused | State::Cancelled => follow == ["apology"],
                    _ => follow.is_empty(),
                }
            })
            .prove();
        assert!(summary.ends.contains_key("cancelled, there: nothing; apology completed, there: notify"), "{summary}");
    }
}
