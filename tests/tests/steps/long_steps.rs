//! Progress, checkpoints and heartbeats, in virtual time.

use saga_core::decide::State;
use saga_core::journal::Decision;
use saga_core::operator::{BatchOperation, BatchSelection, OperatorAction, OperatorClient, Role, RunDetails};
use saga_core::store::{MemoryStore, RegisterStore, RunFilter, Store, StoreError, StoreFuture};
use saga_core::time::{hours, millis, minutes, seconds};
use saga_core::{
    CheckResult, CodecError, Engine, EngineBuilder, PayloadCodec, PlainFailure, RunId, Saga, Settings, StepCx, UndoCx,
    child, join, saga, step,
};
use saga_faults::intercept::{InterceptedStore, Interceptor};
use saga_faults::person;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::{Instant, sleep};

#[derive(Debug, Clone, Copy)]
enum Do {
    Save(u64),
    Report(&'static str),
    Sleep(Duration),
    Hang,
    Fail,
    Refuse,
    AwaitCancel,
}
use Do::{AwaitCancel, Fail, Hang, Refuse, Report, Save, Sleep};

/// What each attempt does, and what the attempts have seen.
#[derive(Clone, Default)]
pub struct Script {
    attempts: Arc<Mutex<VecDeque<Vec<Do>>>>,
    seen: Arc<Mutex<Vec<String>>>,
}

impl Script {
    fn new(attempts: &[&[Do]]) -> Script {
        let attempts = attempts.iter().map(|attempt| attempt.to_vec()).collect();
        Script { attempts: Arc::new(Mutex::new(attempts)), seen: Arc::default() }
    }

    fn note(&self, function: &str, checkpoint: Option<u64>) {
        self.seen.lock().unwrap().push(format!("{function} at {}", checkpoint.unwrap_or(0)));
    }

    fn seen(&self) -> Vec<String> {
        self.seen.lock().unwrap().clone()
    }
}

async fn play(cx: &StepCx<Script>) -> Result<(), PlainFailure> {
    cx.env().note("step", cx.checkpoint()?);
    let actions = cx.env().attempts.lock().unwrap().pop_front().unwrap_or_default();
    for action in actions {
        match action {
            Save(rows) => cx.save_checkpoint(&rows).await?,
            Report(text) => cx.report_progress(text),
            Sleep(duration) => sleep(duration).await,
            Hang => std::future::pending().await,
            Fail => return Err(PlainFailure::transient("busy")),
            Refuse => return Err(PlainFailure::refused("bad row")),
            AwaitCancel => cx.cancelled().await,
        }
    }
    Ok(())
}

#[step(compensable(undo = remove), idempotent, timeout = "1h", heartbeat = "30s", checkpoint = u64, retry(max_attempts = 2))]
pub async fn import(cx: &StepCx<Script>) -> Result<(), PlainFailure> {
    play(cx).await
}

async fn remove(cx: &UndoCx<Script>) -> Result<(), PlainFailure> {
    cx.env().note("undo", cx.checkpoint()?);
    Ok(())
}

#[step(irreversible, not_idempotent, verifiable(check = find, settle = "1s"), checkpoint = u64)]
pub async fn provision(cx: &StepCx<Script>) -> Result<(), PlainFailure> {
    play(cx).await
}

async fn find(cx: &StepCx<Script>) -> Result<CheckResult<()>, PlainFailure> {
    cx.env().note("check", cx.checkpoint()?);
    Ok(CheckResult::NotApplied)
}

#[step(read_only, idempotent)]
pub async fn glance(_cx: &StepCx) -> Result<(), PlainFailure> {
    sleep(seconds(1)).await;
    Ok(())
}

#[saga(version = 1, owner = "data")]
pub async fn load(cx: &mut Saga) -> Result<(), PlainFailure> {
    import(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "data")]
pub async fn load_twice(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, load()).await?;
    import(cx).await?;
    import(cx).await?;
    Err(PlainFailure::refused("not needed"))
}

#[saga(version = 1, owner = "data")]
pub async fn load_beside(cx: &mut Saga) -> Result<(), PlainFailure> {
    join!(cx, { Ok(import(cx).await.map(drop)?) }, { Ok(glance(cx).await.map(drop)?) }).await?;
    Ok(())
}

