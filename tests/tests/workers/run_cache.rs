//! The worker's cache of idle runs, observed through the number of journal entries that it reads.

use saga_core::decide::State;
use saga_core::store::{MemoryStore, Store, StoreFuture, StoredEntry};
use saga_core::time::seconds;
use saga_core::{Engine, Handle, PlainFailure, RunId, RunOutcome, Saga, Settings, Signal, saga, signal};
use saga_faults::intercept::{InterceptedStore, Interceptor, unavailable};
use saga_faults::wait_until;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Addend(u32);

/// Returns the sum of `count` signals. `_ballast` only makes the journal larger.
#[saga(version = 1, owner = "support")]
pub async fn summing(cx: &mut Saga, count: u32, _ballast: String) -> Result<u32, PlainFailure> {
    let mut sum = 0;
    for _ in 0..count {
        sum += signal::<Addend>(cx).within(seconds(600)).await.map_or(0, |Addend(number)| number);
    }
    Ok(sum)
}

/// An interceptor that counts the journal entries read, and can make claims fail.
#[derive(Default)]
struct ReadProbe {
    rejects_claims: AtomicBool,
    entries: AtomicUsize,
}

impl Interceptor for ReadProbe {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        let refuses = name == "claim" && self.rejects_claims.load(Ordering::SeqCst);
        Box::pin(std::future::ready(if refuses { unavailable() } else { Ok(()) }))
    }
    fn journal(&self, _: RunId, _: u32, entries: Vec<StoredEntry>) -> Vec<StoredEntry> {
        self.entries.fetch_add(entries.len(), Ordering::SeqCst);
        entries
    }
}

async fn worker(store: &MemoryStore, cache_bytes: usize) -> (Arc<ReadProbe>, Engine) {
    let probe = Arc::new(ReadProbe::default());
    let mut settings = Settings::default();
    (settings.poll, settings.keep_in_memory) = (Duration::from_millis(10), cache_bytes);
    let store: Arc<dyn Store> = Arc::new(store.clone());
    let engine = Engine::builder(Arc::new(InterceptedStore::new(store, probe.clone())), ()).saga::<summing>();
    (probe, engine.settings(settings).start().await.unwrap())
}

async fn wait_until_idle(run: &Handle<summing>) {
    let is_idle = |status: saga_core::Status| status.state == State::Waiting && status.unconsumed_signals == 0;
    wait_until!(is_idle(run.status().await.unwrap()));
}

/// Each worker caches the run as it left it, and reads only the entries that the other worker appended.
#[tokio::test]
async fn alternating_workers_read_only_new_entries() {
    const SIGNALS: u32 = 60;
    let store = MemoryStore::new();
    let workers = [worker(&store, 1 << 20).await, worker(&store, 1 << 20).await];
    let run = workers[0].1.start(summing(SIGNALS, String::new())).await.unwrap();
    wait_until_idle(&run).await;
    for index in 1..SIGNALS {
        let (active, inactive) = (&workers[index as usize % 2].0, &workers[(index as usize + 1) % 2].0);
        inactive.rejects_claims.store(true, Ordering::SeqCst);
        active.rejects_claims.store(false, Ordering::SeqCst);
        let before = active.entries.load(Ordering::SeqCst);
        run.send(Addend(1)).await.unwrap();
        wait_until_idle(&run).await;
        let read = active.entries.load(Ordering::SeqCst) - before;
        assert!(index < 3 || read <= 4, "{read} entries were read for signal {index}");
    }
    run.send(Addend(1)).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(SIGNALS));
}

/// Uses twenty idle runs of 100 KB each.
#[tokio::test]
async fn idle_runs_are_cached_up_to_a_byte_limit() {
    for (cache_bytes, expected_reloads) in [(64 << 20, 0..=0), (500_000, 15..=20)] {
        let (probe, engine) = worker(&MemoryStore::new(), cache_bytes).await;
        let mut runs = Vec::new();
        for _ in 0..20 {
            let run = engine.start(summing(2, "x".repeat(100_000))).await.unwrap();
            wait_until_idle(&run).await;
            runs.push(run);
        }
        let mut reloaded = 0;
        for run in &runs {
            let before = probe.entries.load(Ordering::SeqCst);
            run.send(Addend(1)).await.unwrap();
            wait_until_idle(run).await;
            reloaded += usize::from(probe.entries.load(Ordering::SeqCst) > before);
        }
        assert!(expected_reloads.contains(&reloaded), "{reloaded} runs were read again with {cache_bytes} bytes");
    }
}
