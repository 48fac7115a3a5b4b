//! The checks and reviews of restored runs.

use super::site::{Outcome, Site, book, is_cheap, mail, payout, wire, work};
use crate::Go;
use saga_core::journal::Decision;
use saga_core::operator::OperatorAction;
use saga_core::time::minutes;
use saga_core::{Saga, child, continue_as_new, saga, signal, sleep, start_detached};

#[saga(version = 1, owner = "travel")]
pub async fn stay(cx: &mut Saga) -> Outcome {
    book(cx).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

/// Returns a site whose only run has to confirm its booking.
async fn restored_stay() -> Site {
    let site = Site::new();
    let run = site.client().start(stay()).await.unwrap();
    work(site.builder().saga::<stay>()).await;
    site.lose(async {}).await;
    run.send(Go).await.unwrap();
    site
}

#[tokio::test(start_paused = true)]
async fn an_effect_is_confirmed_only_after_a_maintenance_window() {
    let site = restored_stay().await;
    site.perform(OperatorAction::SetMaintenance { breaker: "hotel".into(), duration: Some(minutes(15)) }).await;
    for checks in [0, 1] {
        work(site.builder().saga::<stay>()).await;
        assert_eq!(site.books().checks_of_bookings, checks);
    }
    assert!(site.finish().await.is_accepted());
}

#[tokio::test(start_paused = true)]
async fn a_shortened_timeout_delays_the_confirming_check() {
    let site = restored_stay().await;
    for checks in [0, 1] {
        work(site.builder().saga::<stay>().step_policy::<book>(|policy| policy.timeout(minutes(1)))).await;
        assert_eq!(site.books().checks_of_bookings, checks);
    }
}

#[tokio::test(start_paused = true)]
async fn a_person_confirms_an_effect_after_an_outage_outlasts_its_breaker() {
    let site = restored_stay().await;
    site.books().is_down = true;
    let _engine = site.builder().saga::<stay>().start().await.unwrap();
    tokio::time::sleep(minutes(50)).await;
    assert_eq!(site.reviews().await.len(), 0);
    assert!(site.books().checks_of_bookings < 60);
    tokio::time::sleep(minutes(30)).await;
    site.decide("restored_undo", Decision::Retry).await;
    tokio::time::sleep(minutes(1)).await;
    assert!(site.finish().await.is_accepted());
}

#[saga(version = 1, owner = "finance")]
pub async fn polling(cx: &mut Saga) -> Outcome {
    while !*is_cheap(cx).await? {
        sleep(cx, minutes(1)).await;
    }
    wire(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_retry_covers_only_the_results_so_far_until_the_last_review() {
    let site = Site::new();
    site.client().start(polling()).await.unwrap();
    site.lose(work(site.builder().saga::<polling>())).await;
    for advice in ["the same results", "the same results", "It will not ask again"] {
        work(site.builder().saga::<polling>()).await;
        assert!(site.reviews().await[0].last.message.contains(advice));
        site.decide("restored_path", Decision::Retry).await;
    }
    site.books().is_cheap = true;
    work(site.builder().saga::<polling>()).await;
    assert_eq!(site.books().wires.len(), 1);
}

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
        assert_eq!(site.reviews().await.is_empty(), is_finished);
        assert_eq!(site.client().inspect(top).await.unwrap().ended().is_some(), is_finished);
    }
}
