//! Concurrency and rate limits on a remote service, enforced across all workers.

use crate::fixtures::{Act, FakeRemote, RemoteError};
use crate::harness::{Failed, Go, Harness, assert_done, let_workers_run, outcome};
use saga_core::time::{millis, seconds};
use saga_core::{Client, Engine, Limit, RunOutcome, Saga, StepCx, StepOutput, UndoCx, all, saga, signal, step};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::Instant;

const BANK: Limit = Limit::named("bank").max_concurrent(3);
const MAIL: Limit = Limit::named("mail").rate(5, seconds(1));

/// The worker's index, the step's name, and the start and end of an attempt.
type Attempt = (usize, &'static str, Instant, Instant);

/// One worker's connection to the remote service. All connections share the log.
#[derive(Clone)]
pub struct Connection {
    worker: usize,
    remote: FakeRemote,
    log: Arc<Mutex<Vec<Attempt>>>,
}

impl Connection {
    async fn act(&self, step: &'static str, key: &str, effect: i32) -> Result<u64, RemoteError> {
        let started = Instant::now();
        let made = self.remote.act(step, key, effect).await;
        self.log.lock().unwrap().push((self.worker, step, started, Instant::now()));
        made
    }
}

#[step(compensable(undo = credit), idempotent(key), limit = BANK, timeout = "1h")]
pub async fn debit(cx: &StepCx<Connection>) -> Result<u64, RemoteError> {
    cx.env().act("debit", cx.key(), 1).await
}

pub async fn credit(cx: &UndoCx<Connection>, _made: StepOutput<'_, u64>) -> Result<(), RemoteError> {
    cx.env().act("credit", cx.undo_key(), -1).await.map(drop)
}

#[step(read_only, idempotent, limit = MAIL, retry(max_attempts = 3, initial_interval = "1ms"))]
pub async fn look(cx: &StepCx<Connection>) -> Result<u64, RemoteError> {
    cx.env().act("look", cx.key(), 1).await
}

#[saga(version = 1, owner = "support")]
pub async fn payment(cx: &mut Saga, waits: bool) -> Result<(), Failed> {
    debit(cx).await?;
    if waits {
        signal::<Go>(cx).forever().await;
    }
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn lookup(cx: &mut Saga) -> Result<(), Failed> {
    look(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn several(cx: &mut Saga) -> Result<(), Failed> {
    all!(cx, _number in 0..4_u8 => {
        debit(cx).await?;
        Ok::<u64, Failed>(look(cx).await?.into_inner())
    })
    .await?;
    Ok(())
}

async fn workers(harness: &Harness, count: usize) -> (Vec<Engine<Connection>>, Connection) {
    let (connection, mut engines) =
        (Connection { worker: 0, remote: harness.remote.clone(), log: Arc::default() }, Vec::new());
    for worker in 0..count {
        let engine = Engine::builder(harness.store.clone(), Connection { worker, ..connection.clone() });
        let engine = engine.saga::<payment>().saga::<lookup>().saga::<several>();
        engines.push(engine.settings(crate::fixtures::settings()).start().await.unwrap());
    }
    (engines, connection)
}

/// Returns the peak number of concurrent attempts under the `BANK` limit.
fn peak_concurrency(connection: &Connection) -> usize {
    let log: Vec<_> = connection.log.lock().unwrap().iter().filter(|sent| sent.1 != "look").copied().collect();
    let at = |instant: Instant| log.iter().filter(|(.., started, ended)| (*started..*ended).contains(&instant)).count();
    log.iter().map(|(.., started, _)| at(*started)).max().unwrap()
}

#[tokio::test(start_paused = true)]
async fn workers_share_a_concurrency_limit_without_starvation() {
    let harness = Harness::new();
    harness.remote.always("debit", Act::Slow(millis(200)));
    let ((engines, connection), mut runs) = (workers(&harness, 3).await, Vec::new());
    for (engine, count) in engines.iter().zip([40, 40, 3]) {
        for _ in 0..count {
            runs.push(engine.start(payment(false)).await.unwrap());
        }
    }
    for run in runs {
        assert_eq!(outcome!(run), RunOutcome::Completed(()));
    }
    assert_eq!((peak_concurrency(&connection), harness.remote.count("debit")), (3, 83));
    let last = connection.log.lock().unwrap().iter().rposition(|(worker, ..)| *worker == 2).unwrap();
    assert!(last < 18, "the third worker's last attempt was number {last}");
}

#[tokio::test(start_paused = true)]
async fn a_rate_limit_holds_in_every_window_and_counts_retries() {
    let harness = Harness::new();
    harness.remote.script("look", &[Act::Busy, Act::Apply, Act::Busy, Act::Apply, Act::Busy]);
    let ((engines, connection), mut runs) = (workers(&harness, 3).await, Vec::new());
    for engine in engines.iter().cycle().take(47) {
        runs.push(engine.start(lookup()).await.unwrap());
    }
    for run in runs {
        assert_eq!(outcome!(run), RunOutcome::Completed(()));
    }
    let started: Vec<Instant> = connection.log.lock().unwrap().iter().map(|(.., started, _)| *started).collect();
    assert_eq!(started.len(), 50);
    assert!(started.windows(6).all(|six| six[5] - six[0] >= seconds(1)));
    assert!(started[49] - started[0] < seconds(10), "the full rate is not used: {:?}", started[49] - started[0]);
}

#[tokio::test(start_paused = true)]
async fn an_undo_has_priority_over_steps_queued_on_another_worker() {
    let harness = Harness::new();
    let (engines, connection) = workers(&harness, 2).await;
    let paid = engines[0].start(payment(true)).await.unwrap();
    let_workers_run().await;
    harness.remote.always("debit", Act::Slow(seconds(2)));
    for engine in engines.iter().cycle().take(30) {
        engine.start(payment(false)).await.unwrap();
    }
    tokio::time::sleep(millis(100)).await;
    let _ = paid.cancel("anna", "x").await.unwrap();
    drop(outcome!(paid));
    assert!(harness.remote.count("debit") <= 7, "{:?}", harness.remote.sent());
    let_workers_run().await;
    assert_eq!(peak_concurrency(&connection), 3);
}

#[tokio::test(start_paused = true)]
async fn the_permits_of_a_crashed_worker_are_reclaimed() {
    let harness = Harness::new();
    harness.remote.script("debit", &[Act::Hang; 3]);
    let (mut engines, _connection) = workers(&harness, 2).await;
    for _ in 0..3 {
        engines[1].start(payment(false)).await.unwrap();
    }
    let waiting = Client::new(harness.store.clone());
    let_workers_run().await;
    let run = waiting.start(payment(false)).await.unwrap();
    let_workers_run().await;
    assert_eq!(harness.remote.count("debit"), 3);
    assert!(run.status().await.unwrap().to_string().contains("at the limit `bank`"));
    drop(engines.pop());
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_run_that_is_cancelled_while_it_waits_sends_nothing() {
    let harness = Harness::new();
    harness.remote.always("debit", Act::Hold);
    let ((engines, _connection), mut runs) = (workers(&harness, 1).await, Vec::new());
    for _ in 0..5 {
        runs.push(engines[0].start(payment(false)).await.unwrap());
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert_done(harness.anna().cancel(runs[3].id(), "x").await.unwrap());
    assert!(matches!(outcome!(runs[3]), RunOutcome::Cancelled { .. }));
    harness.remote.release("debit");
    assert_eq!(outcome!(runs[4]), RunOutcome::Completed(()));
    assert_eq!(harness.remote.sent(), ["debit"; 4]);
}

#[tokio::test(start_paused = true)]
async fn concurrent_branches_respect_their_limits_without_deadlock() {
    let harness = Harness::new();
    harness.remote.always("debit", Act::Slow(millis(200)));
    let ((engines, connection), mut runs) = (workers(&harness, 2).await, Vec::new());
    for engine in engines.iter().cycle().take(8) {
        runs.push(engine.start(several()).await.unwrap());
    }
    for run in runs {
        assert_eq!(outcome!(run), RunOutcome::Completed(()));
    }
    assert_eq!((peak_concurrency(&connection), harness.remote.count("debit")), (3, 32));
}
