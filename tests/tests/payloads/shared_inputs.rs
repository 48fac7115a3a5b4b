//! A large value is stored once, however many steps receive it.

use super::codec::cipher;
use crate::fixtures::virtual_store;
use saga_core::blobs::{Blobs, MemoryBlobs};
use saga_core::operator::{OperatorClient, Role};
use saga_core::store::{MemoryStore, Store, StoredEntry};
use saga_core::time::seconds;
use saga_core::{
    Engine, EngineBuilder, PlainFailure, RunId, RunOutcome, Saga, Signal, StepCx, StepOutput, UndoCx, child, saga,
    signal, step,
};
use saga_faults::intercept::{InterceptedStore, Interceptor};
use saga_faults::{person, wait_until};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};

const SIZE: usize = 20_000;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Annex(String);

#[derive(Debug, Serialize, Deserialize)]
pub struct Envelope {
    text: String,
    note: String,
}

/// The texts that steps and undos have received.
#[derive(Debug, Clone, Default)]
pub struct Received(Arc<Mutex<Vec<String>>>);

impl Received {
    fn add(&self, text: &str) -> Result<(), PlainFailure> {
        self.0.lock().unwrap().push(text.to_owned());
        Ok(())
    }

    fn all(&self) -> Vec<String> {
        self.0.lock().unwrap().clone()
    }
}

#[step(compensable(undo = withdraw), idempotent)]
pub async fn file(cx: &StepCx<Received>, copy: u32, document: &str) -> Result<(), PlainFailure> {
    let _ = copy;
    cx.env().add(document)
}

pub async fn withdraw(
    cx: &UndoCx<Received>,
    _: u32,
    document: &str,
    _: StepOutput<'_, ()>,
) -> Result<(), PlainFailure> {
    cx.env().add(document)
}

#[step(compensable(undo = recall), idempotent)]
pub async fn post(cx: &StepCx<Received>, envelope: &Envelope) -> Result<(), PlainFailure> {
    cx.env().add(&(envelope.text.clone() + &envelope.note))
}

pub async fn recall(cx: &UndoCx<Received>, envelope: &Envelope, _: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().add(&(envelope.text.clone() + &envelope.note))
}

#[step(read_only, idempotent)]
pub async fn render(_cx: &StepCx<Received>) -> Result<String, PlainFailure> {
    Ok(text_of('r'))
}

/// Files its input five times and posts it. It then waits, so that another worker can continue it.
#[saga(version = 1, owner = "legal")]
pub async fn contract(cx: &mut Saga, text: String) -> Result<(), PlainFailure> {
    for copy in 0..5 {
        file(cx, copy, &text).await?;
    }
    post(cx, &Envelope { note: text.replace('a', "A"), text }).await?;
    let _ = signal::<Annex>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "legal")]
pub async fn draft(cx: &mut Saga) -> Result<String, PlainFailure> {
    Ok(render(cx).await?.replace('r', "c"))
}

#[saga(version = 1, owner = "legal")]
pub async fn dossier(cx: &mut Saga) -> Result<(), PlainFailure> {
    let rendered = render(cx).await?.into_inner();
    let drafted = child(cx, draft()).await?;
    let Annex(annex) = signal::<Annex>(cx).forever().await;
    for text in [&rendered, &drafted, &annex] {
        file(cx, 0, text).await?;
    }
    Ok(())
}

fn text_of(letter: char) -> String {
    format!("\"é\0{}", letter.to_string().repeat(SIZE))
}

fn worker(store: Arc<impl Store>, received: &Received) -> EngineBuilder<Received> {
    Engine::builder(store, received.clone()).saga::<contract>().saga::<dossier>().saga::<draft>()
}

/// Returns the size of the journal, in whole texts.
async fn stored_texts(store: &MemoryStore, run: RunId) -> usize {
    store.journal(run, 0, 100).await.unwrap().iter().map(|entry| entry.body.len()).sum::<usize>() / SIZE
}

async fn waiting_contract(engine: Engine<Received>, received: &Received) -> RunId {
    let run = engine.start(contract(text_of('a'))).key("deed").await.unwrap().id();
    wait_until!(received.all().len() == 6);
    engine.stop(seconds(5)).await;
    run
}

/// Has a second worker undo a contract, so that its undos get their inputs from the journal. Returns the stored texts.
async fn undo_after_restart(configure: impl Fn(EngineBuilder<Received>) -> EngineBuilder<Received>) -> usize {
    let (store, received) = (virtual_store(), Received::default());
    let start = async || configure(worker(store.clone(), &received)).start().await.unwrap();
    let run = waiting_contract(start().await, &received).await;
    let second = start().await;
    let handle = second.find::<contract>("deed").await.unwrap().unwrap();
    let _ = handle.cancel("anna", "withdrawn").await.unwrap();
    let outcome = tokio::time::timeout(seconds(60), handle.outcome()).await.unwrap();
    assert!(matches!(outcome.unwrap(), RunOutcome::Cancelled(_)));
    let mut expected = vec![text_of('a'); 12];
    expected[5..7].fill(text_of('a') + &text_of('A'));
    assert!(received.all() == expected);
    stored_texts(&store, run).await
}

