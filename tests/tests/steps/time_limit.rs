//! The `total_timeout` property limits the total time of a step's attempts, even if `retry` allows more.

use crate::fixtures::{Act, FakeRemote, RemoteError, virtual_store};
use saga_core::store::MemoryStore;
use saga_core::time::seconds;
use saga_core::{Engine, RunOutcome, Saga, StepCx, StepError, UndoCx, saga, sleep, step};
use std::sync::Arc;
use tokio::time::Instant;

#[step(
    compensable(undo = unbook),
    idempotent(key),
    retry(max_attempts = 20, initial_interval = "10s", factor = 1.0, jitter = false),
    timeout = "4s",
    total_timeout = "35s"
)]
async fn book(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("book", cx.key(), 1).await
}
async fn unbook(cx: &UndoCx<FakeRemote>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("unbook", cx.undo_key(), -1).await.map(drop)
}

/// Sleeps first: the limit counts from the first attempt, not from the start of the run.
#[saga(version = 1, owner = "support")]
async fn booking(cx: &mut Saga) -> Result<u64, StepError<RemoteError>> {
    sleep(cx, seconds(100)).await;
    Ok(book(cx).await?.into_inner())
}

async fn engine(store: Arc<MemoryStore>, remote: &FakeRemote) -> Engine<FakeRemote> {
    Engine::builder(store, remote.clone()).saga::<booking>().start().await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn no_attempt_starts_after_the_limit() {
    // Attempts start at 0, 10, 20 and 30 seconds, or at 0, 14 and 28 if each times out.
    for (act, attempts, undos) in [(Act::Busy, 4, 0), (Act::LoseReply, 4, 1), (Act::Hang, 3, 1)] {
        let remote = FakeRemote::default();
        remote.always("book", act);
        let (engine, started) = (engine(virtual_store(), &remote).await, Instant::now());
        let outcome = engine.start(booking()).await.unwrap().outcome().await.unwrap();
        assert!(matches!(outcome, RunOutcome::Refused(_)), "{act:?}: {outcome:?}");
        assert_eq!((remote.count("book"), remote.count("unbook")), (attempts, undos), "{act:?}: attempts and undos");
        // The undo waits for one more timeout. The next attempt would be due after 140 seconds at the earliest.
        assert!(started.elapsed() < seconds(137), "{act:?}: the run waited for an attempt that could not start");
    }
}

#[tokio::test(start_paused = true)]
async fn the_limit_also_expires_while_no_worker_runs() {
    let (store, remote) = (virtual_store(), FakeRemote::default());
    remote.script("book", &[Act::Busy]);
    let first = engine(store.clone(), &remote).await;
    let run = first.start(booking()).await.unwrap().id();
    tokio::time::sleep(seconds(105)).await;
    assert!(first.stop(seconds(1)).await);
    tokio::time::sleep(seconds(60)).await;
    let second = engine(store, &remote).await;
    let outcome = second.run::<booking>(run).await.unwrap().outcome().await.unwrap();
    assert_eq!(outcome, RunOutcome::Refused(StepError::Failed(RemoteError::Busy)));
    assert_eq!(remote.sent(), ["book"]);
}
