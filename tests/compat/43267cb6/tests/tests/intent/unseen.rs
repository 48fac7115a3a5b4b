//! The engine stops the mistakes that the compiler cannot tell from a correct program.

use super::steps::hold;
use crate::fixtures::{FakeRemote, RemoteError};
use crate::harness::{Failed, Harness};
use saga_core::{Saga, StepCx, saga, step};

#[step(irreversible, idempotent(key), requires(hold))]
pub async fn deliver(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("deliver", cx.key(), 1).await
}

#[saga(version = 1, owner = "shop", keeps(hold))]
pub async fn emptied_list(cx: &mut Saga, mut items: Vec<u32>) -> Result<u64, Failed> {
    let wanted = &mut items;
    if wanted.is_empty() {
        return Ok(0);
    }
    Vec::clear(wanted);
    for _ in wanted.iter() {
        hold(cx).await?;
    }
    Ok(*deliver(cx).await?)
}

mod wrapped {
    use super::{Failed, Saga, deliver, saga};
    use crate::intent::steps::*;

    async fn hold(cx: &mut Saga, cents: u32) -> Result<(), Failed> {
        if cents > 0 {
            super::hold(cx).await?;
        }
        Ok(())
    }

    #[saga(version = 1, owner = "shop", keeps(hold), allow(shadowed_step))]
    pub(super) async fn skipped_step(cx: &mut Saga) -> Result<u64, Failed> {
        hold(cx, 0).await?;
        Ok(*deliver(cx).await?)
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_is_not_sent_if_a_helper_made_the_body_skip_its_requirement() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<emptied_list>().saga::<wrapped::skipped_step>().start().await.unwrap();
    harness.violation(engine.start(emptied_list(vec![1])).await.unwrap().id(), "requirement_unmet").await;
    harness.violation(engine.start(wrapped::skipped_step()).await.unwrap().id(), "requirement_unmet").await;
    assert!(harness.remote.sent().is_empty());
}
