//! Branches side by side: nested, with a loop and an early return in one, evidence moved into one, and what a branch completed.

use saga_tests::prelude::*;
use typed_sagas::SagaType;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, ids: Vec<u64>) -> Result<u64, Refusal> {
    let slot = reserve(cx, 1).await?;
    let (_, ready, sum) = join!(
        cx,
        {
            hand_over(cx, slot).await?;
            Ok(())
        },
        {
            if ids.is_empty() {
                return Err(Refusal::No);
            }
            for id in &ids {
                reserve(cx, *id).await?;
            }
            Ok(*look(cx).await?)
        },
        {
            let all = all!(cx, id in &ids, at most 2 => {
                let (one, two) = join!(cx, { Ok(*reserve(cx, *id).await?) }, { Ok(1) }).await?;
                Ok(one + two)
            })
            .await?;
            Ok(all.iter().sum::<u64>())
        },
    )
    .await?;
    if ready {
        publish(cx, sum).await?;
    }
    match join!(cx, { announce(cx).await.map_err(Refusal::from) }, { Ok(()) }).await {
        Ok(_) => Ok(sum),
        Err(_) => Ok(0),
    }
}

#[test]
fn branches_are_known_as_such() {
    assert!(order::DEFINITION.to_string().contains("side by side"));
}

/// A branch that is one step needs no `Ok` around it, also where the saga has an error of its own.
#[deny(deprecated)]
#[saga(version = 1, owner = "me")]
pub async fn bare(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    let (slot, _) = join!(cx, { reserve(cx, 1).await }, { look(cx).await }).await?;
    let slots = all!(cx, id in ids, at most 2 => { reserve(cx, id).await }).await?;
    for slot in slots {
        hand_over(cx, slot).await?;
    }
    publish_reserved(cx, slot).await?;
    Ok(())
}
