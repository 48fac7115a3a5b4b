//! Starts that accept the existing run of their key.

use crate::{Go, Reversed, let_workers_run};
use saga_core::store::{MemoryStore, Refused};
use saga_core::time::days;
use saga_core::{
    Client, ClientError, Engine, Handle, PlainFailure, RunOutcome, Saga, SagaType, continue_as_new, saga, signal,
};
use std::sync::Arc;

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, cents: u64) -> Result<u64, PlainFailure> {
    signal::<Go>(cx).forever().await;
    Ok(cents)
}

mod v2 {
    use saga_core::{PlainFailure, Saga, saga};

    #[saga(version = 2, owner = "shop")]
    pub async fn order(_cx: &mut Saga, note: String) -> Result<String, PlainFailure> {
        Ok(note)
    }
}

#[saga(version = 1, owner = "shop")]
pub async fn counter(cx: &mut Saga, count: u64) -> Result<(), PlainFailure> {
    signal::<Go>(cx).forever().await;
    continue_as_new(cx, counter(count + 1)).await
}

async fn engine(has_codec: bool) -> Engine<()> {
    let builder = Engine::builder(Arc::new(MemoryStore::new()), ()).saga::<order>().saga::<counter>();
    if has_codec { builder.codec(Reversed) } else { builder }.start().await.unwrap()
}

fn flags<S: SagaType>(run: &Handle<S>) -> (bool, bool, bool) {
    (run.is_new(), run.input_differs(), run.start_time_differs())
}

async fn place(client: &Client, cents: u64) -> Result<Handle<order>, ClientError> {
    let run = client.start(order(cents)).key("order-42").or_existing().await?;
    if run.input_differs() {
        tracing::warn!(key = run.key(), "the order exists with other details");
    }
    Ok(run)
}

#[tokio::test(start_paused = true)]
async fn returns_the_existing_run_and_reports_another_input() {
    for has_codec in [false, true] {
        let engine = engine(has_codec).await;
        let first = place(&engine, 1).await.unwrap();
        assert_eq!(flags(&first), (true, false, false));
        for (cents, differs) in [(1, false), (2, true)] {
            let local = engine.start(order(cents)).or_existing().key("order-42").await.unwrap();
            for run in [local, place(&engine, cents).await.unwrap()] {
                assert_eq!((run.id(), flags(&run)), (first.id(), (false, differs, false)));
            }
        }
        let strict = engine.start(order(2)).key("order-42").await;
        assert!(matches!(strict, Err(ClientError::Refused(Refused::KeyTaken { other: "input", .. }))), "{strict:?}");
        assert!(engine.start(order(2)).tenant("t").key("order-42").or_existing().await.unwrap().is_new());
        first.send(Go).await.unwrap();
        assert_eq!(place(&engine, 2).await.unwrap().outcome().await.unwrap(), RunOutcome::Completed(1));
    }
}

#[tokio::test(start_paused = true)]
async fn another_saga_or_a_missing_key_is_an_error() {
    let engine = engine(false).await;
    place(&engine, 1).await.unwrap();
    let other = engine.start(counter(1)).key("order-42").or_existing().await;
    assert!(matches!(other, Err(ClientError::Refused(Refused::KeyTaken { other: "saga", .. }))), "{other:?}");
    for keyless in [engine.start(order(1)).or_existing().await, Client::start(&engine, order(1)).or_existing().await] {
        assert!(matches!(keyless, Err(ClientError::KeyRequired)), "{keyless:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn handle_to_another_version_reports_what_it_cannot_read() {
    let engine = engine(false).await;
    place(&engine, 1).await.unwrap().send(Go).await.unwrap();
    let run = Client::start(&engine, v2::order("gift".to_owned())).key("order-42").or_existing().await.unwrap();
    assert_eq!((run.version(), flags(&run)), (1, (false, true, false)));
    assert!(matches!(run.outcome().await, Err(ClientError::Payload(_))));
}

#[tokio::test(start_paused = true)]
async fn reports_another_start_time_and_a_cancel() {
    let engine = engine(false).await;
    let start = async |delay| engine.start(order(1)).key("order-42").after(days(delay)).or_existing().await.unwrap();
    let first = start(1).await;
    assert_eq!(flags(&start(1).await), (false, false, false));
    assert_eq!(flags(&place(&engine, 1).await.unwrap()), (false, false, true));
    let _ = first.cancel("anna", "").await.unwrap();
    let later = start(2).await;
    assert_eq!((later.was_cancelled(), flags(&later)), (true, (false, false, true)));
}

#[tokio::test(start_paused = true)]
async fn endless_saga_compares_the_input_of_its_first_turn() {
    for has_codec in [false, true] {
        let engine = engine(has_codec).await;
        let start = async |count| engine.start(counter(count)).key("c").or_existing().await.unwrap();
        let first = start(0).await;
        first.send(Go).await.unwrap();
        let_workers_run().await;
        let (same, other) = (start(0).await, start(1).await);
        assert_ne!(same.id(), first.id());
        assert_eq!((flags(&same), flags(&other)), ((false, false, false), (false, true, false)));
    }
}

#[tokio::test(start_paused = true)]
async fn concurrent_starts_create_one_run() {
    let engine = engine(false).await;
    let local = async |cents| engine.start(order(cents)).key("order-42").or_existing().await;
    let runs = <[_; 3]>::from(tokio::join!(local(1), place(&engine, 2), local(3))).map(Result::unwrap);
    assert_eq!(runs.iter().filter(|run| run.is_new()).count(), 1);
    assert!(runs.iter().all(|run| run.id() == runs[0].id() && run.is_new() != run.input_differs()));
}
