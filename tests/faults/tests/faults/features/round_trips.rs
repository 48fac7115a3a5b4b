//! The requests that common sagas need. These tests count requests, and turn off the fallbacks that would hide a fault.

use crate::harness::{TestStore, Worker, only_on, row, until, until_ended, until_sent, until_state, with_one_worker};
use crate::steps::*;
use saga_core::store::{RegisterStore, Store, StoreError, StoreFuture, Write};
use saga_core::time::{millis, seconds};
use saga_core::{
    Client, EngineBuilder, Limit, RunOutcome, RunsOn, Saga, Signal, Start, StepCx, StepError, all, child, saga, signal,
    step,
};
use saga_faults::intercept::{CommitFuture, FallbackCommits, Interceptor};
use saga_faults::stores::StoreKind::{Memory, Postgres, Sqlite};
use serde::{Deserialize, Serialize};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::SeqCst};
use std::sync::{Arc, Mutex, OnceLock};

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Approve;

#[saga(version = 1, owner = "cashiers")]
pub async fn part(cx: &mut Saga, item: String) -> Result<(), Failed> {
    book(cx, &item).await?;
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn whole(cx: &mut Saga, parts: u32) -> Result<(), StepError<Failed>> {
    all!(cx, number in 0..parts => { child(cx, part(number.to_string())).await }).await?;
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn approved(cx: &mut Saga, timeout_ms: u32) -> Result<bool, Failed> {
    book(cx, "before").await?;
    let approval = signal::<Approve>(cx).within(millis(timeout_ms)).await;
    book(cx, "after").await?;
    Ok(approval.is_some())
}

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Confirm;

#[saga(version = 1, owner = "support")]
pub async fn approved_twice(cx: &mut Saga) -> Result<(), Failed> {
    book(cx, "before").await?;
    let _ = signal::<Approve>(cx).within(seconds(600)).await;
    let _ = signal::<Confirm>(cx).within(seconds(600)).await;
    Ok(())
}

#[saga(version = 1, owner = "support", exclusive(account))]
pub async fn exclusive(cx: &mut Saga, account: u32) -> Result<(), Failed> {
    book(cx, &account.to_string()).await?;
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn shipment(cx: &mut Saga) -> Result<(), Failed> {
    ship(cx, "parcel").await?;
    Ok(())
}

const LARGE: Limit = Limit::named("large").max_concurrent(1_000).rate(100_000, seconds(1));

#[step(read_only, idempotent, limit = LARGE)]
pub async fn look_up(_cx: &StepCx<FakeRemote>) -> Result<(), RemoteError> {
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn lookups(cx: &mut Saga, count: u32) -> Result<(), Failed> {
    for _ in 0..count {
        look_up(cx).await?;
    }
    Ok(())
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    let builder = builder.saga::<approved_twice>();
    builder.saga::<shipment>().saga::<part>().saga::<whole>().saga::<approved>().saga::<exclusive>().saga::<lookups>()
}

/// Records a worker's requests. Claims fail unless `allows_claims` is set.
#[derive(Default)]
struct Requests {
    names: Mutex<Vec<&'static str>>,
    allows_claims: AtomicBool,
    /// The number of the commit whose response is lost, counted from 1.
    loses: AtomicU32,
}

impl Requests {
    fn count(&self, name: &str) -> usize {
        self.names.lock().unwrap().iter().filter(|seen| **seen == name).count()
    }
}

impl Interceptor for Requests {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        self.names.lock().unwrap().push(name);
        let is_allowed = name != "claim" || self.allows_claims.load(SeqCst);
        Box::pin(async move { is_allowed.then_some(()).ok_or(StoreError::Unavailable("no claims".to_owned())) })
    }

    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        let is_lost = self.count("commit") == self.loses.load(SeqCst) as usize;
        Box::pin(async move {
            let results = store.commit(writes).await?;
            if is_lost { Err(StoreError::Unavailable("the response was lost".to_owned())) } else { Ok(results) }
        })
    }

    fn swap<'a>(
        &'a self,
        registers: &'a dyn RegisterStore,
        name: &str,
        expected: Option<String>,
        value: Option<String>,
    ) -> StoreFuture<'a, bool> {
        self.names.lock().unwrap().push("swap");
        registers.swap_register(name, expected, value)
    }
}

