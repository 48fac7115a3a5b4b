//! One worker computes a store-wide gauge, and the others export its result.

use crate::fixtures::{FakeRemote, Metrics};
use crate::reports::outcomes::order;
use saga_core::store::{ManualClock, MemoryStore};
use saga_core::time::{millis, seconds};
use saga_core::{Engine, Timestamp};
use saga_faults::wait_until;
use std::sync::Arc;

const HELD: &str = "saga_amount saga=order currency=EUR state=held";

/// Runs a worker for long enough to update its gauges once. It then charges an order, which stays open.
async fn visit(store: &Arc<MemoryStore>, cents: u64) -> Metrics {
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
