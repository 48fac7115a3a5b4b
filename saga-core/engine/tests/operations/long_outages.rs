//! An outage that outlasts a key, or that never ends, opens a review.

use saga_core::contract::Retry;
use saga_core::journal::{Decision, Reason};
use saga_core::store::{MemoryStore, Page};
use saga_core::time::{days, hours, minutes, seconds};
use saga_core::{CheckResult, Engine, PlainFailure, Saga, StepCx, StepOutput, UndoCx, saga, step};
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// A bank that forgets a key after 30 minutes. It loses the reply to the first `trigger`, and is then down.
struct Bank {
    trigger: &'static str,
    outage: Duration,
    retry_after: Option<Duration>,
    state: Mutex<Ledger>,
}

#[derive(Default)]
struct Ledger {
    down_since: Option<Instant>,
    keys: HashMap<String, Instant>,
    effects: Vec<&'static str>,
    requests: u32,
}

impl Bank {
    fn new(trigger: &'static str, outage: Duration, retry_after: Option<Duration>) -> Arc<Bank> {
        Arc::new(Bank { trigger, outage, retry_after, state: Mutex::default() })
    }

    fn remembers(&self, key: &str) -> Result<bool, PlainFailure> {
        let mut ledger = self.state.lock().unwrap();
        ledger.requests += 1;
        if ledger.down_since.is_some_and(|since| since.elapsed() < self.outage) {
            let down = PlainFailure::transient("down");
            return Err(self.retry_after.into_iter().fold(down, PlainFailure::not_before));
        }
        Ok(ledger.keys.get(key).is_some_and(|seen| seen.elapsed() < minutes(30)))
    }

    fn apply(&self, effect: &'static str, key: &str) -> Result<(), PlainFailure> {
        if self.remembers(key)? {
            return Ok(());
        }
        let mut ledger = self.state.lock().unwrap();
        ledger.keys.insert(key.to_owned(), Instant::now());
        ledger.effects.push(effect);
        if effect == self.trigger && ledger.down_since.is_none() {
            ledger.down_since = Some(Instant::now());
            return Err(PlainFailure::unknown("no reply"));
        }
        Ok(())
    }

    fn effects(&self) -> Vec<&'static str> {
        self.state.lock().unwrap().effects.clone()
    }
}

#[step(compensable(undo = credit), idempotent(key, ttl = "30m"))]
async fn debit(cx: &StepCx<Arc<Bank>>) -> Result<(), PlainFailure> {
    cx.env().apply("debit", cx.key())
}

async fn credit(cx: &UndoCx<Arc<Bank>>, _made: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().apply("credit", cx.undo_key())
}

#[step(compensable(undo = release), idempotent(key, ttl = "30m"), retry(max_attempts = 2))]
async fn hold(cx: &StepCx<Arc<Bank>>) -> Result<(), PlainFailure> {
    cx.env().apply("hold", cx.key())
}

async fn release(cx: &UndoCx<Arc<Bank>>, _made: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    if cx.env().remembers(cx.effect_key())? { cx.env().apply("release", cx.undo_key()) } else { Ok(()) }
}

#[step(compensable(undo = unbook), idempotent)]
async fn book(cx: &StepCx<Arc<Bank>>) -> Result<(), PlainFailure> {
    cx.env().apply("book", "seat")
}

async fn unbook(cx: &UndoCx<Arc<Bank>>, _made: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().apply("unbook", "no seat")
}

#[step(irreversible, not_idempotent, verifiable(check = find_wire, settle = "0s"))]
async fn wire(cx: &StepCx<Arc<Bank>>) -> Result<(), PlainFailure> {
    cx.env().apply("wire", cx.key())
}

async fn find_wire(cx: &StepCx<Arc<Bank>>) -> Result<CheckResult<()>, PlainFailure> {
    Ok(if cx.env().remembers(cx.effect_key())? { CheckResult::Applied(()) } else { CheckResult::CannotTell })
}

#[saga(version = 1, owner = "support")]
async fn regretted(cx: &mut Saga, trigger: String) -> Result<(), PlainFailure> {
    if trigger == "credit" {
        let _debited = debit(cx).await?;
    } else if trigger == "hold" {
        let _held = hold(cx).await?;
    } else {
        let _booked = book(cx).await?;
    }
    Err(PlainFailure::refused("no longer wanted"))
}