async fn recorded_worker(store: &TestStore, remote: &FakeRemote) -> (Worker, Arc<Requests>) {
    let requests = Arc::new(Requests::default());
    (store.clone().intercepted_by(&requests).worker(remote, sagas).await, requests)
}

async fn complete<S: RunsOn<FakeRemote>>(worker: &Worker, start: Start<S>) {
    let outcome = worker.engine().start(start).await.unwrap().outcome().await.unwrap();
    assert!(matches!(outcome, RunOutcome::Completed(_)));
}

#[test]
fn a_parent_and_its_child_need_no_claim_and_no_read() {
    with_one_worker(|store, remote| async move {
        let ((worker, requests), client) = (recorded_worker(&store, &remote).await, store.client());
        let run = worker.engine().start(whole(1)).await.unwrap().id();
        assert_eq!(until_ended(&client, run).await, "completed");
        let child = client.inspect(run).await.unwrap().steps().find_map(|(_, step)| step.child).unwrap().run;
        assert_eq!(until_ended(&client, child).await, "completed");
        assert_eq!(["commit", "journal", "inbox"].map(|name| requests.count(name)), [6, 0, 0]);
    });
}

#[test]
fn a_run_that_a_client_has_started_needs_no_read_on_postgres() {
    only_on(&[Postgres], |store, remote| async move {
        let ((_worker, requests), client) = (recorded_worker(&store, &remote).await, store.client());
        requests.allows_claims.store(true, SeqCst);
        let run = client.start(part("seat".to_owned())).await.unwrap().id();
        assert_eq!(until_ended(&client, run).await, "completed");
        assert_eq!(["journal", "journals"].map(|name| requests.count(name)), [0, 0]);

        // A large input does not come with the claim.
        let run = client.start(part("seat".repeat(5_000))).await.unwrap().id();
        assert_eq!(until_ended(&client, run).await, "completed");
        assert_eq!(requests.count("journal"), 1);
    });
}

/// Commits the writes one by one, last first, and counts the journal entries that start a child.
#[derive(Default)]
struct Reversed(AtomicU32);

impl Interceptor for Reversed {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        Box::pin(async move {
            let mut results = Vec::new();
            for write in writes.into_iter().rev() {
                if let Write::Append(append) = &write {
                    let intents = append.entries.iter().filter(|entry| entry.kind == "step_intended");
                    self.0.fetch_add(
                        intents.filter(|entry| entry.step.as_deref() == Some("part")).count() as u32,
                        SeqCst,
                    );
                }
                results.insert(0, store.commit(vec![write]).await?.remove(0));
            }
            Ok(results)
        })
    }
}

#[test]
fn a_hook_sees_the_writes_that_claim_children_and_cannot_lose_their_claims() {
    with_one_worker(|store, remote| async move {
        let (hook, client) = (Arc::new(Reversed::default()), store.client());
        let (worker, _) = recorded_worker(&store.clone().intercepted_by(&hook), &remote).await;
        let run = worker.engine().start(whole(5)).await.unwrap().id();
        assert_eq!(until_ended(&client, run).await, "completed");
        assert_eq!(hook.0.load(SeqCst), 5);
    });
}

#[test]
fn the_fallback_claims_runs_and_takes_keys_in_separate_requests() {
    with_one_worker(|store, remote| async move {
        let (fallback, client) = (store.clone().intercepted_by(&Arc::new(FallbackCommits)), store.client());
        let (worker, requests) = recorded_worker(&fallback, &remote).await;
        let run = worker.engine().start(whole(1)).await.unwrap().id();
        until_state(&client, run, "waiting").await;
        let child = client.inspect(run).await.unwrap().steps().find_map(|(_, step)| step.child).unwrap().run;
        assert_eq!(row(&client, child).await.fence, 0);
        requests.allows_claims.store(true, SeqCst);
        assert_eq!(until_ended(&client, run).await, "completed");

        let run = worker.engine().start(approved(600_000)).await.unwrap();
        until_state(&client, run.id(), "waiting").await;
        run.send(Approve).await.unwrap();
        assert_eq!(until_ended(&client, run.id()).await, "completed");

        complete(&worker, exclusive(1)).await;
        let swaps = requests.count("swap");
        complete(&worker, exclusive(1)).await;
        assert!(requests.count("swap") > swaps);
        assert_eq!(remote.standing("book"), 5);
    });
}

