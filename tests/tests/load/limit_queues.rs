//! Runs that wait at a limit hold no lease, and cost nothing until their turn is near.

use super::service::{Service, Site, pass};
use saga_core::store::Store;
use saga_core::time::{minutes, seconds};
use saga_core::{Limit, PlainFailure, Saga, StepCx, saga, step};
use saga_faults::wait_until;

const MAIL: Limit = Limit::named("mail").rate(5, seconds(1));
const SLOW: Limit = Limit::named("slow").rate(1, minutes(1));
const BANK: Limit = Limit::named("bank").max_concurrent(4);

#[step(may_stay, idempotent, limit = MAIL)]
pub async fn send(cx: &StepCx<Service>) -> Result<(), PlainFailure> {
    cx.env().call("mail", 0).await
}

#[step(may_stay, idempotent, limit = SLOW)]
pub async fn report(cx: &StepCx<Service>, number: usize) -> Result<(), PlainFailure> {
    cx.env().call(&number.to_string(), 0).await
}

#[step(may_stay, idempotent, limit = BANK)]
pub async fn transfer(cx: &StepCx<Service>) -> Result<(), PlainFailure> {
    cx.env().call("transfer", 50).await
}

#[saga(version = 1, owner = "ops")]
pub async fn mailing(cx: &mut Saga) -> Result<(), PlainFailure> {
    send(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "ops")]
pub async fn reporting(cx: &mut Saga, number: usize) -> Result<(), PlainFailure> {
    report(cx, number).await?;
    Ok(())
}

#[saga(version = 1, owner = "ops")]
pub async fn payout(cx: &mut Saga) -> Result<(), PlainFailure> {
    transfer(cx).await?;
    Ok(())
}

/// The same saga after a deploy that removes its limit.
pub mod without_limit {
    use super::*;

    #[step(may_stay, idempotent)]
    pub async fn report(cx: &StepCx<Service>, number: usize) -> Result<(), PlainFailure> {
        cx.env().call(&number.to_string(), 0).await
    }

    #[saga(version = 1, owner = "ops")]
    pub async fn reporting(cx: &mut Saga, number: usize) -> Result<(), PlainFailure> {
        report(cx, number).await?;
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn long_queue_reaches_its_rate_with_few_leases_and_claims() {
    for (workers, share) in [(1, 0.95), (3, 0.85)] {
        let (site, mut engines) = (Site::new(), Vec::new());
        let runs = site.start(1_500, |_| mailing()).await;
        for _ in 0..workers {
            engines.push(site.worker().saga::<mailing>().start().await.unwrap());
        }
        pass(10).await;
        let (claims, sent) = (site.claims(&runs).await, site.service.total());
        pass(60).await;
        let (claims, sent) = (site.claims(&runs).await - claims, site.service.total() - sent);
        let figures =
            format!("{workers} workers: {sent} requests, {claims} claims, {} leases", site.leases(&runs).await);
        assert!((300.0 * share..=305.0).contains(&(sent as f64)), "{figures}");
        // Each worker keeps the leases of the runs whose turn is near.
        assert!(claims <= 2 * sent as u64 && site.leases(&runs).await <= 15 * workers, "{figures}");
    }
}

#[tokio::test(start_paused = true)]
async fn long_queue_keeps_a_concurrency_limit_busy() {
    let site = Site::new();
    let runs = site.start(2_500, |_| payout()).await;
    let _engine = site.worker().saga::<payout>().start().await.unwrap();
    pass(10).await;
    let sent = site.service.total();
    pass(10).await;
    let (sent, leases) = (site.service.total() - sent, site.leases(&runs).await);
    assert!((760..=804).contains(&sent) && leases <= 200, "{sent} requests, {leases} leases");
}

async fn queue_reports(site: &Site, count: usize) -> Vec<saga_core::RunId> {
    let mut runs = Vec::new();
    for number in 0..count {
        runs.push(site.client.start(reporting(number)).await.unwrap().id());
        tokio::time::sleep(saga_core::time::millis(1)).await;
    }
    pass(20).await;
    runs
}

#[tokio::test(start_paused = true)]
async fn runs_wait_for_a_slow_rate_without_leases_and_keep_their_order() {
    let site = Site::new();
    let _engine = site.worker().saga::<reporting>().start().await.unwrap();
    let runs = queue_reports(&site, 10).await;
    assert_eq!((site.service.total(), site.claims(&runs).await, site.leases(&runs).await), (1, 10, 0));
    pass(9 * 60).await;
    assert_eq!(site.service.log(), Vec::from_iter((0..10).map(|number| number.to_string())));
    assert_eq!(site.claims(&runs).await, 19);
    assert_eq!(site.store.registers().unwrap().registers_from("limit-queue", 1).await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn cancelled_runs_use_up_no_permits() {
    let site = Site::new();
    let _engine = site.worker().saga::<reporting>().start().await.unwrap();
    let runs = queue_reports(&site, 30).await;
    for run in &runs[1..29] {
        let _ = site.client.run::<reporting>(*run).await.unwrap().cancel("anna", "not needed").await.unwrap();
    }
    pass(60).await;
    assert_eq!(site.service.log(), ["0", "29"]);
}

#[tokio::test(start_paused = true)]
async fn another_worker_serves_the_queue_of_one_that_has_stopped() {
    let site = Site::new();
    let first = site.worker().saga::<reporting>().start().await.unwrap();
    queue_reports(&site, 3).await;
    let _second = site.worker().saga::<reporting>().start().await.unwrap();
    first.stop(seconds(5)).await;
    wait_until!(site.service.total() == 3, seconds = 200);
}

#[tokio::test(start_paused = true)]
async fn deploy_that_removes_the_limit_frees_its_queue() {
    let site = Site::new();
    let old = site.worker().saga::<reporting>().start().await.unwrap();
    queue_reports(&site, 50).await;
    old.stop(seconds(5)).await;
    let _new = site.worker().saga::<without_limit::reporting>().start().await.unwrap();
    wait_until!(site.service.total() == 50, seconds = 60);
}
