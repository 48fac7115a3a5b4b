//! A slow or absent database slows a worker down in proportion, and the worker adds no load of its own.

use super::keyed_limits::sync;
use super::service::{Service, Site, pass, request};
use saga_core::store::{RegisterStore, StoreError, StoreFuture};
use saga_core::time::seconds;
use saga_core::{Engine, EngineBuilder, Limit, PlainFailure, Saga, Settings, StepCx, saga, sleep, step};
use saga_faults::intercept::{InterceptedStore, Interceptor, unavailable};
use saga_faults::wait_until;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};
use std::time::Duration;
use tokio::sync::Semaphore;
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

const POOL: Limit = Limit::named("pool").max_concurrent(5);

#[step(may_stay, idempotent, limit = POOL)]
pub async fn pooled(cx: &StepCx<Service>, name: &str) -> Result<(), PlainFailure> {
    cx.env().call(name, 1_000).await
}

#[saga(version = 1, owner = "ops")]
pub async fn limited(cx: &mut Saga, name: String) -> Result<(), PlainFailure> {
    pooled(cx, &name).await?;
    Ok(())
}

#[saga(version = 1, owner = "ops")]
pub async fn limited_later(cx: &mut Saga) -> Result<(), PlainFailure> {
    sleep(cx, seconds(10)).await;
    pooled(cx, "later").await?;
    Ok(())
}

#[saga(version = 1, owner = "ops")]
pub async fn unlimited(cx: &mut Saga) -> Result<(), PlainFailure> {
    request(cx, "control", 1_000).await?;
    Ok(())
}

#[saga(version = 1, owner = "ops")]
pub async fn unlimited_later(cx: &mut Saga) -> Result<(), PlainFailure> {
    sleep(cx, seconds(10)).await;
    request(cx, "later", 1_000).await?;
    Ok(())
}

/// A database with a pool of 8 connections. As on PostgreSQL, commits, claims and renewals have their own.
struct Database {
    pool: Semaphore,
    latency_millis: AtomicU64,
    /// The further time that a request on the pool takes.
    pool_millis: AtomicU64,
    /// The further time that a read of registers takes.
    register_millis: AtomicU64,
    /// The further time that a run needs to join a stored queue.
    join_millis: AtomicU64,
    is_down: AtomicBool,
    /// Whether it fails the reads of journals, after their latency.
    has_no_journals: AtomicBool,
    /// The requests that have a connection of the pool or wait for one, and the peak of that number.
    pending: AtomicUsize,
    peak: AtomicUsize,
}

impl Database {
    fn new() -> Arc<Database> {
        Arc::new(Database {
            pool: Semaphore::new(8),
            latency_millis: AtomicU64::new(0),
            pool_millis: AtomicU64::new(0),
            register_millis: AtomicU64::new(0),
            join_millis: AtomicU64::new(0),
            is_down: AtomicBool::new(false),
            has_no_journals: AtomicBool::new(false),
            pending: AtomicUsize::new(0),
            peak: AtomicUsize::new(0),
        })
    }

    fn worker(self: &Arc<Self>, site: &Site) -> EngineBuilder<Service> {
        Engine::builder(Arc::new(InterceptedStore::new(site.store.clone(), self.clone())), site.service.clone())
    }

    async fn round_trip(&self) {
        delay(&self.latency_millis).await;
    }
}

async fn delay(millis: &AtomicU64) {
    let millis = millis.load(SeqCst);
    if millis > 0 {
        tokio::time::sleep(Duration::from_millis(millis)).await;
    }
}

impl Interceptor for Database {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            if matches!(name, "commit" | "claim" | "renew") {
                self.round_trip().await;
            } else {
                self.peak.fetch_max(self.pending.fetch_add(1, SeqCst) + 1, SeqCst);
                let _connection = self.pool.acquire().await.unwrap();
                self.round_trip().await;
                delay(&self.pool_millis).await;
                self.pending.fetch_sub(1, SeqCst);
            }
            let is_refused = name.starts_with("journal") && self.has_no_journals.load(SeqCst);
            if is_refused || self.is_down.load(SeqCst) { unavailable() } else { Ok(()) }
        })
    }

    fn register_read(&self) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            delay(&self.register_millis).await;
            self.request("registers").await
        })
    }

    fn swap<'a>(
        &'a self,
        registers: &'a dyn RegisterStore,
        name: &str,
        expected: Option<String>,
        value: Option<String>,
    ) -> StoreFuture<'a, bool> {
        let name = name.to_owned();
        Box::pin(async move {
            if name.starts_with("limit-queue") && value.is_some() {
                delay(&self.join_millis).await;
            }
            self.request("swap").await?;
            registers.swap_register(&name, expected, value).await
        })
    }
}

