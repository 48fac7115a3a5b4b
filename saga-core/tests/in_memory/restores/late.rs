//! Runs that have advanced between a restore and the start of its recovery.

use super::runs::stay;
use super::site::{Outcome, Site, book, is_cheap, wire, work};
use crate::Go;
use saga_core::contract::Retry;
use saga_core::journal::Decision;
use saga_core::operator::OperatorAction;
use saga_core::store::KeyPolicy;
use saga_core::time::{days, minutes};
use saga_core::{
    PlainFailure, Saga, StepCx, UndoCx, child, continue_as_new, saga, signal, sleep, start_detached, step,
};

#[saga(version = 1, owner = "finance")]
pub async fn delayed(cx: &mut Saga) -> Outcome {
    sleep(cx, minutes(15)).await;
    wire(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_repeated_sleep_keeps_its_run_and_the_recovery_open() {
    let site = Site::new();
    let work = || work(site.builder().saga::<delayed>());
    site.client().start(delayed()).await.unwrap();
    let lost = async {
        work().await;
        work().await;
    };
    site.lose_unnoticed(lost, async {
        work().await;
        assert_eq!(site.books().wires.len(), 1);
    })
    .await;
    let early = site.finish().await;
    work().await;
    assert_eq!(site.books().wires.len(), 1);
    assert!(!early.is_accepted() && site.finish().await.is_accepted());
}

#[saga(version = 1, owner = "finance")]
pub async fn offer(cx: &mut Saga) -> Outcome {
    if signal::<Go>(cx).within(minutes(15)).await.is_some() {
        wire(cx).await?;
    } else {
        sleep(cx, minutes(15)).await;
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_timeout_that_hides_a_lost_signal_is_reviewed() {
    let site = Site::new();
    let work = || work(site.builder().saga::<offer>());
    let run = site.client().start(offer()).await.unwrap();
    work().await;
    let lost = async {
        run.send(Go).await.unwrap();
        work().await;
    };
    site.lose_unnoticed(lost, work()).await;
    work().await;
    assert_eq!(site.review_codes().await, ["restored_path"]);
}

#[tokio::test(start_paused = true)]
async fn a_repeated_step_is_confirmed_after_the_finish() {
    let site = Site::new();
    let work = || work(site.builder().saga::<stay>());
    let run = site.client().start(stay()).await.unwrap();
    let lost = async {
        work().await;
        // The lost execution has undone the booking, as it would after a timeout of the step.
        site.books().is_voided = true;
    };
    site.lose_unnoticed(lost, work()).await;
    work().await;
    assert!(site.finish().await.is_accepted());
    tokio::time::sleep(minutes(20)).await;
    run.send(Go).await.unwrap();
    work().await;
    assert_eq!(site.review_codes().await, ["restored_missing"]);
}

/// Loses `work` while the price is low, repeats it while the price is high, and starts the recovery.
pub async fn lose_a_low_price(site: &Site, work: impl AsyncFn()) {
    site.books().is_cheap = true;
    site.lose_unnoticed(work(), async {
        site.books().is_cheap = false;
        work().await;
    })
    .await;
}

#[saga(version = 1, owner = "finance")]
pub async fn pay_after(cx: &mut Saga, delay: u32) -> Outcome {
    sleep(cx, minutes(delay)).await;
    wire(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "finance", allow(busy_loop))]
pub async fn delegate(cx: &mut Saga, way: u32) -> Outcome {
    if way > 2 {
        sleep(cx, minutes(way)).await;
        wire(cx).await?;
        return Ok(());
    }
    signal::<Go>(cx).forever().await;
    let delay = if *is_cheap(cx).await? { 3 } else { 600 };
    match way {
        0 => {
            child(cx, pay_after(delay)).await?;
        }
        1 => {
            start_detached(cx, pay_after(delay)).await;
        }
        _ => return continue_as_new(cx, delegate(delay)).await,
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn the_inputs_of_a_child_or_a_detached_run_or_a_turn_are_reviewed() {
    for way in 0..3 {
        let site = Site::new();
        let work = async || work(site.builder().saga_with_children::<delegate>()).await;
        let first = site.client().start(delegate(way)).await.unwrap();
        first.send(Go).await.unwrap();
        lose_a_low_price(&site, work).await;
        work().await;
        assert_eq!(site.books().wires.len(), 1);
        let review = site.reviews().await.into_iter().find(|review| review.run != first.id());
        assert_eq!(review.and_then(|review| review.last.code).as_deref(), Some("restored_path"));
    }
}

#[saga(version = 1, owner = "finance")]
pub async fn bargain(cx: &mut Saga) -> Outcome {
    if *is_cheap(cx).await? {
        wire(cx).await?;
    } else {
        book(cx).await?;
        signal::<Go>(cx).forever().await;
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_run_that_waits_forever_on_another_path_is_woken_before_the_finish() {
    let site = Site::new();
    let work = async || work(site.builder().saga::<bargain>()).await;
    site.client().start(bargain()).await.unwrap();
    lose_a_low_price(&site, work).await;
    assert!(!site.finish().await.is_accepted());
    work().await;
    assert_eq!(site.review_codes().await, ["restored_path"]);
}

#[tokio::test(start_paused = true)]
async fn an_earlier_start_of_the_period_distrusts_what_a_later_one_trusted() {
    let site = Site::new();
    let work = async || work(site.builder().saga::<bargain>()).await;
    let run = site.client().start(bargain()).await.unwrap();
    site.books().is_cheap = true;
    site.lose_unnoticed(work(), async {
        site.books().is_cheap = false;
        work().await;
        site.lose(async {}).await;
        site.perform(OperatorAction::PauseRun { run: run.id() }).await;
        site.perform(OperatorAction::ResumeRun { run: run.id() }).await;
        work().await;
        assert_eq!(site.reviews().await.len(), 0);
    })
    .await;
    work().await;
    assert_eq!(site.review_codes().await, ["restored_path"]);
}

#[step(read_only, idempotent)]
pub async fn require_low_price(cx: &StepCx<Site>) -> Outcome {
    if cx.env().books().is_cheap { Ok(()) } else { Err(PlainFailure::refused("too expensive")) }
}

#[saga(version = 1, owner = "finance")]
pub async fn pay_if_cheap(cx: &mut Saga) -> Outcome {
    sleep(cx, minutes(15)).await;
    if require_low_price(cx).await.is_ok() {
        wire(cx).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn buyer(cx: &mut Saga) -> Outcome {
    child(cx, pay_if_cheap()).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_parent_asks_about_the_path_of_a_child_that_has_reported() {
    for reads_the_report in [true, false] {
        let site = Site::new();
        let both = || site.builder().saga_with_children::<buyer>();
        site.client().start(buyer()).await.unwrap();
        work(both()).await;
        let workers = || if reads_the_report { both() } else { site.builder().saga::<pay_if_cheap>() };
        lose_a_low_price(&site, async || work(workers()).await).await;
        work(both()).await;
        assert_eq!(site.books().wires.len(), 1);
        assert_eq!(site.review_codes().await, ["restored_path"]);
    }
}

#[saga(version = 1, owner = "travel")]
pub async fn booking(cx: &mut Saga) -> Outcome {
    book(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "travel")]
pub async fn journey(cx: &mut Saga) -> Outcome {
    child(cx, booking()).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_held_child_that_is_recalled_after_the_finish_needs_no_review() {
    let site = Site::new();
    let work = || work(site.builder().saga_with_children::<journey>());
    let run = site.client().start(journey()).await.unwrap().id();
    work().await;
    site.lose(tokio::time::sleep(minutes(1))).await;
    assert!(site.finish().await.is_accepted());
    tokio::time::sleep(days(1)).await;
    assert!(site.operator("anna").cancel(run, "not needed").await.unwrap().is_accepted());
    work().await;
    assert!(site.books().is_voided && site.reviews().await.is_empty());
}

#[step(compensable(undo = refund, retry = Retry::PATIENT), idempotent)]
pub async fn charge(_cx: &StepCx<Site>) -> Outcome {
    Ok(())
}

async fn refund(cx: &UndoCx<Site>) -> Outcome {
    let mut books = cx.env().books();
    books.is_voided = !books.is_down;
    if books.is_down { Err(PlainFailure::transient("down")) } else { Ok(()) }
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Outcome {
    charge(cx).await?;
    if !*is_cheap(cx).await? {
        return Err(PlainFailure::refused("too expensive"));
    }
    wire(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn an_unwind_stops_until_a_person_has_ruled_out_that_the_run_went_further() {
    let site = Site::new();
    let work = async || work(site.builder().saga::<order>()).await;
    site.client().start(order()).await.unwrap();
    site.books().is_down = true;
    lose_a_low_price(&site, work).await;
    site.books().is_down = false;
    work().await;
    assert!(!site.books().is_voided && site.reviews().await[0].last.message.contains("is being undone"));
    site.decide("restored_path", Decision::Retry).await;
    work().await;
    assert!(site.books().is_voided && site.finish().await.is_accepted());
}

#[tokio::test(start_paused = true)]
async fn a_repeated_start_with_a_derived_id_does_not_trust_its_delay() {
    let site = Site::new();
    site.perform(OperatorAction::SetKeyPolicy(KeyPolicy::default().derive_run_ids(true))).await;
    let start = async || drop(site.client().start(pay_after(0)).key("k").after(minutes(5)).await.unwrap());
    let work = || work(site.builder().saga::<pay_after>());
    let lost = async {
        start().await;
        work().await;
    };
    site.lose_unnoticed(lost, start()).await;
    work().await;
    assert!(site.books().wires.len() == 1 && site.finish().await.is_accepted());
}

#[tokio::test(start_paused = true)]
async fn a_period_that_starts_too_early_does_not_shorten_the_sleep_of_a_later_run() {
    let site = Site::new();
    let work = || work(site.builder().saga::<pay_after>());
    site.lose_unnoticed(tokio::time::sleep(days(2)), async {
        site.client().start(pay_after(24 * 60)).await.unwrap();
        work().await;
    })
    .await;
    work().await;
    assert!(site.finish().await.is_accepted());
}

#[tokio::test(start_paused = true)]
async fn a_lost_restart_that_is_repeated_finds_its_effect() {
    let site = Site::new();
    let work = || work(site.builder().saga::<order>());
    let run = site.client().start(order()).await.unwrap().id();
    work().await;
    site.books().is_cheap = true;
    let restart = async || {
        site.perform(OperatorAction::Restart { run, input: "{}".to_owned(), key: None, seen_restarts: Some(0) }).await;
        work().await;
    };
    site.lose(restart()).await;
    restart().await;
    assert_eq!(site.books().wires.len(), 1);
    assert!(site.decide("restored_undo", Decision::Retry).await.is_accepted());
    work().await;
    assert!(site.books().wires.len() == 1 && site.finish().await.is_accepted());
}
