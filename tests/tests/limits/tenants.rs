//! Tenants: each has its own key namespace and concurrency limit, and none can starve the others.

use crate::fixtures::virtual_store;
use saga_core::store::{MemoryStore, Refused, Store, TenantLimits};
use saga_core::{
    BuildError, Client, ClientError, Engine, EngineStart, RunOutcome, Saga, Settings, StepCx, StepError, child, saga,
    step,
};
use saga_faults::wait_until;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Tracks the current and peak number of steps in flight for each tenant, and the tenant of each completed step.
#[derive(Debug, Clone, Default)]
struct Tracker(Arc<Mutex<Usage>>);

#[derive(Debug, Default)]
struct Usage {
    in_flight: BTreeMap<String, (u32, u32)>,
    served: Vec<String>,
}

impl Tracker {
    fn peak(&self, tenant: &str) -> u32 {
        self.0.lock().unwrap().in_flight.get(tenant).map_or(0, |(_, peak)| *peak)
    }

    fn served(&self) -> Vec<String> {
        self.0.lock().unwrap().served.clone()
    }
}

#[derive(Debug, Clone, PartialEq, thiserror::Error, Serialize, Deserialize, saga_core::Failure)]
#[error("never")]
#[failure(refused)]
pub struct Never;

#[step(read_only, idempotent)]
async fn serve(cx: &StepCx<Tracker>, millis: u64) -> Result<String, Never> {
    let tenant = cx.tenant().to_owned();
    {
        let mut usage = cx.env().0.lock().unwrap();
        let (now, peak) = usage.in_flight.entry(tenant.clone()).or_default();
        *now += 1;
        *peak = (*peak).max(*now);
    }
    tokio::time::sleep(Duration::from_millis(millis)).await;
    let mut usage = cx.env().0.lock().unwrap();
    usage.in_flight.entry(tenant.clone()).or_default().0 -= 1;
    usage.served.push(tenant.clone());
    Ok(tenant)
}

#[saga(version = 1, owner = "support")]
async fn visit(cx: &mut Saga, millis: u64) -> Result<String, StepError<Never>> {
    Ok(serve(cx, millis).await?.into_inner())
}

/// Runs `visit` as a child.
#[saga(version = 1, owner = "support")]
async fn errand(cx: &mut Saga, millis: u64) -> Result<String, StepError<StepError<Never>>> {
    child(cx, visit(millis)).await
}

async fn engine(store: &MemoryStore, tracker: &Tracker, concurrency: usize, tenants: TenantLimits) -> Engine<Tracker> {
    let mut settings = Settings::default();
    (settings.concurrency, settings.tenants) = (concurrency, tenants);
    // The poll interval is so long that a test fails if it depends on polling.
    settings.poll = Duration::from_secs(3_000);
    let builder = Engine::builder(Arc::new(store.clone()), tracker.clone()).settings(settings);
    builder.saga::<visit>().saga::<errand>().start().await.unwrap()
}

async fn wait_until_completed(engine: &Engine<Tracker>, tenant: &str, count: usize) {
    wait_until!(completed_runs(engine, tenant).await >= count, seconds = 30, "{tenant} is not served");
}

async fn completed_runs(engine: &Engine<Tracker>, tenant: &str) -> usize {
    let filter = saga_core::store::RunFilter {
        states: vec![saga_core::decide::State::Completed],
        tenant: Some(tenant.to_owned()),
        ..Default::default()
    };
    engine.store().list(filter, saga_core::store::Page::first(1_000)).await.unwrap().len()
}

/// Sets the tenant of the run to start. An empty name means no tenant.
fn for_tenant<'a>(start: EngineStart<'a, Tracker, visit>, tenant: &str) -> EngineStart<'a, Tracker, visit> {
    if tenant.is_empty() { start } else { start.tenant(tenant) }
}

#[tokio::test]
async fn a_key_belongs_to_its_tenant() {
    let engine = engine(&MemoryStore::new(), &Tracker::default(), 9, TenantLimits::none()).await;
    let mut runs = Vec::new();
    for tenant in ["acme", "globex", ""] {
        let handle = for_tenant(engine.start(visit(1)), tenant).key("order-1").await.unwrap();
        assert_eq!((handle.tenant(), handle.key()), (tenant, "order-1"));
        assert_eq!(handle.outcome().await.unwrap(), RunOutcome::Completed(tenant.to_owned()));
        assert_eq!(handle.status().await.unwrap().tenant, tenant);
        let again = for_tenant(engine.start(visit(1)), tenant).key("order-1").await.unwrap();
        let found = engine.find::<visit>("order-1").tenant(tenant).await.unwrap().unwrap();
        assert_eq!([again.id(), found.id()], [handle.id(); 2]);
        assert_eq!(engine.run::<visit>(handle.id()).await.unwrap().tenant(), tenant);
        runs.push(handle.id());
    }
    runs.sort();
    runs.dedup();
    assert_eq!(runs.len(), 3);
    let taken = engine.start(visit(2)).tenant("acme").key("order-1").await.unwrap_err();
    assert!(matches!(taken, ClientError::Refused(Refused::KeyTaken { other: "input", .. })), "{taken}");
    assert!(engine.find::<visit>("order-1").tenant("initech").await.unwrap().is_none());
}

