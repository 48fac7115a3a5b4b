//! What a worker keeps of resting runs, seen by how much of their journals it reads again.

use saga_core::decide::State;
use saga_core::store::{MemoryStore, Store, StoreFuture, StoredEntry};
use saga_core::time::seconds;
use saga_core::{Engine, Handle, PlainFailure, RunId, RunOutcome, Saga, Settings, Signal, saga, signal};
use saga_faults::intercept::{InterceptedStore, Interceptor, cut_off};
use saga_faults::wait_until;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Word(u32);

/// Sums up so many words.
#[saga(version = 1, owner = "desk")]
pub async fn listening(cx: &mut Saga, words: u32, _ballast: String) -> Result<u32, PlainFailure> {
    let mut sum = 0;
    for _ in 0..words {
        sum += signal::<Word>(cx).within(seconds(600)).await.map_or(0, |Word(number)| number);
    }
    Ok(sum)
}

#[derive(Default)]
struct Seen {
    claims_nothing: AtomicBool,
    entries: AtomicUsize,
}

impl Interceptor for Seen {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        let refuses = name == "claim" && self.claims_nothing.load(Ordering::SeqCst);
        Box::pin(std::future::ready(if refuses { cut_off() } else { Ok(()) }))
    }
    fn journal(&self, _: RunId, _: u32, entries: Vec<StoredEntry>) -> Vec<StoredEntry> {
        self.entries.fetch_add(entries.len(), Ordering::SeqCst);
        entries
    }
}

async fn worker(store: &MemoryStore, keep: usize) -> (Arc<Seen>, Engine) {
    let seen = Arc::new(Seen::default());
    let mut settings = Settings::default();
    (settings.poll, settings.keep_in_memory) = (Duration::from_millis(10), keep);
    let store: Arc<dyn Store> = Arc::new(store.clone());
    let engine = Engine::builder(Arc::new(InterceptedStore::new(store, seen.clone())), ()).saga::<listening>();
    (seen, engine.settings(settings).start().await.unwrap())
}

async fn rests(run: &Handle<listening>) {
    let rests = |status: saga_core::Status| status.state == State::Waiting && status.unconsumed_signals == 0;
    wait_until!(rests(run.status().await.unwrap()));
}

/// Each worker keeps the run as it left it, and reads what the other one wrote.
#[tokio::test]
async fn messages_that_reach_two_workers_in_turn_have_only_new_entries_read() {
    const WORDS: u32 = 60;
    let store = MemoryStore::new();
    let workers = [worker(&store, 1 << 20).await, worker(&store, 1 << 20).await];
    let run = workers[0].1.start(listening(WORDS, String::new())).await.unwrap();
    rests(&run).await;
    for word in 1..WORDS {
        let (here, there) = (&workers[word as usize % 2].0, &workers[(word as usize + 1) % 2].0);
        there.claims_nothing.store(true, Ordering::SeqCst);
        here.claims_nothing.store(false, Ordering::SeqCst);
        let before = here.entries.load(Ordering::SeqCst);
        run.send(Word(1)).await.unwrap();
        rests(&run).await;
        let read = here.entries.load(Ordering::SeqCst) - before;
        assert!(word < 3 || read <= 4, "{read} entries for word {word}");
    }
    run.send(Word(1)).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(WORDS));
}

/// Twenty resting runs with 100 KB each.
#[tokio::test]
async fn resting_runs_are_kept_up_to_a_number_of_bytes() {
    for (keep, read_again) in [(64 << 20, 0..=0), (500_000, 15..=20)] {
        let (seen, engine) = worker(&MemoryStore::new(), keep).await;
        let mut runs = Vec::new();
        for _ in 0..20 {
            let run = engine.start(listening(2, "x".repeat(100_000))).await.unwrap();
            rests(&run).await;
            runs.push(run);
        }
        let mut again = 0;
        for run in &runs {
            let before = seen.entries.load(Ordering::SeqCst);
            run.send(Word(1)).await.unwrap();
            rests(run).await;
            again += usize::from(seen.entries.load(Ordering::SeqCst) > before);
        }
        assert!(read_again.contains(&again), "{again} runs were read again with {keep} bytes");
    }
}