#[tokio::test(start_paused = true)]
async fn input_is_stored_once_and_undos_get_all_of_it() {
    assert_eq!(undo_after_restart(|builder| builder).await, 2, "the input, and the note that differs from it");
}

#[tokio::test(start_paused = true)]
async fn codec_encodes_the_pieces_and_a_blob_store_takes_large_ones() {
    // Base64 adds a third.
    assert_eq!(undo_after_restart(|builder| builder.codec(cipher(7))).await, 2);
    let blobs = Blobs::new(MemoryBlobs::default()).above(SIZE / 2);
    assert_eq!(undo_after_restart(|builder| builder.codec(cipher(7)).blobs(blobs.clone())).await, 0);
}

#[tokio::test(start_paused = true)]
async fn outputs_and_signals_are_stored_once_and_operators_see_whole_inputs() {
    let (store, received) = (virtual_store(), Received::default());
    let engine = worker(store.clone(), &received).start().await.unwrap();
    let run = engine.start(dossier()).await.unwrap();
    run.send(Annex(text_of('s'))).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(()));
    assert_eq!(stored_texts(&store, run.id()).await, 3);
    let operator = OperatorClient::new(store).operator(person("ada", Role::Admin));
    let history = operator.readable_history(run.id()).await.unwrap();
    let filed = history.iter().filter(|entry| entry.kind == "step_intended" && entry.step.as_deref() == Some("file"));
    let shown = filed.zip(['r', 'c', 's']).filter(|(entry, letter)| {
        entry.payload.as_ref().is_some_and(|shown| shown.contains(&letter.to_string().repeat(SIZE)))
    });
    assert_eq!(shown.count(), 3);
}

#[tokio::test(start_paused = true)]
async fn operator_without_the_blob_store_still_sees_the_small_inputs() {
    let (store, received) = (virtual_store(), Received::default());
    let blobs = Blobs::new(MemoryBlobs::default()).above(SIZE / 2);
    let run = waiting_contract(worker(store.clone(), &received).blobs(blobs).start().await.unwrap(), &received).await;
    let operator = OperatorClient::new(store).operator(person("ada", Role::Admin));
    let shown = operator.readable_history(run).await.unwrap().remove(3).payload.unwrap();
    assert_eq!(shown, r#"copy: 1, document: "[large, and stored with entry 1]""#);
}

#[tokio::test(start_paused = true)]
async fn adopted_step_is_undone_with_its_whole_inputs() {
    let (store, received) = (virtual_store(), Received::default());
    let engine = worker(store.clone(), &received).start().await.unwrap();
    let adoption = engine.adopt(contract(text_of('a'))).applied::<file>(&(), "old-1", "the old system");
    let admin = OperatorClient::new(store.clone()).operator(person("ada", Role::Admin));
    let run = engine.run::<contract>(adoption.by(&admin, "moving").await.unwrap().unwrap()).await.unwrap();
    wait_until!(received.all().len() == 5);
    let _ = run.cancel("anna", "withdrawn").await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
    assert!(received.all().len() == 11 && received.all()[10] == text_of('a'));
    assert_eq!(stored_texts(&store, run.id()).await, 2);
}

/// Makes each reference name an entry without a payload.
struct WrongReferences;

impl Interceptor for WrongReferences {
    fn journal(&self, _: RunId, _: u32, mut entries: Vec<StoredEntry>) -> Vec<StoredEntry> {
        for entry in &mut entries {
            entry.body = String::from_utf8_lossy(&entry.body).replace(r#"\"entry\":1,"#, r#"\"entry\":3,"#).into();
        }
        entries
    }

    fn has_operations(&self) -> bool {
        false
    }
}

#[tokio::test(start_paused = true)]
async fn broken_reference_quarantines_the_run_before_any_undo() {
    let (store, received) = (virtual_store(), Received::default());
    let run = waiting_contract(worker(store.clone(), &received).start().await.unwrap(), &received).await;
    let damaged = Arc::new(InterceptedStore::new(store.clone(), Arc::new(WrongReferences)));
    let second = worker(damaged, &received).start().await.unwrap();
    let _ = second.find::<contract>("deed").await.unwrap().unwrap().cancel("anna", "withdrawn").await.unwrap();
    wait_until!(store.run(run).await.unwrap().unwrap().quarantined.is_some());
    let cause = store.run(run).await.unwrap().unwrap().quarantined.unwrap();
    assert!(cause.contains("refer to a value that no earlier entry has") && received.all().len() == 6, "{cause}");
}
