//! Concurrent branches with `join!` and `all!`.

use book_snippets::{Act, Gateway, GatewayError, settings};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    Engine, RunOutcome, Saga, Signal, StepCx, StepError, StepOutput, UndoCx, all, join, saga, signal, step,
    store::MemoryStore, time::days,
};

#[step(compensable(undo = cancel_flight), idempotent(key))]
pub async fn book_flight(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("flight", cx.key()).await
}

pub async fn cancel_flight(cx: &UndoCx<Gateway>, _made: StepOutput<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("cancel flight", cx.effect_key()).await
}

#[step(compensable(undo = cancel_night), idempotent(key))]
pub async fn book_night(cx: &StepCx<Gateway>, _night: u32) -> Result<u64, GatewayError> {
    cx.env().apply("night", cx.key()).await
}

pub async fn cancel_night(cx: &UndoCx<Gateway>, _night: u32, _made: StepOutput<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("cancel night", cx.effect_key()).await
}

// ANCHOR: saga
#[saga(version = 1, owner = "travel")]
pub async fn tour(cx: &mut Saga, nights: Vec<u32>) -> Result<usize, StepError<GatewayError>> {
    let (_flight, hotel) = join!(cx, { Ok(book_flight(cx).await?.into_inner()) }, {
        all!(cx, night in nights, at most 3 => { Ok(book_night(cx, night).await?.into_inner()) }).await
    },)
    .await?;
    Ok(hotel.len())
}
// ANCHOR_END: saga

// ANCHOR: votes
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(matching = voter)]
pub struct Vote {
    voter: String,
    agrees: bool,
}

/// Each branch receives its own voter's vote, in any order of arrival.
#[saga(version = 1, owner = "travel")]
pub async fn agreed(cx: &mut Saga, guide: String, driver: String) -> Result<bool, StepError<GatewayError>> {
    let (guide, driver) = join!(cx, { Ok(signal::<Vote>(cx).matching(&guide).within(days(2)).await) }, {
        Ok(signal::<Vote>(cx).matching(&driver).within(days(2)).await)
    },)
    .await?;
    Ok([guide, driver].into_iter().all(|vote| vote.is_some_and(|vote| vote.agrees)))
}
// ANCHOR_END: votes

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let gateway = Gateway::default();
    let engine = Engine::builder(Arc::new(MemoryStore::new()), gateway.clone());
    let engine = engine.saga::<tour>().saga::<agreed>().settings(settings()).start().await?;
    let run = engine.start(tour(vec![1, 2])).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(2));
    assert_eq!(gateway.effects(), ["flight", "night", "night"]);

    gateway.script("flight", &[Act::Refuse]);
    let run = engine.start(tour(vec![1, 2])).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Refused(_)));
    assert_eq!(gateway.effects(), ["flight", "night", "night"]); // the second run left nothing behind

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
