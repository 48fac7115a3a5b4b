//! Large payloads in starts, steps, children and turns, with a blob store that fails, corrupts data or is cleaned up.

use saga_core::blobs::{BlobStore, Blobs, MemoryBlobs};
use saga_core::operator::{OperatorClient, Role};
use saga_core::store::{MemoryStore, Store, StoreError, StoreFuture};
use saga_core::time::seconds;
use saga_core::{
    Client, CodecError, Engine, PayloadCodec, PlainFailure, RunId, RunOutcome, Saga, Signal, StepCx, StepError,
    Timestamp, child, continue_as_new, saga, signal, step,
};
use saga_faults::wait_until;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go(String);

#[step(read_only, idempotent)]
pub async fn extend(_cx: &StepCx, text: &str) -> Result<String, PlainFailure> {
    Ok(format!("{text}\"!"))
}

#[saga(version = 1, owner = "me")]
pub async fn inner(cx: &mut Saga, text: String) -> Result<String, StepError<PlainFailure>> {
    Ok(extend(cx, &text).await?.into_inner())
}

#[saga(version = 1, owner = "me", keeps(inner))]
pub async fn outer(cx: &mut Saga, text: String, is_last: bool) -> Result<String, StepError<StepError<PlainFailure>>> {
    if is_last {
        signal::<Go>(cx).forever().await;
        return Ok(text);
    }
    let longer = child(cx, inner(text)).await?;
    continue_as_new(cx, outer(longer, true)).await
}

struct Inverted;

impl PayloadCodec for Inverted {
    fn encode(&self, plain: &[u8]) -> Result<Vec<u8>, CodecError> {
        Ok(plain.iter().map(|byte| !byte).collect())
    }

    fn decode(&self, coded: &[u8]) -> Result<Vec<u8>, CodecError> {
        self.encode(coded)
    }
}

/// A blob store that fails the next `failures` requests, and corrupts reads while `is_damaged` is set.
#[derive(Clone, Default)]
struct Unreliable {
    pieces: MemoryBlobs,
    failures: Arc<AtomicU32>,
    is_damaged: Arc<AtomicBool>,
}

impl Unreliable {
    fn inject_failure(&self) -> Result<(), StoreError> {
        match self.failures.try_update(Ordering::SeqCst, Ordering::SeqCst, |left| left.checked_sub(1)) {
            Ok(_) => Err(StoreError::Unavailable("injected failure".to_owned())),
            Err(_) => Ok(()),
        }
    }
}

impl BlobStore for Unreliable {
    fn put(&self, run: RunId, digest: &str, bytes: Vec<u8>) -> StoreFuture<'_, ()> {
        assert!(!bytes.windows(9).any(|text| text == b"a secret "), "payloads are encoded before they are stored");
        let digest = digest.to_owned();
        Box::pin(async move {
            self.inject_failure()?;
            self.pieces.put(run, &digest, bytes).await
        })
    }

    fn get(&self, run: RunId, digest: &str) -> StoreFuture<'_, Option<Vec<u8>>> {
        let piece = self.pieces.get(run, digest);
        let damaged = |piece: Vec<u8>| if self.is_damaged.load(Ordering::SeqCst) { piece[1..].to_vec() } else { piece };
        Box::pin(async move { self.inject_failure().and(piece.await).map(|piece| piece.map(damaged)) })
    }

    fn owners(&self) -> StoreFuture<'_, Vec<RunId>> {
        self.pieces.owners()
    }

    fn remove(&self, run: RunId, written_before: Timestamp) -> StoreFuture<'_, ()> {
        self.pieces.remove(run, written_before)
    }
}

async fn worker(store: &MemoryStore, blobs: &Blobs) -> Engine {
    let engine = Engine::builder(Arc::new(store.clone()), ()).saga::<outer>().saga::<inner>();
    engine.blobs(blobs.clone()).codec(Inverted).start().await.unwrap()
}

