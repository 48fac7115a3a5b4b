//! Tenants on the real engine: their keys are their own, and none of them takes the workers from the others.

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

/// How many steps of each tenant are under way, how many were at most, and whose steps ended, in order.
#[derive(Debug, Clone, Default)]
struct Desk(Arc<Mutex<Seen>>);

#[derive(Debug, Default)]
struct Seen {
    at_once: BTreeMap<String, (u32, u32)>,
    served: Vec<String>,
}

impl Desk {
    fn most(&self, tenant: &str) -> u32 {
        self.0.lock().unwrap().at_once.get(tenant).map_or(0, |(_, most)| *most)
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
async fn serve(cx: &StepCx<Desk>, millis: u64) -> Result<String, Never> {
    let tenant = cx.tenant().to_owned();
    {
        let mut seen = cx.env().0.lock().unwrap();
        let (now, most) = seen.at_once.entry(tenant.clone()).or_default();
        *now += 1;
        *most = (*most).max(*now);
    }
    tokio::time::sleep(Duration::from_millis(millis)).await;
    let mut seen = cx.env().0.lock().unwrap();
    seen.at_once.entry(tenant.clone()).or_default().0 -= 1;
    seen.served.push(tenant.clone());
    Ok(tenant)
}

#[saga(version = 1, owner = "desk")]
async fn visit(cx: &mut Saga, millis: u64) -> Result<String, StepError<Never>> {
    Ok(serve(cx, millis).await?.into_inner())
}

/// Has another one served for it.
#[saga(version = 1, owner = "desk")]
async fn errand(cx: &mut Saga, millis: u64) -> Result<String, StepError<StepError<Never>>> {
    child(cx, visit(millis)).await
}

async fn engine(store: &MemoryStore, desk: &Desk, concurrency: usize, tenants: TenantLimits) -> Engine<Desk> {
    let mut settings = Settings::default();
    (settings.concurrency, settings.tenants) = (concurrency, tenants);
    // Nobody may have to wait for it.
    settings.poll = Duration::from_secs(3_000);
    let builder = Engine::builder(Arc::new(store.clone()), desk.clone()).settings(settings);
    builder.saga::<visit>().saga::<errand>().start().await.unwrap()
}

async fn ended(engine: &Engine<Desk>, tenant: &str, count: usize) {
    wait_until!(engine_served(engine, tenant).await >= count, seconds = 30, "{tenant} is not served");
}

async fn engine_served(engine: &Engine<Desk>, tenant: &str) -> usize {
    let filter = saga_core::store::RunFilter {
        states: vec![saga_core::decide::State::Completed],
        tenant: Some(tenant.to_owned()),
        ..Default::default()
    };
    engine.store().list(filter, saga_core::store::Page::first(1_000)).await.unwrap().len()
}

/// For this tenant; for nobody's if that has no name.
fn of<'a>(start: EngineStart<'a, Desk, visit>, tenant: &str) -> EngineStart<'a, Desk, visit> {
    if tenant.is_empty() { start } else { start.tenant(tenant) }
}

#[tokio::test]
async fn a_key_belongs_to_its_tenant() {
    let engine = engine(&MemoryStore::new(), &Desk::default(), 9, TenantLimits::none()).await;
    let mut runs = Vec::new();
    for tenant in ["acme", "globex", ""] {
        let handle = of(engine.start(visit(1)), tenant).key("order-1").await.unwrap();
        assert_eq!((handle.tenant(), handle.key()), (tenant, "order-1"));
        assert_eq!(handle.outcome().await.unwrap(), RunOutcome::Completed(tenant.to_owned()));
        assert_eq!(handle.status().await.unwrap().tenant, tenant);
        let again = of(engine.start(visit(1)), tenant).key("order-1").await.unwrap();
        let found = engine.find::<visit>("order-1").tenant(tenant).await.unwrap().unwrap();
        assert_eq!([again.run(), found.run()], [handle.run(); 2]);
        assert_eq!(engine.run::<visit>(handle.run()).await.unwrap().tenant(), tenant);
        runs.push(handle.run());
    }
    runs.sort();
    runs.dedup();
    assert_eq!(runs.len(), 3);
    let taken = engine.start(visit(2)).tenant("acme").key("order-1").await.unwrap_err();
    assert!(matches!(taken, ClientError::Refused(Refused::KeyTaken { other: "input", .. })), "{taken}");
    assert!(engine.find::<visit>("order-1").tenant("initech").await.unwrap().is_none());
}

