//! Under `Defaults::V1`, a step that keeps failing is one incident, and its runs stay `retrying`.

use super::bank::*;
use super::incidents::Pager;
use crate::logs::Log;
use saga_core::decide::State;
use saga_core::journal::Phase;
use saga_core::time::{hours, minutes, seconds};
use saga_core::{
    CheckResult, Defaults, Engine, EngineBuilder, Failure, IncidentCause, PlainFailure, Saga, StepCx, UndoCx, saga,
    step,
};
use tokio::time::sleep;

#[step(compensable(undo = release), idempotent(key), owner = "warehouse")]
async fn hold(cx: &StepCx<Bank>) -> Result<(), PlainFailure> {
    cx.env().call("hold", cx.key()).await
}

async fn release(cx: &UndoCx<Bank>) -> Result<(), PlainFailure> {
    cx.env().call("release", cx.undo_key()).await
}

#[saga(version = 1, owner = "shop")]
pub async fn withdrawn(cx: &mut Saga) -> Result<(), PlainFailure> {
    hold(cx).await?;
    Err(PlainFailure::refused("withdrawn"))
}

#[step(irreversible, idempotent(key), retriable, retry(initial_interval = "20m", max_interval = "20m"))]
async fn report(cx: &StepCx<Bank>) -> Result<(), PlainFailure> {
    cx.env().call("report", cx.key()).await
}

#[saga(version = 1, owner = "shop")]
async fn reporting(cx: &mut Saga) -> Result<(), PlainFailure> {
    report(cx).await?;
    Ok(())
}

#[derive(Debug, thiserror::Error, serde::Serialize, serde::Deserialize, Failure)]
enum Glitch {
    #[error("no reply")]
    #[failure(unknown, code = "timeout")]
    Timeout,
    #[error("bad gateway")]
    #[failure(unknown, code = "http_502")]
    BadGateway,
}

fn glitch(cx: &StepCx) -> PlainFailure {
    PlainFailure::of(if cx.attempt().is_multiple_of(2) { &Glitch::Timeout } else { &Glitch::BadGateway })
}

/// The way in which a transfer fails to settle.
#[derive(Debug, Clone, Copy, PartialEq, serde::Serialize, serde::Deserialize)]
enum Trouble {
    /// The reply is lost, and the check answers `Pending`.
    Pending,
    /// The same, but the step hangs until its worker is killed.
    PendingAfterKill,
    /// The step fails with changing codes. Its check fails twice, and then finds nothing.
    Alternating,
    /// Only the first reply is lost. The check finds nothing while it waits for `settle`.
    LostOnce,
}

#[step(irreversible, not_idempotent, verifiable(check = find_transfer, settle = "10m"))]
async fn transfer(cx: &StepCx, trouble: Trouble) -> Result<(), PlainFailure> {
    match trouble {
        Trouble::PendingAfterKill => std::future::pending().await,
        Trouble::LostOnce if cx.attempt() > 1 => Ok(()),
        _ => Err(glitch(cx)),
    }
}

async fn find_transfer(cx: &StepCx, trouble: Trouble) -> Result<CheckResult<()>, PlainFailure> {
    match trouble {
        Trouble::Pending | Trouble::PendingAfterKill => Ok(CheckResult::Pending),
        Trouble::Alternating if !cx.attempt().is_multiple_of(3) => Err(glitch(cx)),
        Trouble::Alternating | Trouble::LostOnce => Ok(CheckResult::NotApplied),
    }
}

#[saga(version = 1, owner = "finance")]
async fn remittance(cx: &mut Saga, trouble: Trouble) -> Result<(), PlainFailure> {
    transfer(cx, trouble).await?;
    Ok(())
}

pub fn builder(site: &Site) -> EngineBuilder<Bank> {
    site.builder().saga::<withdrawn>().saga::<reporting>().saga::<remittance>().defaults(Defaults::V1)
}

