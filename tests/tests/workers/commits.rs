//! The number of store requests that the engine makes, and its handling of store failures.

use crate::fixtures::{Decision, FakeRemote, RemoteError, approval, engine_on, settings, sleeper};
use saga_core::operator::{OperatorAction, OperatorClient, Role};
use saga_core::store::{KeyPolicy, MemoryStore, Page, Refused, Store, StoredEntry, Write};
use saga_core::{Client, Engine, RunId, RunOutcome, Saga, StepCx, StepError, saga, step};
use saga_faults::intercept::{CommitFuture, InterceptedStore, Interceptor, unavailable};
use saga_faults::{person, wait_until};
use std::sync::Arc;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

/// An interceptor that counts commits and journal reads, and injects failures.
#[derive(Default)]
struct StoreProbe {
    commits: AtomicU32,
    journals_read: AtomicU32,
    /// The number of upcoming commits that fail entirely.
    unavailable: AtomicU32,
    /// The number of upcoming batch commits that stop after their first write.
    partial_commits: AtomicU32,
    /// An entry kind whose appends are permanently rejected.
    rejected_kind: Mutex<Option<&'static str>>,
}

impl Interceptor for StoreProbe {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        if self.unavailable.try_update(Ordering::SeqCst, Ordering::SeqCst, |left| left.checked_sub(1)).is_ok() {
            return Box::pin(async { unavailable() });
        }
        let one_less = |left: u32| left.checked_sub(1);
        if writes.len() > 1 && self.partial_commits.try_update(Ordering::SeqCst, Ordering::SeqCst, one_less).is_ok() {
            return store.commit(writes.into_iter().take(1).collect());
        }
        let rejected_kind = *self.rejected_kind.lock().unwrap();
        let hit = |write: &Write| match write {
            Write::Append(append) => append.entries.iter().any(|entry| Some(entry.kind) == rejected_kind),
            _ => false,
        };
        if writes.iter().any(hit) {
            return Box::pin(async { Ok(vec![Err(Refused::Rejected("a constraint of its own".to_owned()))]) });
        }
        self.commits.fetch_add(1, Ordering::SeqCst);
        store.commit(writes)
    }

    fn journal(&self, _: RunId, limit: u32, entries: Vec<StoredEntry>) -> Vec<StoredEntry> {
        self.journals_read.fetch_add(u32::from(limit > 1), Ordering::SeqCst);
        entries
    }
}

/// Returns a memory store and the probe that intercepts its requests.
fn probed_store() -> (Arc<dyn Store>, Arc<StoreProbe>) {
    let probe = Arc::new(StoreProbe::default());
    (Arc::new(InterceptedStore::new(Arc::new(MemoryStore::default()), probe.clone())), probe)
}

#[step(read_only, idempotent)]
pub async fn increment(cx: &StepCx<FakeRemote>, number: u32) -> Result<u32, RemoteError> {
    let _ = cx;
    Ok(number + 1)
}

#[saga(version = 1, owner = "editors")]
pub async fn three_steps(cx: &mut Saga, number: u32) -> Result<u32, StepError<RemoteError>> {
    let number = increment(cx, number).await?.into_inner();
    let number = increment(cx, number).await?.into_inner();
    Ok(increment(cx, number).await?.into_inner())
}

async fn three_step_engine(store: &Arc<dyn Store>) -> Engine<FakeRemote> {
    Engine::builder(store.clone(), FakeRemote::default())
        .saga::<three_steps>()
        .settings(settings())
        .start()
        .await
        .unwrap()
}

#[tokio::test]
async fn three_steps_take_four_commits_and_no_journal_read() {
    let (store, probe) = probed_store();
    let engine = three_step_engine(&store).await;
    let run = engine.start(three_steps(1)).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(4));
    assert_eq!(probe.commits.load(Ordering::SeqCst), 4);
    assert_eq!(probe.journals_read.load(Ordering::SeqCst), 0);
}

#[tokio::test]
async fn a_derived_id_costs_no_commit() {
    let memory = Arc::new(MemoryStore::default());
    let policy = OperatorAction::SetKeyPolicy(KeyPolicy::default().derive_run_ids(true));
    let admin = OperatorClient::new(memory.clone()).operator(person("anna", Role::Admin));
    admin.perform(&policy, "restores").await.unwrap().unwrap();
    let probe = Arc::new(StoreProbe::default());
    let store: Arc<dyn Store> = Arc::new(InterceptedStore::new(memory, probe.clone()));
    let engine = three_step_engine(&store).await;
    // The first start learns the store's seed.
    for key in ["first", "second"] {
        probe.commits.store(0, Ordering::SeqCst);
        probe.journals_read.store(0, Ordering::SeqCst);
        let run = engine.start(three_steps(1)).key(key).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(4));
        assert_eq!(run.id().0.get_version_num(), 5);
    }
    assert_eq!(probe.commits.load(Ordering::SeqCst), 4);
    assert_eq!(probe.journals_read.load(Ordering::SeqCst), 0);
}

