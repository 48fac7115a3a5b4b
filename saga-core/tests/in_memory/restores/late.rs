//! Runs that have advanced between a restore and the start of its recovery.

use super::runs::stay;
use super::site::{Outcome, Site, wire, work};
use crate::Go;
use saga_core::time::minutes;
use saga_core::{Saga, saga, signal, sleep};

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
        // The run is undone without a lost cancel, as after a reply that never came.
        site.books().is_voided = true;
    };
    site.lose_unnoticed(lost, work()).await;
    assert!(site.finish().await.is_accepted());
    tokio::time::sleep(minutes(20)).await;
    run.send(Go).await.unwrap();
    work().await;
    assert_eq!(site.review_codes().await, ["restored_missing"]);
}
