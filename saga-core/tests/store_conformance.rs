//! The store conformance suite, run against the memory store.
#![cfg(feature = "conformance")]

use saga_core::store::conformance::{Fresh, run, run_part, suite};
use saga_core::store::{ManualClock, MemoryStore, VirtualClock};
use std::collections::HashSet;

#[tokio::test(flavor = "multi_thread")]
async fn the_memory_store_passes_the_conformance_suite() {
    run(async || {
        let clock = ManualClock::at(Fresh::START);
        Fresh::with_operators(MemoryStore::with_clock(clock.clone())).with_clock(clock)
    })
    .await;
}

#[test]
fn every_case_has_a_unique_name_and_an_expectation() {
    let suite = suite();
    let names: HashSet<&str> = suite.iter().map(|case| case.name).collect();
    assert_eq!(names.len(), suite.len());
    assert!(suite.iter().all(|case| !case.expected.is_empty()));
    assert!(suite.len() > 100, "{} cases", suite.len());
}

#[tokio::test(start_paused = true)]
async fn the_suite_passes_without_a_manual_clock() {
    run(async || Fresh::with_operators(MemoryStore::with_clock(VirtualClock::start()))).await;
}

#[tokio::test]
#[should_panic(expected = "expected a zero-based part below 4, found 4")]
async fn a_part_that_does_not_exist_is_refused() {
    run_part(4, 4, async || Fresh::with_operators(MemoryStore::new())).await;
}
