//! Restored parents, children and turns.

use super::site::{Outcome, Site, book, book_quickly, is_cheap, mail, payout, wire, work};
use crate::Go;
use saga_core::journal::Decision;
use saga_core::operator::OperatorAction;
use saga_core::time::minutes;
use saga_core::{Saga, child, continue_as_new, saga, signal, sleep, start_detached};

#[saga(version = 1, owner = "finance")]
pub async fn purchase(cx: &mut Saga, is_wanted: bool) -> Outcome {
    if is_wanted {
        wire(cx).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "finance", allow(busy_loop))]
pub async fn shopping(cx: &mut Saga, way: u8) -> Outcome {
    match way {
        0 => {
            let is_wanted = *is_cheap(cx).await?;
            child(cx, purchase(is_wanted)).await?;
        }
        1 => {
            let is_wanted = *is_cheap(cx).await?;
            start_detached(cx, purchase(is_wanted)).await;
        }
        2 => {
            let is_wanted = *is_cheap(cx).await?;
            return continue_as_new(cx, shopping(3 + u8::from(is_wanted))).await;
        }
        _ => {
            child(cx, purchase(way == 4)).await?;
        }
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn other_inputs_of_a_child_or_a_detached_run_or_a_turn_open_a_review() {
    for way in 0..3 {
        let site = Site::new();
        site.client().start(shopping(way)).await.unwrap();
        site.books().is_cheap = true;
        site.lose(work(site.builder().saga_with_children::<shopping>())).await;
        assert_eq!(site.books().wires.len(), 1);
        site.books().is_cheap = false;
        work(site.builder().saga_with_children::<shopping>()).await;
        site.decide("restored_path", Decision::Abandon).await;
    }
}

#[saga(version = 1, owner = "finance")]
pub async fn parent(cx: &mut Saga) -> Outcome {
    child(cx, payout()).await?;
    mail(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn grandparent(cx: &mut Saga) -> Outcome {
    child(cx, parent()).await?;
    mail(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn ancestors_catch_up_with_a_child_unless_its_signal_may_be_a_lost_one() {
    for is_finished in [true, false] {
        let site = Site::new();
        let top = site.client().start(grandparent()).await.unwrap().id();
        work(site.builder().saga_with_children::<grandparent>()).await;
        site.lose(tokio::time::sleep(minutes(1))).await;
        assert!(!is_finished || site.finish().await.is_accepted());
        tokio::time::sleep(minutes(1)).await;
        let middle = site.client().find::<parent>(&format!("{top}:0:parent")).await.unwrap().unwrap().id();
        site.client().find::<payout>(&format!("{middle}:0:payout")).await.unwrap().unwrap().send(Go).await.unwrap();
        work(site.builder().saga_with_children::<grandparent>()).await;
        let code = site.reviews().await.pop().and_then(|review| review.last.code);
        assert_eq!(code.as_deref(), (!is_finished).then_some("restored_step"));
        assert_eq!(site.client().inspect(top).await.unwrap().ended().is_some(), is_finished);
    }
}

#[saga(version = 1, owner = "finance")]
pub async fn offer(cx: &mut Saga, asks: bool) -> Outcome {
    let is_accepted = if asks { signal::<Go>(cx).within(minutes(5)).await.is_some() } else { *is_cheap(cx).await? };
    if !is_accepted {
        sleep(cx, minutes(60)).await;
    }
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn deal(cx: &mut Saga, asks: bool) -> Outcome {
    child(cx, offer(asks)).await?;
    wire(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_child_without_effects_does_not_assume_that_it_never_completed() {
    for (asks, code) in [(true, "restored_stop"), (false, "restored_path")] {
        let site = Site::new();
        site.client().start(deal(asks)).await.unwrap();
        site.lose(tokio::time::sleep(minutes(10))).await;
        let _engine = site.builder().saga_with_children::<deal>().start().await.unwrap();
        tokio::time::sleep(minutes(10)).await;
        site.decide(code, Decision::Retry).await;
    }
}

#[saga(version = 1, owner = "travel")]
pub async fn room(cx: &mut Saga, is_slow: bool) -> Outcome {
    if is_slow {
        book(cx).await?;
    } else {
        book_quickly(cx).await?;
    }
    signal::<Go>(cx).forever().await;
    child(cx, purchase(true)).await?;
    Ok(())
}

#[saga(version = 1, owner = "travel", deadline = "15m")]
pub async fn trip(cx: &mut Saga, is_slow: bool) -> Outcome {
    child(cx, room(is_slow)).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn nothing_is_paid_for_a_booking_that_the_lost_deadline_of_a_parent_has_voided() {
    for (is_slow, is_finished) in [(false, false), (false, true), (true, false), (true, true)] {
        let site = Site::new();
        let top = site.client().start(trip(is_slow)).await.unwrap().id();
        work(site.builder().saga_with_children::<trip>()).await;
        site.lose(work(site.builder().saga_with_children::<trip>())).await;
        let engine = site.builder().saga_with_children::<trip>().start().await.unwrap();
        tokio::time::sleep(minutes(1)).await;
        assert!(!site.finish().await.is_accepted());
        if is_finished {
            site.perform(OperatorAction::FinishRecovery { force: true, compared: 0 }).await;
        }
        tokio::time::sleep(minutes(1)).await;
        engine.find::<room>(&format!("{top}:0:room")).await.unwrap().unwrap().send(Go).await.unwrap();
        if is_slow {
            // The check of a slow booking waits 15 minutes for a lost undo, so the deadline can pass first.
            tokio::time::sleep(minutes(60)).await;
            let has_ended = site.client().inspect(top).await.unwrap().ended().is_some();
            let expected: &[&str] = if is_finished { &[] } else { &["restored_stop"] };
            assert_eq!(site.review_codes().await, expected);
            assert_eq!(has_ended, is_finished);
        } else {
            tokio::time::sleep(minutes(1)).await;
            site.decide("restored_missing", Decision::Compensate).await;
        }
        assert!(site.books().wires.is_empty());
    }
}

#[saga(version = 1, owner = "finance")]
pub async fn ticker(cx: &mut Saga) -> Outcome {
    child(cx, purchase(true)).await?;
    sleep(cx, minutes(3)).await;
    continue_as_new(cx, ticker()).await
}

#[tokio::test(start_paused = true)]
async fn the_sleeps_of_an_endless_saga_add_up_to_the_lost_period() {
    let site = Site::new();
    site.client().start(ticker()).await.unwrap();
    site.lose(work(site.builder().saga_with_children::<ticker>())).await;
    work(site.builder().saga_with_children::<ticker>()).await;
    assert!(site.finish().await.is_accepted());
    assert_eq!(site.books().wires.len(), 4);
}

#[saga(version = 1, owner = "finance")]
pub async fn letters(cx: &mut Saga) -> Outcome {
    mail(cx).await?;
    mail(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_step_that_was_never_sent_ends_the_doubts_about_later_ones() {
    let site = Site::new();
    let run = site.client().start(letters()).await.unwrap().id();
    site.lose(async {}).await;
    site.perform(OperatorAction::FinishRecovery { force: true, compared: 0 }).await;
    work(site.builder().saga::<letters>()).await;
    site.decide("restored_step", Decision::MarkNotApplied).await;
    work(site.builder().saga::<letters>()).await;
    assert!(site.client().inspect(run).await.unwrap().ended().is_some());
}
