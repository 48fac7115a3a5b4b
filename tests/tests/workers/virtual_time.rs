//! Workers under tokio's paused time. If the store has a virtual clock, a day passes instantly. If the store has a real
//! clock, the worker must not poll in a busy loop.

use saga_core::store::{MemoryStore, Store, StoreFuture, SystemClock, VirtualClock};
use saga_core::time::{days, seconds};
use saga_core::{Engine, PlainFailure, RunOutcome, Saga, saga, sleep};
use saga_faults::intercept::{InterceptedStore, Interceptor};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

#[saga(version = 1, owner = "support")]
pub async fn napping(cx: &mut Saga) -> Result<u32, PlainFailure> {
    sleep(cx, days(1)).await;
    Ok(7)
}

#[tokio::test(start_paused = true)]
async fn a_day_passes_instantly_on_a_virtual_clock() {
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let engine = Engine::builder(store, ()).saga::<napping>().start().await.unwrap();
    let started = tokio::time::Instant::now();
    assert_eq!(engine.start(napping()).await.unwrap().outcome().await.unwrap(), RunOutcome::Completed(7));
    assert!(started.elapsed() >= days(1));
    engine.stop(seconds(1)).await;
}

#[derive(Default)]
struct Claims(AtomicU32);

impl Interceptor for Claims {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        self.0.fetch_add(u32::from(name == "claim"), Ordering::SeqCst);
        Box::pin(std::future::ready(Ok(())))
    }
}

#[tokio::test(start_paused = true)]
async fn a_worker_does_not_spin_if_the_store_uses_real_time() {
    let claims = Arc::new(Claims::default());
    let store: Arc<dyn Store> = Arc::new(MemoryStore::with_clock(SystemClock));
    let store = Arc::new(InterceptedStore::new(store, claims.clone()));
    let engine = Engine::builder(store, ()).saga::<napping>().start().await.unwrap();
    engine.start(napping()).await.unwrap();
    let started = std::time::Instant::now();
    while started.elapsed() < Duration::from_secs(2) {
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    // The worker lets 200 ms of real time pass between polls, so it makes few claims.
    assert!(claims.0.load(Ordering::SeqCst) < 200, "{claims:?}", claims = claims.0);
}

/// Fails every renewal, and counts them.
#[derive(Default)]
struct NoRenewals(AtomicU32);

impl Interceptor for NoRenewals {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        self.0.fetch_add(u32::from(name == "renew"), Ordering::SeqCst);
        let outage = saga_core::store::StoreError::Unavailable("a fail-over".to_owned());
        Box::pin(std::future::ready(if name == "renew" { Err(outage) } else { Ok(()) }))
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_renewal_is_retried_well_within_the_renewal_interval() {
    let (renewals, settings) = (Arc::new(NoRenewals::default()), saga_core::Settings::replicated());
    let store = InterceptedStore::new(Arc::new(MemoryStore::with_clock(VirtualClock::start())), renewals.clone());
    let _engine =
        Engine::builder(Arc::new(store), ()).settings(settings.clone()).saga::<napping>().start().await.unwrap();
    tokio::time::sleep(settings.renew).await;
    assert!((10..30).contains(&renewals.0.load(Ordering::SeqCst)));
}
