//! An order whose parcels ship in parallel. The customer is credited for each parcel that cannot be shipped.

// ANCHOR: saga
use book_snippets::{Gateway, GatewayError};
use serde::{Deserialize, Serialize};
use typed_sagas::{Done, Made, Saga, StepCx, StepError, UndoCx, all, child, saga, step};

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Parcel {
    pub item: String,
    pub cents: u64,
}

/// Returns for each parcel whether it was shipped.
#[saga(version = 1, owner = "warehouse")]
pub async fn order(cx: &mut Saga, parcels: Vec<Parcel>) -> Result<Vec<bool>, StepError<GatewayError>> {
    charge(cx, parcels.iter().map(|parcel| parcel.cents).sum()).await?;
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
pub async fn shipment(cx: &mut Saga, item: String) -> Result<u64, StepError<GatewayError>> {
    let label = buy_label(cx, &item).await?;
    Ok(dispatch(cx, label).await?.into_inner())
}

#[step(compensable(undo = refund), idempotent(key))]
pub async fn charge(cx: &StepCx<Gateway>, _cents: u64) -> Result<u64, GatewayError> {
    cx.env().apply("charge", cx.key()).await
}

pub async fn refund(cx: &UndoCx<Gateway>, _cents: u64, _charged: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("refund", cx.effect_key()).await
}

/// Refunds a share of the charge. It is `retriable`, because the order cannot be undone once any parcel has shipped.
#[step(irreversible, idempotent(key), retriable)]
pub async fn credit(cx: &StepCx<Gateway>, _cents: u64) -> Result<u64, GatewayError> {
    cx.env().apply("credit", cx.key()).await
}

#[step(compensable(undo = void_label), idempotent(key))]
pub async fn buy_label(cx: &StepCx<Gateway>, _item: &str) -> Result<u64, GatewayError> {
    cx.env().apply("label", cx.key()).await
}

pub async fn void_label(cx: &UndoCx<Gateway>, _item: &str, _label: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("void label", cx.effect_key()).await
}

#[step(irreversible, idempotent(key))]
pub async fn dispatch(cx: &StepCx<Gateway>, _label: Done<buy_label>) -> Result<u64, GatewayError> {
    cx.env().apply("dispatch", cx.key()).await
}
// ANCHOR_END: saga

// ANCHOR: step
#[saga(version = 1, owner = "warehouse")]
pub async fn samples(cx: &mut Saga, items: Vec<String>) -> Result<Vec<bool>, StepError<GatewayError>> {
    let shipped = all!(cx, item in items => { Ok(ship(cx, &item).await.is_ok()) }).await?;
    Ok(shipped)
}

#[step(irreversible, idempotent(key))]
pub async fn ship(cx: &StepCx<Gateway>, _item: &str) -> Result<u64, GatewayError> {
    cx.env().apply("ship", cx.key()).await
}
// ANCHOR_END: step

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
        let (store, gateway) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Gateway::default());
        let engine = Engine::builder(store, gateway.clone()).saga::<order>().saga::<shipment>().start().await?;
        gateway.script("dispatch", &[Act::Apply, Act::Refuse]);
        let run = engine.start(order(vec![parcel("lamp", 4_000), parcel("table", 25_000)])).await?;
        assert!(matches!(run.outcome().await?, RunOutcome::Completed(shipped) if shipped.contains(&false)));
        let mut effects = gateway.effects();
        effects.sort_unstable();
        assert_eq!(effects, ["charge", "credit", "dispatch", "label"]); // the second label is voided
        Ok(())
    }

    #[test]
    fn each_paid_parcel_is_shipped_or_credited() {
        let summary = explore(|| order(vec![parcel("lamp", 4_000), parcel("table", 25_000)]))
            .environment(|_| Gateway::default())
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
            .environment(|_| Gateway::default())
            .check("a cancelled run has shipped nothing", |end| {
                end.state != State::Cancelled || end.world.keys().is_empty()
            })
            .faults(1)
            .prove();
        assert!(summary.ends.contains_key("completed, there: ship"), "{summary}");
    }
}
