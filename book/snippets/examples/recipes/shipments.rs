//! An order whose parcels ship in parallel. The customer is credited for each parcel that cannot be shipped.
//!
//! The customer pays once. A shipped parcel cannot be recalled, so one failed parcel must not fail the order. Each
//! parcel is a child, which cancels its own shipping label if it fails.
//!
//! - Once a parcel may have shipped, the saga cannot return an error. Steps that can fail the order must come before
//!   `all!`.
//! - A cancel takes the charge back only until the first child starts.

use book_snippets::{ApiError, Shop, TrackingNumber, charge};
use serde::{Deserialize, Serialize};
use typed_sagas::{Done, Saga, StepCx, StepError, UndoCx, all, child, saga, step};

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Parcel {
    pub item: String,
    pub cents: u64,
}

/// Returns for each parcel whether it was shipped.
#[saga(version = 1, owner = "warehouse")]
pub async fn order(cx: &mut Saga, id: String, parcels: Vec<Parcel>) -> Result<Vec<bool>, StepError<ApiError>> {
    charge(cx, &id, parcels.iter().map(|parcel| parcel.cents).sum()).await?;
    let shipped = all!(cx, parcel in parcels, at most 4 => {
        match child(cx, shipment(parcel.item)).await {
            Ok(_) => Ok(true),
            Err(_) => {
                credit(cx, parcel.cents).await?;
                Ok(false)
            }
        }
    })
    .await?;
    Ok(shipped)
}

#[saga(version = 1, owner = "warehouse")]
pub async fn shipment(cx: &mut Saga, item: String) -> Result<TrackingNumber, StepError<ApiError>> {
    let label = buy_label(cx, &item).await?;
    Ok(dispatch(cx, &item, label).await?.into_inner())
}

/// Refunds a share of the charge. It is `retriable`, because the order cannot be undone once any parcel has shipped.
#[step(irreversible, idempotent(key), retriable, requires(charge))]
pub async fn credit(cx: &StepCx<Shop>, cents: u64) -> Result<u64, ApiError> {
    // The shop's mock provider has no method for a partial refund.
    cx.env().mock.post("credit", cx.key(), &format!("{cents} cents")).await
}

#[step(compensable(undo = cancel_label), provisional, idempotent(key))]
pub async fn buy_label(cx: &StepCx<Shop>, item: &str) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.buy_label(cx.key(), item).await
}

pub async fn cancel_label(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().carrier.cancel_label(cx.effect_key()).await
}

#[step(irreversible, idempotent(key))]
pub async fn dispatch(cx: &StepCx<Shop>, item: &str, _label: Done<buy_label>) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.ship(cx.key(), item).await
}

/// If each item takes one step, as in a list of payouts, the branch calls that step without a child.
#[saga(version = 1, owner = "warehouse")]
pub async fn samples(cx: &mut Saga, items: Vec<String>) -> Result<Vec<bool>, StepError<ApiError>> {
    let shipped = all!(cx, item in items => { Ok(ship(cx, &item).await.is_ok()) }).await?;
    Ok(shipped)
}

#[step(irreversible, idempotent(key))]
pub async fn ship(cx: &StepCx<Shop>, item: &str) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.ship(cx.key(), item).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::Act;
    use std::{error::Error, sync::Arc};
    use typed_sagas::{Engine, MemoryStore, RunOutcome, decide::State, simulate::explore, store::VirtualClock};

    fn parcel(item: &str, cents: u64) -> Parcel {
        Parcel { item: item.to_owned(), cents }
    }

    #[tokio::test(start_paused = true)]
    async fn a_refused_parcel_is_credited() -> Result<(), Box<dyn Error>> {
        let (store, shop) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Shop::default());
        let engine = Engine::builder(store, shop.clone()).saga::<order>().saga::<shipment>().start().await?;
        shop.mock.script("ship", &[Act::Apply, Act::Refuse]);
        let run = engine.start(order("A-1".to_owned(), vec![parcel("lamp", 4_000), parcel("table", 25_000)])).await?;
        assert!(matches!(run.outcome().await?, RunOutcome::Completed(shipped) if shipped.contains(&false)));
        let mut effects = shop.mock.effects();
        effects.sort_unstable();
        assert_eq!(effects, ["buy_label", "charge", "credit", "ship"]); // the second label is cancelled
        Ok(())
    }

    #[test]
    fn each_paid_parcel_is_shipped_or_credited() {
        let summary = explore(|| order("A-1".to_owned(), vec![parcel("lamp", 4_000), parcel("table", 25_000)]))
            .environment(|_| Shop::default())
            .child::<shipment>()
            .check("each paid parcel is shipped or credited", |end| {
                let count = |step: &str| end.world.keys().iter().filter(|key| key.ends_with(step)).count();
                end.state == State::Review || count(":dispatch") + count(":credit") == 2 * count(":charge")
            })
            .faults(1)
            .prove();
        assert!(summary.schedules > 50 && summary.never_ran.is_empty(), "{summary}");
    }

    #[test]
    fn a_cancelled_run_has_shipped_no_sample() {
        let summary = explore(|| samples(vec!["oak".to_owned(), "ash".to_owned()]))
            .environment(|_| Shop::default())
            .check("a cancelled run has shipped nothing", |end| {
                end.state != State::Cancelled || end.world.keys().is_empty()
            })
            .faults(1)
            .prove();
        assert!(summary.ends.contains_key("completed, there: ship"), "{summary}");
    }
}