#[test]
fn reports_of_many_children_never_reload_their_parent() {
    with_one_worker(|store, remote| async move {
        let (worker, requests) = recorded_worker(&store, &remote).await;
        let run = worker.engine().start(whole(50)).await.unwrap().id();
        assert_eq!(until_ended(&store.client(), run).await, "completed");
        assert_eq!(requests.count("journal"), 0);
    });
}

#[test]
fn children_beyond_the_free_slots_are_left_to_claims() {
    with_one_worker(|mut store, remote| async move {
        store.settings.concurrency = 4;
        let ((worker, requests), client) = (recorded_worker(&store, &remote).await, store.client());
        let run = worker.engine().start(whole(9)).await.unwrap().id();
        until_state(&client, run, "waiting").await;
        let parent = client.inspect(run).await.unwrap();
        let mut unclaimed = 0;
        for child in parent.steps().filter_map(|(_, step)| step.child) {
            unclaimed += u32::from(row(&client, child.run).await.fence == 0);
        }
        assert_eq!(unclaimed, 5);
        requests.allows_claims.store(true, SeqCst);
        assert_eq!(until_ended(&client, run).await, "completed");
    });
}

#[test]
fn a_child_is_not_leased_to_a_worker_whose_only_free_slots_are_reserved_for_starts() {
    with_one_worker(|mut store, remote| async move {
        store.settings.concurrency = 8;
        let ((worker, _), client) = (recorded_worker(&store, &remote).await, store.client());
        remote.always("ship", Act::Hang);
        // The first start takes the reserved slot. The others then fill the seven shared ones.
        remote.script("book", &[Act::Hold]);
        let first = worker.engine().start(part("first".to_owned())).await.unwrap().id();
        for _ in 0..7 {
            worker.engine().start(shipment()).await.unwrap();
        }
        until_sent(&remote, "book", 1).await;
        remote.release("book");
        until_ended(&client, first).await;
        // The slot is freed shortly after the last commit. A run that starts before then is never leased.
        let run = saga_faults::wait_for!({
            let run = worker.engine().start(whole(1)).await.unwrap().id();
            (row(&client, run).await.fence > 0).then_some(run)
        });
        until_state(&client, run, "waiting").await;
        let child = client.inspect(run).await.unwrap().steps().find_map(|(_, step)| step.child).unwrap().run;
        assert_eq!(row(&client, child).await.worker, None);
    });
}

#[test]
fn a_signal_to_a_run_in_memory_needs_no_claim_and_no_read() {
    with_one_worker(|store, remote| async move {
        let ((worker, requests), client) = (recorded_worker(&store, &remote).await, store.client());
        let run = worker.engine().start(approved(600_000)).await.unwrap();
        until_state(&client, run.id(), "waiting").await;
        run.send(Approve).await.unwrap();
        assert_eq!(until_ended(&client, run.id()).await, "completed");
        assert_eq!(["commit", "journal", "inbox"].map(|name| requests.count(name)), [5, 0, 0]);
    });
}

#[test]
fn a_family_ends_with_each_effect_once_whichever_response_is_lost() {
    with_one_worker(|store, _| async move {
        for lost in 2..=6 {
            let remote = FakeRemote::default();
            let ((worker, requests), client) = (recorded_worker(&store, &remote).await, store.client());
            requests.allows_claims.store(true, SeqCst);
            requests.loses.store(lost, SeqCst);
            let run = worker.engine().start(whole(1)).await.unwrap().id();
            assert_eq!(until_ended(&client, run).await, "completed", "commit {lost}");
            let child = client.inspect(run).await.unwrap().steps().find_map(|(_, step)| step.child).unwrap().run;
            assert_eq!(until_ended(&client, child).await, "completed", "commit {lost}");
            assert_eq!(remote.standing("book"), 1, "commit {lost}");
            worker.stop(seconds(5)).await;
        }
    });
}

