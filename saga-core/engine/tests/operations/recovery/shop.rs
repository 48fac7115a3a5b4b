//! A shop whose store can go back in time, and its sagas.

use saga_core::decide::State;
use saga_core::journal::Decision;
use saga_core::operator::{Operator, OperatorClient, Principal, Role};
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::store::{Clock, MemoryStore, Page, ReviewRow, RunFilter, Store, VirtualClock};
use saga_core::time::{days, hours, minutes, seconds};
use saga_core::{
    CheckResult, Client, Engine, Limit, PlainFailure, Saga, Signal, StepCx, UndoCx, child, now, saga, signal, sleep,
    step,
};
use saga_model::recovery::Recovery;
use saga_model::run::Timestamp;
use saga_store::recovery;
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};

type Outcome<T = ()> = Result<T, PlainFailure>;

const LINE: Limit = Limit::named("line").max_concurrent(1);

/// Each effect and undo, with the key of its step.
#[derive(Clone, Default)]
pub struct Books(Arc<Mutex<Vec<(&'static str, String)>>>);

impl Books {
    fn has(&self, name: &'static str, key: &str) -> bool {
        self.0.lock().unwrap().contains(&(name, key.to_owned()))
    }

    fn add(&self, name: &'static str, key: &str) -> Outcome {
        self.0.lock().unwrap().push((name, key.to_owned()));
        Ok(())
    }

    fn apply(&self, name: &'static str, key: &str) -> Outcome {
        if self.has(name, key) { Ok(()) } else { self.add(name, key) }
    }
}

#[derive(Serialize, Deserialize, Signal)]
#[signal(ask = "warehouse")]
pub struct Packed;

#[step(compensable(undo = refund), verifiable(check = find, detects_undo), idempotent(key), limit = LINE)]
pub async fn charge(cx: &StepCx<Books>) -> Outcome {
    cx.env().apply("charge", cx.key())
}

#[step(compensable(undo = refund), idempotent(key))]
pub async fn charge_without_check(cx: &StepCx<Books>) -> Outcome {
    cx.env().apply("charge", cx.key())
}

async fn refund(cx: &UndoCx<Books>) -> Outcome {
    cx.env().apply("refund", cx.effect_key())
}

async fn find(cx: &StepCx<Books>) -> Outcome<CheckResult<()>> {
    let stands = cx.env().has("charge", cx.key()) && !cx.env().has("refund", cx.key());
    Ok(if stands { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[step(irreversible, idempotent(key), limit = LINE)]
pub async fn ship(cx: &StepCx<Books>) -> Outcome {
    cx.env().apply("ship", cx.key())
}

#[step(irreversible, retriable, idempotent(key), once(invoice = invoice))]
pub async fn pay(cx: &StepCx<Books>, invoice: u32) -> Outcome {
    cx.env().apply("pay", &format!("{invoice} {}", cx.key()))
}

#[step(no_undo, idempotent)]
pub async fn write_balance(cx: &StepCx<Books>, _account: u32) -> Outcome {
    cx.env().add("write", cx.key())
}

#[saga(version = 1, owner = "shop", deadline = "2h")]
pub async fn order(cx: &mut Saga) -> Outcome {
    charge(cx).await?;
    if signal::<Packed>(cx).within(hours(1)).await.is_none() {
        return Err(PlainFailure::refused("not packed in time"));
    }
    ship(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn preorder(cx: &mut Saga) -> Outcome {
    charge_without_check(cx).await?;
    sleep(cx, days(2)).await;
    ship(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn payment(cx: &mut Saga, invoice: u32) -> Outcome {
    pay(cx, invoice).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", exclusive(account))]
pub async fn deposit(cx: &mut Saga, account: u32) -> Outcome {
    sleep(cx, minutes(15)).await;
    write_balance(cx, account).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn cutoff(cx: &mut Saga) -> Outcome {
    let start = now(cx).await;
    sleep(cx, minutes(15)).await;
    let is_early = now(cx).await < start.plus(hours(1));
    sleep(cx, if is_early { minutes(1) } else { days(1) }).await;
    write_balance(cx, 1).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn charges(cx: &mut Saga) -> Outcome {
    charge(cx).await?;
    charge_without_check(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn family(cx: &mut Saga) -> Outcome {
    child(cx, charges()).await?;
    sleep(cx, days(9)).await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn payments(cx: &mut Saga) -> Outcome {
    pay(cx, 1).await?;
    pay(cx, 2).await?;
    Ok(())
}

pub struct Shop {
    pub store: MemoryStore,
    pub client: Client,
    pub operator: Operator,
    clock: VirtualClock,
    books: Books,
    engine: Option<Engine<Books>>,
}

/// Waits longer than any check, and than the time that a deadline leaves a recovering run.
pub async fn settle() {
    tokio::time::sleep(minutes(10)).await;
}

impl Shop {
    pub async fn open() -> Shop {
        let clock = VirtualClock::start();
        let store = MemoryStore::with_clock(clock.clone());
        let actor = Actor { id: "anna".into(), name: "Anna".into(), kind: ActorKind::Person };
        let principal = Principal { actor, role: Role::Admin, payloads: true, origin: "test".into() };
        let operator = OperatorClient::new(Arc::new(store.clone())).operator(principal);
        let client = Client::new(Arc::new(store.clone()));
        let mut shop = Shop { store, client, operator, clock, books: Books::default(), engine: None };
        shop.start().await;
        shop
    }

    pub async fn start(&mut self) {
        let builder = Engine::builder(Arc::new(self.store.clone()), self.books.clone());
        self.engine = Some(
            builder
                .saga::<order>()
                .saga::<preorder>()
                .saga::<payment>()
                .saga::<deposit>()
                .saga::<payments>()
                .saga::<family>()
                .saga::<charges>()
                .saga::<cutoff>()
                .start()
                .await
                .unwrap(),
        );
    }

    pub async fn stop(&mut self) {
        self.engine.take().unwrap().stop(seconds(1)).await;
    }

    pub async fn backup(&self) -> (MemoryStore, Timestamp) {
        settle().await;
        (self.store.fork(self.clock.clone()), self.clock.reading())
    }

    /// Stops the worker, restores the backup and starts a recovery. The caller starts the next worker.
    pub async fn restore(&mut self, (backup, since): (MemoryStore, Timestamp)) {
        settle().await;
        self.stop().await;
        self.store.reset_to(&backup);
        let start = |earlier: Option<&Recovery>| Recovery::new(earlier, since, self.clock.reading(), "anna", "test");
        recovery::update(self.store.registers().unwrap(), start).await.unwrap();
        tokio::time::sleep(seconds(1)).await;
    }

    pub async fn finish(&self) {
        let mut finished = self.recovery().await.unwrap();
        finished.finished = Some(self.clock.reading());
        recovery::update(self.store.registers().unwrap(), |_| finished.clone()).await.unwrap();
        settle().await;
    }

    pub async fn recovery(&self) -> Option<Recovery> {
        recovery::read(self.store.registers().unwrap()).await.unwrap()
    }

    pub fn effects(&self) -> Vec<&'static str> {
        self.books.0.lock().unwrap().iter().map(|(name, _)| *name).collect()
    }

    /// Waits, and returns the open review with this code.
    pub async fn review(&self, code: &str) -> ReviewRow {
        settle().await;
        let reviews = self.client.reviews(Page::first(9)).await.unwrap();
        let found = reviews.iter().find(|review| review.last.code.as_deref() == Some(code));
        found.unwrap_or_else(|| panic!("no {code} among {reviews:#?}, with {:?}", self.effects())).clone()
    }

    pub async fn decide(&self, code: &str, decision: Decision) {
        let review = self.review(code).await;
        assert!(
            self.operator.decide(review.run, review.review, decision, "looked up", None).await.unwrap().is_accepted()
        );
    }

    /// Waits, and compares the state of the newest run and all effects.
    pub async fn expect(&self, state: State, effects: &[&str]) {
        settle().await;
        let row = self.client.runs(RunFilter::default(), Page::first(1)).await.unwrap().remove(0);
        assert_eq!((row.state, &self.effects()[..]), (state, effects), "{:?}", row.why);
    }
}
