//! The periodic tasks of a permanent worker also happen in short invocations, and the gaps cause no false alarm.

use super::{BUDGET, booking, client, follow_reports, invoke, napping};
use crate::outages::bank::*;
use saga_core::blobs::{BlobStore, Blobs, MemoryBlobs};
use saga_core::decide::State;
use saga_core::journal::{Decision, Reason};
use saga_core::operator::OperatorClient;
use saga_core::time::{hours, minutes, seconds};
use saga_core::{
    Client, Defaults, Engine, Incident, IncidentCause, IncidentNotifier, Limit, Notice, Notifier, NotifyError,
    PlainFailure, Resolution, Saga, StepCx, saga, step,
};
use saga_model::recovery::Recovery;
use saga_store::{Clock, ManualClock, MemoryStore, Store, SystemClock};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::sleep;

/// Records its calls, each of which takes `delay`.
#[derive(Clone, Default)]
struct Pager {
    delay: Duration,
    calls: Arc<Mutex<Vec<&'static str>>>,
}

impl Pager {
    async fn record(&self, call: &'static str) -> Result<(), NotifyError> {
        sleep(self.delay).await;
        self.calls.lock().unwrap().push(call);
        Ok(())
    }

    fn calls(&self) -> Vec<&'static str> {
        self.calls.lock().unwrap().clone()
    }
}

impl Notifier for Pager {
    async fn notify(&self, _notice: &Notice) -> Result<(), NotifyError> {
        self.record("notice").await
    }

    fn resolves(&self) -> bool {
        true
    }

    async fn resolve(&self, _resolution: &Resolution) -> Result<(), NotifyError> {
        self.record("resolution").await
    }
}

impl IncidentNotifier for Pager {
    async fn notify_incident(&self, incident: &Incident) -> Result<(), NotifyError> {
        let call = match incident.cause {
            _ if incident.ended.is_some() => "ended",
            IncidentCause::KeepsFailing { .. } => "keeps failing",
            IncidentCause::Breaker { .. } => "breaker",
            IncidentCause::Reviews { .. } => "reviews",
            IncidentCause::Recovery { .. } => "recovery",
            _ => "other",
        };
        self.record(call).await
    }
}

#[tokio::test(start_paused = true)]
async fn a_slow_notifier_is_awaited_and_its_alert_is_resolved() {
    let (site, pager) = (Site::new(), Pager { delay: seconds(29), ..Pager::default() });
    site.time_out();
    client(&site).start(payout()).await.unwrap();
    let report = invoke(&site, site.builder().notify(pager.clone())).await;
    assert_eq!(pager.calls(), ["notice"]);
    assert!(report.next_due_in.is_some());
    let review = site.reviews().await.remove(0);
    site.recover();
    let decision = Decision::MarkNotApplied;
    client(&site).decide(review.run, review.review, decision, "anna", "checked").await.unwrap();
    let report = follow_reports(&site, hours(1), || site.builder().notify(pager.clone())).await;
    assert_eq!((pager.calls().last(), report.next_due_in), (Some(&"resolution"), None));
}

#[tokio::test(start_paused = true)]
async fn reviews_with_one_cause_get_one_notice() {
    let (site, pager) = (Site::new(), Pager::default());
    site.time_out();
    for _ in 0..3 {
        client(&site).start(payout()).await.unwrap();
    }
    let builder = || site.builder().defaults(Defaults::V1).notify_by_cause(pager.clone(), None);
    follow_reports(&site, minutes(5), builder).await;
    assert_eq!((site.reviews().await.len(), pager.calls()), (3, vec!["reviews"]));
}

#[tokio::test(start_paused = true)]
async fn a_step_that_keeps_failing_is_reported_from_start_to_end() {
    let (site, pager) = (Site::new(), Pager::default());
    let builder = || site.builder().defaults(Defaults::V1).notify_by_cause(pager.clone(), None);
    site.go_down();
    client(&site).start(billing()).await.unwrap();
    follow_reports(&site, minutes(20), builder).await;
    assert_eq!(pager.calls(), ["keeps failing"]);
    site.recover();
    assert_eq!(follow_reports(&site, hours(1), builder).await.next_due_in, None);
    assert_eq!((site.effects("fee"), pager.calls()), (1, vec!["keeps failing", "ended"]));
}

#[tokio::test(start_paused = true)]
async fn a_breaker_opens_holds_its_runs_and_releases_them() {
    let (site, pager) = (Site::new(), Pager::default());
    let builder = || site.builder().defaults(Defaults::V1).notify_by_cause(pager.clone(), None);
    site.go_down();
    for _ in 0..20 {
        client(&site).start(order()).await.unwrap();
    }
    follow_reports(&site, minutes(10), builder).await;
    assert_eq!(pager.calls(), ["breaker"]);
    site.recover();
    assert_eq!(follow_reports(&site, minutes(20), builder).await.next_due_in, None);
    assert_eq!((site.count(State::Completed).await, pager.calls()), (20, vec!["breaker", "ended"]));
}