#[tokio::test]
async fn a_run_that_waits_in_this_process_is_not_read_again() {
    let (store, probe) = probed_store();
    let remote = FakeRemote::default();
    let engine = engine_on(store.clone(), &remote).await;
    let run = engine.start(approval("a".to_owned())).await.unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    assert_eq!(run.status().await.unwrap().state.name(), "waiting");
    run.send(Decision::Approve).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
    assert_eq!(probe.journals_read.load(Ordering::SeqCst), 0);
}

#[tokio::test]
async fn a_step_outcome_survives_a_temporary_store_outage() {
    let (store, probe) = probed_store();
    let remote = FakeRemote::default();
    let engine = engine_on(store.clone(), &remote).await;
    let run = engine.start(approval("a".to_owned())).await.unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    run.send(Decision::Approve).await.unwrap();
    probe.unavailable.store(3, Ordering::SeqCst);
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
    assert_eq!(remote.sent(), ["reserve", "publish"]);
}

#[tokio::test]
async fn a_permanently_rejected_write_quarantines_only_its_run() {
    let (store, probe) = probed_store();
    let remote = FakeRemote::default();
    let engine = engine_on(store.clone(), &remote).await;
    *probe.rejected_kind.lock().unwrap() = Some("wait_started");
    let poison = engine.start(approval("poison".to_owned())).await.unwrap();
    wait_until!(!engine.store().quarantined(Page::first(10)).await.unwrap().is_empty());
    let status = poison.status().await.unwrap();
    assert!(status.why.unwrap().contains("a constraint of its own"));
    *probe.rejected_kind.lock().unwrap() = None;
    let good = engine.start(approval("good".to_owned())).await.unwrap();
    good.send(Decision::Approve).await.unwrap();
    assert_eq!(good.outcome().await.unwrap(), RunOutcome::Completed(7));
}

#[tokio::test]
async fn runs_that_are_ready_together_share_commits() {
    let (store, probe) = probed_store();
    let engine = three_step_engine(&store).await;
    let starts = (0..64).map(|number| {
        let engine = &engine;
        async move { engine.start(three_steps(number)).await.unwrap().outcome().await.unwrap() }
    });
    let outcomes = join_all(starts.map(Box::pin).collect()).await;
    assert!(outcomes.iter().all(|outcome| matches!(outcome, RunOutcome::Completed(_))));
    let commits = probe.commits.load(Ordering::SeqCst);
    assert!(commits < 64, "64 runs of four commits each took {commits} commits");
}

#[tokio::test]
async fn the_rest_of_a_partial_commit_is_retried() {
    let (store, probe) = probed_store();
    let client = Client::new(store.clone());
    let mut runs = Vec::new();
    for number in 0..64 {
        runs.push(client.start(three_steps(number)).await.unwrap());
    }
    probe.partial_commits.store(3, Ordering::SeqCst);
    // The engine claims the runs in one batch, so their writes share commits.
    let _engine = three_step_engine(&store).await;
    let outcomes = join_all(runs.iter().map(|run| Box::pin(run.outcome())).collect()).await;
    assert!(outcomes.iter().all(|outcome| matches!(outcome, Ok(RunOutcome::Completed(_)))), "{outcomes:?}");
    assert_eq!(probe.partial_commits.load(Ordering::SeqCst), 0, "too few commits were interrupted");
}

/// Polls the futures concurrently, and returns their outputs in completion order.
async fn join_all<F: Future + Unpin>(mut futures: Vec<F>) -> Vec<F::Output> {
    let mut done = Vec::new();
    std::future::poll_fn(move |context| {
        futures.retain_mut(|future| match std::pin::Pin::new(future).poll(context) {
            std::task::Poll::Ready(output) => {
                done.push(output);
                false
            }
            std::task::Poll::Pending => true,
        });
        if futures.is_empty() { std::task::Poll::Ready(std::mem::take(&mut done)) } else { std::task::Poll::Pending }
    })
    .await
}

#[tokio::test]
async fn a_restart_neither_reads_nor_writes_waiting_runs() {
    let (store, probe) = probed_store();
    let remote = FakeRemote::default();
    let engine = engine_on(store.clone(), &remote).await;
    for number in 0..50 {
        let _ = engine.start(sleeper(number)).await.unwrap();
    }
    tokio::time::sleep(Duration::from_millis(300)).await;
    engine.stop(Duration::ZERO).await;
    let before = probe.commits.load(Ordering::SeqCst);
    let engine = engine_on(store.clone(), &remote).await;
    tokio::time::sleep(Duration::from_millis(300)).await;
    assert_eq!(probe.journals_read.load(Ordering::SeqCst), 0);
    assert_eq!(probe.commits.load(Ordering::SeqCst), before);
    drop(engine);
}
