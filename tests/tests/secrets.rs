//! The library never leaks a payload into logs, metrics, listings or error messages.
#![allow(clippy::unwrap_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod log;

use log::Log;
use metrics_util::debugging::DebuggingRecorder;
use saga_core::journal::Decision;
use saga_core::store::{MemoryStore, Page, RunFilter, Store};
use saga_core::{Engine, Failure, RunId, Saga, Signal, StepCx, StepError, saga, step};
use saga_faults::{append_entry, wait_until};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

const SECRET: &str = "hunter2-4242";

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum Fault {
    #[failure(unknown)]
    #[error("no reply")]
    Lost,
}

/// The old code, in which every payload is a string.
mod before {
    use super::*;
    #[derive(Serialize, Deserialize, Signal)]
    #[signal(name = "Go")]
    pub struct Go(pub String);
    #[step(not_idempotent, compensable(undo = uncharge, needs = output), unknown = review)]
    pub async fn charge(cx: &StepCx, card: &str) -> Result<u64, Fault> {
        let _ = (cx, card);
        Err(Fault::Lost)
    }
    pub async fn uncharge(_cx: &StepCx, _card: &str, _made: &u64) -> Result<(), Fault> {
        Ok(())
    }
    #[saga(version = 1, owner = "checkout")]
    pub async fn sale(cx: &mut Saga, card: String) -> Result<String, StepError<Fault>> {
        charge(cx, &card).await?;
        Ok(card)
    }
    #[saga(version = 1, owner = "checkout")]
    pub async fn waiting(cx: &mut Saga, card: String) -> Result<String, StepError<Fault>> {
        let Go(more) = saga_core::signal::<Go>(cx).forever().await;
        Ok(card + &more)
    }
    #[saga(version = 1, owner = "checkout")]
    pub async fn done(cx: &mut Saga, card: String) -> Result<String, StepError<Fault>> {
        let _ = saga_core::now(cx).await;
        Ok(card)
    }
}

/// The new code, which differs only in that the payloads are numbers.
mod after {
    use super::*;
    #[derive(Serialize, Deserialize, Signal)]
    #[signal(name = "Go")]
    pub struct Go(pub u8);
    #[saga(version = 1, owner = "checkout")]
    pub async fn waiting(cx: &mut Saga, card: u8) -> Result<u8, StepError<Fault>> {
        let Go(more) = saga_core::signal::<Go>(cx).forever().await;
        Ok(card + more)
    }
    #[saga(version = 1, owner = "checkout")]
    pub async fn done(cx: &mut Saga, card: u8) -> Result<u8, StepError<Fault>> {
        let _ = saga_core::now(cx).await;
        Ok(card)
    }
}

/// Returns the text of every review, quarantine entry, run row and status in the store.
async fn listings(store: &MemoryStore) -> String {
    let page = Page::first(100);
    let mut text = format!("{:?}", store.reviews(false, page).await.unwrap());
    text += &format!("{:?}", store.quarantined(page).await.unwrap());
    for row in store.list(RunFilter::default(), page).await.unwrap() {
        let status = saga_core::Status::of(store, row.clone()).await.unwrap();
        text += &format!("{row:?} {status:?} {status}");
    }
    text
}

async fn is_quarantined(store: &MemoryStore, run: RunId) -> bool {
    store.run(run).await.unwrap().unwrap().quarantined.is_some()
}