/// Delays each claim.
#[derive(Default)]
struct SlowClaims(AtomicBool);

impl Interceptor for SlowClaims {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            if name == "claim" {
                self.0.store(true, SeqCst);
                tokio::time::sleep(millis(300)).await;
            }
            Ok(())
        })
    }
}

#[test]
fn a_stop_releases_the_runs_of_a_claim_in_flight() {
    with_one_worker(|store, remote| async move {
        let (slow, client) = (Arc::new(SlowClaims::default()), store.client());
        let run = client.start(approved(600_000)).await.unwrap().id();
        let worker = store.clone().intercepted_by(&slow).worker(&remote, sagas).await;
        until("a claim", async || slow.0.load(SeqCst).then_some(())).await;
        assert!(worker.stop(seconds(5)).await);
        let row = row(&client, run).await;
        assert_eq!((row.fence, row.worker, row.claims), (1, None, 0));
    });
}

/// Sends a signal just before the commit that starts the wait for it.
#[derive(Default)]
struct LateSignal {
    client: OnceLock<Client>,
    is_sent: AtomicBool,
    reloads: AtomicU32,
}

impl Interceptor for LateSignal {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        self.reloads.fetch_add(u32::from(name == "journal"), SeqCst);
        Box::pin(async { Ok(()) })
    }

    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        Box::pin(async move {
            if let [Write::Append(append)] = &writes[..]
                && append.entries.iter().any(|entry| entry.kind == "wait_started")
                && !self.is_sent.swap(true, SeqCst)
            {
                tokio::time::sleep(millis(40)).await;
                self.client.get().unwrap().run::<approved>(append.run).await.unwrap().send(Approve).await.unwrap();
            }
            store.commit(writes).await
        })
    }
}

#[test]
fn a_signal_that_arrives_as_its_wait_starts_is_received_without_a_reload() {
    with_one_worker(|store, remote| async move {
        let (late, client) = (Arc::new(LateSignal::default()), store.client());
        late.client.set(client.clone()).unwrap();
        let worker = store.clone().intercepted_by(&late).worker(&remote, sagas).await;
        let run = worker.engine().start(approved(600_000)).await.unwrap().id();
        let outcome = client.run::<approved>(run).await.unwrap().outcome().await.unwrap();
        assert!(matches!(outcome, RunOutcome::Completed(true)), "{outcome:?}");
        assert_eq!((late.is_sent.load(SeqCst), late.reloads.load(SeqCst)), (true, 0));
    });
}

#[test]
fn a_wait_does_not_time_out_if_its_signal_was_stored_before_it() {
    with_one_worker(|store, remote| async move {
        let (late, client) = (Arc::new(LateSignal::default()), store.client());
        late.client.set(client.clone()).unwrap();
        let worker = store.clone().intercepted_by(&late).worker(&remote, sagas).await;
        let outcome = worker.engine().start(approved(20)).await.unwrap().outcome().await.unwrap();
        assert!(matches!(outcome, RunOutcome::Completed(true)), "{outcome:?}");
    });
}

/// Sends a signal that nobody waits for before each commit of a step's outcome.
#[derive(Default)]
struct Flood(OnceLock<Client>);

impl Interceptor for Flood {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        Box::pin(async move {
            if let [Write::Append(append)] = &writes[..]
                && append.entries.iter().any(|entry| entry.kind == "step_done")
            {
                let run = self.0.get().unwrap().run::<approved_twice>(append.run).await.unwrap();
                run.send(Confirm).await.unwrap();
            }
            store.commit(writes).await
        })
    }
}

#[test]
fn a_stream_of_signals_does_not_keep_an_outcome_from_being_stored() {
    with_one_worker(|store, remote| async move {
        let (flood, client) = (Arc::new(Flood::default()), store.client());
        flood.0.set(client.clone()).unwrap();
        let worker = store.clone().intercepted_by(&flood).worker(&remote, sagas).await;
        let run = worker.engine().start(approved_twice()).await.unwrap().id();
        until_state(&client, run, "waiting").await;
    });
}

