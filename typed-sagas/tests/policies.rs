//! Default retry policies, the typed error of `after_undo`, and old versions in a module with a glob import.

use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use typed_sagas::blobs::{Blobs, MemoryBlobs};
use typed_sagas::store::VirtualClock;
use typed_sagas::{BuildError, CodecError, EngineBuilder, PayloadCodec, Settings, UndoReason, contract};
use typed_sagas::{CheckResult, StepOutput, prelude::*};

type TestResult = Result<(), Box<dyn Error>>;

/// A remote service that logs its requests. The first `failures` requests of each operation fail.
#[derive(Clone, Default)]
struct Remote {
    failures: usize,
    requests: Arc<Mutex<Vec<&'static str>>>,
}

impl Remote {
    fn failing(failures: usize) -> Remote {
        Remote { failures, ..Remote::default() }
    }

    fn call(&self, operation: &'static str) -> Result<(), PlainFailure> {
        self.requests.lock().unwrap().push(operation);
        if self.count(operation) > self.failures { Ok(()) } else { Err(PlainFailure::transient("down")) }
    }

    fn count(&self, operation: &str) -> usize {
        self.requests.lock().unwrap().iter().filter(|request| **request == operation).count()
    }
}

fn store() -> Arc<MemoryStore> {
    Arc::new(MemoryStore::with_clock(VirtualClock::start()))
}

/// Returns a builder whose worker polls rarely, so that hours of paused time pass quickly.
fn builder(store: Arc<MemoryStore>, remote: &Remote) -> EngineBuilder<Remote> {
    let mut settings = Settings::default();
    (settings.poll, settings.renew, settings.lease) = (seconds(10), minutes(1), minutes(5));
    Engine::builder(store, remote.clone()).settings(settings)
}

#[step(compensable(undo = release), idempotent)]
async fn reserve(cx: &StepCx<Remote>) -> Result<(), PlainFailure> {
    cx.env().call("reserve")
}

async fn release(cx: &UndoCx<Remote>, _made: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().call("release")
}

#[step(read_only, idempotent, retry = Retry::DEFAULT)]
async fn declared(cx: &StepCx<Remote>) -> Result<(), PlainFailure> {
    cx.env().call("declared")
}

#[step(read_only, idempotent, retry(initial_interval = "200ms"))]
async fn partial(cx: &StepCx<Remote>) -> Result<(), PlainFailure> {
    cx.env().call("partial")
}

#[step(read_only, idempotent, retry = Retry::PATIENT)]
async fn patient(cx: &StepCx<Remote>) -> Result<(), PlainFailure> {
    cx.env().call("patient")
}

#[step(verifiable(check = find, settle = "0s"), not_idempotent)]
async fn post(_cx: &StepCx<Remote>) -> Result<(), PlainFailure> {
    Err(PlainFailure::unknown("no reply"))
}

async fn find(cx: &StepCx<Remote>) -> Result<CheckResult<()>, PlainFailure> {
    cx.env().call("find").map(CheckResult::Applied)
}

#[part]
async fn prepare(cx: &mut Saga) -> Result<(), PlainFailure> {
    reserve(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "support", parts(prepare))]
async fn booking(cx: &mut Saga) -> Result<(), PlainFailure> {
    prepare(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "support")]
async fn trip(cx: &mut Saga) -> Result<(), String> {
    child(cx, booking()).await.map_err(|error| error.to_string())?;
    post(cx).await.map_err(|error| error.to_string())?;
    let failed = [declared(cx).await.is_err(), partial(cx).await.is_err(), patient(cx).await.is_err()];
    Err(format!("{failed:?}"))
}

