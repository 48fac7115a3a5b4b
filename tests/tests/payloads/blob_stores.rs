//! Misconfigured, failing and shared blob stores. A worker with the wrong blob store must not undo a run, and cleanup
//! must not delete the blobs of another run store.

use crate::fixtures::{FakeRemote, reserve};
use crate::runs::retention::{read, write};
use saga_core::blobs::{Blob, BlobError, BlobStore, Blobs};
use saga_core::journal::{Decision, Reason};
use saga_core::operator::{OperatorClient, Role};
use saga_core::store::{Clock, MemoryStore, Page, Store, StoreError, StoreFuture, VirtualClock};
use saga_core::time::{hours, minutes, seconds};
use saga_core::{
    Client, Engine, Handle, PlainFailure, RunId, RunOutcome, Saga, Signal, StepCx, Timestamp, saga, signal, step,
};
use saga_faults::intercept::{InterceptedStore, Interceptor};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use tokio::time::{sleep, timeout};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;

/// Turns every error into a refusal, as code with its own error type may do.
#[step(read_only, idempotent)]
pub async fn measure(cx: &StepCx, file: &Blob) -> Result<usize, PlainFailure> {
    let piece = async { cx.read_blob(file).await?.next().await };
    Ok(piece.await.map_err(|error| PlainFailure::refused(error.to_string()))?.map_or(0, |piece| piece.len()))
}

#[saga(version = 1, owner = "me")]
pub async fn export(cx: &mut Saga) -> Result<usize, PlainFailure> {
    reserve(cx, "a").await?;
    let file = write(cx).await?.into_inner();
    signal::<Go>(cx).forever().await;
    Ok(measure(cx, &file).await?.into_inner())
}

#[saga(version = 1, owner = "me")]
pub async fn import(cx: &mut Saga, file: Blob) -> Result<usize, PlainFailure> {
    Ok(read(cx, &file).await?.into_inner())
}

#[saga(version = 1, owner = "me")]
pub async fn note(cx: &mut Saga, text: String) -> Result<usize, PlainFailure> {
    signal::<Go>(cx).forever().await;
    Ok(text.len())
}

type Pieces = BTreeMap<(RunId, String), (Timestamp, Vec<u8>)>;

/// A third-party blob store that follows the virtual clock.
#[derive(Clone)]
struct Bucket {
    clock: VirtualClock,
    pieces: Arc<Mutex<Pieces>>,
    rejects_writes: Arc<AtomicBool>,
    rejects_reads: bool,
}

impl Bucket {
    fn pieces(&self) -> MutexGuard<'_, Pieces> {
        self.pieces.lock().unwrap()
    }

    fn runs(&self) -> BTreeSet<RunId> {
        self.pieces().keys().map(|(run, _)| *run).collect()
    }
}

fn ready<T: Send + 'static>(value: T) -> StoreFuture<'static, T> {
    Box::pin(std::future::ready(Ok(value)))
}

impl BlobStore for Bucket {
    fn put(&self, run: RunId, digest: &str, bytes: Vec<u8>) -> StoreFuture<'_, ()> {
        if self.rejects_writes.load(Ordering::SeqCst) {
            return Box::pin(async { Err(StoreError::Unavailable("NoSuchBucket".to_owned())) });
        }
        self.pieces().insert((run, digest.to_owned()), (self.clock.now(), bytes));
        ready(())
    }

    fn get(&self, run: RunId, digest: &str) -> StoreFuture<'_, Option<Vec<u8>>> {
        if self.rejects_reads {
            return Box::pin(async { Err(StoreError::Unavailable("AccessDenied".to_owned())) });
        }
        ready(self.pieces().get(&(run, digest.to_owned())).map(|(_, bytes)| bytes.clone()))
    }

    fn owners(&self) -> StoreFuture<'_, Vec<RunId>> {
        ready(self.runs().into_iter().collect())
    }

    fn remove(&self, run: RunId, before: Timestamp) -> StoreFuture<'_, ()> {
        self.pieces().retain(|(owner, _), (written, _)| *owner != run || *written >= before);
        ready(())
    }
}

/// A factory for stores, buckets and workers that share one virtual clock.
struct Setup {
    clock: VirtualClock,
    remote: FakeRemote,
}

impl Setup {
    fn new() -> Setup {
        Setup { clock: VirtualClock::start(), remote: FakeRemote::default() }
    }

    fn store(&self) -> Arc<MemoryStore> {
        Arc::new(MemoryStore::with_clock(self.clock.clone()))
    }

