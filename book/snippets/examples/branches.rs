//! Concurrent branches with `join!` and `all!`.

use book_snippets::{Act, ApiError, PaymentId, ReservationId, Shop, TrackingNumber, charge, reserve, settings};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::prelude::*;

#[step(compensable(undo = cancel_label), idempotent(key))]
pub async fn buy_label(cx: &StepCx<Shop>, order: &str) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.buy_label(cx.key(), order).await
}

pub async fn cancel_label(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().carrier.cancel_label(cx.effect_key()).await
}

#[saga(version = 1, owner = "shop")]
pub async fn order(
    cx: &mut Saga,
    id: String,
    items: Vec<String>,
    cents: u64,
) -> Result<(Vec<ReservationId>, PaymentId, TrackingNumber), StepError<ApiError>> {
    // ANCHOR: branches
    let (payment, label) =
        join!(cx, { Ok(*charge(cx, &id, cents).await?) }, { Ok(*buy_label(cx, &id).await?) }).await?;
    let reservations = all!(cx, item in items, at most 3 => { Ok(*reserve(cx, &item).await?) }).await?;
    // ANCHOR_END: branches
    Ok((reservations, payment, label))
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(matching = voter)]
pub struct Vote {
    voter: String,
    agrees: bool,
}

/// Each branch receives its own voter's vote, in any order of arrival.
#[saga(version = 1, owner = "shop")]
pub async fn agreed(cx: &mut Saga, buyer: String, seller: String) -> Result<bool, StepError<ApiError>> {
    let (buyer, seller) = join!(cx, { Ok(signal::<Vote>(cx).matching(&buyer).within(days(2)).await) }, {
        Ok(signal::<Vote>(cx).matching(&seller).within(days(2)).await)
    },)
    .await?;
    Ok([buyer, seller].into_iter().all(|vote| vote.is_some_and(|vote| vote.agrees)))
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let shop = Shop::default();
    let engine = Engine::builder(Arc::new(MemoryStore::new()), shop.clone());
    let engine = engine.saga::<order>().saga::<agreed>().settings(settings()).start().await?;
    let items = || vec!["lamp".to_owned(), "table".to_owned()];
    let run = engine.start(order("A-1".to_owned(), items(), 900)).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Completed((reservations, ..)) if reservations.len() == 2));
    assert_eq!(shop.mock.effects(), ["charge", "buy_label", "reserve", "reserve"]);

    shop.mock.script("charge", &[Act::Refuse]);
    let run = engine.start(order("A-2".to_owned(), items(), 900)).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Refused(_)));
    assert_eq!(shop.mock.effects(), ["charge", "buy_label", "reserve", "reserve"]); // the second run left nothing behind
    assert_eq!(shop.mock.sent().last(), Some(&"cancel_label"));

    let run = engine.start(agreed("anna".to_owned(), "boris".to_owned())).await?;
    for (voter, agrees) in [("boris", true), ("carla", false), ("anna", true)] {
        run.send(Vote { voter: voter.to_owned(), agrees }).await?;
    }
    assert_eq!(run.outcome().await?, RunOutcome::Completed(true));
    Ok(())
}

#[test]
fn a_failed_branch_undoes_the_others() -> Result<(), Box<dyn Error>> {
    main()
}