#[tokio::test(start_paused = true)]
async fn the_default_applies_wherever_no_policy_is_declared() -> TestResult {
    let remote = Remote::failing(25);
    let engine = builder(store(), &remote).default_retry(Retry::PATIENT).saga::<trip>().saga::<booking>();
    let engine = engine.start().await?;
    let outcome = tokio::time::timeout(hours(9), engine.start(trip()).await?.outcome()).await??;
    assert_eq!(outcome, RunOutcome::Refused("[true, true, false]".to_owned()));
    let counts = ["reserve", "find", "release", "declared", "partial", "patient"].map(|name| remote.count(name));
    assert_eq!(counts, [26, 26, 26, 5, 5, 26]);
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn an_open_run_gets_the_default_after_a_restart() -> TestResult {
    let (store, remote) = (store(), Remote::failing(usize::MAX));
    let slow = Retry::PATIENT.max_attempts(2).initial_interval(minutes(1));
    let engine = builder(store.clone(), &remote).default_retry(slow).saga::<booking>().start().await?;
    let run = engine.start(booking()).await?;
    tokio::time::sleep(seconds(1)).await;
    assert!(engine.stop(seconds(1)).await);
    let engine = builder(store, &remote).default_retry(Retry::PATIENT).saga::<booking>().start().await?;
    assert!(matches!(engine.run::<booking>(run.id()).await?.outcome().await?, RunOutcome::Refused(_)));
    assert_eq!(remote.count("reserve"), 35);
    Ok(())
}

#[tokio::test]
async fn an_invalid_default_is_a_build_error() {
    for (field, retry) in [
        ("`times`", Retry::PATIENT.max_attempts(0)),
        ("`factor`", Retry::PATIENT.factor(f64::NAN)),
        ("`base`", Retry::PATIENT.initial_interval(Duration::ZERO)),
        ("`cap`", Retry::PATIENT.max_interval(millis(1))),
    ] {
        let built = Engine::builder(Arc::new(MemoryStore::new()), ()).default_retry(retry).start().await;
        assert!(matches!(built, Err(BuildError::Setting { setting, .. }) if setting.starts_with(field)), "{field}");
    }
}

#[test]
fn the_book_lists_the_named_policies() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../book/src/reference/limits-and-defaults.md");
    let page = std::fs::read_to_string(path).unwrap();
    let rounded = |duration: &Duration| match duration.as_secs_f64() {
        seconds if seconds < 120.0 => format!("{} s", (seconds * 10.0).round() / 10.0),
        seconds => format!("{:.0} min", seconds / 60.0),
    };
    for (name, retry) in [
        ("Retry::DEFAULT", Retry::DEFAULT),
        ("Retry::DEFAULT_UNDO", Retry::DEFAULT_UNDO),
        ("contract::DEFAULT_CHECKS", contract::DEFAULT_CHECKS),
        ("Retry::PATIENT", Retry::PATIENT),
        ("Retry::ONCE", Retry::ONCE),
    ] {
        let (Retry { times, factor, .. }, total) = (retry, retry.total_delay());
        let [base, cap, shortest, longest] = [&retry.base, &retry.cap, total.start(), total.end()].map(rounded);
        let jitter = if retry.jitter { "on" } else { "off" };
        let cells = format!("| {times} | {base} | {factor} | {cap} | {jitter} | {shortest} | {longest} |");
        let row = page.lines().find(|line| line.starts_with(&format!("| `{name}`")));
        assert!(row.is_some_and(|row| row.ends_with(&cells)), "expected {name} {cells}");
    }
}

#[cfg(feature = "simulate")]
#[test]
fn a_patient_default_does_not_enlarge_the_search() {
    #[step(read_only, idempotent)]
    async fn price(cx: &StepCx<Remote>) -> Result<(), PlainFailure> {
        cx.env().call("price")
    }

    #[saga(version = 1, owner = "support")]
    async fn quote(cx: &mut Saga) -> Result<(), PlainFailure> {
        price(cx).await?;
        Ok(())
    }

    let explore = |failures| typed_sagas::simulate::explore(quote).environment(move |_| Remote::failing(failures));
    let schedules = |retry, faults| {
        let explore = explore(usize::MAX).default_retry(retry).faults(faults);
        if faults == 0 { explore.everything() } else { explore }.prove().schedules
    };
    for (retry, faults) in [(Retry::PATIENT, 0), (Retry::doubling(seconds(1), minutes(1)), 1)] {
        let (patient, built_in) = (schedules(retry, faults), schedules(Retry::DEFAULT, faults));
        assert!(patient < built_in * 2, "{patient} schedules, and {built_in} with the built-in policy");
    }
    let completes = |summary: typed_sagas::simulate::Summary| summary.ends.keys().any(|end| end.contains("completed"));
    assert!(completes(explore(20).default_retry(Retry::PATIENT).replay("").unwrap()));
    assert!(!completes(explore(20).replay("").unwrap()));
}

#[derive(Debug, Clone, PartialEq, thiserror::Error, Serialize, Deserialize)]
enum OrderError {
    #[error("sold out")]
    SoldOut(String),
}

#[saga(version = 1, owner = "support")]
async fn apology(_cx: &mut Saga, reason: UndoReason, error: Option<OrderError>) -> Result<Apology, String> {
    Ok((reason, error))
}

