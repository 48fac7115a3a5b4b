//! An `undo` does not break a requirement that another effect meets.

use super::steps::{charge, hold};
use super::unseen::deliver;
use crate::fixtures::{FakeRemote, RemoteError};
use crate::harness::{Failed, Harness, outcome};
use saga_core::{RunOutcome, Saga, StepCx, saga, step, undo};

#[step(irreversible, idempotent(key), requires(hold | charge))]
pub async fn hand_out(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("hand_out", cx.key(), 1).await
}

#[saga(version = 1, owner = "shop", keeps(hold))]
pub async fn another_method(cx: &mut Saga, switches: bool) -> Result<u64, Failed> {
    let held = hold(cx).await?;
    if switches {
        charge(cx, 1).await?;
        undo(cx, held).await?;
    }
    Ok(*hand_out(cx).await?)
}

#[saga(version = 1, owner = "shop", keeps(hold))]
pub async fn another_hold(cx: &mut Saga, switches: bool) -> Result<u64, Failed> {
    let held = hold(cx).await?;
    if switches {
        hold(cx).await?;
        saga_core::sleep(cx, saga_core::time::seconds(1)).await;
        undo(cx, held).await?;
    }
    Ok(*deliver(cx).await?)
}

#[tokio::test(start_paused = true)]
async fn a_body_can_make_the_new_effect_before_it_undoes_the_old_one() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<another_method>().saga::<another_hold>().start().await.unwrap();
    assert_eq!(outcome!(engine.start(another_method(true)).await.unwrap()), RunOutcome::Completed(7));
    assert_eq!(outcome!(engine.start(another_hold(true)).await.unwrap()), RunOutcome::Completed(7));
    assert_eq!(harness.remote.sent(), ["hold", "charge", "void", "hand_out", "hold", "hold", "void", "deliver"]);
}