#[saga(version = 1, owner = "data")]
pub async fn server(cx: &mut Saga) -> Result<(), PlainFailure> {
    provision(cx).await?;
    Ok(())
}

#[step(wraps = import, retriable)]
pub async fn import_for_sure(cx: &StepCx<Script>) -> Result<(), PlainFailure>;

#[saga(version = 1, owner = "data")]
pub async fn server_with_data(cx: &mut Saga) -> Result<(), PlainFailure> {
    provision(cx).await?;
    import_for_sure(cx).await?;
    Ok(())
}

/// Counts a worker's writes to registers, and holds up or fails its requests.
#[derive(Default)]
struct Network {
    swaps: AtomicUsize,
    delays: Mutex<Vec<(&'static str, Instant)>>,
    failures: Mutex<Vec<&'static str>>,
}

impl Interceptor for Network {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            let delay = self.delays.lock().unwrap().iter().find(|(delayed, _)| *delayed == name).copied();
            if let Some((_, until)) = delay {
                tokio::time::sleep_until(until).await;
            } else if self.failures.lock().unwrap().contains(&name) {
                return Err(StoreError::Unavailable("down".to_owned()));
            }
            Ok(())
        })
    }

    fn swap<'a>(
        &'a self,
        registers: &'a dyn RegisterStore,
        name: &str,
        expected: Option<String>,
        value: Option<String>,
    ) -> StoreFuture<'a, bool> {
        let name = name.to_owned();
        Box::pin(async move {
            self.swaps.fetch_add(1, Ordering::Relaxed);
            self.request("swap_register").await?;
            registers.swap_register(&name, expected, value).await
        })
    }
}

impl Network {
    fn delay(&self, request: &'static str, duration: Duration) {
        self.delays.lock().unwrap().push((request, Instant::now() + duration));
    }

    /// Makes the worker lose its leases for good.
    fn cut_off(&self) {
        self.failures.lock().unwrap().extend(["renew", "claim", "commit"]);
    }
}

struct Site {
    store: MemoryStore,
    script: Script,
}

impl Site {
    fn new(attempts: &[&[Do]]) -> Site {
        Site { store: MemoryStore::new(), script: Script::new(attempts) }
    }

    fn builder(&self, network: &Arc<Network>) -> EngineBuilder<Script> {
        let store = InterceptedStore::new(Arc::new(self.store.clone()), network.clone());
        let mut settings = Settings::default();
        settings.poll = seconds(1);
        Engine::builder(Arc::new(store), self.script.clone()).settings(settings)
    }

    async fn worker(&self) -> (Engine<Script>, Arc<Network>) {
        let network = Arc::default();
        let builder = self.builder(&network).saga::<load>().saga::<load_twice>().saga::<load_beside>();
        (builder.saga::<server>().start().await.unwrap(), network)
    }

    async fn details(&self, run: RunId) -> RunDetails {
        let operator = OperatorClient::new(Arc::new(self.store.clone())).operator(person("vera", Role::Viewer));
        operator.run_details(run, true).await.unwrap()
    }

    async fn state_after(&self, duration: Duration, run: RunId) -> State {
        sleep(duration).await;
        self.store.run(run).await.unwrap().unwrap().state
    }

    async fn registers(&self) -> Vec<String> {
        let all = self.store.registers().unwrap().registers_from("", 100).await.unwrap().into_iter();
        all.filter(|(name, _)| name.starts_with("attempt-progress")).map(|(_, text)| text).collect()
    }
}