#[tokio::test]
async fn a_tenant_has_a_name() {
    let engine = engine(&MemoryStore::new(), &Desk::default(), 9, TenantLimits::none()).await;
    for name in [String::new(), "a\nb".to_owned(), "a".repeat(256)] {
        let refused = engine.start(visit(1)).tenant(name).await.unwrap_err().to_string();
        assert!(refused.starts_with("a tenant must be 1 to 255 bytes"), "{refused}");
    }
    let mut settings = Settings::default();
    settings.tenants = TenantLimits::none().and("", 3);
    let builder = Engine::builder(Arc::new(MemoryStore::new()), Desk::default()).settings(settings);
    let refused = builder.saga::<visit>().start().await.unwrap_err();
    assert!(matches!(refused, BuildError::Setting { setting: "the name of a tenant with a limit", .. }), "{refused}");
}

#[tokio::test]
async fn the_backlog_of_one_tenant_does_not_starve_another() {
    let (store, desk) = (MemoryStore::new(), Desk::default());
    let engine = engine(&store, &desk, 4, TenantLimits::none()).await;
    for _ in 0..300 {
        engine.start(visit(10)).tenant("flood").await.unwrap();
    }
    for tenant in ["late", "later"] {
        let handle = engine.start(visit(10)).tenant(tenant).await.unwrap();
        let _ = handle.outcome().await.unwrap();
        let before = desk.served().iter().filter(|served| *served == "flood").count();
        assert!(before < 150, "{before} of the flood were served before {tenant}");
    }
    ended(&engine, "flood", 300).await;
}

/// Others may have filled the store with runs that take long.
#[tokio::test]
async fn a_run_that_is_started_here_does_not_wait_behind_all_that_is_due() {
    let desk = Desk::default();
    let engine = engine(&MemoryStore::new(), &desk, 8, TenantLimits::none()).await;
    let _ = engine.start(visit(1)).await.unwrap().outcome().await.unwrap();
    let client: &Client = &engine;
    for _ in 0..20 {
        client.start(visit(60_000)).tenant("slow").await.unwrap();
    }
    wait_until!(desk.most("slow") >= 7, seconds = 20);
    let handle = engine.start(visit(1)).await.unwrap();
    let _ = tokio::time::timeout(Duration::from_secs(20), handle.outcome()).await.expect("it waits").unwrap();
    assert_eq!(desk.most("slow"), 7);
}

#[tokio::test(start_paused = true)]
async fn no_tenant_has_more_runs_at_once_than_it_may() {
    let (store, desk) = (virtual_store(), Desk::default());
    let limits = TenantLimits::each(2).and("big", 5);
    let workers = [engine(&store, &desk, 16, limits.clone()).await, engine(&store, &desk, 16, limits).await];
    for number in 0..40 {
        for tenant in ["small", "big", ""] {
            of(workers[number % 2].start(visit(30)), tenant).await.unwrap();
        }
    }
    for tenant in ["small", "big", ""] {
        ended(&workers[0], tenant, 40).await;
    }
    assert_eq!([desk.most("small"), desk.most("big")], [2, 5]);
    assert!(desk.most("") > 5, "{}", desk.most(""));
}

/// A parent that waits for its child has given its place up.
#[tokio::test]
async fn a_limit_of_one_is_enough_for_a_parent_and_its_child() {
    let desk = Desk::default();
    let engine = engine(&MemoryStore::new(), &desk, 16, TenantLimits::each(1)).await;
    let handle = engine.start(errand(1)).tenant("acme").await.unwrap();
    let outcome = tokio::time::timeout(Duration::from_secs(20), handle.outcome()).await.unwrap().unwrap();
    assert_eq!(outcome, RunOutcome::Completed("acme".to_owned()));
    assert_eq!(engine_served(&engine, "acme").await, 2);
}

/// What is stopped for one tenant goes on with a worker that may.
#[tokio::test]
async fn a_tenant_that_is_stopped_waits_and_loses_nothing() {
    let (store, desk) = (MemoryStore::new(), Desk::default());
    let stopped = engine(&store, &desk, 16, TenantLimits::none().and("late payer", 0)).await;
    let handle = stopped.start(visit(1)).tenant("late payer").await.unwrap();
    let _ = stopped.start(visit(1)).tenant("acme").await.unwrap().outcome().await.unwrap();
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert_eq!(desk.served(), ["acme"]);
    stopped.stop(Duration::from_secs(1)).await;
    let _worker = engine(&store, &desk, 16, TenantLimits::none()).await;
    assert_eq!(handle.outcome().await.unwrap(), RunOutcome::Completed("late payer".to_owned()));
    assert_eq!(store.health().await.unwrap().due, 0);
}
