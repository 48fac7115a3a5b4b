//! Correct bodies whose graphs have a path that leaves a provisional effect. No run can take that path.

use crate::harness::{Failed, Harness, outcome, ship};
use crate::intent::steps::{capture, charge, hold};
use saga_core::{Done, RunOutcome, Saga, part, saga, undo};

#[saga(version = 1, owner = "shop")]
pub async fn optional_hold(cx: &mut Saga, is_free: bool) -> Result<(), Failed> {
    let held = if is_free { None } else { Some(hold(cx).await?) };
    if let Some(held) = held {
        capture(cx, held).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn settled_in_one_of_two_places(cx: &mut Saga, is_wanted: bool) -> Result<(), Failed> {
    let mut held = Some(hold(cx).await?);
    if let Some(unwanted) = held.take_if(|_| !is_wanted) {
        undo(cx, unwanted).await?;
    }
    if let Some(held) = held {
        capture(cx, held).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "shop", keeps(charge if ship))]
pub async fn bounded_retry(cx: &mut Saga, invoice: u32) -> Result<(), Failed> {
    charge(cx, invoice).await?;
    for attempt in 1..=3 {
        match ship(cx).await {
            Ok(_) => break,
            Err(error) if attempt == 3 => return Err(error),
            Err(_) => {}
        }
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn they_complete_without_a_review() {
    let worker = Harness::new().worker().saga::<optional_hold>().saga::<settled_in_one_of_two_places>();
    let engine = worker.saga::<bounded_retry>().start().await.unwrap();
    for flag in [false, true] {
        assert_eq!(outcome!(engine.start(optional_hold(flag)).await.unwrap()), RunOutcome::Completed(()));
        assert_eq!(
            outcome!(engine.start(settled_in_one_of_two_places(flag)).await.unwrap()),
            RunOutcome::Completed(())
        );
        assert_eq!(outcome!(engine.start(bounded_retry(flag.into())).await.unwrap()), RunOutcome::Completed(()));
    }
}

#[part]
async fn take_deposit(cx: &mut Saga, is_needed: bool) -> Result<Option<Done<hold>>, Failed> {
    Ok(if is_needed { Some(hold(cx).await?) } else { None })
}

#[part]
async fn settle_deposit(cx: &mut Saga, held: Option<Done<hold>>) -> Result<(), Failed> {
    if let Some(held) = held {
        capture(cx, held).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "shop", parts(take_deposit))]
pub async fn never_a_deposit(cx: &mut Saga) -> Result<bool, Failed> {
    Ok(take_deposit(cx, false).await?.is_some())
}

#[saga(version = 1, owner = "shop", parts(settle_deposit))]
pub async fn always_a_deposit(cx: &mut Saga) -> Result<(), Failed> {
    let held = hold(cx).await?;
    settle_deposit(cx, Some(held)).await
}