#[tokio::test(start_paused = true)]
async fn a_retry_and_the_undo_read_the_last_checkpoint_of_their_own_call() {
    let site = Site::new(&[&[Save(1), Save(2), Fail], &[Save(3)], &[Save(7)], &[]]);
    let (engine, _) = site.worker().await;
    let run = engine.start(load_twice()).await.unwrap().id();
    assert_eq!(site.state_after(hours(2), run).await, State::Refused);
    let steps = ["step at 0", "step at 2", "step at 0", "step at 0"];
    assert_eq!(site.script.seen(), [&steps[..], &["undo at 0", "undo at 7", "undo at 3"]].concat());
    assert!(site.registers().await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_refusal_or_the_last_retry_after_a_checkpoint_is_undone() {
    let cases: [(&[&[Do]], &[&str]); 3] = [
        (&[&[Save(5), Refuse]], &["step at 0", "undo at 5"]),
        (&[&[Save(5), Fail], &[Fail]], &["step at 0", "step at 5", "undo at 5"]),
        (&[&[Report("reading"), Refuse]], &["step at 0"]),
    ];
    for (attempts, expected) in cases {
        let site = Site::new(attempts);
        let (engine, _) = site.worker().await;
        let run = engine.start(load()).await.unwrap().id();
        assert_eq!(site.state_after(seconds(10), run).await, State::Refused, "{attempts:?}");
        assert_eq!(site.script.seen(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_cancelled_step_is_undone_from_its_checkpoint() {
    let site = Site::new(&[&[Save(5), AwaitCancel, Fail]]);
    let (engine, _) = site.worker().await;
    let run = engine.start(load()).await.unwrap();
    sleep(seconds(1)).await;
    let _ = run.cancel("anna", "wrong file").await.unwrap();
    assert_eq!(site.state_after(seconds(10), run.id()).await, State::Cancelled);
    assert_eq!(site.script.seen(), ["step at 0", "undo at 5"]);
}

#[tokio::test(start_paused = true)]
async fn an_empty_check_does_not_rule_out_the_work_before_a_checkpoint() {
    let site = Site::new(&[&[Save(5), Refuse]]);
    let (engine, _) = site.worker().await;
    let run = engine.start(server()).await.unwrap().id();
    assert_eq!(site.state_after(minutes(5), run).await, State::Review);
    assert_eq!(site.script.seen(), ["step at 0", "check at 5"]);
    let review = &site.details(run).await.page.questions[0];
    assert!(review.first.as_ref().unwrap().message.contains("has saved a checkpoint"), "{review:?}");
}

#[tokio::test(start_paused = true)]
async fn a_step_that_a_person_finds_not_applied_starts_from_the_beginning() {
    for (decision, expected) in [(Decision::Retry, "step at 5"), (Decision::MarkNotApplied, "step at 0")] {
        let site = Site::new(&[&[], &[Save(5), Refuse]]);
        let engine = site.builder(&Arc::default()).saga::<server_with_data>().start().await.unwrap();
        let run = engine.start(server_with_data()).await.unwrap().id();
        assert_eq!(site.state_after(seconds(10), run).await, State::Review);
        let operator = OperatorClient::new(Arc::new(site.store.clone())).operator(person("adam", Role::Admin));
        let action = OperatorAction::Decide { run, review: 1, decision, seen: None };
        operator.perform(&action, "checked the table").await.unwrap().unwrap();
        assert_eq!(site.state_after(seconds(10), run).await, State::Completed);
        assert_eq!(site.script.seen()[2..], [expected]);
    }
}

#[tokio::test(start_paused = true)]
async fn the_next_worker_resumes_a_step_that_a_stop_has_interrupted() {
    let site = Site::new(&[&[Save(5), Hang]]);
    let (first, _) = site.worker().await;
    let run = first.start(load()).await.unwrap().id();
    first.stop(seconds(1)).await;
    let _second = site.worker().await;
    assert_eq!(site.state_after(seconds(10), run).await, State::Completed);
    assert_eq!(site.script.seen(), ["step at 0", "step at 5"]);
}

#[tokio::test(start_paused = true)]
async fn a_silent_step_is_given_up_early_but_its_undo_waits_for_the_quiet_time() {
    let alive = [Sleep(seconds(29)), Report("a"), Sleep(seconds(29)), Save(1), Sleep(seconds(29)), Report("b"), Hang];
    let site = Site::new(&[&alive, &[Hang]]);
    let (engine, _) = site.worker().await;
    let run = engine.start(load()).await.unwrap().id();
    sleep(seconds(87 + 29)).await;
    assert_eq!(site.script.seen(), ["step at 0"]);
    sleep(seconds(6)).await;
    assert_eq!(site.script.seen(), ["step at 0", "step at 1"]);
    let failure = site.details(run).await.page.steps[0].tries[0].failure.clone().unwrap();
    assert_eq!(failure.code.as_deref(), Some("heartbeat_missed"));

    sleep(minutes(59)).await;
    assert_eq!(site.script.seen().len(), 2, "a request of the second attempt may still be in progress");
    assert_eq!(site.state_after(minutes(3), run).await, State::Refused);
    assert_eq!(site.script.seen()[2], "undo at 1");
}

#[tokio::test(start_paused = true)]
async fn an_outage_of_the_store_is_not_the_silence_of_a_step() {
    let site = Site::new(&[&[Sleep(seconds(2)), Save(1), Sleep(seconds(29))]]);
    let (engine, network) = site.worker().await;
    let run = engine.start(load()).await.unwrap().id();
    network.failures.lock().unwrap().push("swap_register");
    assert_eq!(site.state_after(minutes(5), run).await, State::Running);
    network.failures.lock().unwrap().clear();
    assert_eq!(site.state_after(minutes(1), run).await, State::Completed);
    assert_eq!(site.script.seen(), ["step at 0"]);

    // The run does not poll the import while it commits the outcome of the other branch.
    let site = Site::new(&[&[Sleep(seconds(5)), Sleep(seconds(5))]]);
    let (engine, network) = site.worker().await;
    let run = engine.start(load_beside()).await.unwrap().id();
    network.delay("commit", minutes(2));
    assert_eq!(site.state_after(seconds(100), run).await, State::Running);
    assert_eq!(site.state_after(minutes(1), run).await, State::Completed);
    assert_eq!(site.script.seen(), ["step at 0"]);
}

#[tokio::test(start_paused = true)]
async fn the_late_write_of_a_replaced_worker_does_not_overwrite_a_newer_checkpoint() {
    let working = [Save(8), Sleep(seconds(25)), Report("a"), Sleep(seconds(25)), Report("b"), Hang];
    let site = Site::new(&[&[Save(1), Sleep(seconds(2)), Save(2)], &working]);
    let (first, network) = site.worker().await;
    let run = first.start(load()).await.unwrap().id();
    sleep(seconds(1)).await;
    network.delay("swap_register", seconds(74));
    network.cut_off();
    let (_second, network) = site.worker().await;
    sleep(seconds(75)).await;
    assert!(site.registers().await.iter().any(|text| text.contains(r#""checkpoint":"2""#)), "the write has arrived");
    network.cut_off();
    let _third = site.worker().await;
    assert_eq!(site.state_after(minutes(2), run).await, State::Completed);
    assert_eq!(site.script.seen(), ["step at 0", "step at 1", "step at 8"]);
    assert!(site.registers().await.is_empty(), "the sweep removes the register of the late write");
}

#[tokio::test(start_paused = true)]
async fn frequent_reports_cost_few_writes_and_no_entries() {
    let reports = [Report("busy"), Sleep(millis(10))].repeat(6_000);
    let site = Site::new(&[&[&reports[..], &[Report("<b>\n9 of 10"), Sleep(seconds(20)), Save(1), Save(2)]].concat()]);
    let (engine, network) = site.worker().await;
    let before = network.swaps.load(Ordering::Relaxed);
    let run = engine.start(load()).await.unwrap().id();
    sleep(seconds(75)).await;
    let writes = network.swaps.load(Ordering::Relaxed) - before;
    assert!((12..=16).contains(&writes), "{writes} writes");
    assert_eq!(Vec::from_iter(site.details(run).await.progress.values().map(|it| &it.text)), ["<b> 9 of 10"]);

    assert_eq!(site.state_after(minutes(1), run).await, State::Completed);
    let details = site.details(run).await;
    let kinds = Vec::from_iter(details.page.moments.iter().map(|entry| entry.kind.as_str()));
    assert_eq!(kinds, ["started", "step_intended", "checkpoint_saved", "step_done", "ended"]);
    assert!(details.progress.is_empty());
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

#[tokio::test(start_paused = true)]
async fn a_codec_encodes_the_checkpoint() {
    let (site, network) = (Site::new(&[&[Save(987_654_321), Hang]]), Arc::<Network>::default());
    let first = site.builder(&network).saga::<load>().codec(Inverted).start().await.unwrap();
    let run = first.start(load()).await.unwrap().id();
    sleep(seconds(1)).await;
    let mut stored = site.registers().await;
    assert_eq!(stored.len(), 1);
    network.cut_off();
    let _second = site.builder(&Arc::default()).saga::<load>().codec(Inverted).start().await.unwrap();
    assert_eq!(site.state_after(minutes(1), run).await, State::Completed);
    assert_eq!(site.script.seen(), ["step at 0", "step at 987654321"]);
    let journal = site.store.journal(run, 0, 100).await.unwrap();
    stored.extend(journal.iter().map(|entry| String::from_utf8_lossy(&entry.body).into_owned()));
    assert!(stored.iter().all(|text| !text.contains("987654321")), "{stored:?}");
}

macro_rules! release {
    ($module:ident, $($field:ident),*) => {
        pub mod $module {
            use super::*;

            #[derive(Default, Serialize, Deserialize)]
            pub struct Cursor {
                $($field: u64),*
            }

            #[step(no_undo, idempotent, timeout = "1h", checkpoint = Cursor)]
            pub async fn copy(cx: &StepCx<Script>) -> Result<(), PlainFailure> {
                cx.env().note(stringify!($module), None);
                if cx.checkpoint::<Cursor>()?.is_some() {
                    return Ok(());
                }
                cx.save_checkpoint(&Cursor::default()).await?;
                std::future::pending().await
            }

            #[saga(version = 1, owner = "data")]
            pub async fn backup(cx: &mut Saga) -> Result<(), PlainFailure> {
                copy(cx).await?;
                Ok(())
            }
        }
    };
}

release!(old, row);
release!(new, row, file);

#[tokio::test(start_paused = true)]
async fn a_worker_that_cannot_read_the_whole_checkpoint_leaves_the_run() {
    let (site, network) = (Site::new(&[]), Arc::<Network>::default());
    let first = site.builder(&network).saga::<new::backup>().start().await.unwrap();
    let run = first.start(new::backup()).await.unwrap().id();
    sleep(seconds(1)).await;
    network.cut_off();
    let _old = site.builder(&Arc::default()).saga::<old::backup>().start().await.unwrap();
    sleep(seconds(40)).await;
    let history = site.details(run).await.page.moments;
    let why = &history.last().unwrap().words;
    assert!(why.contains("checkpoint of `copy`") && why.contains("unknown field `file`"), "{why}");
    let _new = site.builder(&Arc::default()).saga::<new::backup>().start().await.unwrap();
    assert_eq!(site.state_after(minutes(5), run).await, State::Completed);
    assert_eq!(site.script.seen(), ["new at 0", "new at 0"]);
}

#[tokio::test(start_paused = true)]
async fn a_damaged_report_of_a_lost_attempt_is_not_taken_for_an_empty_one() {
    let site = Site::new(&[&[Save(5), Hang]]);
    let (engine, network) = site.worker().await;
    let run = engine.start(load()).await.unwrap().id();
    sleep(seconds(1)).await;
    network.cut_off();
    let registers = site.store.registers().unwrap();
    let (name, text) = registers.registers_from("attempt-progress", 1).await.unwrap().remove(0);
    assert!(registers.swap_register(&name, Some(text), Some("{\"checkpo".to_owned())).await.unwrap());
    let _successor = site.worker().await;
    sleep(minutes(5)).await;
    let cause = site.store.run(run).await.unwrap().unwrap().quarantined.unwrap();
    assert!(cause.contains("checkpoint_saved"), "{cause}");
    assert_eq!(site.script.seen(), ["step at 0"]);
    assert!(site.details(run).await.progress.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_review_warns_of_the_work_before_a_checkpoint_and_a_batch_leaves_it_open() {
    let site = Site::new(&[&[Save(5), Refuse]]);
    let (engine, _) = site.worker().await;
    let run = engine.start(server()).await.unwrap().id();
    assert_eq!(site.state_after(hours(1), run).await, State::Review);
    let operator = OperatorClient::new(Arc::new(site.store.clone())).operator(person("adam", Role::Admin));
    let warning = operator.review_warning(&site.details(run).await.page.questions[0]).await.unwrap().unwrap();
    assert!(warning.contains("leaves that part in place"), "{warning}");
    let all = BatchSelection::Matching(Box::new(RunFilter::default().into()));
    let preview = operator.preview_batch(all, BatchOperation::MarkNotApplied).await.unwrap();
    assert!(format!("{preview:?}").contains("a part of its work exists"), "{preview:?}");
}