async fn worker(site: &Site, pager: &Pager) -> Engine<Bank> {
    builder(site).notify_by_cause(pager.clone(), Some("https://shop.example/admin")).start().await.unwrap()
}

/// Returns the step, the phase and the owner of each notice that opens an incident.
fn opened(pager: &Pager) -> Vec<(String, Phase, String)> {
    let mut found = Vec::new();
    for incident in pager.inbox().incidents.iter().filter(|incident| incident.number == 1) {
        let IncidentCause::KeepsFailing { step, phase, .. } = &incident.cause else { panic!("{incident:?}") };
        found.push((step.clone(), *phase, incident.owner.clone()));
    }
    found
}

#[tokio::test(start_paused = true)]
async fn many_runs_on_two_workers_get_one_notice_across_a_kill() {
    let (site, pager) = (Site::new(), Pager::default());
    let workers = [worker(&site, &pager).await, worker(&site, &pager).await];
    site.go_down();
    for index in 0..50 {
        workers[index % 2].start(billing()).await.unwrap();
    }
    sleep(minutes(8)).await;
    assert_eq!(pager.seen(), [(1, 50, false)]);
    drop(workers);
    let _next = worker(&site, &pager).await;
    sleep(hours(3)).await;
    assert_eq!((pager.seen(), site.reviews().await.len()), (vec![(1, 50, false)], 0));
    assert_eq!(opened(&pager), [("fee".to_owned(), Phase::Forward, "fees & dues".to_owned())]);
    let link = "https://shop.example/admin/runs?state=retrying&saga=billing&step=fee";
    assert_eq!(pager.inbox().incidents[0].link.as_deref(), Some(link));

    site.recover();
    sleep(minutes(8)).await;
    assert_eq!(pager.seen(), [(1, 50, false), (2, 50, true)]);
    assert_eq!((site.count(State::Completed).await, site.registers("incident").await), (50, 0));
}

#[tokio::test(start_paused = true)]
async fn runs_that_join_are_reported_after_an_hour() {
    let (site, pager) = (Site::new(), Pager::default());
    let engine = worker(&site, &pager).await;
    site.go_down();
    for _ in 0..3 {
        engine.start(billing()).await.unwrap();
        sleep(minutes(15)).await;
    }
    assert_eq!(pager.seen(), [(1, 1, false)]);
    sleep(hours(3)).await;
    assert_eq!(pager.seen(), [(1, 1, false), (2, 3, false)]);
}

#[tokio::test(start_paused = true)]
async fn a_short_outage_pages_nobody_however_long_the_backoff() {
    let (site, pager) = (Site::new(), Pager::default());
    let engine = worker(&site, &pager).await;
    site.go_down();
    engine.start(reporting()).await.unwrap();
    engine.start(remittance(Trouble::LostOnce)).await.unwrap();
    for _ in 0..90 {
        engine.start(billing()).await.unwrap();
        sleep(seconds(1)).await;
    }
    site.recover();
    sleep(hours(1)).await;
    assert_eq!((pager.seen(), site.count(State::Completed).await), (vec![], 92));
}

#[tokio::test(start_paused = true)]
async fn an_undo_has_its_own_incident() {
    let (site, pager) = (Site::new(), Pager::default());
    let engine = worker(&site, &pager).await;
    site.go_down();
    engine.start(withdrawn()).await.unwrap();
    sleep(minutes(10)).await;
    site.books().fault = Some(("release", PlainFailure::transient("down")));
    sleep(minutes(20)).await;
    let notice = |phase| ("hold".to_owned(), phase, "warehouse".to_owned());
    assert_eq!(opened(&pager), [notice(Phase::Forward), notice(Phase::Undo)]);
    assert_eq!(pager.seen(), [(1, 1, false), (2, 1, true), (1, 1, false)]);
}

