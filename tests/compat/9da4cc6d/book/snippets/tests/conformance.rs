//! Shows how to run the conformance suite on a type that implements `Store` directly, here the memory store.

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