/// Returns the number of calls in the next 20 seconds, during which each request takes `latency_millis`.
async fn calls_at(latency_millis: u64, database: &Database, site: &Site) -> usize {
    database.latency_millis.store(latency_millis, SeqCst);
    let before = site.service.total();
    pass(20).await;
    site.service.total() - before
}

/// Returns the calls at each latency of a worker that has five slots instead of a limit.
async fn control<const N: usize>(latencies: [u64; N]) -> [usize; N] {
    let (site, database, mut settings) = (Site::new(), Database::new(), Settings::default());
    settings.concurrency = 5;
    site.start(100 * N, |_| unlimited()).await;
    let _engine = database.worker(&site).saga::<unlimited>().settings(settings).start().await.unwrap();
    let mut calls = [0; N];
    for (calls, latency) in calls.iter_mut().zip(latencies) {
        *calls = calls_at(latency, &database, &site).await;
    }
    calls
}

#[tokio::test(start_paused = true)]
async fn backlog_at_a_limit_slows_down_with_the_database_and_recovers() {
    let latencies = [50, 50, 500, 500, 0];
    let control = control(latencies).await;
    let (site, database) = (Site::new(), Database::new());
    let runs = site.start(1_000, |_| limited("bulk".into())).await;
    let _engine = database.worker(&site).saga::<limited>().start().await.unwrap();
    let mut calls = Vec::new();
    for latency in latencies {
        calls.push(calls_at(latency, &database, &site).await);
    }
    let (claims, peak) = (site.claims(&runs).await, database.peak.load(SeqCst));
    let figures = format!("{calls:?} calls against {control:?}, {claims} claims, {peak} requests at once");
    for ((calls, control), percent) in calls.iter().zip(control).zip([80, 80, 50, 50, 90]) {
        assert!(100 * calls >= percent * control, "{figures}");
    }
    assert!(peak <= 64 && claims <= 1_000 + 2 * site.service.total() as u64, "{figures}");
}

#[tokio::test(start_paused = true)]
async fn runs_on_their_way_to_the_stored_queue_take_no_permits() {
    let (site, database) = (Site::new(), Database::new());
    database.join_millis.store(500, SeqCst);
    site.start(600, |_| limited("bulk".into())).await;
    let _engine = database.worker(&site).saga::<limited>().start().await.unwrap();
    let calls = calls_at(0, &database, &site).await;
    assert!(calls >= 90, "{calls} of 100 calls");
}

/// The runs that wake up together compete for claims with those that the limit wakes.
#[tokio::test(start_paused = true)]
async fn limit_stays_busy_while_a_wave_of_timers_reaches_it() {
    let [control] = control([100]).await;
    let (site, database) = (Site::new(), Database::new());
    site.start(1_500, |_| limited_later()).await;
    let _engine = database.worker(&site).saga::<limited_later>().start().await.unwrap();
    pass(9).await;
    let calls = calls_at(100, &database, &site).await;
    assert!(100 * calls >= 60 * control, "{calls} calls against {control}");
}

#[tokio::test(start_paused = true)]
async fn leases_without_a_driver_are_released_a_few_at_a_time() {
    let (site, database) = (Site::new(), Database::new());
    let _engine = database.worker(&site).saga::<unlimited>().start().await.unwrap();
    database.has_no_journals.store(true, SeqCst);
    site.start(200, |_| unlimited()).await;
    pass(1).await;
    database.peak.store(0, SeqCst);
    calls_at(500, &database, &site).await;
    let peak = database.peak.load(SeqCst);
    assert!(peak <= 24, "{peak} requests at once");
    database.has_no_journals.store(false, SeqCst);
    database.latency_millis.store(0, SeqCst);
    wait_until!(site.service.total() == 200, seconds = 30);
}