#[tokio::test(start_paused = true)]
async fn a_step_that_its_check_does_not_settle_is_one_incident() {
    for trouble in [Trouble::Pending, Trouble::PendingAfterKill, Trouble::Alternating] {
        let (site, pager) = (Site::new(), Pager::default());
        let killed = worker(&site, &pager).await;
        killed.start(remittance(trouble)).await.unwrap();
        sleep(seconds(5)).await;
        drop(killed);
        let _next = worker(&site, &pager).await;
        sleep(hours(1)).await;
        assert_eq!((pager.seen(), site.reviews().await.len()), (vec![(1, 1, false)], 0), "{trouble:?}");
        assert_eq!(opened(&pager), [("transfer".to_owned(), Phase::Forward, "finance".to_owned())]);
    }
}

#[tokio::test(start_paused = true)]
async fn calls_at_an_open_breaker_have_only_its_incident() {
    for orders in [1, 30] {
        let (site, pager) = (Site::new(), Pager::default());
        let engine = worker(&site, &pager).await;
        site.go_down();
        for _ in 0..orders {
            engine.start(order()).await.unwrap();
        }
        sleep(minutes(50)).await;
        site.recover();
        sleep(minutes(10)).await;
        let incidents = &pager.inbox().incidents;
        assert!(incidents.iter().all(|notice| matches!(notice.cause, IncidentCause::Breaker { .. })), "{incidents:?}");
        assert_eq!(incidents.len(), 2);
    }
}

#[tokio::test(start_paused = true)]
async fn a_worker_without_a_notifier_leaves_the_notice_to_one_that_has_one() {
    let (site, pager) = (Site::new(), Pager::default());
    let engine = builder(&site).start().await.unwrap();
    let without_sagas = Engine::builder(site.store.clone(), ()).defaults(Defaults::V1);
    let _notifying = without_sagas.notify_by_cause(pager.clone(), None).start().await.unwrap();
    site.go_down();
    engine.start(billing()).await.unwrap();
    sleep(minutes(30)).await;
    site.recover();
    sleep(minutes(10)).await;
    assert_eq!(pager.seen(), [(1, 1, false), (2, 1, true)]);
}

#[tokio::test(start_paused = true)]
async fn without_a_notifier_each_outage_is_logged_once() {
    let (site, (log, _guard)) = (Site::new(), Log::record());
    let workers = [builder(&site).start().await.unwrap(), builder(&site).start().await.unwrap()];
    for outages in 1..=2 {
        site.go_down();
        for index in 0..10 {
            workers[index % 2].start(billing()).await.unwrap();
        }
        sleep(minutes(30)).await;
        site.recover();
        sleep(minutes(10)).await;
        assert_eq!((log.count("a step keeps failing"), site.registers("incident").await), (outages, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn earlier_defaults_report_no_failing_step() {
    let (site, pager) = (Site::new(), Pager::default());
    let builder = builder(&site).defaults(Defaults::V0).default_retry(saga_core::contract::Retry::PATIENT);
    let engine = builder.notify_by_cause(pager.clone(), None).start().await.unwrap();
    site.go_down();
    engine.start(billing()).await.unwrap();
    sleep(minutes(30)).await;
    assert_eq!((pager.seen(), site.reviews().await.len()), (vec![], 0));
}

#[tokio::test(start_paused = true)]
async fn a_worker_leaves_an_incident_with_an_unknown_cause_alone() {
    use saga_core::store::Store;
    let (site, pager) = (Site::new(), Pager::default());
    let later = r#"{"cause":{"of_a_later_release":{}},"owner":"shop","since":0,"due":0}"#.to_owned();
    site.store.registers().unwrap().swap_register("incident 0", None, Some(later)).await.unwrap();
    let engine = worker(&site, &pager).await;
    site.go_down();
    engine.start(billing()).await.unwrap();
    sleep(minutes(10)).await;
    assert_eq!((pager.seen(), site.registers("incident").await), (vec![(1, 1, false)], 2));
}
