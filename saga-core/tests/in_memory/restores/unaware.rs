//! Workers that continue after the start of a recovery, before they have read it.

use super::late::{bargain, pay_after};
use super::site::{Outcome, Site, mail, wire, work};
use crate::Go;
use saga_core::journal::Decision;
use saga_core::operator::OperatorAction;
use saga_core::schedule::Missed;
use saga_core::store::{KeyPolicy, Page, RunFilter};
use saga_core::time::minutes;
use saga_core::{
    Engine, EngineBuilder, Saga, Timestamp, child, continue_as_new, cron, saga, signal, sleep, start_detached,
};
use std::time::Duration;

const MOMENT: Duration = Duration::from_millis(100);

#[saga(version = 1, owner = "operations", allow(busy_loop))]
pub async fn chatter(cx: &mut Saga) -> Outcome {
    for _ in 0..200 {
        sleep(cx, MOMENT).await;
    }
    Ok(())
}

/// Loses the commits of `lost`, and starts the recovery while a worker runs. That worker commits without a pause, so it
/// reads the recovery only every five seconds.
async fn lose_unseen(site: &Site, lost: impl Future<Output = ()>, builder: EngineBuilder<Site>) -> Engine<Site> {
    let since = site.reset_after(lost).await;
    let engine = builder.saga::<chatter>().start().await.unwrap();
    engine.start(chatter()).await.unwrap();
    tokio::time::sleep(MOMENT).await;
    site.perform(OperatorAction::StartRecovery { since }).await;
    tokio::time::sleep(MOMENT).await;
    engine
}

async fn stop_after(engine: Engine<Site>, time: Duration) {
    tokio::time::sleep(time).await;
    assert!(engine.stop(minutes(1)).await);
}

async fn end_of_period(site: &Site) -> Timestamp {
    site.operator("anna").recoveries().await.unwrap()[0].until
}

