//! One worker computes a store-wide gauge, and the others export its result.

use super::keyed_limits::reminder;
use super::limit_queues::mailing;
use super::service::{Site, pass};
use crate::fixtures::{FakeRemote, Metrics};
use crate::reports::outcomes::order;
use saga_core::store::{ManualClock, MemoryStore, Store, StoreError, StoreFuture};
use saga_core::time::{millis, seconds};
use saga_core::{Engine, Timestamp};
use saga_faults::intercept::{InterceptedStore, Interceptor};
use saga_faults::wait_until;
use std::sync::Arc;

const HELD: &str = "saga_amount saga=order currency=EUR state=held";

/// Runs a worker for long enough to update its gauges once. It then charges an order, which stays open.
async fn visit(store: &Arc<impl Store>, cents: u64) -> Metrics {
    Metrics::record(async {
        let remote = FakeRemote::default();
        let engine = Engine::builder(store.clone(), remote.clone()).saga::<order>().start().await.unwrap();
        tokio::time::sleep(millis(200)).await;
        engine.start(order(cents)).await.unwrap();
        wait_until!(remote.count("charge") == 1);
        engine.stop(seconds(5)).await;
    })
    .await
}

/// Time is not paused here, because each worker computes its own gauges in paused time.
#[tokio::test]
async fn workers_export_the_shared_value_until_it_is_due() {
    let clock = ManualClock::at(Timestamp(1_798_761_600_000_000));
    let store = Arc::new(MemoryStore::with_clock(clock.clone()));
    visit(&store, 1).await.assert(&[(HELD, &[])]);
    clock.advance(seconds(31));
    visit(&store, 20).await.assert(&[(HELD, &[1.0])]);
    // A worker that added up the amounts would get 21.
    visit(&store, 300).await.assert(&[(HELD, &[1.0])]);
    clock.advance(seconds(31));
    visit(&store, 4_000).await.assert(&[(HELD, &[321.0])]);
}

/// Fails the reads that add up amounts.
struct NoJournals;

impl Interceptor for NoJournals {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        let result = if name == "journals" { Err(StoreError::Unavailable("injected".to_owned())) } else { Ok(()) };
        Box::pin(std::future::ready(result))
    }
}

#[tokio::test]
async fn another_worker_computes_a_gauge_at_once_after_a_failure() {
    let clock = ManualClock::at(Timestamp(1_798_761_600_000_000));
    let store = Arc::new(MemoryStore::with_clock(clock.clone()));
    visit(&store, 1).await;
    clock.advance(seconds(31));
    visit(&Arc::new(InterceptedStore::new(store.clone(), Arc::new(NoJournals))), 20).await.assert(&[(HELD, &[])]);
    visit(&store, 300).await.assert(&[(HELD, &[21.0])]);
}

#[tokio::test(start_paused = true)]
async fn waiting_gauge_counts_each_queued_run_once_over_all_keys() {
    let (site, mut engine) = (Site::new(), None);
    let metrics = Metrics::record(async {
        engine = Some(site.worker().saga::<reminder>().saga::<mailing>().start().await.unwrap());
        site.start(1_200, |number| reminder((number % 3).to_string())).await;
        pass(100).await;
    });
    let [texts, mail] = ["texts", "mail"].map(|limit| format!("saga_limit_waiting limit={limit}"));
    metrics.await.assert(&[(&texts, &[1_194.0]), (&mail, &[0.0])]);
}
