//! The conformance suite as the author of a direct `Store` implementation runs it, here on the memory store.

use typed_sagas::{
    store::conformance::{Fresh, run},
    store::{ManualClock, MemoryStore},
};

#[tokio::test(flavor = "multi_thread")]
async fn the_store_keeps_the_contract() {
    run(async || {
        let clock = ManualClock::at(Fresh::START);
        Fresh::new(MemoryStore::with_clock(clock.clone())).with_clock(clock)
    })
    .await;
}
