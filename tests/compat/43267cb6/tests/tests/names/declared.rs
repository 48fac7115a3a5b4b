//! `name = ".."` separates the journal's names from those in Rust.

use crate::fixtures::{FakeRemote, RemoteError};
use crate::harness::{Failed, Go, Harness, let_workers_run, outcome, ship, to_refusal};
use saga_core::time::{days, hours, seconds};
use saga_core::{KeyForm, PlainFailure, RunOutcome, Saga, StepCx, child, continue_as_new, saga, signal, sleep, step};

macro_rules! library {
    ($library:ident, $step:literal, $saga:literal) => {
        pub mod $library {
            use super::{Failed, FakeRemote, RemoteError};
            use crate::intent::steps::void;
            use saga_core::{Done, Saga, StepCx, part, saga, step, undo};

            #[step(compensable(undo = void), idempotent(key), provisional, name = $step)]
            pub async fn reserve(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
                cx.env().act($step, cx.key(), 1).await
            }

            #[part]
            pub async fn secure(cx: &mut Saga) -> Result<Done<reserve>, Failed> {
                reserve(cx).await
            }

            #[part]
            pub async fn release(cx: &mut Saga, held: Vec<Done<reserve>>) -> Result<(), Failed> {
                for held in held {
                    undo(cx, held).await?;
                }
                Ok(())
            }

            #[saga(version = 1, owner = "shop", name = $saga, keeps(reserve))]
            pub async fn allocation(cx: &mut Saga) -> Result<u64, Failed> {
                Ok(*reserve(cx).await?)
            }
        }
    };
}
library!(stock, "stock.reserve", "stock.allocation");
library!(funds, "funds.reserve", "funds.allocation");

#[saga(version = 1, owner = "shop", parts(stock::secure, funds::secure), keeps(stock::reserve, funds::reserve if ship))]
pub async fn order(cx: &mut Saga, ships: bool) -> Result<(), Failed> {
    let _ = stock::secure(cx).await?;
    let _ = funds::secure(cx).await;
    if ships {
        ship(cx).await?;
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn two_libraries_can_each_have_a_reserve() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    assert_eq!(outcome!(engine.start(order(true)).await.unwrap()), RunOutcome::Completed(()));
    assert_eq!(harness.remote.sent(), ["stock.reserve", "funds.reserve", "ship"]);
    let review = harness.violation(engine.start(order(false)).await.unwrap().id(), "effect_left_over").await;
    assert_eq!(review.step.as_deref(), Some("funds.reserve"));
}

#[saga(version = 1, owner = "shop", keeps(stock::allocation, funds::allocation))]
pub async fn allocations(cx: &mut Saga) -> Result<u64, PlainFailure> {
    child(cx, stock::allocation()).await.map_err(to_refusal)?;
    child(cx, funds::allocation()).await.map_err(to_refusal)
}

#[tokio::test(start_paused = true)]
async fn two_libraries_can_each_have_a_saga_of_one_rust_name() {
    let harness = Harness::new();
    let worker = harness.worker().saga::<stock::allocation>().saga::<funds::allocation>();
    let engine = worker.saga::<allocations>().start().await.unwrap();
    assert_eq!(outcome!(engine.start(allocations()).await.unwrap()), RunOutcome::Completed(7));
    assert_eq!(harness.remote.sent(), ["stock.reserve", "funds.reserve"]);
}

#[saga(version = 1, owner = "shop", name = "shop.daily", parts(stock::release))]
pub async fn daily(cx: &mut Saga) -> Result<(), Failed> {
    let mut held = Vec::new();
    for _ in 0..1 {
        held.push(stock::reserve(cx).await?);
    }
    stock::release(cx, held).await?;
    sleep(cx, days(1)).await;
    continue_as_new(cx, daily()).await
}

#[tokio::test(start_paused = true)]
async fn a_named_saga_takes_turns() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<daily>().start().await.unwrap();
    engine.start(daily()).await.unwrap();
    tokio::time::sleep(hours(25)).await;
    assert_eq!(harness.remote.sent(), ["stock.reserve", "void"].repeat(2));
}

#[saga(version = 1, owner = "shop")]
pub async fn delivery(cx: &mut Saga) -> Result<(), Failed> {
    ship(cx).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[step(irreversible, idempotent(key), name = "ship")]
pub async fn dispatch(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("dispatch", cx.key(), 1).await
}

#[saga(version = 1, owner = "shop", name = "delivery")]
pub async fn fulfilment(cx: &mut Saga) -> Result<(), Failed> {
    dispatch(cx).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn functions_can_be_renamed_under_an_open_run() {
    let harness = Harness::new();
    let old = harness.worker().saga::<delivery>().start().await.unwrap();
    let run = old.start(delivery()).await.unwrap().id();
    let_workers_run().await;
    let new = harness.worker().saga::<fulfilment>().start().await.unwrap();
    old.stop(seconds(1)).await;
    let run = new.run::<fulfilment>(run).await.unwrap();
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.sent(), ["ship"]);
}

#[tokio::test(start_paused = true)]
async fn a_key_is_recognised_with_its_whole_name_or_the_first_part() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<stock::allocation>().start().await.unwrap();
    let run = engine.start(stock::allocation()).await.unwrap().id();
    let_workers_run().await;
    assert_eq!(KeyForm::of(&format!("{run}:0:stock.reserve")), Some(KeyForm::Long));
    for (name, is_found) in [("stock.reserve", true), ("STOCK", true), ("sto", false), ("funds.reserve", false)] {
        assert_eq!(harness.anna().effect(&format!("{run}:0:{name}")).await.unwrap().is_some(), is_found, "{name}");
    }
}

#[saga(version = 1, owner = "shop", keeps(stock::reserve))]
pub async fn allocation(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(*stock::reserve(cx).await?)
}

/// Compiles although only one of the two children declares a name.
#[saga(version = 1, owner = "shop", keeps(allocation, funds::allocation))]
pub async fn mixed_allocations(cx: &mut Saga) -> Result<u64, PlainFailure> {
    child(cx, allocation()).await.map_err(to_refusal)?;
    child(cx, funds::allocation()).await.map_err(to_refusal)
}