#[tokio::test(start_paused = true)]
async fn a_recovery_wakes_its_runs_and_is_reported() {
    let (site, pager) = (Site::new(), Pager::default());
    let since = site.store.now().await.unwrap();
    sleep(seconds(1)).await;
    let run = client(&site).start(napping()).await.unwrap();
    invoke(&site, site.builder().saga::<napping>()).await;
    let now = site.store.now().await.unwrap();
    let start = |earlier: Option<&Recovery>| Recovery::new(earlier, since, now, "anna", "restored");
    saga_store::recovery::update(site.store.registers().unwrap(), start).await.unwrap();
    follow_reports(&site, minutes(1), || site.builder().saga::<napping>()).await;
    assert_eq!(site.store.run(run.id()).await.unwrap().unwrap().inbox_last, 1);
    follow_reports(&site, minutes(1), || site.builder().saga::<napping>().notify_by_cause(pager.clone(), None)).await;
    assert!(pager.calls().contains(&"recovery"), "{:?}", pager.calls());
}

const STATEMENTS: Limit = Limit::named("statements").rate(1, minutes(2));

#[step(read_only, idempotent, limit = STATEMENTS, limit_key = account)]
async fn statement(cx: &StepCx<Bank>, account: u32) -> Result<u32, PlainFailure> {
    cx.env().call("statement", cx.key()).await?;
    Ok(account)
}

#[saga(version = 1, owner = "finance")]
async fn audit(cx: &mut Saga) -> Result<(), PlainFailure> {
    statement(cx, 7).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_rate_holds_across_invocations_and_its_queue_moves() {
    let site = Site::new();
    for _ in 0..4 {
        client(&site).start(audit()).await.unwrap();
    }
    assert_eq!(follow_reports(&site, minutes(9), || site.builder().saga::<audit>()).await.next_due_in, None);
    let times = Vec::from_iter(site.books().requests.iter().map(|(_, time)| *time));
    assert_eq!(times.len(), 4);
    assert!(times.windows(2).all(|pair| pair[1] - pair[0] >= minutes(2)), "{times:?}");
}

#[tokio::test(start_paused = true)]
async fn a_deadline_that_passes_between_invocations_cancels_the_run() {
    let site = Site::new();
    site.go_down();
    client(&site).start(urgent()).await.unwrap();
    follow_reports(&site, minutes(6), || site.builder().defaults(Defaults::V1)).await;
    assert_eq!(site.count(State::Cancelled).await, 1);
}

#[tokio::test(start_paused = true)]
async fn a_saga_is_missing_only_once_its_invocations_have_stopped_for_a_day() {
    let site = Site::new();
    client(&site).start(napping()).await.unwrap();
    invoke(&site, site.builder().saga::<napping>()).await;
    sleep(hours(12)).await;
    invoke(&site, site.builder()).await;
    let permanent = site.worker().await;
    sleep(hours(12)).await;
    assert!(site.reviews().await.is_empty());
    permanent.stop(seconds(1)).await;
    sleep(hours(2)).await;
    invoke(&site, site.builder()).await;
    assert_eq!(Vec::from_iter(site.reviews().await.iter().map(|review| review.reason)), [Reason::DefinitionMissing]);
}

#[tokio::test(start_paused = true)]
async fn a_saga_that_no_invocation_has_is_missing_after_the_usual_time() {
    let site = Site::new();
    invoke(&site, site.builder()).await;
    client(&site).start(napping()).await.unwrap();
    sleep(minutes(2)).await;
    invoke(&site, site.builder()).await;
    assert_eq!(site.reviews().await.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn the_blobs_of_a_purged_run_are_removed() {
    // The blob store dates its pieces by the system's clock.
    let clock = ManualClock::at(SystemClock.reading());
    let (store, pieces) = (Arc::new(MemoryStore::with_clock(clock.clone())), MemoryBlobs::default());
    let blobs = Blobs::new(pieces.clone()).above(1);
    let invocation = || Engine::builder(store.clone(), Bank::default()).saga::<booking>().blobs(blobs.clone());
    let run = Client::new(store.clone()).with_blobs(blobs.clone()).start(booking(1_000)).await.unwrap();
    invocation().run_due(BUDGET).await.unwrap();
    assert_eq!(pieces.owners().await.unwrap(), [run.id()]);

    clock.advance(hours(2));
    OperatorClient::new(store.clone()).operator(admin()).purge(Duration::ZERO, "retention").await.unwrap().unwrap();
    invocation().run_due(BUDGET).await.unwrap();
    assert!(pieces.owners().await.unwrap().is_empty());
}
