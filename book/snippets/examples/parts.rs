//! Two sagas that share a part, and two steps that share a retry policy.

use book_snippets::{ApiError, PaymentId, Shop, TrackingNumber};
use serde::{Deserialize, Serialize};
use typed_sagas::prelude::*;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Confirmed;

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum OrderError {
    #[error("the customer did not confirm")]
    Unconfirmed,
    #[error(transparent)]
    Step(#[from] StepError<ApiError>),
}

// ANCHOR: part
/// A large payment needs the customer's confirmation.
#[part]
pub async fn take_payment(cx: &mut Saga, order: &str, cents: u64) -> Result<Done<charge>, OrderError> {
    if cents > 10_000 {
        signal::<Confirmed>(cx).within(days(1)).await.ok_or(OrderError::Unconfirmed)?;
    }
    Ok(charge(cx, order, cents).await?)
}

#[saga(version = 1, owner = "shop", parts(take_payment))]
pub async fn purchase(cx: &mut Saga, order: String, cents: u64) -> Result<TrackingNumber, OrderError> {
    take_payment(cx, &order, cents).await?;
    Ok(ship(cx, &order).await?.into_inner())
}
// ANCHOR_END: part

#[saga(version = 1, owner = "shop", parts(take_payment))]
pub async fn rental(cx: &mut Saga, order: String, rent: u64, deposit: u64) -> Result<TrackingNumber, OrderError> {
    take_payment(cx, &order, rent).await?;
    take_payment(cx, &order, deposit).await?;
    Ok(ship(cx, &order).await?.into_inner())
}

const QUICK: Retry = Retry::DEFAULT.max_attempts(3).initial_interval(seconds(1));

#[step(compensable(undo = cancel_payment, retry = QUICK), idempotent(key), retry = QUICK)]
pub async fn charge(cx: &StepCx<Shop>, order: &str, cents: u64) -> Result<PaymentId, ApiError> {
    cx.env().payments.charge(cx.key(), order, cents).await
}

#[step(irreversible, idempotent(key), retry = QUICK)]
pub async fn ship(cx: &StepCx<Shop>, order: &str) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.ship(cx.key(), order).await
}

pub async fn cancel_payment(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().payments.cancel_payment(cx.effect_key()).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::Act;
    use std::sync::Arc;
    use typed_sagas::{simulate::explore, store::VirtualClock};

    #[tokio::test(start_paused = true)]
    async fn sagas_share_a_part_and_a_retry_policy() -> Result<(), Box<dyn std::error::Error>> {
        let (store, shop) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Shop::default());
        let engine = Engine::builder(store, shop.clone()).saga::<purchase>().saga::<rental>().start().await?;
        let run = engine.start(purchase("A-1".to_owned(), 20_000)).await?;
        run.send(Confirmed).await?;
        assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
        assert_eq!(
            engine.start(rental("A-2".to_owned(), 900, 50_000)).await?.outcome().await?,
            RunOutcome::Refused(OrderError::Unconfirmed)
        );
        assert_eq!(shop.mock.sent(), ["charge", "ship", "charge", "cancel_payment"]);

        shop.mock.script("ship", &[Act::Busy; 9]);
        assert!(matches!(
            engine.start(purchase("A-3".to_owned(), 900)).await?.outcome().await?,
            RunOutcome::Refused(_)
        ));
        assert_eq!(shop.mock.sent()[4..], ["charge", "ship", "ship", "ship", "cancel_payment"]);
        Ok(())
    }

    #[test]
    fn a_part_is_undone_with_its_saga_under_faults() {
        let rental = explore(|| rental("A-2".to_owned(), 900, 50_000)).environment(|_| Shop::default());
        let summary = rental
            .output::<charge>(|| PaymentId(7))
            .output::<ship>(|| TrackingNumber(8))
            .signal(Confirmed)
            .times(1)
            .prove();
        for end in ["completed, there: charge, charge, ship", "refused, there: nothing"] {
            assert!(summary.ends.contains_key(end), "{summary}");
        }
    }
}