#[tokio::test]
async fn invalid_tenant_names_are_rejected() {
    let engine = engine(&MemoryStore::new(), &Tracker::default(), 9, TenantLimits::none()).await;
    for name in [String::new(), "a\nb".to_owned(), "a".repeat(256)] {
        let refused = engine.start(visit(1)).tenant(name).await.unwrap_err().to_string();
        assert!(refused.starts_with("a tenant must be 1 to 255 bytes"), "{refused}");
    }
    let mut settings = Settings::default();
    settings.tenants = TenantLimits::none().and("", 3);
    let builder = Engine::builder(Arc::new(MemoryStore::new()), Tracker::default()).settings(settings);
    let refused = builder.saga::<visit>().start().await.unwrap_err();
    assert!(matches!(refused, BuildError::Setting { setting: "the name of a tenant with a limit", .. }), "{refused}");
}

#[tokio::test]
async fn the_backlog_of_one_tenant_does_not_starve_another() {
    let (store, tracker) = (MemoryStore::new(), Tracker::default());
    let engine = engine(&store, &tracker, 4, TenantLimits::none()).await;
    for _ in 0..300 {
        engine.start(visit(10)).tenant("flood").await.unwrap();
    }
    for tenant in ["late", "later"] {
        let handle = engine.start(visit(10)).tenant(tenant).await.unwrap();
        let _ = handle.outcome().await.unwrap();
        let before = tracker.served().iter().filter(|served| *served == "flood").count();
        assert!(before < 150, "{before} of the flood were served before {tenant}");
    }
    wait_until_completed(&engine, "flood", 300).await;
}

/// Other clients may have filled the store with long runs, so the worker reserves capacity for the runs that it starts
/// itself.
#[tokio::test]
async fn a_locally_started_run_does_not_wait_for_the_backlog() {
    let tracker = Tracker::default();
    let engine = engine(&MemoryStore::new(), &tracker, 8, TenantLimits::none()).await;
    let _ = engine.start(visit(1)).await.unwrap().outcome().await.unwrap();
    let client: &Client = &engine;
    for _ in 0..20 {
        client.start(visit(60_000)).tenant("slow").await.unwrap();
    }
    wait_until!(tracker.peak("slow") >= 7, seconds = 20);
    let handle = engine.start(visit(1)).await.unwrap();
    let _ = tokio::time::timeout(Duration::from_secs(20), handle.outcome()).await.expect("the run is blocked").unwrap();
    assert_eq!(tracker.peak("slow"), 7);
}

#[tokio::test(start_paused = true)]
async fn no_tenant_exceeds_its_concurrency_limit() {
    let (store, tracker) = (virtual_store(), Tracker::default());
    let limits = TenantLimits::each(2).and("big", 5);
    let workers = [engine(&store, &tracker, 16, limits.clone()).await, engine(&store, &tracker, 16, limits).await];
    for number in 0..40 {
        for tenant in ["small", "big", ""] {
            for_tenant(workers[number % 2].start(visit(30)), tenant).await.unwrap();
        }
    }
    for tenant in ["small", "big", ""] {
        wait_until_completed(&workers[0], tenant, 40).await;
    }
    assert_eq!([tracker.peak("small"), tracker.peak("big")], [2, 5]);
    assert!(tracker.peak("") > 5, "{}", tracker.peak(""));
}

/// A parent releases its slot while it waits for its child.
#[tokio::test]
async fn a_limit_of_one_is_enough_for_a_parent_and_its_child() {
    let tracker = Tracker::default();
    let engine = engine(&MemoryStore::new(), &tracker, 16, TenantLimits::each(1)).await;
    let handle = engine.start(errand(1)).tenant("acme").await.unwrap();
    let outcome = tokio::time::timeout(Duration::from_secs(20), handle.outcome()).await.unwrap().unwrap();
    assert_eq!(outcome, RunOutcome::Completed("acme".to_owned()));
    assert_eq!(completed_runs(&engine, "acme").await, 2);
}

/// A limit of zero stops a tenant on one worker. A worker without that limit continues its runs.
#[tokio::test]
async fn a_tenant_that_is_stopped_waits_and_loses_nothing() {
    let (store, tracker) = (MemoryStore::new(), Tracker::default());
    let stopped = engine(&store, &tracker, 16, TenantLimits::none().and("late payer", 0)).await;
    let handle = stopped.start(visit(1)).tenant("late payer").await.unwrap();
    let _ = stopped.start(visit(1)).tenant("acme").await.unwrap().outcome().await.unwrap();
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert_eq!(tracker.served(), ["acme"]);
    stopped.stop(Duration::from_secs(1)).await;
    let _worker = engine(&store, &tracker, 16, TenantLimits::none()).await;
    assert_eq!(handle.outcome().await.unwrap(), RunOutcome::Completed("late payer".to_owned()));
    assert_eq!(store.health().await.unwrap().due, 0);
}
