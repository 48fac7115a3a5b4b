//! A signal that arrives in time, but only after the worker has decided to time out and before it commits that
//! decision.

use crate::fixtures::{FakeRemote, RemoteError, reserve};
use crate::versions::fingerprints::Note;
use saga_core::store::{ManualClock, MemoryStore};
use saga_core::{Client, Engine, RunOutcome, Saga, StepError, Timestamp, saga, signal, undo};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The client that sends the signal, by the key of the run.
static SENDERS: Mutex<BTreeMap<String, Client>> = Mutex::new(BTreeMap::new());

/// Sends the signal from inside the body, which is the only way to hit that window reliably.
fn send_note(key: &str) {
    let Some(client) = SENDERS.lock().unwrap().remove(key) else { return };
    let sent = async {
        let row = client.store().find("", key).await.unwrap().unwrap();
        client.run::<holding>(row.run).await.unwrap().send(Note(7)).await.unwrap()
    };
    tokio::task::block_in_place(|| tokio::runtime::Handle::current().block_on(sent));
}

#[saga(version = 1, owner = "shop")]
pub async fn holding(cx: &mut Saga, key: String, undoes: bool) -> Result<u32, StepError<RemoteError>> {
    let seat = reserve(cx, "a seat").await?;
    if let Some(Note(number)) = signal::<Note>(cx).within(Duration::from_millis(200)).await {
        return Ok(number);
    }
    send_note(&key);
    if undoes {
        undo(cx, seat).await?;
    }
    Ok(0)
}

/// Asserts that the signal beats the timeout. The store's clock is frozen, so every signal is on time.
async fn assert_signal_wins(key: &str, undoes: bool, sender: fn(&Engine<FakeRemote>, Arc<MemoryStore>) -> Client) {
    let store = Arc::new(MemoryStore::with_clock(ManualClock::at(Timestamp(1_000_000_000))));
    let remote = FakeRemote::default();
    let engine = Engine::builder(store.clone(), remote.clone()).saga::<holding>().start().await.unwrap();
    SENDERS.lock().unwrap().insert(key.to_owned(), sender(&engine, store));
    let run = engine.start(holding(key.to_owned(), undoes)).key(key).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
    assert_eq!(remote.sent(), ["reserve"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signal_from_another_process_prevents_the_undo_after_a_timeout() {
    assert_signal_wins("other", true, |_, store| Client::new(store)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_local_signal_before_the_commit_prevents_the_timeout() {
    assert_signal_wins("own", false, |engine, _| Client::clone(engine)).await;
}