#[saga(version = 1, owner = "support")]
async fn wired(cx: &mut Saga) -> Result<(), PlainFailure> {
    wire(cx).await?;
    Ok(())
}

async fn start(bank: &Arc<Bank>, retry: Retry) -> Engine<Arc<Bank>> {
    let builder = Engine::builder(Arc::new(MemoryStore::new()), bank.clone()).default_retry(retry);
    let engine = builder.saga::<regretted>().saga::<wired>().start().await.unwrap();
    match bank.trigger {
        "wire" => drop(engine.start(wired()).await.unwrap()),
        trigger => drop(engine.start(regretted(trigger.to_owned())).await.unwrap()),
    }
    engine
}

/// Returns the reason and the failure's code of each open review.
async fn reviews(engine: &Engine<Arc<Bank>>) -> Vec<(Reason, Option<String>)> {
    let open = engine.reviews(Page::first(9)).await.unwrap();
    open.into_iter().map(|review| (review.reason, review.last.code)).collect()
}

async fn retry(engine: &Engine<Arc<Bank>>) {
    let review = engine.reviews(Page::first(1)).await.unwrap().remove(0);
    engine.decide(review.run, review.review, Decision::Retry, "anna", "").await.unwrap();
}

fn key_forgotten() -> [(Reason, Option<String>); 1] {
    [(Reason::UndoFailed, Some("key_forgotten".to_owned()))]
}

#[tokio::test(start_paused = true)]
async fn an_undo_is_not_retried_after_its_key_or_the_steps_key_has_expired() {
    for (trigger, effects) in [("credit", &["debit", "credit"][..]), ("hold", &["hold"])] {
        let bank = Bank::new(trigger, minutes(45), None);
        let engine = start(&bank, Retry::PATIENT).await;
        sleep(hours(6)).await;
        assert_eq!((reviews(&engine).await, bank.effects()), (key_forgotten().to_vec(), effects.to_vec()));
    }
}

#[tokio::test(start_paused = true)]
async fn an_undo_is_retried_while_the_keys_last() {
    for (trigger, effects) in [("credit", ["debit", "credit"]), ("hold", ["hold", "release"])] {
        let bank = Bank::new(trigger, minutes(15), None);
        let engine = start(&bank, Retry::PATIENT).await;
        sleep(hours(6)).await;
        assert_eq!((reviews(&engine).await, bank.effects()), (vec![], effects.to_vec()));
    }
}

#[tokio::test(start_paused = true)]
async fn an_operator_is_warned_once_before_a_late_retry_of_an_undo() {
    for trigger in ["credit", "hold"] {
        let bank = Bank::new(trigger, hours(2) + seconds(65), None);
        let engine = start(&bank, Retry::DEFAULT).await;
        sleep(hours(2)).await;
        assert_eq!(reviews(&engine).await, [(Reason::UndoFailed, None)]);
        retry(&engine).await;
        sleep(minutes(1)).await;
        assert_eq!(reviews(&engine).await, key_forgotten());
        // The bank is still down, so the undo needs several attempts.
        retry(&engine).await;
        sleep(minutes(1)).await;
        assert_eq!(reviews(&engine).await, []);
    }
}

#[tokio::test(start_paused = true)]
async fn an_undo_or_check_that_is_always_postponed_opens_a_review() {
    for (trigger, reason) in [("unbook", Reason::UndoFailed), ("wire", Reason::UnknownOutcome)] {
        for (delay, requests) in [(hours(1), 25..=28), (seconds(1), 1_000..=1_003)] {
            let bank = Bank::new(trigger, days(365), Some(delay));
            let engine = start(&bank, Retry::DEFAULT).await;
            sleep(hours(26)).await;
            assert_eq!(reviews(&engine).await, [(reason, None)], "{trigger}, {delay:?}");
            let sent = bank.state.lock().unwrap().requests;
            assert!(requests.contains(&sent), "{trigger}, {delay:?}: {sent}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_operators_retry_gives_a_postponed_undo_another_day() {
    let bank = Bank::new("unbook", hours(40), Some(hours(1)));
    let engine = start(&bank, Retry::DEFAULT).await;
    sleep(hours(26)).await;
    retry(&engine).await;
    sleep(hours(20)).await;
    assert_eq!(reviews(&engine).await, []);
}
