//! Ordinary steps that write to the application's own table. A restore resets what their checks read.

use super::site::{Outcome, Site, find_wire, work};
use crate::Go;
use saga_core::decide::State;
use saga_core::operator::OperatorAction;
use saga_core::{
    CheckResult, Defaults, EngineBuilder, PlainFailure, Saga, SagaType, SentTo, Start, StepCx, UndoCx, child,
    continue_as_new, saga, signal, step,
};

fn insert(cx: &StepCx<Site>) -> Outcome {
    let mut books = cx.env().books();
    if books.is_down {
        return Err(PlainFailure::refused("the car is taken"));
    }
    books.rows.push(cx.key().to_owned());
    Ok(())
}

async fn delete(cx: &UndoCx<Site>) -> Outcome {
    cx.env().books().rows.retain(|key| key != cx.effect_key());
    Ok(())
}

async fn find_row(cx: &StepCx<Site>) -> Outcome<CheckResult<()>> {
    let exists = cx.env().books().rows.iter().any(|key| key == cx.key());
    Ok(if exists { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[step(compensable(undo = delete), not_idempotent, verifiable(check = find_row, settle = "1s"))]
pub async fn hold_car(cx: &StepCx<Site>) -> Outcome {
    insert(cx)
}

#[step(irreversible, not_idempotent, verifiable(check = find_row, settle = "1s"))]
pub async fn record_payout(cx: &StepCx<Site>) -> Outcome {
    insert(cx)
}

#[step(no_undo, not_idempotent, verifiable(check = find_row, settle = "1s"))]
pub async fn note_payout(cx: &StepCx<Site>) -> Outcome {
    insert(cx)
}

#[step(no_undo, retriable, not_idempotent, verifiable(check = find_wire, settle = "1s"))]
pub async fn wire_payout(cx: &StepCx<Site>) -> Outcome {
    cx.env().books().wires.push(cx.key().to_owned());
    Ok(())
}

#[step(compensable(undo = refund), idempotent(key))]
pub async fn take_deposit(cx: &StepCx<Site>) -> Outcome {
    cx.env().books().wires.push(cx.key().to_owned());
    Ok(())
}

async fn refund(cx: &UndoCx<Site>) -> Outcome {
    cx.env().books().wires.retain(|key| key != cx.effect_key());
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn rental(cx: &mut Saga) -> Outcome {
    hold_car(cx).await?;
    take_deposit(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn monthly_rental(cx: &mut Saga, month: u32) -> Outcome {
    if month == 0 {
        return continue_as_new(cx, monthly_rental(1)).await;
    }
    child(cx, rental()).await?;
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn recorded_payout(cx: &mut Saga) -> Outcome {
    signal::<Go>(cx).forever().await;
    record_payout(cx).await?;
    wire_payout(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn noted_payout(cx: &mut Saga) -> Outcome {
    signal::<Go>(cx).forever().await;
    note_payout(cx).await?;
    wire_payout(cx).await?;
    Ok(())
}

fn builder(site: &Site) -> EngineBuilder<Site> {
    site.builder()
        .defaults(Defaults::V1)
        .saga_with_children::<monthly_rental>()
        .saga::<recorded_payout>()
        .saga::<noted_payout>()
}

#[tokio::test(start_paused = true)]
async fn a_rental_whose_car_is_taken_after_a_restore_tells_a_person_of_its_deposit() {
    let site = Site::new();
    work(builder(&site)).await;
    let rent = async || {
        let run = site.client().start(rental()).key("booking-7").await.unwrap();
        work(builder(&site)).await;
        run.status().await.unwrap().state
    };
    site.lose(async { assert_eq!(rent().await, State::Completed) }).await;

    site.books().is_down = true;
    assert_eq!(rent().await, State::Review);
    assert_eq!(site.review_codes().await, ["restored_path"]);
    assert!(site.reviews().await[0].last.message.contains("`take_deposit`"));
}

#[tokio::test(start_paused = true)]
async fn a_rental_in_the_child_of_a_later_turn_tells_a_person_of_its_deposit() {
    let site = Site::new();
    site.client().start(monthly_rental(0)).await.unwrap();
    site.lose(work(builder(&site))).await;
    assert_eq!(site.books().wires.len(), 1);

    site.books().is_down = true;
    work(builder(&site)).await;
    assert_eq!(site.review_codes().await, ["restored_path"]);
    assert!(site.reviews().await[0].last.message.contains("`take_deposit`"));
}

#[tokio::test(start_paused = true)]
async fn a_pivot_that_is_refused_after_a_restore_has_removed_its_row_tells_a_person_of_the_transfer() {
    let site = Site::new();
    let run = site.client().start(recorded_payout()).await.unwrap();
    work(builder(&site)).await;
    let pay = async || {
        run.send(Go).await.unwrap();
        work(builder(&site)).await;
    };
    site.lose(pay()).await;
    assert_eq!(site.books().wires.len(), 1);

    site.books().is_down = true;
    pay().await;
    assert_eq!(site.review_codes().await, ["restored_path"]);
    assert!(site.reviews().await[0].last.message.contains("`wire_payout`"));
}

/// Loses a whole payout, and repeats its signal. The check of the first step then finds no row.
async fn assert_wired_once_after_a_restore<S: SagaType>(payout: Start<S>)
where
    Go: SentTo<S>,
{
    let site = Site::new();
    let run = site.client().start(payout).await.unwrap();
    work(builder(&site)).await;
    site.lose(async {
        run.send(Go).await.unwrap();
        work(builder(&site)).await;
    })
    .await;

    run.send(Go).await.unwrap();
    site.perform(OperatorAction::FinishRecovery { force: true, compared: 0 }).await;
    work(builder(&site)).await;
    assert_eq!(run.status().await.unwrap().state, State::Completed);
    assert_eq!(site.books().wires.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_payout_is_not_wired_again_if_a_restore_removes_the_row_of_an_irreversible_step() {
    assert_wired_once_after_a_restore(recorded_payout()).await;
}

#[tokio::test(start_paused = true)]
async fn a_payout_is_not_wired_again_if_a_restore_removes_the_row_of_a_step_without_an_undo() {
    assert_wired_once_after_a_restore(noted_payout()).await;
}
