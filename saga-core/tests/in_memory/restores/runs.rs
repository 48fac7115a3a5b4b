//! The checks and reviews of restored runs.

use super::site::{Outcome, Site, book, is_cheap, wire, work};
use crate::Go;
use saga_core::journal::Decision;
use saga_core::operator::OperatorAction;
use saga_core::time::minutes;
use saga_core::{Saga, saga, signal, sleep};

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