#[saga(version = 1, owner = "finance", allow(busy_loop))]
pub async fn hand_over(cx: &mut Saga, way: u32) -> Outcome {
    if way > 2 {
        sleep(cx, minutes(1)).await;
        wire(cx).await?;
        return Ok(());
    }
    signal::<Go>(cx).forever().await;
    match way {
        0 => {
            child(cx, pay_after(1)).await?;
        }
        1 => {
            start_detached(cx, pay_after(1)).await;
        }
        _ => return continue_as_new(cx, hand_over(3)).await,
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_child_or_a_detached_run_or_a_turn_recovers_even_if_its_worker_stops_at_once() {
    for (way, lifetime) in (0..3).flat_map(|way| [(way, minutes(10)), (way, Duration::from_secs(2))]) {
        let site = Site::new();
        let builder = || site.builder().saga_with_children::<hand_over>();
        let run = site.client().start(hand_over(way)).await.unwrap();
        work(builder()).await;
        let lost = async {
            run.send(Go).await.unwrap();
            work(builder()).await;
        };
        let engine = lose_unseen(&site, lost, builder()).await;
        let first_end = end_of_period(&site).await;
        run.send(Go).await.unwrap();
        stop_after(engine, lifetime).await;
        work(builder().saga::<chatter>()).await;
        assert_eq!(site.books().wires.len(), 1, "way {way}, stopped after {lifetime:?}");
        assert!(end_of_period(&site).await > first_end);
    }
}

#[tokio::test(start_paused = true)]
async fn starting_the_recovery_again_covers_the_runs_of_a_dropped_worker() {
    let site = Site::new();
    let since = site.now();
    let builder = || site.builder().saga_with_children::<hand_over>();
    let run = site.client().start(hand_over(2)).await.unwrap();
    let lost = async {
        run.send(Go).await.unwrap();
        work(builder()).await;
    };
    let engine = lose_unseen(&site, lost, builder()).await;
    run.send(Go).await.unwrap();
    tokio::time::sleep(Duration::from_secs(2)).await;
    drop(engine);
    site.perform(OperatorAction::StartRecovery { since }).await;
    work(builder().saga::<chatter>()).await;
    assert_eq!(site.books().wires.len(), 1);
    assert_eq!(site.review_codes().await, ["restored_path"]);
}

#[tokio::test(start_paused = true)]
async fn a_scheduled_run_of_the_lost_period_recovers() {
    let site = Site::new();
    let builder = || site.builder().saga::<pay_after>();
    let time = site.now().plus(minutes(1));
    let schedule = site.client().schedule("payroll", cron!("* * * * *", "UTC"), pay_after(1));
    schedule.missed(Missed::RunLast).not_before(time).not_after(time).await.unwrap();
    let engine = lose_unseen(&site, work(builder()), builder()).await;
    stop_after(engine, minutes(10)).await;
    assert_eq!(site.books().wires.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_new_run_that_starts_a_child_does_not_extend_the_period() {
    let site = Site::new();
    let engine = lose_unseen(&site, async {}, site.builder().saga_with_children::<hand_over>()).await;
    let first_end = end_of_period(&site).await;
    engine.start(hand_over(0)).await.unwrap().send(Go).await.unwrap();
    stop_after(engine, minutes(10)).await;
    assert_eq!(end_of_period(&site).await, first_end);
    assert_eq!(site.books().wires.len(), 1);
}

#[saga(version = 1, owner = "finance")]
pub async fn letter(cx: &mut Saga) -> Outcome {
    mail(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_decision_is_accepted_before_the_extended_period_has_ended() {
    let site = Site::new();
    let builder = || site.builder().saga_with_children::<hand_over>().saga::<letter>();
    let run = site.client().start(hand_over(1)).await.unwrap();
    let engine = lose_unseen(&site, async {}, builder()).await;
    run.send(Go).await.unwrap();
    tokio::time::sleep(Duration::from_secs(6)).await;
    let letter = engine.start(letter()).await.unwrap().id();
    tokio::time::sleep(MOMENT).await;
    let review = site.reviews().await.into_iter().find(|review| review.run == letter).unwrap().review;
    assert!(site.now() < end_of_period(&site).await);
    let operator = site.operator("anna");
    assert!(operator.decide(letter, review, Decision::MarkNotApplied, "checked", None).await.unwrap().is_accepted());
    stop_after(engine, minutes(1)).await;
    assert!(site.client().inspect(letter).await.unwrap().ended().is_some());
}

#[tokio::test(start_paused = true)]
async fn a_repeated_start_with_a_derived_id_is_woken_on_another_path() {
    let site = Site::new();
    let builder = || site.builder().saga::<bargain>();
    site.perform(OperatorAction::SetKeyPolicy(KeyPolicy::default().derive_run_ids(true))).await;
    let start = async || drop(site.client().start(bargain()).key("k").await.unwrap());
    let lost = async {
        site.books().is_cheap = true;
        start().await;
        work(builder()).await;
        site.books().is_cheap = false;
    };
    let engine = lose_unseen(&site, lost, builder()).await;
    start().await;
    stop_after(engine, minutes(10)).await;
    assert_eq!(site.review_codes().await, ["restored_path"]);
}

#[saga(version = 1, owner = "finance")]
pub async fn payout(cx: &mut Saga) -> Outcome {
    sleep(cx, Duration::from_secs(2)).await;
    signal::<Go>(cx).forever().await;
    wire(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn settlement(cx: &mut Saga) -> Outcome {
    start_detached(cx, payout()).await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn the_finish_of_an_earlier_recovery_does_not_end_a_later_one() {
    let site = Site::new();
    site.lose(async {}).await;
    assert!(site.finish().await.is_accepted());
    let both = || site.builder().saga_with_children::<settlement>();
    let approve = async || {
        let runs = site.client().runs(RunFilter::default(), Page::first(9)).await.unwrap();
        let run = runs.iter().find(|row| row.definition.saga == "payout").unwrap().run;
        site.client().run::<payout>(run).await.unwrap().send(Go).await.unwrap();
        work(both()).await;
    };
    site.client().start(settlement()).await.unwrap();
    let lost = async {
        work(both()).await;
        approve().await;
    };
    let engine = lose_unseen(&site, lost, site.builder().saga::<payout>()).await;
    // Another worker knows of the loss, and starts the run that the first one continues.
    stop_after(both().start().await.unwrap(), MOMENT).await;
    stop_after(engine, minutes(10)).await;
    approve().await;
    assert_eq!(site.books().wires.len(), 1);
}