    fn bucket(&self) -> Bucket {
        Bucket {
            clock: self.clock.clone(),
            pieces: Arc::default(),
            rejects_writes: Arc::default(),
            rejects_reads: false,
        }
    }

    async fn worker(&self, store: Arc<dyn Store>, bucket: &Bucket) -> Engine<FakeRemote> {
        let engine = Engine::builder(store, self.remote.clone()).saga::<export>().saga::<import>().saga::<note>();
        engine.blobs(Blobs::new(bucket.clone()).above(1_000)).start().await.unwrap()
    }

    /// Runs a worker for long enough to clean the bucket twice.
    async fn clean(&self, store: Arc<dyn Store>, bucket: &Bucket) {
        let worker = self.worker(store, bucket).await;
        sleep(minutes(61)).await;
        worker.stop(seconds(1)).await;
    }

    /// Returns a run that has written a blob and waits for a signal. Its worker has stopped.
    async fn waiting_export(&self, store: &Arc<MemoryStore>, bucket: &Bucket) -> Handle<export> {
        let worker = self.worker(store.clone(), bucket).await;
        let run = Client::new(store.clone()).start(export()).await.unwrap();
        sleep(minutes(1)).await;
        worker.stop(seconds(1)).await;
        run
    }

    /// Like `waiting_export`, but stores the blob in the format of earlier releases, which had no ownership marker. The
    /// blob consists only of the piece "prices" and the list of pieces.
    async fn unmarked_export(&self, store: &Arc<MemoryStore>, bucket: &Bucket) -> Handle<export> {
        let run = self.waiting_export(store, bucket).await;
        bucket.pieces().retain(|(owner, _), (_, bytes)| *owner != run.id() || !bytes.starts_with(b"{"));
        let registers = store.registers().unwrap();
        for (name, value) in registers.registers_from("", 99).await.unwrap() {
            registers.swap_register(&name, Some(value), None).await.unwrap();
        }
        run
    }
}

/// Starts a run with a large input.
async fn start_note(store: Arc<dyn Store>, bucket: &Bucket) -> Handle<note> {
    Client::new(store).with_blobs(Blobs::new(bucket.clone()).above(1_000)).start(note("x".repeat(2_000))).await.unwrap()
}

async fn purge(store: &Arc<MemoryStore>) {
    sleep(minutes(1)).await;
    let admin = OperatorClient::new(store.clone()).operator(saga_faults::person("anna", Role::Admin));
    assert_eq!(admin.purge(seconds(1), "retention").await.unwrap().unwrap().len(), 1);
}

async fn assert_completes(run: &Handle<export>) {
    assert_eq!(timeout(minutes(5), run.outcome()).await.unwrap().unwrap(), RunOutcome::Completed(6));
}

#[tokio::test(start_paused = true)]
async fn a_run_waits_for_a_worker_with_the_right_bucket() {
    let setup = Setup::new();
    let (store, bucket) = (setup.store(), setup.bucket());
    let run = setup.waiting_export(&store, &bucket).await;
    let wrong = setup.worker(store.clone(), &setup.bucket()).await;
    run.send(Go).await.unwrap();
    sleep(minutes(10)).await;
    assert_eq!(setup.remote.sent(), ["reserve"]);
    wrong.stop(seconds(1)).await;
    let _right = setup.worker(store, &bucket).await;
    assert_completes(&run).await;
}

#[tokio::test(start_paused = true)]
async fn a_folder_that_stays_unmounted_opens_a_review() {
    let setup = Setup::new();
    let (store, bucket) = (setup.store(), setup.bucket());
    let run = setup.waiting_export(&store, &bucket).await;
    let worker = setup.worker(store, &bucket).await;
    let mounted = std::mem::take(&mut *bucket.pieces());
    run.send(Go).await.unwrap();
    sleep(minutes(65)).await;
    let review = worker.reviews(Page::first(9)).await.unwrap().pop().expect("a review");
    assert_eq!((review.reason, review.last.code.as_deref()), (Reason::ForwardExhausted, Some("blob_store_failed")));
    assert!(review.last.message.contains("bucket"), "{}", review.last.message);
    *bucket.pieces() = mounted;
    worker.decide(run.id(), review.review, Decision::Retry, "anna", "mounted").await.unwrap();
    assert_completes(&run).await;
    assert_eq!(setup.remote.sent(), ["reserve"]);
}

