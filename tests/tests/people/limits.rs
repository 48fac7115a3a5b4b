//! Limits for the other side hold over all workers, in virtual time.

use super::{Failed, Go, Office, a_while, done, outcome};
use crate::fixtures::{Act, FakeRemote, RemoteError};
use saga_core::time::{millis, seconds};
use saga_core::{Client, Engine, Limit, Made, RunOutcome, Saga, StepCx, UndoCx, all, saga, signal, step};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::Instant;

const BANK: Limit = Limit::named("bank").at_once(3);
const MAIL: Limit = Limit::named("mail").rate(5, seconds(1));

/// The worker, the step, and when it began and ended.
type Attempt = (usize, &'static str, Instant, Instant);

/// One worker's view of the other side. All share the log.
#[derive(Clone)]
pub struct Line {
    worker: usize,
    remote: FakeRemote,
    log: Arc<Mutex<Vec<Attempt>>>,
}

impl Line {
    async fn act(&self, step: &'static str, key: &str, effect: i32) -> Result<u64, RemoteError> {
        let began = Instant::now();
        let made = self.remote.act(step, key, effect).await;
        self.log.lock().unwrap().push((self.worker, step, began, Instant::now()));
        made
    }
}

#[step(compensable(undo = credit), idempotent(key), limit = BANK, timeout = "1h")]
pub async fn debit(cx: &StepCx<Line>) -> Result<u64, RemoteError> {
    cx.env().act("debit", cx.key(), 1).await
}

pub async fn credit(cx: &UndoCx<Line>, _made: Made<'_, u64>) -> Result<(), RemoteError> {
    cx.env().act("credit", cx.undo_key(), -1).await.map(drop)
}

#[step(read_only, idempotent, limit = MAIL, retry(times = 3, base = "1ms"))]
pub async fn look(cx: &StepCx<Line>) -> Result<u64, RemoteError> {
    cx.env().act("look", cx.key(), 1).await
}

#[saga(version = 1, owner = "desk")]
pub async fn payment(cx: &mut Saga, waits: bool) -> Result<(), Failed> {
    debit(cx).await?;
    if waits {
        signal::<Go>(cx).forever().await;
    }
    Ok(())
}

#[saga(version = 1, owner = "desk")]
pub async fn lookup(cx: &mut Saga) -> Result<(), Failed> {
    look(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "desk")]
pub async fn several(cx: &mut Saga) -> Result<(), Failed> {
    all!(cx, _number in 0..4_u8 => {
        debit(cx).await?;
        Ok::<u64, Failed>(look(cx).await?.into_inner())
    })
    .await?;
    Ok(())
}

async fn workers(office: &Office, count: usize) -> (Vec<Engine<Line>>, Line) {
    let (line, mut engines) = (Line { worker: 0, remote: office.remote.clone(), log: Arc::default() }, Vec::new());
    for worker in 0..count {
        let engine = Engine::builder(office.store.clone(), Line { worker, ..line.clone() });
        let engine = engine.saga::<payment>().saga::<lookup>().saga::<several>();
        engines.push(engine.settings(crate::fixtures::settings()).start().await.unwrap());
    }
    (engines, line)
}

/// The most attempts at the bank that were under way at once.
fn most_at_once(line: &Line) -> usize {
    let log: Vec<_> = line.log.lock().unwrap().iter().filter(|sent| sent.1 != "look").copied().collect();
    let at = |instant: Instant| log.iter().filter(|(.., began, ended)| (*began..*ended).contains(&instant)).count();
    log.iter().map(|(.., began, _)| at(*began)).max().unwrap()
}

#[tokio::test(start_paused = true)]
async fn three_workers_together_keep_to_the_number_and_the_one_with_little_work_does_not_starve() {
    let office = Office::new();
    office.remote.always("debit", Act::Slow(millis(200)));
    let ((engines, line), mut runs) = (workers(&office, 3).await, Vec::new());
    for (engine, count) in engines.iter().zip([40, 40, 3]) {
        for _ in 0..count {
            runs.push(engine.start(payment(false)).await.unwrap());
        }
    }
    for run in runs {
        assert_eq!(outcome!(run), RunOutcome::Completed(()));
    }
    assert_eq!((most_at_once(&line), office.remote.count("debit")), (3, 83));
    let last = line.log.lock().unwrap().iter().rposition(|(worker, ..)| *worker == 2).unwrap();
    assert!(last < 18, "the third worker's last attempt was number {last}");
}

#[tokio::test(start_paused = true)]
async fn no_second_has_more_attempts_than_the_rate_and_retries_count() {
    let office = Office::new();
    office.remote.script("look", &[Act::Busy, Act::Apply, Act::Busy, Act::Apply, Act::Busy]);
    let ((engines, line), mut runs) = (workers(&office, 3).await, Vec::new());
    for engine in engines.iter().cycle().take(47) {
        runs.push(engine.start(lookup()).await.unwrap());
    }
    for run in runs {
        assert_eq!(outcome!(run), RunOutcome::Completed(()));
    }
    let began: Vec<Instant> = line.log.lock().unwrap().iter().map(|(.., began, _)| *began).collect();
    assert_eq!(began.len(), 50);
    assert!(began.windows(6).all(|six| six[5] - six[0] >= seconds(1)));
    assert!(began[49] - began[0] < seconds(10), "the rate is used: {:?}", began[49] - began[0]);
}

#[tokio::test(start_paused = true)]
async fn an_undo_goes_before_the_steps_that_wait_in_another_worker() {
    let office = Office::new();
    let (engines, line) = workers(&office, 2).await;
    let paid = engines[0].start(payment(true)).await.unwrap();
    a_while().await;
    office.remote.always("debit", Act::Slow(seconds(2)));
    for engine in engines.iter().cycle().take(30) {
        engine.start(payment(false)).await.unwrap();
    }
    tokio::time::sleep(millis(100)).await;
    let _ = paid.cancel("anna", "x").await.unwrap();
    drop(outcome!(paid));
    assert!(office.remote.count("debit") <= 7, "{:?}", office.remote.sent());
    a_while().await;
    assert_eq!(most_at_once(&line), 3);
}

#[tokio::test(start_paused = true)]
async fn the_share_of_a_lost_worker_comes_back() {
    let office = Office::new();
    office.remote.script("debit", &[Act::Hang; 3]);
    let (mut engines, _line) = workers(&office, 2).await;
    for _ in 0..3 {
        engines[1].start(payment(false)).await.unwrap();
    }
    let waiting = Client::new(office.store.clone());
    a_while().await;
    let run = waiting.start(payment(false)).await.unwrap();
    a_while().await;
    assert_eq!(office.remote.count("debit"), 3);
    assert!(run.status().await.unwrap().to_string().contains("at the limit `bank`"));
    drop(engines.pop());
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_run_that_is_cancelled_while_it_waits_sends_nothing() {
    let office = Office::new();
    office.remote.always("debit", Act::Hold);
    let ((engines, _line), mut runs) = (workers(&office, 1).await, Vec::new());
    for _ in 0..5 {
        runs.push(engines[0].start(payment(false)).await.unwrap());
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    done(office.anna().cancel(runs[3].run(), "x").await.unwrap());
    assert!(matches!(outcome!(runs[3]), RunOutcome::Cancelled { .. }));
    office.remote.release("debit");
    assert_eq!(outcome!(runs[4]), RunOutcome::Completed(()));
    assert_eq!(office.remote.sent(), ["debit"; 4]);
}

#[tokio::test(start_paused = true)]
async fn branches_side_by_side_keep_to_their_limits_and_do_not_block_each_other() {
    let office = Office::new();
    office.remote.always("debit", Act::Slow(millis(200)));
    let ((engines, line), mut runs) = (workers(&office, 2).await, Vec::new());
    for engine in engines.iter().cycle().take(8) {
        runs.push(engine.start(several()).await.unwrap());
    }
    for run in runs {
        assert_eq!(outcome!(run), RunOutcome::Completed(()));
    }
    assert_eq!((most_at_once(&line), office.remote.count("debit")), (3, 32));
}
