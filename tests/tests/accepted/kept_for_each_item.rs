//! Correct bodies with `keeps(a if b)` that repeat `a`, `b` or both.

use saga_tests::prelude::*;
use typed_sagas::{StepOutput, UndoCx, part, undo, undo_on_error};

#[step(compensable(undo = unpack), idempotent)]
pub async fn pack(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

pub async fn unpack(_cx: &UndoCx<Gateway>, _made: StepOutput<'_, ()>) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "me", keeps(reserve if pack))]
pub async fn one_for_all_items(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    for id in ids {
        reserve(cx, id).await?;
    }
    let mut is_packed = false;
    while !is_packed {
        is_packed = pack(cx).await.is_ok();
    }
    Ok(())
}

#[saga(version = 1, owner = "me", keeps(reserve if pack))]
pub async fn any_number_for_one_effect(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    reserve(cx, 1).await?;
    all!(cx, _id in ids => { Ok(pack(cx).await.is_ok()) }).await?;
    Ok(())
}

#[saga(version = 1, owner = "me", keeps(reserve if pack))]
pub async fn one_for_each_batch(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    for id in ids {
        reserve(cx, id).await?;
        if id % 10 == 0 {
            pack(cx).await?;
        }
    }
    Ok(())
}

#[saga(version = 1, owner = "me", keeps(reserve if pack))]
pub async fn until_one_completes(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    for id in ids {
        reserve(cx, id).await?;
        if pack(cx).await.is_ok() {
            break;
        }
    }
    Ok(())
}

#[saga(version = 1, owner = "me", keeps(reserve if pack))]
pub async fn refusal_fails_the_run(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    all!(cx, id in ids => { reserve(cx, id).await?; Ok(*pack(cx).await?) }).await?;
    Ok(())
}

#[saga(version = 1, owner = "me", keeps(reserve if pack))]
pub async fn refusal_fails_the_run_later(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    let mut is_complete = true;
    for id in ids {
        reserve(cx, id).await?;
        is_complete &= pack(cx).await.is_ok();
    }
    if !is_complete {
        return Err(Refusal::No);
    }
    Ok(())
}

#[saga(version = 1, owner = "me", keeps(reserve if pack))]
pub async fn refusal_is_undone(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    for id in ids {
        let reserved = reserve(cx, id).await?;
        if pack(cx).await.is_err() {
            undo(cx, reserved).await?;
        }
    }
    Ok(())
}

#[saga(version = 1, owner = "me", keeps(reserve if pack))]
pub async fn refusal_fails_a_block(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    for id in ids {
        undo_on_error!(cx, {
            reserve(cx, id).await?;
            Ok(*pack(cx).await?)
        })
        .await
        .ok();
    }
    Ok(())
}

#[saga(version = 1, owner = "me", keeps(reserve if pack))]
pub async fn refusal_is_retried(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    for id in ids {
        reserve(cx, id).await?;
        let mut is_packed = false;
        while !is_packed {
            is_packed = pack(cx).await.is_ok();
        }
    }
    Ok(())
}

#[saga(version = 1, owner = "me", keeps(reserve if announce))]
pub async fn never_refused(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    for id in ids {
        if reserve(cx, id).await.is_ok() {
            announce(cx).await?;
        }
    }
    Ok(())
}

#[saga(version = 1, owner = "me", keeps(reserve if publish | announce))]
pub async fn refusal_has_a_fallback(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    for id in ids {
        if reserve(cx, id).await.is_ok() && publish(cx, id).await.is_err() {
            announce(cx).await?;
        }
    }
    Ok(())
}

#[saga(version = 1, owner = "me", keeps(reserve if pack))]
pub async fn second_call_is_optional(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    for id in ids {
        reserve(cx, id).await?;
        pack(cx).await?;
        pack(cx).await.ok();
    }
    Ok(())
}

#[saga(version = 1, owner = "me", keeps(reserve if pack))]
pub async fn other_branch_completes(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    for id in ids {
        reserve(cx, id).await?;
        join!(cx, { Ok(*pack(cx).await?) }, { Ok(pack(cx).await.is_ok()) }).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "me", keeps(reserve if pack), allow(effect_left_behind))]
pub async fn one_is_enough(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    for id in ids {
        reserve(cx, id).await?;
        pack(cx).await.ok();
    }
    Ok(())
}

#[step(compensable(undo = unwrap), idempotent)]
pub async fn wrap(_cx: &StepCx<Gateway>, _reserved: Done<reserve>) -> Result<(), Refused> {
    Ok(())
}

pub async fn unwrap(_cx: &UndoCx<Gateway>, _reserved: Done<reserve>, _made: StepOutput<'_, ()>) -> Result<(), Refused> {
    Ok(())
}

#[part]
async fn reserve_and_wrap(cx: &mut Saga, id: u64) -> Result<Done<wrap>, Refusal> {
    let reserved = reserve(cx, id).await?;
    Ok(wrap(cx, reserved).await?)
}

#[saga(version = 1, owner = "me", parts(reserve_and_wrap), keeps(reserve if pack))]
pub async fn consumer_is_undone(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    all!(cx, id in ids => {
        let wrapped = reserve_and_wrap(cx, id).await?;
        if pack(cx).await.is_err() {
            undo(cx, wrapped).await?;
        }
        Ok(())
    })
    .await?;
    Ok(())
}
