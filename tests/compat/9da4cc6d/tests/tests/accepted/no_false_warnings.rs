//! Correct programs that resemble a mistake.

use saga_tests::prelude::*;
use typed_sagas::{again, first, undo};

#[derive(Serialize, Deserialize, Signal)]
pub enum Feedback {
    Rated,
    Commented,
}

/// None of the signal's variants is a rejection, so the saga may continue after any of them.
#[saga(version = 1, owner = "me")]
pub async fn reminder_after_a_timeout(cx: &mut Saga) -> Result<(), Refusal> {
    match signal::<Feedback>(cx).within(days(1)).await {
        Some(Feedback::Commented) => {
            thank(cx).await?;
        }
        Some(Feedback::Rated) => {}
        None => {
            thank(cx).await?;
        }
    }
    reserve(cx, 1).await?;
    Ok(())
}

#[step(irreversible, idempotent, retriable)]
pub async fn check_in(_cx: &StepCx<Gateway>, _slot: Done<reserve>) -> Result<(), Refused> {
    Ok(())
}

/// A `retriable` step is never refused, so it always consumes the evidence.
#[saga(version = 1, owner = "me")]
pub async fn retriable_step_consumes(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    publish(cx, 1).await?;
    let _ = check_in(cx, slot).await;
    Ok(())
}

/// A `retriable` step is never refused, so the loop cannot end without a successful call.
#[saga(version = 1, owner = "me")]
pub async fn retriable_step_in_a_loop(cx: &mut Saga) -> Result<(), Refusal> {
    for _ in 0..3 {
        if thank(cx).await.is_ok() {
            break;
        }
    }
    publish(cx, 1).await?;
    Ok(())
}

/// The `else` block runs only if nothing was reserved.
#[saga(version = 1, owner = "me")]
pub async fn let_else_on_a_call(cx: &mut Saga) -> Result<bool, Refusal> {
    let Ok(slot) = reserve(cx, 1).await else { return Ok(false) };
    publish_reserved(cx, slot).await?;
    Ok(true)
}

#[saga(version = 1, owner = "me")]
pub async fn let_else_on_a_result(cx: &mut Saga) -> Result<bool, Refusal> {
    let reserved = reserve(cx, 1).await;
    let Ok(slot) = reserved else { return Ok(false) };
    publish_reserved(cx, slot).await?;
    Ok(true)
}

#[saga(version = 1, owner = "me")]
pub async fn let_else_on_an_option(cx: &mut Saga, ids: Vec<u64>) -> Result<bool, Refusal> {
    let mut held = None;
    for id in ids {
        if let Ok(slot) = reserve(cx, id).await {
            held = Some(slot);
            break;
        }
    }
    let Some(slot) = held else { return Ok(false) };
    publish_reserved(cx, slot).await?;
    Ok(true)
}

#[saga(version = 1, owner = "me")]
pub async fn let_else_on_a_taken_option(cx: &mut Saga) -> Result<bool, Refusal> {
    let mut held = reserve(cx, 1).await.ok();
    let Some(slot) = held.take() else { return Ok(false) };
    undo(cx, slot).await?;
    Ok(true)
}

#[saga(version = 1, owner = "me")]
pub async fn let_else_on_an_empty_list(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    let mut slots = all!(cx, id in ids => { Ok(reserve(cx, id).await?) }).await?;
    let Some(last) = slots.pop() else { return Ok(()) };
    for slot in slots {
        undo(cx, slot).await?;
    }
    publish_reserved(cx, last).await?;
    Ok(())
}

/// Each turn has a different input and the saga can complete, so no wait is needed between turns.
#[saga(version = 1, owner = "me")]
pub async fn pages(cx: &mut Saga, page: u64) -> Result<u64, Refusal> {
    if *look(cx).await? { again(cx, pages(page + 1)).await } else { Ok(page) }
}

/// Both branches return `()`, so there is no value to drop.
#[saga(version = 1, owner = "me")]
pub async fn race_without_a_value(cx: &mut Saga) -> Result<(), Refusal> {
    first!(
        cx,
        {
            let _ = signal::<Feedback>(cx).forever().await;
            Ok(())
        },
        { Ok(sleep(cx, days(1)).await) }
    )
    .await?;
    Ok(())
}

/// The saga returns `Ok` when the loop runs out of items, so the calls are instalments, not retries.
#[saga(version = 1, owner = "me")]
pub async fn instalments(cx: &mut Saga) -> Result<(), Refusal> {
    for _ in 0..3 {
        reserve(cx, 1).await?;
        if signal::<Feedback>(cx).within(days(30)).await.is_some() {
            return Ok(());
        }
    }
    Ok(())
}

/// The condition shows that the assignment overwrites no evidence.
#[saga(version = 1, owner = "me")]
pub async fn keeps_the_first_match(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    let mut winner = None;
    for id in ids {
        let slot = reserve(cx, id).await?;
        if winner.is_none() && *slot > 1 {
            winner = Some(slot);
        } else {
            undo(cx, slot).await?;
        }
    }
    publish_reserved(cx, winner.ok_or(Refusal::No)?).await?;
    Ok(())
}

/// `collect` drops evidence only if a step failed. The saga then returns an error, which undoes those effects.
#[saga(version = 1, owner = "me")]
pub async fn collects_and_fails(cx: &mut Saga) -> Result<usize, Refusal> {
    let results = all!(cx, id in [1, 2] => { Ok::<_, Refusal>(reserve(cx, id).await) }).await?;
    match results.into_iter().collect::<Result<Vec<_>, _>>() {
        Ok(slots) => Ok(slots.len()),
        Err(_) => Err(Refusal::No),
    }
}

/// The next turn gets `is_published = true` and skips `publish`, so the retry does not publish twice.
#[saga(version = 1, owner = "me")]
pub async fn retries_only_the_rest(cx: &mut Saga, is_published: bool) -> Result<(), Refusal> {
    if !is_published {
        publish(cx, 1).await?;
    }
    if look(cx).await.is_err() {
        sleep(cx, days(1)).await;
        return again(cx, retries_only_the_rest(true)).await;
    }
    Ok(())
}

/// `undo` consumes `slot` before each assignment, so no evidence from an earlier iteration is overwritten.
#[saga(version = 1, owner = "me")]
pub async fn undone_and_made_again(cx: &mut Saga) -> Result<u64, Refusal> {
    let mut slot = reserve(cx, 1).await?;
    while signal::<Feedback>(cx).within(days(1)).await.is_some() {
        undo(cx, slot).await?;
        slot = reserve(cx, 2).await?;
    }
    Ok(*slot)
}