#[tokio::test(start_paused = true)]
async fn a_bucket_that_rejects_writes_undoes_nothing() {
    let setup = Setup::new();
    let bucket = setup.bucket();
    bucket.rejects_writes.store(true, Ordering::SeqCst);
    let worker = setup.worker(setup.store(), &bucket).await;
    let run = worker.start(export()).await.unwrap();
    sleep(minutes(10)).await;
    assert_eq!(setup.remote.sent(), ["reserve"]);
    bucket.rejects_writes.store(false, Ordering::SeqCst);
    run.send(Go).await.unwrap();
    assert_completes(&run).await;
}

/// Fails with an unknown outcome when the blob store fails. For any other cause, the engine would undo the step and
/// fail it instead of opening a review.
#[step(compensable(undo = recall), not_idempotent, verifiable(check = find_mail, settle = "1s"))]
pub async fn mail(cx: &StepCx) -> Result<Blob, PlainFailure> {
    async { cx.write_blob()?.finish().await }.await.map_err(|error| PlainFailure::unknown(error.to_string()))
}

pub async fn find_mail(_cx: &StepCx) -> Result<saga_core::CheckResult<Blob>, PlainFailure> {
    Ok(saga_core::CheckResult::CannotTell)
}

pub async fn recall(_cx: &StepCx, _made: Option<&Blob>) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn mailing(cx: &mut Saga) -> Result<Blob, PlainFailure> {
    Ok(mail(cx).await?.into_inner())
}

#[tokio::test(start_paused = true)]
async fn a_step_that_cannot_be_repeated_goes_to_review() {
    let setup = Setup::new();
    let bucket = setup.bucket();
    bucket.rejects_writes.store(true, Ordering::SeqCst);
    let worker = Engine::builder(setup.store(), ()).saga::<mailing>().blobs(Blobs::new(bucket)).start().await.unwrap();
    worker.start(mailing()).await.unwrap();
    sleep(minutes(1)).await;
    let review = worker.reviews(Page::first(9)).await.unwrap().pop().expect("a review");
    assert_eq!((review.reason, review.last.code.as_deref()), (Reason::UnknownOutcome, Some("blob_store_failed")));
}

/// Pays, and then fails to store the receipt with a transient error.
#[step(irreversible, not_idempotent, unknown = review)]
pub async fn pay_and_file(cx: &StepCx) -> Result<Blob, PlainFailure> {
    PAYMENTS.fetch_add(1, Ordering::SeqCst);
    async { cx.write_blob()?.finish().await }.await.map_err(|error| PlainFailure::transient(error.to_string()))
}

static PAYMENTS: AtomicU32 = AtomicU32::new(0);

#[saga(version = 1, owner = "me")]
pub async fn paying(cx: &mut Saga) -> Result<Blob, PlainFailure> {
    Ok(pay_and_file(cx).await?.into_inner())
}

#[tokio::test(start_paused = true)]
async fn a_blob_store_failure_does_not_retry_a_non_idempotent_step() {
    let setup = Setup::new();
    let bucket = setup.bucket();
    bucket.rejects_writes.store(true, Ordering::SeqCst);
    let worker = Engine::builder(setup.store(), ()).saga::<paying>().blobs(Blobs::new(bucket)).start().await.unwrap();
    worker.start(paying()).await.unwrap();
    sleep(minutes(10)).await;
    assert_eq!(PAYMENTS.load(Ordering::SeqCst), 1);
    let review = worker.reviews(Page::first(9)).await.unwrap().pop().expect("a review");
    assert_eq!((review.reason, review.last.code.as_deref()), (Reason::UnknownOutcome, Some("blob_store_failed")));
}

/// Books, and then stores the ticket.
#[step(compensable(undo = unbook), idempotent(key))]
pub async fn book(cx: &StepCx<FakeRemote>) -> Result<Blob, BlobError> {
    cx.env().act("book", cx.key(), 1).await.unwrap();
    cx.write_blob()?.finish().await
}