#[tokio::test]
async fn a_large_value_crosses_children_and_turns_despite_blob_store_failures() {
    let (store, backend) = (MemoryStore::new(), Unreliable::default());
    let (blobs, text) = (Blobs::new(backend.clone()), "a secret ".repeat(130_000));
    let without_blobs = Client::new(Arc::new(store.clone())).with_codec(Inverted);
    let client = without_blobs.clone().with_blobs(blobs.clone());
    assert!(
        without_blobs.start(outer(text.clone(), false)).await.unwrap_err().to_string().contains("the limit is 1048576")
    );
    backend.failures.store(1, Ordering::SeqCst);
    assert!(
        client.start(outer(text.clone(), false)).key("a").await.unwrap_err().to_string().contains("is unavailable")
    );
    let run = client.start(outer(text.clone(), false)).key("a").await.unwrap();
    assert_eq!(client.start(outer(text.clone(), false)).key("a").await.unwrap().id(), run.id());
    assert!(run.send(Go(text.clone())).await.unwrap_err().to_string().contains("the limit is 1048576"));

    backend.failures.store(2, Ordering::SeqCst);
    let _worker = worker(&store, &blobs).await;
    run.send(Go(String::new())).await.unwrap();
    assert!(run.outcome().await.unwrap() == RunOutcome::Completed(format!("{text}\"!")));
    assert!(store.journal(run.id(), 0, 99).await.unwrap().iter().all(|entry| entry.body.len() < 999));
    assert!(
        without_blobs
            .inspect(run.id())
            .await
            .unwrap_err()
            .to_string()
            .contains("it is in a blob store, but no blob store is configured")
    );
    let operator = OperatorClient::new(Arc::new(store)).operator(saga_faults::person("anna", Role::Admin));
    let page = operator.run(run.id(), false).await.unwrap();
    assert_eq!((page.broken, page.inputs.as_deref()), (None, Some("[large, and kept in the blob store]")));
}

#[tokio::test]
async fn a_corrupt_piece_quarantines_its_run_and_cleanup_removes_only_orphans() {
    let (store, backend) = (MemoryStore::new(), Unreliable::default());
    let blobs = Blobs::new(backend.clone()).above(10);
    let client = Client::new(Arc::new(store.clone())).with_blobs(blobs.clone()).with_codec(Inverted);
    let run = client.start(inner("a secret of some length".to_owned())).await.unwrap();
    backend.is_damaged.store(true, Ordering::SeqCst);
    let _worker = worker(&store, &blobs).await;
    wait_until!(store.run(run.id()).await.unwrap().unwrap().quarantined.is_some_and(|why| why.contains("is damaged")));

    let gone = RunId::fresh();
    backend.put(gone, "digest", vec![1]).await.unwrap();
    blobs.clean(&store, seconds(3_600)).await.unwrap();
    assert_eq!(backend.owners().await.unwrap().len(), 2, "a recent piece is kept, since its run may not be stored yet");
    wait_until!(blobs.clean(&store, seconds(0)).await.is_ok() && backend.owners().await.unwrap() == [run.id()]);
}

#[tokio::test]
async fn memory_and_sqlite_blob_stores_conform_and_a_purge_removes_blobs() {
    saga_core::blobs::conformance::check(&MemoryBlobs::default()).await;
    let folder = tempfile::tempdir().unwrap();
    let store = typed_sagas::SqliteStore::open(folder.path().join("runs.db")).unwrap();
    let engine = Engine::builder(Arc::new(store.clone()), ())
        .saga::<inner>()
        .blobs(Blobs::new(store.clone()).above(1))
        .start()
        .await
        .unwrap();
    let run = engine.start(inner("a".to_owned())).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed("a\"!".to_owned()));
    assert_eq!(store.owners().await.unwrap(), [run.id()]);
    let operator = OperatorClient::new(Arc::new(store.clone())).operator(saga_faults::person("anna", Role::Admin));
    wait_until!(operator.purge(seconds(0), "a test").await.is_ok() && store.owners().await.unwrap().is_empty());
    saga_core::blobs::conformance::check(&store).await;
}
