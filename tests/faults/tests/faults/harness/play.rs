//! Plays a test on several stores at the same time, within a time limit.

use super::clock::{START, TestClock};
use super::stores::{TestStore, test_stores};
use saga_core::store::ManualClock;
use saga_faults::FakeRemote;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// No test may take longer: whatever should have happened by then has not.
const LONGEST: Duration = Duration::from_secs(60);

/// Plays on every store, with one worker and with three, at the same time.
pub(crate) fn everywhere<F: Future<Output = ()>>(body: impl Fn(TestStore, FakeRemote) -> F + Sync) {
    play(test_stores(&[1, 3], &|| TestClock::Real), body);
}

/// Plays on every store with one worker: where nothing is shared between workers.
pub(crate) fn with_one_worker<F: Future<Output = ()>>(body: impl Fn(TestStore, FakeRemote) -> F + Sync) {
    play(test_stores(&[1], &|| TestClock::Real), body);
}

/// Plays on every store with three workers: where the fault is that they share.
pub(crate) fn with_three_workers<F: Future<Output = ()>>(body: impl Fn(TestStore, FakeRemote) -> F + Sync) {
    play(test_stores(&[3], &|| TestClock::Real), body);
}

/// Plays on SQLite alone, for faults that need the file of a store.
pub(crate) fn on_sqlite<F: Future<Output = ()>>(
    workers: usize,
    body: impl Fn(TestStore, FakeRemote, PathBuf) -> F + Sync,
) {
    let mut stores = test_stores(&[workers], &|| TestClock::Real);
    stores.retain(|store| store.file.is_some());
    assert!(!stores.is_empty(), "no store has a file");
    play(stores, |store, remote| body(store.clone(), remote, store.file.unwrap()));
}

/// As [`everywhere`], by a clock that the test moves.
pub(crate) fn by_manual_clock<F: Future<Output = ()>>(body: impl Fn(TestStore, FakeRemote) -> F + Sync) {
    play(test_stores(&[1, 3], &|| TestClock::Manual(ManualClock::at(START))), body);
}

/// As [`everywhere`], by a clock that the test lets jump.
pub(crate) fn by_jumping_clock<F: Future<Output = ()>>(body: impl Fn(TestStore, FakeRemote) -> F + Sync) {
    play(test_stores(&[1, 3], &|| TestClock::Jumping(Arc::default())), body);
}

/// As [`everywhere`], by a clock that runs so many times faster than the machine's.
pub(crate) fn by_fast_clock<F: Future<Output = ()>>(times: u32, body: impl Fn(TestStore, FakeRemote) -> F + Sync) {
    let mut stores = test_stores(&[1, 3], &|| TestClock::Fast(times, Instant::now()));
    for store in &mut stores {
        store.settings.lease *= times;
    }
    play(stores, body);
}

fn play<F: Future<Output = ()>>(stores: Vec<TestStore>, body: impl Fn(TestStore, FakeRemote) -> F + Sync) {
    // Boxed, so that the threads and the runtime are not compiled again for each test.
    play_boxed(stores, &|store, remote| Box::pin(body(store, remote)));
}

type Played<'a> = Pin<Box<dyn Future<Output = ()> + 'a>>;

/// A thread and a remote for each store: what is slow in one holds up no other.
fn play_boxed<'a>(stores: Vec<TestStore>, body: &(dyn Fn(TestStore, FakeRemote) -> Played<'a> + Sync)) {
    let failed: Vec<String> = std::thread::scope(|scope| {
        let playing: Vec<_> = stores
            .into_iter()
            .map(|store| (store.name.clone(), scope.spawn(move || within_bounds(body(store, FakeRemote::default())))))
            .collect();
        let wrong = |(name, played): (String, std::thread::ScopedJoinHandle<'_, bool>)| match played.join() {
            Ok(true) => None,
            Ok(false) => Some(format!("{name}: not within {LONGEST:?}")),
            Err(_) => Some(format!("{name}: failed; its words stand above")),
        };
        playing.into_iter().filter_map(wrong).collect()
    });
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}

fn within_bounds(body: Played<'_>) -> bool {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let in_time = runtime.block_on(async { tokio::time::timeout(LONGEST, body).await.is_ok() });
    runtime.shutdown_background();
    in_time
}
