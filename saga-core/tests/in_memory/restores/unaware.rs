//! Workers that continue after the start of a recovery, before they have read it.

use super::late::{bargain, delegate, pay_after};
use super::operators::payment;
use super::site::{Outcome, Site, wire, work};
use crate::Go;
use saga_core::operator::OperatorAction;
use saga_core::schedule::Missed;
use saga_core::store::{KeyPolicy, Page, RunFilter, Store};
use saga_core::time::minutes;
use saga_core::{Engine, EngineBuilder, Saga, cron, saga, signal, sleep, start_detached};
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
pub async fn lose_unseen(site: &Site, lost: impl Future<Output = ()>, builder: EngineBuilder<Site>) -> Engine<Site> {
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

/// Loses the work for a `request`. A worker then repeats it without knowing of the recovery, and dies.
pub async fn lose_and_die(site: &Site, builder: impl Fn() -> EngineBuilder<Site>, request: impl AsyncFn()) {
    let lost = async {
        request().await;
        work(builder()).await;
    };
    let engine = lose_unseen(site, lost, builder()).await;
    request().await;
    tokio::time::sleep(Duration::from_secs(2)).await;
    drop(engine);
    work(builder().saga::<chatter>()).await;
}

#[tokio::test(start_paused = true)]
async fn a_child_or_a_detached_run_or_a_turn_recovers_even_if_its_worker_dies() {
    for way in 0..3 {
        let site = Site::new();
        site.books().is_cheap = true;
        let run = site.client().start(delegate(way)).await.unwrap();
        let builder = || site.builder().saga_with_children::<delegate>();
        lose_and_die(&site, builder, async || assert!(run.send(Go).await.is_ok())).await;
        assert_eq!(site.books().wires.len(), 1, "way {way}");
        let review = site.reviews().await.into_iter().find(|review| review.run != run.id());
        assert_eq!(review.and_then(|review| review.last.code).as_deref(), Some("restored_path"));
    }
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
async fn the_runs_that_a_new_run_or_a_schedule_starts_during_a_recovery_do_not_recover() {
    let site = Site::new();
    site.books().is_cheap = true;
    site.lose(async {}).await;
    for way in 0..3 {
        site.client().start(delegate(way)).await.unwrap().send(Go).await.unwrap();
    }
    let time = site.now().plus(minutes(1));
    let schedule = site.client().schedule("payroll", cron!("* * * * *", "UTC"), pay_after(1));
    schedule.not_before(time).not_after(time).await.unwrap();
    work(site.builder().saga_with_children::<delegate>()).await;
    assert_eq!(site.reviews().await.len(), 0);
    assert_eq!(site.books().wires.len(), 4);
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
pub async fn slow_payout(cx: &mut Saga) -> Outcome {
    sleep(cx, Duration::from_secs(2)).await;
    signal::<Go>(cx).forever().await;
    wire(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn settlement(cx: &mut Saga) -> Outcome {
    start_detached(cx, slow_payout()).await;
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
        let run = runs.iter().find(|row| row.definition.saga == "slow_payout").unwrap().run;
        site.client().run::<slow_payout>(run).await.unwrap().send(Go).await.unwrap();
        work(both()).await;
    };
    site.client().start(settlement()).await.unwrap();
    let lost = async {
        work(both()).await;
        approve().await;
    };
    let engine = lose_unseen(&site, lost, site.builder().saga::<slow_payout>()).await;
    // Another worker knows of the loss, and starts the run that the first one continues.
    stop_after(both().start().await.unwrap(), MOMENT).await;
    stop_after(engine, minutes(10)).await;
    approve().await;
    assert_eq!(site.books().wires.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_busy_worker_that_cannot_read_the_recovery_takes_no_more_runs() {
    let site = Site::new();
    let engine = lose_unseen(&site, async {}, site.builder().saga::<pay_after>().saga::<payment>()).await;
    let (registers, name) = (site.store.registers().unwrap(), saga_store::recovery::register());
    let (valid, damaged) = (saga_store::registers::read(registers, &name).await.unwrap(), Some("?".to_owned()));
    assert!(registers.swap_register(&name, valid.clone(), damaged.clone()).await.unwrap());
    tokio::time::sleep(Duration::from_secs(10)).await;
    site.client().start(pay_after(0)).await.unwrap();
    engine.start(payment(7)).await.unwrap();
    tokio::time::sleep(Duration::from_secs(3)).await;
    assert_eq!(site.books().wires.len(), 0);
    assert!(registers.swap_register(&name, damaged, valid).await.unwrap());
    stop_after(engine, minutes(10)).await;
    assert_eq!(site.books().wires.len(), 1);
}
