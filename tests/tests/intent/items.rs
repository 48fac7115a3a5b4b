//! A provisional effect is checked for each item of a loop or a fan-out, if the item's later step takes its evidence.

use super::steps::{capture, hold};
use crate::fixtures::Act;
use crate::harness::{Failed, Harness, outcome};
use saga_core::journal::Decision;
use saga_core::{RunOutcome, Saga, all, part, saga};

#[part]
async fn sell(cx: &mut Saga) -> Result<bool, Failed> {
    let Ok(held) = hold(cx).await else { return Ok(false) };
    Ok(capture(cx, held).await.is_ok())
}

#[saga(version = 1, owner = "shop", parts(sell))]
pub async fn three_sales(cx: &mut Saga, at_once: bool) -> Result<(), Failed> {
    if at_once {
        all!(cx, _item in 0..3 => { sell(cx).await }).await?;
    } else {
        for _item in 0..3 {
            sell(cx).await?;
        }
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn the_effect_of_a_refused_item_is_reviewed_although_the_others_have_completed() {
    for at_once in [false, true] {
        let harness = Harness::new();
        harness.remote.script("capture", &[Act::Refuse]);
        let engine = harness.worker().saga::<three_sales>().start().await.unwrap();
        let run = engine.start(three_sales(at_once)).await.unwrap();
        harness.settle(&harness.violation(run.id(), "effect_left_over").await, Decision::Compensate).await;
        assert_eq!(outcome!(run), RunOutcome::Completed(()));
        assert_eq!(harness.remote.keys("void"), [format!("{}:undo", harness.remote.keys("hold")[0])]);
    }
}
