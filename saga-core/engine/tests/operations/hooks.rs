//! Hooks see every attempt, and cannot change what becomes of it.

use saga_core::hook::{AttemptHook, AttemptInfo, Next};
use saga_core::store::MemoryStore;
use saga_core::time::{millis, seconds};
use saga_core::{CheckResult, Engine, PlainFailure, RunOutcome, Saga, StepCx, UndoCx, saga, step};
use std::future::pending;
use std::sync::{Arc, Mutex};

tokio::task_local!(static USER: String);

#[derive(Clone, Default)]
pub struct Events(Arc<Mutex<Vec<String>>>);

impl Events {
    fn push(&self, event: impl Into<String>) {
        self.0.lock().unwrap().push(event.into());
    }

    fn all(&self) -> Vec<String> {
        self.0.lock().unwrap().clone()
    }
}

#[step(compensable(undo = release), verifiable(check = find), idempotent, timeout = "10s", retry(max_attempts = 3))]
pub async fn reserve(cx: &StepCx<Events>) -> Result<(), PlainFailure> {
    match cx.attempt() {
        1 => panic!("out of range"),
        2 => pending().await,
        _ => Err(PlainFailure::transient("busy")),
    }
}

async fn find(_cx: &StepCx<Events>) -> Result<CheckResult<()>, PlainFailure> {
    Ok(CheckResult::Applied(()))
}

async fn release(_cx: &UndoCx<Events>) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Result<(), PlainFailure> {
    let _reserved = reserve(cx).await?;
    Err(PlainFailure::refused("sold out"))
}

/// An unknown outcome would open a review.
#[step(irreversible, not_idempotent, unknown = review, timeout = "10s")]
pub async fn wire(cx: &StepCx<Events>) -> Result<u32, PlainFailure> {
    cx.env().push(format!("sent for {}", USER.try_with(String::clone).unwrap_or_else(|_| "nobody".to_owned())));
    tokio::time::sleep(seconds(2)).await;
    Ok(cx.attempt())
}

#[saga(version = 1, owner = "shop")]
pub async fn payout(cx: &mut Saga) -> Result<u32, PlainFailure> {
    Ok(wire(cx).await?.into_inner())
}

struct Reporting(Events);

impl AttemptHook for Reporting {
    async fn around(&self, attempt: &AttemptInfo, next: Next<'_>) {
        let result = match next.run().await {
            Ok(()) => "ok".to_owned(),
            Err(failure) => format!("{:?} {}", failure.class, failure.code.unwrap_or(failure.message)),
        };
        let AttemptInfo { saga, step, phase, attempt, .. } = attempt;
        self.0.push(format!("{saga} {step} {} {attempt}: {result}", phase.name()));
    }
}

struct SetUser(Events);

impl AttemptHook for SetUser {
    async fn around(&self, attempt: &AttemptInfo, next: Next<'_>) {
        let user = attempt.context.get("user").unwrap().to_owned();
        USER.scope(user, next.run()).await.unwrap();
        self.0.push("inner hook ends");
    }
}

#[tokio::test(start_paused = true)]
async fn a_hook_sees_the_results_of_steps_checks_and_undos() {
    let events = Events::default();
    let builder = Engine::builder(Arc::new(MemoryStore::new()), events.clone()).saga::<order>();
    let engine = builder.hook(Reporting(events.clone())).start().await.unwrap();
    let outcome = engine.start(order()).await.unwrap().outcome().await.unwrap();
    assert!(matches!(outcome, RunOutcome::Refused(_)));
    let expected = [
        "order reserve forward 1: Unknown panicked",
        "order reserve forward 2: Unknown timed_out",
        "order reserve forward 3: Transient busy",
        "order reserve check 1: ok",
        "order reserve undo 1: ok",
    ];
    assert_eq!(events.all(), expected);
}

/// Runs a payout inside `Reporting` and `hook`, and returns the number of the attempt that succeeded.
async fn pay_out(events: &Events, hook: impl AttemptHook) -> u32 {
    let builder = Engine::builder(Arc::new(MemoryStore::new()), events.clone()).saga::<payout>();
    let engine = builder.hook(Reporting(events.clone())).hook(hook).start().await.unwrap();
    let run = engine.start(payout()).context("user", "anna").await.unwrap();
    match tokio::time::timeout(seconds(60), run.outcome()).await {
        Ok(Ok(RunOutcome::Completed(attempt))) => attempt,
        other => panic!("{other:?} after {:?}", events.all()),
    }
}

#[tokio::test(start_paused = true)]
async fn hooks_nest_in_order_and_set_task_locals() {
    let events = Events::default();
    pay_out(&events, SetUser(events.clone())).await;
    assert_eq!(events.all(), ["sent for anna", "inner hook ends", "payout wire forward 1: ok"]);
}

#[derive(Debug, Clone, Copy)]
enum Faulty {
    NeverCalls,
    PanicsBefore,
    PanicsAfter,
    GivesUpMidway,
    HangsAfter,
    HangsBeforeFirstAttempt,
}

impl AttemptHook for Faulty {
    async fn around(&self, attempt: &AttemptInfo, next: Next<'_>) {
        match self {
            Faulty::NeverCalls => {}
            Faulty::PanicsBefore => panic!("before"),
            Faulty::PanicsAfter => panic!("after {:?}", next.run().await),
            Faulty::GivesUpMidway => drop(tokio::time::timeout(millis(500), next.run()).await),
            Faulty::HangsAfter => {
                drop(next.run().await);
                pending().await
            }
            Faulty::HangsBeforeFirstAttempt if attempt.attempt == 1 => pending().await,
            Faulty::HangsBeforeFirstAttempt => drop(next.run().await),
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_faulty_hook_neither_loses_nor_repeats_an_attempt() {
    use Faulty::{GivesUpMidway, HangsAfter, NeverCalls, PanicsAfter, PanicsBefore};
    for hook in [NeverCalls, PanicsBefore, PanicsAfter, GivesUpMidway, HangsAfter] {
        let events = Events::default();
        assert_eq!(pay_out(&events, hook).await, 1, "{hook:?}");
        assert_eq!(events.all(), ["sent for nobody", "payout wire forward 1: ok"], "{hook:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_attempt_that_a_hook_holds_up_is_not_sent_and_not_in_doubt() {
    let events = Events::default();
    assert_eq!(pay_out(&events, Faulty::HangsBeforeFirstAttempt).await, 2);
    let expected = ["payout wire forward 1: Transient hook_timed_out", "sent for nobody", "payout wire forward 2: ok"];
    assert_eq!(events.all(), expected);
}