/// MySQL cannot notify other processes, so its workers depend on polling.
#[test]
fn a_start_or_a_signal_in_another_process_wakes_an_idle_worker() {
    only_on(&[Sqlite, Postgres], |mut store, remote| async move {
        store.settings.poll = seconds(3_600);
        let (_worker, client) = (store.worker(&remote, sagas).await, store.client());
        // The first run could be found by the worker's first claim.
        for _ in 0..3 {
            let run = client.start(approved(600_000)).await.unwrap();
            until_state(&client, run.id(), "waiting").await;
            run.send(Approve).await.unwrap();
            assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Completed(true)));
        }
    });
}

/// MySQL cannot notify other processes.
#[test]
fn a_short_run_that_another_process_started_is_announced_to_it() {
    only_on(&[Memory, Sqlite, Postgres], |store, remote| async move {
        let (_worker, handle) = (store.worker(&remote, sagas).await, store.open());
        let client = Client::new(handle.clone());
        // Repeated, so that some runs are fast enough to count as young, and the listener is connected.
        for _ in 0..10 {
            let mut updates = handle.news().unwrap().listen();
            let run = client.start(lookups(0)).await.unwrap().id();
            while !updates.next().await.concerns(run) {}
        }
    });
}

#[test]
fn the_outcome_of_an_ended_run_does_not_depend_on_another_waiter_being_polled() {
    with_one_worker(|store, remote| async move {
        let (_worker, client) = (store.worker(&remote, sagas).await, store.client());
        let (open, ended) = (client.start(approved(600_000)).await.unwrap(), client.start(lookups(0)).await.unwrap());
        until_ended(&client, ended.id()).await;
        let mut neglected = std::pin::pin!(open.outcome());
        assert!(tokio::time::timeout(seconds(1) / 5, &mut neglected).await.is_err());
        assert!(matches!(ended.outcome().await.unwrap(), RunOutcome::Completed(())));
    });
}

#[test]
fn a_free_key_needs_no_commit_of_its_own() {
    with_one_worker(|store, remote| async move {
        let (worker, requests) = recorded_worker(&store, &remote).await;
        // A worker's first run scans for older runs.
        complete(&worker, exclusive(1)).await;
        requests.names.lock().unwrap().clear();
        for account in [1, 1, 2] {
            complete(&worker, exclusive(account)).await;
        }
        assert_eq!(["commit", "swap"].map(|name| requests.count(name)), [6, 0]);
        let registers = store.open().registers().unwrap().registers_from("alone", 9).await.unwrap();
        assert!(registers.iter().all(|(name, _)| !name.starts_with("alone")), "{registers:?}");
    });
}

#[test]
fn a_local_start_does_not_overtake_an_older_run_that_no_worker_has_claimed() {
    with_one_worker(|store, remote| async move {
        let ((worker, requests), client) = (recorded_worker(&store, &remote).await, store.client());
        complete(&worker, exclusive(1)).await;
        let older = client.start(exclusive(1)).await.unwrap().id();
        // The first start finds the older run with its scan, and the second finds it in the key's queue.
        for _ in 0..2 {
            let newer = worker.engine().start(exclusive(1)).await.unwrap().id();
            let why = until_state(&client, newer, "waiting").await.why.unwrap();
            assert!(why.contains(&older.to_string()), "{why}");
        }
        assert_eq!(remote.standing("book"), 1);
        requests.allows_claims.store(true, SeqCst);
        until("all runs", async || (remote.standing("book") == 4).then_some(())).await;
    });
}

#[test]
fn a_large_limit_needs_few_writes_and_is_free_again_when_idle() {
    with_one_worker(|store, remote| async move {
        let (worker, requests) = recorded_worker(&store, &remote).await;
        complete(&worker, lookups(200)).await;
        // Without spare permits, each attempt needs two commits and at least one swap.
        let [commits, swaps] = ["commit", "swap"].map(|name| requests.count(name));
        assert!(commits < 300 && swaps < 150, "{commits} commits, {swaps} swaps");
        let handle = store.open();
        let ledger = async || handle.registers().unwrap().registers_from("limit", 1).await.unwrap();
        until("an empty ledger", async || {
            ledger().await.iter().all(|(name, _)| !name.starts_with("limit")).then_some(())
        })
        .await;
    });
}