type Apology = (UndoReason, Option<OrderError>);

#[saga(version = 2, owner = "support", continues = v1::order, after_undo = |reason, error| apology(reason, error))]
async fn order(cx: &mut Saga, item: String) -> Result<(), OrderError> {
    reserve(cx).await.map_err(|_| OrderError::SoldOut(String::new()))?;
    sleep(cx, minutes(1)).await;
    Err(OrderError::SoldOut(item))
}

/// Its `apology` shadows the glob import, which must not be ambiguous in generated code.
mod v1 {
    use super::*;

    #[saga(version = 1, owner = "support")]
    pub(crate) async fn apology(_cx: &mut Saga) -> Result<(), String> {
        Ok(())
    }

    #[saga(version = 1, owner = "support", after_undo = apology())]
    pub(crate) async fn order(cx: &mut Saga, item: String) -> Result<(), String> {
        reserve(cx).await.map_err(|_| String::new())?;
        sleep(cx, minutes(1)).await;
        Err(item)
    }
}

struct Reversed;

impl PayloadCodec for Reversed {
    fn encode(&self, plain: &[u8]) -> Result<Vec<u8>, CodecError> {
        Ok(plain.iter().rev().copied().collect())
    }

    fn decode(&self, encoded: &[u8]) -> Result<Vec<u8>, CodecError> {
        self.encode(encoded)
    }
}

async fn apology_after(engine: &Engine<Remote>, run: RunId) -> Result<Apology, Box<dyn Error>> {
    tokio::time::sleep(minutes(10)).await;
    let next = engine.find::<apology>(&format!("{run}:after_undo:apology")).await?.ok_or("no apology started")?;
    match next.outcome().await? {
        RunOutcome::Completed(apology) => Ok(apology),
        other => Err(format!("{other:?}").into()),
    }
}

#[tokio::test(start_paused = true)]
async fn after_undo_gets_a_typed_error_only_from_the_body() -> TestResult {
    // The undo fails at first, so that the error is read back from the store.
    let engine = builder(store(), &Remote::failing(1)).default_retry(Retry::PATIENT.initial_interval(seconds(5)));
    let mut settings = Settings::default();
    (settings.poll, settings.keep_in_memory) = (seconds(10), 0);
    let engine = engine.settings(settings).codec(Reversed).blobs(Blobs::new(MemoryBlobs::default()).above(1_024));
    let engine = engine.saga::<order>().saga::<apology>().start().await?;
    let item = "x".repeat(5_000);
    let run = engine.start(order(item.clone())).await?;
    let refused = UndoReason::Refused { message: "sold out".to_owned() };
    assert_eq!(apology_after(&engine, run.id()).await?, (refused, Some(OrderError::SoldOut(item))));

    let run = engine.start(order("lamp".to_owned())).await?;
    let _ = run.cancel("anna", "ordered twice").await?;
    assert!(matches!(apology_after(&engine, run.id()).await?, (UndoReason::Cancelled { .. }, None)));
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn an_error_of_an_older_type_becomes_none() -> TestResult {
    let (store, remote, retry) =
        (store(), Remote::failing(1), Retry::PATIENT.initial_interval(minutes(1)).jitter(false));
    let old = builder(store.clone(), &remote).default_retry(retry).saga::<v1::order>().saga::<v1::apology>();
    let old = old.start().await?;
    let run = old.start(v1::order("lamp".to_owned())).await?;
    while remote.count("release") == 0 {
        tokio::time::sleep(seconds(1)).await;
    }
    assert!(old.stop(seconds(1)).await);
    let new = builder(store, &remote).saga::<order>().saga::<apology>().start().await?;
    assert_eq!(apology_after(&new, run.id()).await?, (UndoReason::Refused { message: "lamp".to_owned() }, None));
    Ok(())
}

#[cfg(feature = "simulate")]
#[test]
fn the_typed_error_survives_faults() {
    let explore = typed_sagas::simulate::explore(|| order("lamp".to_owned())).environment(|_| Remote::default());
    let has_error =
        |next: &typed_sagas::simulate::End| String::from_utf8_lossy(next.run.inputs.bytes()).contains("SoldOut");
    let explore = explore.child::<apology>().check("only a refusal has an error", move |end| {
        end.children.iter().all(|next| has_error(next) == (end.state == RunState::Refused))
    });
    explore.faults(1).prove();
}
