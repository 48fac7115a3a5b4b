//! Versions that continue earlier ones.

use saga_tests::prelude::*;
use typed_sagas::{SagaType, part, since};

// ANCHOR: accepted
pub mod v1 {
    use super::*;

    #[saga(version = 1, owner = "me")]
    pub async fn order(cx: &mut Saga, id: u64, _notes: std::vec::Vec<String>, _unused: bool) -> Result<(), Refusal> {
        sleep(cx, days(1)).await;
        reserve(cx, id).await?;
        publish(cx, id).await?;
        Ok(())
    }
}

pub mod v2 {
    use super::*;

    #[saga(version = 2, owner = "me", continues = v1::order)]
    pub async fn order(cx: &mut Saga, _notes: Vec<String>, id: u64) -> Result<(), Refusal> {
        if !since(cx, 2).await {
            sleep(cx, days(1)).await;
        }
        reserve(cx, id).await?;
        if since(cx, 2).await && !*look(cx).await? {
            return Err(Refusal::No);
        }
        publish(cx, id).await?;
        thank(cx).await?;
        Ok(())
    }
}
// ANCHOR_END: accepted

#[part]
async fn finish(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    publish(cx, id).await?;
    thank(cx).await?;
    Ok(())
}

/// Calls may move into a part.
#[saga(version = 3, owner = "me", continues = v2::order, parts(finish))]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    if !since(cx, 2).await {
        sleep(cx, days(1)).await;
    }
    reserve(cx, id).await?;
    if since(cx, 2).await && !*look(cx).await? {
        return Err(Refusal::No);
    }
    finish(cx, id).await
}

pub mod loops_and_branches {
    use super::*;

    pub mod v1 {
        use super::*;

        #[saga(version = 1, owner = "me")]
        pub async fn order(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
            for id in ids {
                reserve(cx, id).await?;
            }
            join!(cx, { reserve(cx, 1).await }, { thank(cx).await }).await?;
            Ok(())
        }
    }

    #[saga(version = 2, owner = "me", continues = v1::order)]
    pub async fn order(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
        for id in ids {
            reserve(cx, id).await?;
            if since(cx, 2).await {
                sleep(cx, seconds(1)).await;
            }
        }
        join!(cx, { reserve(cx, 1).await }, { thank(cx).await }).await?;
        Ok(())
    }
}

#[test]
fn continues_is_transitive() {
    assert_eq!(order::continued().iter().map(|definition| definition.version).collect::<Vec<_>>(), [2, 1]);
    assert!(v1::order::continued().is_empty());
}

/// A loop may move into a part, even if the part exits the loop differently.
pub mod loop_in_a_part {
    use super::*;

    pub mod v1 {
        use super::*;

        #[saga(version = 1, owner = "me")]
        pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
            let mut decision = None;
            for _ in 0..3 {
                thank(cx).await?;
                decision = signal::<Decision>(cx).within(days(1)).await;
                if decision.is_some() {
                    break;
                }
            }
            let Some(Decision::Approve) = decision else { return Err(Refusal::No) };
            publish(cx, 1).await?;
            Ok(())
        }
    }

    #[part]
    async fn approval(cx: &mut Saga) -> Result<(), Refusal> {
        for _ in 0..3 {
            thank(cx).await?;
            if let Some(decision) = signal::<Decision>(cx).within(days(1)).await {
                return if matches!(decision, Decision::Approve) { Ok(()) } else { Err(Refusal::No) };
            }
        }
        Err(Refusal::No)
    }

    #[saga(version = 2, owner = "me", continues = v1::order, parts(approval))]
    pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
        approval(cx).await?;
        publish(cx, 1).await?;
        Ok(())
    }
}
