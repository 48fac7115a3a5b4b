//! Correct programs of release 0.1.2 that are close to a refused one. They still compile, with the same fingerprints.

use saga_tests::prelude::*;
use typed_sagas::{SagaType, continue_as_new, undo, undo_on_error};

struct Pair {
    out: Done<reserve>,
    back: Done<reserve>,
}

#[step(compensable(undo = shorten), idempotent)]
pub async fn extend(_cx: &StepCx<Gateway>, _slot: Done<reserve>) -> Result<(), Refused> {
    Ok(())
}

pub async fn shorten(_cx: &StepCx<Gateway>, _slot: Done<reserve>, _made: Option<&()>) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn retries_of_a_branch(cx: &mut Saga) -> Result<(), Refusal> {
    let (mut slot, _) = join!(cx, { Ok(reserve(cx, 1).await) }, { Ok(thank(cx).await?) }).await?;
    while slot.is_err() {
        sleep(cx, days(1)).await;
        slot = reserve(cx, 2).await;
    }
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn fallback_for_a_branch(cx: &mut Saga) -> Result<(), Refusal> {
    let (mut slot, _) = join!(cx, { Ok(reserve(cx, 1).await) }, { Ok(thank(cx).await?) }).await?;
    if slot.is_err() {
        slot = reserve(cx, 2).await;
    }
    sleep(cx, days(1)).await;
    slot?;
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn results_in_a_variable(cx: &mut Saga) -> Result<(), Refusal> {
    let both = join!(cx, { Ok(reserve(cx, 1).await) }, { Ok(thank(cx).await?) }).await?;
    let (slot, ..) = both;
    slot?;
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn list_changed_after_its_loop(cx: &mut Saga, mut ids: Vec<u64>) -> Result<(), Refusal> {
    let wanted = &mut ids;
    if wanted.is_empty() {
        return Err(Refusal::No);
    }
    tracing::info!(?wanted);
    for id in wanted.iter() {
        reserve(cx, *id).await?;
    }
    Vec::clear(wanted);
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn best_item_handed_on(cx: &mut Saga, day: u64) -> Result<(), Refusal> {
    let mut slots = all!(cx, id in [day, day + 1] => { reserve(cx, id).await }).await?;
    slots.sort_by_key(|slot| **slot);
    let mut slots = slots.into_iter();
    let best = slots.next().ok_or(Refusal::No)?;
    for slot in slots {
        undo(cx, slot).await?;
    }
    hand_over(cx, best).await?;
    sleep(cx, days(1)).await;
    continue_as_new(cx, best_item_handed_on(day + 2)).await
}

#[saga(version = 1, owner = "me")]
pub async fn option_taken(cx: &mut Saga, day: u64) -> Result<(), Refusal> {
    let mut held = reserve(cx, day).await.ok();
    sleep(cx, days(1)).await;
    if let Some(slot) = held.take() {
        undo(cx, slot).await?;
    }
    continue_as_new(cx, option_taken(day + 1)).await
}

#[saga(version = 1, owner = "me")]
pub async fn one_of_two_fields_undone(cx: &mut Saga) -> Result<(), Refusal> {
    let pair = Pair { out: reserve(cx, 1).await?, back: reserve(cx, 2).await? };
    let longer = extend(cx, pair.back).await?;
    undo(cx, longer).await?;
    publish_any(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn field_undone(cx: &mut Saga) -> Result<(), Refusal> {
    let pair = Pair { out: reserve(cx, 1).await?, back: reserve(cx, 2).await? };
    undo(cx, pair.back).await?;
    publish_reserved(cx, pair.out).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn value_macro_in_a_loop(cx: &mut Saga) -> Result<(), Refusal> {
    for id in [1, 2] {
        metrics::counter!("tries").increment(1);
        reserve(cx, id).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn block_reads_a_variable(cx: &mut Saga, mut ids: Vec<u64>) -> Result<(), Refusal> {
    ids.sort_unstable();
    let _ = undo_on_error!(cx, { reserve(cx, ids.iter().sum()).await }).await;
    Ok(())
}

async fn undo_any<S: typed_sagas::Step>(cx: &mut Saga, done: Done<S>) -> bool {
    undo(cx, done).await.is_ok()
}

mod own_names {
    use saga_tests::prelude::*;

    async fn publish(cx: &mut Saga) -> Result<Done<publish>, Refusal> {
        Ok(saga_tests::prelude::publish(cx, 1).await?)
    }

    #[step(no_undo, idempotent)]
    pub async fn undo(_cx: &StepCx<Gateway>, _edit: &str) -> Result<(), Refused> {
        Ok(())
    }

    #[saga(version = 1, owner = "me")]
    pub async fn order(cx: &mut Saga, edit: String) -> Result<(), Refusal> {
        undo(cx, &edit).await?;
        publish(cx).await?;
        Ok(())
    }
}

#[test]
fn the_fingerprints_are_unchanged() {
    for (definition, fingerprint) in [
        (retries_of_a_branch::DEFINITION, "7076074b8ecf9123"),
        (fallback_for_a_branch::DEFINITION, "5807c135692e3021"),
        (results_in_a_variable::DEFINITION, "cdc84fc9076b792c"),
        (list_changed_after_its_loop::DEFINITION, "56a40465400114ec"),
        (best_item_handed_on::DEFINITION, "34044043a9122a78"),
        (option_taken::DEFINITION, "31da3a62027f691b"),
        (one_of_two_fields_undone::DEFINITION, "99a97b10e71e0f76"),
        (field_undone::DEFINITION, "cffd9039337fd2a5"),
        (value_macro_in_a_loop::DEFINITION, "c0c72e2b05a5a51d"),
        (block_reads_a_variable::DEFINITION, "b7780b530dfc7203"),
    ] {
        assert_eq!(definition.fingerprint().to_string(), fingerprint, "{}", definition.name);
    }
}
