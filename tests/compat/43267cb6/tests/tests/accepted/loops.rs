//! Loops of every kind, with labels, before the pivot.

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    let mut found;
    'search: loop {
        for id in &ids {
            if *id == 0 {
                continue;
            }
            if *look(cx).await? {
                found = *id;
                break 'search;
            }
        }
        while !*look(cx).await? {
            sleep(cx, seconds(1)).await;
        }
        if ids.is_empty() {
            return Err(Refusal::No);
        }
    }
    publish(cx, found).await?;
    while let Ok(more) = announce(cx).await {
        drop(more);
        if found > 3 {
            break;
        }
        found += 1;
    }
    Ok(())
}

enum Stage {
    New,
    Reserved(Done<reserve>),
}

/// The loop ends directly after the pivot, so the earlier stages can still fail and be undone.
#[saga(version = 1, owner = "me")]
pub async fn state_machine(cx: &mut Saga) -> Result<(), Refusal> {
    let mut stage = Stage::New;
    loop {
        stage = match stage {
            Stage::New => Stage::Reserved(reserve(cx, 1).await?),
            Stage::Reserved(slot) if *slot == 0 => return Err(Refusal::No),
            Stage::Reserved(slot) => {
                publish_reserved(cx, slot).await?;
                return Ok(());
            }
        };
    }
}

/// Only a success leaves the loop, so no flag is needed to meet the requirement.
#[saga(version = 1, owner = "me")]
pub async fn retries_a_required_step(cx: &mut Saga) -> Result<(), Refusal> {
    let mut attempts = 0;
    loop {
        attempts += 1;
        match reserve(cx, 1).await {
            Ok(_) => break,
            Err(error) if attempts == 3 => return Err(error.into()),
            Err(_) => sleep(cx, days(1)).await,
        }
    }
    publish_any(cx).await?;
    Ok(())
}