#[tokio::test]
async fn logs_listings_metrics_and_errors_never_contain_a_payload() {
    let log = Log::record();
    let recorder = DebuggingRecorder::new();
    let snapshot = recorder.snapshotter();
    recorder.install().unwrap();
    let store = Arc::new(MemoryStore::new());
    let mut messages = String::new();

    // An operator enters an output of the wrong type for the step.
    let builder = Engine::builder(store.clone(), ()).saga::<before::sale>().saga::<before::waiting>();
    let engine = builder.saga::<before::done>().start().await.unwrap();
    let sale = engine.start(before::sale(SECRET.to_owned())).await.unwrap();
    wait_until!(!store.reviews(true, Page::first(9)).await.unwrap().is_empty(), seconds = 5);
    let output = saga_core::Payload::of(&SECRET.to_owned()).unwrap();
    engine.decide(sale.id(), 1, Decision::MarkApplied { output }, "anna", "seen").await.unwrap();
    wait_until!(store.reviews(true, Page::first(9)).await.unwrap()[0].requested.is_none(), seconds = 5);
    let entries = store.journal(sale.id(), 0, 99).await.unwrap();
    let refused = entries.iter().find(|entry| entry.kind == "decision_refused").unwrap();
    messages += &String::from_utf8_lossy(&refused.body);

    // The old code starts runs that the new code cannot deserialize.
    let waiting = engine.start(before::waiting(SECRET.to_owned())).await.unwrap();
    let numbers = engine.start(before::waiting("7".to_owned())).await.unwrap();
    let done = engine.start(before::done(SECRET.to_owned())).await.unwrap();
    let _ = done.outcome().await.unwrap();
    engine.stop(Duration::from_secs(1)).await;
    let builder = Engine::builder(store.clone(), ()).saga::<after::waiting>().saga::<after::done>();
    let mut settings = saga_core::Settings::default();
    settings.missing_after = Duration::from_millis(200);
    let engine = builder.settings(settings).start().await.unwrap();
    for run in [&waiting, &numbers] {
        let refused = run.send(before::Go(SECRET.to_owned())).await.unwrap_err();
        messages += &format!("{refused} {refused:?}");
        // Bypass the client, which validates a signal against the types that the workers expect.
        let go = format!(r#"{{"signal":{{"name":"Go","payload":"\"{SECRET}\""}}}}"#);
        post(&store, run.id(), "Go", go).await;
        wait_until!(is_quarantined(&store, run.id()).await, seconds = 5);
    }
    let error = engine.run::<after::done>(done.id()).await.unwrap().outcome().await.unwrap_err();
    messages += &format!("{error} {error:?}");
    assert!(messages.contains("the journaled text is not a u8: something else stands at line 1 column"), "{messages}");

    // A manually edited entry, whose serde error would quote the secret.
    let body = format!(r#"{{"kept":{{"call":"{SECRET}"}}}}"#);
    let damaged = saga_core::store::NewEntry { kind: "kept", call: None, step: None, body: body.into_bytes() };
    append(&store, sale.id(), damaged).await;
    let builder = Engine::builder(store.clone(), ()).saga::<before::sale>();
    let old = builder.start().await.unwrap();
    wait_until!(is_quarantined(&store, sale.id()).await, seconds = 5);
    let error = old.inspect(sale.id()).await.unwrap_err();
    messages += &format!("{error} {error:?}");
    assert!(messages.contains("entry ") && messages.contains("cannot be read: something else stands"), "{messages}");

    let mut all = messages + &listings(&store).await + &log.text();
    for (key, ..) in snapshot.snapshot().into_vec() {
        all += &format!("{key:?}");
    }
    assert!(all.contains("run set aside") && all.contains("journal_broken"));
    let at = all.find(SECRET).or_else(|| all.find("hunter2"));
    assert!(at.is_none(), "quoted in: {}", &all[at.unwrap_or(0).saturating_sub(300)..][..400]);
}

/// Puts a signal into a run's inbox.
async fn post(store: &MemoryStore, run: RunId, name: &str, body: String) {
    use saga_core::store::{InboxKind, InboxPost, Write};
    let (kind, by) = (InboxKind::Signal { name: name.to_owned() }, "test".to_owned());
    let post = InboxPost { run, kind, body: body.into_bytes(), by, note: String::new(), once: None };
    store.commit(vec![Write::Post(post)]).await.unwrap().remove(0).unwrap();
}

/// Claims the run and appends an entry to its journal.
async fn append(store: &MemoryStore, run: RunId, entry: saga_core::store::NewEntry) {
    use saga_core::store::{Claim, DefinitionRow, WorkerId};
    let row = store.run(run).await.unwrap().unwrap();
    post(store, run, "Poke", r#"{"signal":{"name":"Poke","payload":"1"}}"#.to_owned()).await;
    let definitions: Vec<DefinitionRow> = vec![row.definition.clone()];
    let claim = Claim::new(WorkerId::fresh("hand"), Duration::from_secs(9), 1, definitions);
    let fence = store.claim(claim).await.unwrap().remove(0).row.fence;
    store.commit(vec![append_entry(row, fence, entry)]).await.unwrap().remove(0).unwrap();
}