pub async fn unbook(cx: &saga_core::UndoCx<FakeRemote>, _made: Option<&Blob>) -> Result<(), BlobError> {
    cx.env().act("unbook", cx.effect_key(), -1).await.unwrap();
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn booking(cx: &mut Saga) -> Result<Blob, PlainFailure> {
    Ok(book(cx).await?.into_inner())
}

#[tokio::test(start_paused = true)]
async fn a_cancelled_run_undoes_a_step_that_waits_for_the_blob_store() {
    let setup = Setup::new();
    let bucket = setup.bucket();
    bucket.rejects_writes.store(true, Ordering::SeqCst);
    let worker = Engine::builder(setup.store(), setup.remote.clone()).saga::<booking>().blobs(Blobs::new(bucket));
    let worker = worker.start().await.unwrap();
    let run = worker.start(booking()).await.unwrap();
    sleep(minutes(1)).await;
    let _ = run.cancel("anna", "not wanted").await.unwrap();
    drop(timeout(minutes(5), run.outcome()).await.unwrap());
    assert_eq!(setup.remote.count("unbook"), 1);
}

#[step(no_undo, idempotent(key, ttl = "2m"))]
pub async fn archive(cx: &StepCx<FakeRemote>) -> Result<Blob, BlobError> {
    cx.env().act("archive", cx.key(), 1).await.unwrap();
    cx.write_blob()?.finish().await
}

#[saga(version = 1, owner = "me")]
pub async fn archiving(cx: &mut Saga) -> Result<Blob, PlainFailure> {
    Ok(archive(cx).await?.into_inner())
}

#[tokio::test(start_paused = true)]
async fn a_key_that_expires_during_a_blob_store_outage_opens_a_review() {
    let setup = Setup::new();
    let bucket = setup.bucket();
    bucket.rejects_writes.store(true, Ordering::SeqCst);
    let worker = Engine::builder(setup.store(), setup.remote.clone()).saga::<archiving>().blobs(Blobs::new(bucket));
    let worker = worker.start().await.unwrap();
    worker.start(archiving()).await.unwrap();
    sleep(minutes(5)).await;
    let review = worker.reviews(Page::first(9)).await.unwrap().pop().expect("a review");
    assert_eq!((review.reason, review.last.code.as_deref()), (Reason::UnknownOutcome, Some("key_forgotten")));
}

#[tokio::test(start_paused = true)]
async fn reading_a_purged_or_incomplete_blob_is_a_refusal() {
    let setup = Setup::new();
    let (store, bucket) = (setup.store(), setup.bucket());
    let run = setup.waiting_export(&store, &bucket).await;
    let worker = setup.worker(store, &bucket).await;
    bucket.pieces().retain(|_, (_, bytes)| bytes != b"prices");
    run.send(Go).await.unwrap();
    let file = serde_json::json!({ "run": RunId::fresh(), "sha256": "ab".repeat(32), "size": 6 });
    let file: Blob = serde_json::from_value(file).unwrap();
    assert!(matches!(worker.read_blob(&file).await, Err(BlobError::Missing(_))));
    for run in [run.id(), worker.start(import(file)).await.unwrap().id()] {
        sleep(minutes(1)).await;
        assert_eq!(worker.store().run(run).await.unwrap().unwrap().state.name(), "refused");
    }
}

#[tokio::test(start_paused = true)]
async fn stores_that_share_a_bucket_remove_only_their_own_blobs() {
    let setup = Setup::new();
    let (production, staging, bucket) = (setup.store(), setup.store(), setup.bucket());
    // Several programs write their first blob at once.
    let start = |store: &Arc<MemoryStore>| start_note(store.clone(), &bucket);
    let (own, kept, purged) = tokio::join!(start(&staging), start(&production), start(&production));
    setup.clean(staging.clone(), &bucket).await;
    Blobs::new(bucket.clone()).clean(&*setup.store(), seconds(0)).await.unwrap();
    assert_eq!(bucket.runs().len(), 3);

    let _workers = tokio::join!(setup.worker(production.clone(), &bucket), setup.worker(production.clone(), &bucket));
    purged.send(Go).await.unwrap();
    purge(&production).await;
    sleep(hours(1)).await;
    assert_eq!(bucket.runs(), [own.id(), kept.id()].into());
}

#[tokio::test(start_paused = true)]
async fn only_the_store_that_has_their_runs_adopts_unmarked_blobs() {
    let setup = Setup::new();
    let (production, staging, bucket) = (setup.store(), setup.store(), setup.bucket());
    let (own, orphan) = (start_note(staging.clone(), &bucket).await, RunId::fresh());
    bucket.put(orphan, "digest", vec![1]).await.unwrap();
    sleep(minutes(61)).await;
    let old = setup.unmarked_export(&production, &bucket).await;
    bucket.put(orphan, "younger", vec![1]).await.unwrap();
    setup.clean(staging, &bucket).await;
    assert_eq!(bucket.runs(), [own.id(), orphan, old.id()].into());

    let _worker = setup.worker(production.clone(), &bucket).await;
    old.send(Go).await.unwrap();
    assert_completes(&old).await;
    assert!(!bucket.pieces().contains_key(&(orphan, "digest".to_owned())));
    Blobs::new(bucket.clone()).clean(&*production, hours(1)).await.unwrap();
    purge(&production).await;
    sleep(hours(2)).await;
    assert_eq!(bucket.runs(), [own.id()].into());
}

#[tokio::test(start_paused = true)]
async fn a_copy_of_a_store_without_markers_keeps_later_blobs() {
    let setup = Setup::new();
    let (production, bucket) = (setup.store(), setup.bucket());
    setup.unmarked_export(&production, &bucket).await;
    let copy = Arc::new(production.fork(setup.clock.clone()));
    setup.unmarked_export(&production, &bucket).await;
    setup.clean(copy, &bucket).await;
    assert_eq!(bucket.runs().len(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_restored_copy_removes_nothing() {
    let setup = Setup::new();
    let (production, bucket) = (setup.store(), setup.bucket());
    let shared = start_note(production.clone(), &bucket).await.id();
    let copy = Arc::new(production.fork(setup.clock.clone()));
    start_note(production, &bucket).await;

    // The copy also finishes and purges a run that is still open in production.
    let worker = setup.worker(copy.clone(), &bucket).await;
    worker.run::<note>(shared).await.unwrap().send(Go).await.unwrap();
    purge(&copy).await;
    sleep(hours(2)).await;
    let blobs = Blobs::new(bucket.clone());
    blobs.clean(&*copy, seconds(0)).await.unwrap();
    assert_eq!(bucket.runs().len(), 2);

    // After a real restore, an operator re-enables cleanup with `clean_unchecked`.
    blobs.clean_unchecked(&*copy, seconds(0)).await.unwrap();
    start_note(copy.clone(), &bucket).await.send(Go).await.unwrap();
    purge(&copy).await;
    blobs.clean(&*copy, seconds(0)).await.unwrap();
    assert_eq!(bucket.runs(), [].into());

    // After a week, the only register that remains is the one with the store's ID.
    worker.stop(seconds(1)).await;
    for _ in 0..2 {
        blobs.clean(&*copy, seconds(0)).await.unwrap();
        sleep(hours(8 * 24)).await;
    }
    assert_eq!(copy.registers().unwrap().registers_from("", 9).await.unwrap().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_client_needs_only_write_access() {
    let setup = Setup::new();
    let (store, bucket) = (setup.store(), setup.bucket());
    let run = start_note(without_registers(store.clone()), &Bucket { rejects_reads: true, ..bucket.clone() }).await;
    let _worker = setup.worker(store, &bucket).await;
    run.send(Go).await.unwrap();
    assert_eq!(timeout(minutes(5), run.outcome()).await.unwrap().unwrap(), RunOutcome::Completed(2_000));
}

struct NoRegisters;

impl Interceptor for NoRegisters {
    fn has_registers(&self) -> bool {
        false
    }
}

fn without_registers(store: Arc<MemoryStore>) -> Arc<dyn Store> {
    Arc::new(InterceptedStore::new(store, Arc::new(NoRegisters)))
}

#[tokio::test(start_paused = true)]
async fn a_copy_removes_nothing_once_a_worker_has_marked_client_blobs() {
    let setup = Setup::new();
    let (production, bucket) = (setup.store(), setup.bucket());
    let shared = start_note(production.clone(), &bucket).await.id();
    let copy = Arc::new(production.fork(setup.clock.clone()));
    start_note(without_registers(production.clone()), &bucket).await;
    setup.clean(production, &bucket).await;

    let worker = setup.worker(copy.clone(), &bucket).await;
    worker.run::<note>(shared).await.unwrap().send(Go).await.unwrap();
    purge(&copy).await;
    sleep(hours(2)).await;
    assert_eq!(bucket.runs().len(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_store_without_registers_removes_only_its_own_runs_blobs() {
    let setup = Setup::new();
    let (store, bucket) = (setup.store(), setup.bucket());
    let other = start_note(without_registers(setup.store()), &bucket).await;
    let own = start_note(without_registers(store.clone()), &bucket).await;
    let _worker = setup.worker(without_registers(store.clone()), &bucket).await;
    own.send(Go).await.unwrap();
    purge(&store).await;
    sleep(hours(2)).await;
    assert_eq!(bucket.runs(), [other.id()].into());
}
