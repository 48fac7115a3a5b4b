//! Detached runs: an apology after an undo, and a reminder that outlives its booking.

use book_snippets::{Gateway, GatewayError};
use typed_sagas::{
    Done, Made, Saga, StepCx, StepError, Timestamp, UndoCx, UndoReason, saga, sleep_until, start_detached, step,
};

// ANCHOR: sagas
#[saga(version = 1, owner = "travel", after_undo = |reason| apology(traveller, reason))]
pub async fn booking(cx: &mut Saga, traveller: String, departure: Timestamp) -> Result<u64, StepError<GatewayError>> {
    let seat = reserve_seat(cx).await?;
    let ticket = issue_ticket(cx, seat).await?;
    start_detached(cx, reminder(traveller, departure)).await;
    Ok(*ticket)
}

#[saga(version = 1, owner = "travel")]
pub async fn reminder(cx: &mut Saga, traveller: String, departure: Timestamp) -> Result<(), StepError<GatewayError>> {
    sleep_until(cx, departure).await;
    notify(cx, &traveller, "Your train leaves.").await?;
    Ok(())
}

#[saga(version = 1, owner = "travel")]
pub async fn apology(cx: &mut Saga, traveller: String, reason: UndoReason) -> Result<(), StepError<GatewayError>> {
    let message = match reason {
        UndoReason::Cancelled { .. } => "Your booking is cancelled.",
        _ => "We could not book your trip.",
    };
    notify(cx, &traveller, message).await?;
    Ok(())
}
// ANCHOR_END: sagas

// ANCHOR: error
#[saga(version = 1, owner = "travel", after_undo = |_reason, error| explanation(traveller, error))]
pub async fn upgrade(cx: &mut Saga, traveller: String) -> Result<u64, StepError<GatewayError>> {
    let seat = reserve_seat(cx).await?;
    notify(cx, &traveller, "We are upgrading your seat.").await?;
    Ok(*issue_ticket(cx, seat).await?)
}

#[saga(version = 1, owner = "travel")]
pub async fn explanation(
    cx: &mut Saga,
    traveller: String,
    error: Option<StepError<GatewayError>>,
) -> Result<(), StepError<GatewayError>> {
    let message = match error {
        Some(StepError::Failed(GatewayError::Refused { .. })) => "First class is sold out.",
        _ => "We could not upgrade your seat.",
    };
    notify(cx, &traveller, message).await?;
    Ok(())
}
// ANCHOR_END: error

#[step(compensable(undo = release_seat), idempotent(key))]
pub async fn reserve_seat(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("reserve", cx.key()).await
}

pub async fn release_seat(cx: &UndoCx<Gateway>, _seat: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("release", cx.effect_key()).await
}

#[step(irreversible, idempotent(key))]
pub async fn issue_ticket(cx: &StepCx<Gateway>, _seat: Done<reserve_seat>) -> Result<u64, GatewayError> {
    cx.env().apply("ticket", cx.key()).await
}

#[step(may_stay, idempotent(key))]
pub async fn notify(cx: &StepCx<Gateway>, _traveller: &str, _message: &str) -> Result<u64, GatewayError> {
    cx.env().apply("notify", cx.key()).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::Act;
    use std::sync::Arc;
    use typed_sagas::store::{Store, VirtualClock};
    use typed_sagas::{Engine, MemoryStore, RunOutcome, decide::State, simulate::explore, time::days};

    #[tokio::test(start_paused = true)]
    async fn an_apology_follows_an_undo_and_a_reminder_a_ticket() -> Result<(), Box<dyn std::error::Error>> {
        let (store, gateway) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Gateway::default());
        let departure = store.now().await?.plus(days(1));
        let engine = Engine::builder(store, gateway.clone());
        let engine = engine.saga::<booking>().saga::<reminder>().saga::<apology>().start().await?;

        gateway.script("ticket", &[Act::Refuse]);
        let run = engine.start(booking("anna".to_owned(), departure)).await?;
        assert!(matches!(run.outcome().await?, RunOutcome::Refused(_)));
        let apology = engine.find::<apology>(&format!("{}:after_undo:apology", run.run())).await?;
        let apology = apology.ok_or("the apology did not start")?;
        assert_eq!(apology.outcome().await?, RunOutcome::Completed(()));
        assert_eq!(gateway.sent(), ["reserve", "ticket", "release", "notify"]);

        let run = engine.start(booking("ben".to_owned(), departure)).await?;
        assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
        assert_eq!(gateway.sent()[4..], ["reserve", "ticket"]);
        let reminder = engine.find::<reminder>(&format!("{}:2:reminder", run.run())).await?;
        assert_eq!(reminder.ok_or("the reminder did not start")?.outcome().await?, RunOutcome::Completed(()));
        Ok(())
    }

    #[test]
    fn exactly_one_run_follows_under_faults() {
        let summary = explore(|| booking("anna".to_owned(), Timestamp(0)))
            .environment(|_| Gateway::default())
            .child::<reminder>()
            .child::<apology>()
            .check("a reminder follows a ticket, and an apology an undo", |end| {
                let follow: Vec<&str> = end.children.iter().map(|next| next.run.saga.as_str()).collect();
                match end.state {
                    State::Completed => follow == ["reminder"],
                    State::Refused | State::Cancelled => follow == ["apology"],
                    _ => follow.is_empty(),
                }
            })
            .prove();
        assert!(summary.ends.contains_key("cancelled, there: nothing; apology completed, there: notify"), "{summary}");
    }
}