/// Before a worker loads a run, it checks that the store still has each commit that a pause has followed.
#[tokio::test(start_paused = true)]
async fn worker_loads_runs_again_after_it_could_only_commit_for_ten_minutes() {
    let (site, database) = (Site::new(), Database::new());
    let engine = database.worker(&site).saga::<unlimited>().start().await.unwrap();
    let whole_pool = database.pool.acquire_many(8).await.unwrap();
    for _ in 0..300 {
        engine.start(unlimited()).await.unwrap();
        pass(2).await;
    }
    assert_eq!(site.service.total(), 300);
    drop(whole_pool);

    site.start(10, |_| unlimited()).await;
    assert_eq!(calls_at(50, &database, &site).await, 10);
}

#[tokio::test(start_paused = true)]
async fn runs_that_arrive_during_a_slow_search_for_lost_commits_share_the_next_one() {
    let (site, database) = (Site::new(), Database::new());
    let engine = database.worker(&site).saga::<unlimited_later>().start().await.unwrap();
    database.pool_millis.store(1_000, SeqCst);
    for _ in 0..120 {
        engine.start(unlimited_later()).await.unwrap();
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    pass(20).await;
    assert_eq!(site.service.total(), 120);
    assert_eq!(site.claims(&site.all_runs().await).await, 120, "each run is claimed once, after its sleep");
}

#[tokio::test(start_paused = true)]
async fn runs_are_released_together_if_the_search_for_lost_commits_gets_no_answer() {
    let (site, database) = (Site::new(), Database::new());
    let _engine = database.worker(&site).saga::<unlimited>().start().await.unwrap();
    pass(1).await;
    database.register_millis.store(3_600_000, SeqCst);
    let runs = site.start(20, |_| unlimited()).await;
    wait_until!(site.rows(&runs).await.iter().all(|row| row.fence > 1), seconds = 60);
    assert_eq!(site.service.total(), 0);
}

#[tokio::test(start_paused = true)]
async fn search_for_lost_commits_may_outlast_a_lease_if_each_read_is_answered() {
    let (site, database) = (Site::new(), Database::new());
    let engine = database.worker(&site).saga::<unlimited_later>().start().await.unwrap();
    engine.start(unlimited_later()).await.unwrap();
    // The read of the recovery takes 13 seconds, and that of the run 3 more.
    database.register_millis.store(10_000, SeqCst);
    database.pool_millis.store(3_000, SeqCst);
    wait_until!(site.service.total() == 1, seconds = 60);
}

/// A database whose primary is replaced between the two reads of each search for lost commits.
#[derive(Default)]
struct StalePrimary {
    is_over: AtomicBool,
}

impl Interceptor for StalePrimary {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            if matches!(name, "run" | "runs_by_id") && !self.is_over.load(SeqCst) {
                return Err(StoreError::Replaced("only a stale primary answers".to_owned()));
            }
            Ok(())
        })
    }
}

#[tokio::test(start_paused = true)]
async fn run_waits_while_a_stale_primary_hides_whether_commits_are_lost() {
    let (site, database) = (Site::new(), Arc::new(StalePrimary::default()));
    let store = Arc::new(InterceptedStore::new(site.store.clone(), database.clone()));
    let engine = Engine::builder(store, site.service.clone()).saga::<unlimited_later>().start().await.unwrap();
    engine.start(unlimited_later()).await.unwrap();
    pass(60).await;
    assert_eq!(site.service.total(), 0);
    database.is_over.store(true, SeqCst);
    wait_until!(site.service.total() == 1, seconds = 60);
}

struct CountWarnings(Arc<AtomicUsize>);

impl<S: tracing::Subscriber> Layer<S> for CountWarnings {
    fn on_event(&self, event: &tracing::Event<'_>, _: Context<'_, S>) {
        if *event.metadata().level() <= tracing::Level::WARN {
            self.0.fetch_add(1, SeqCst);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn outage_is_not_logged_for_each_key_or_run() {
    let warnings = Arc::new(AtomicUsize::new(0));
    // With only one subscriber, `tracing` would cache that an event is disabled when another test's thread reaches it.
    let _second = tracing::Dispatch::new(tracing_subscriber::registry());
    let _counting =
        tracing::subscriber::set_default(tracing_subscriber::registry().with(CountWarnings(warnings.clone())));
    let (site, database) = (Site::new(), Database::new());
    let _engine = database.worker(&site).saga::<sync>().start().await.unwrap();
    site.start(150, |number| sync(vec![number as u32 % 50])).await;
    pass(5).await;
    warnings.store(0, SeqCst);
    database.is_down.store(true, SeqCst);
    pass(50).await;
    let warnings = warnings.load(SeqCst);
    assert!((1..=40).contains(&warnings), "{warnings} warnings");
}
