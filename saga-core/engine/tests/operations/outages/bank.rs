//! A bank that can be down, and the sagas that call it.

use saga_core::decide::State;
use saga_core::journal::{Decision, Reason};
use saga_core::operator::{Operator, OperatorAction, OperatorClient, Principal, Role};
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::store::{MemoryStore, Page, ReviewRow, RunFilter, Store, VirtualClock};
use saga_core::time::{millis, minutes};
use saga_core::{
    Breaker, CheckResult, Client, Engine, EngineBuilder, Limit, PlainFailure, Saga, StepCx, UndoCx, all, saga, sleep,
    step,
};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use tokio::time::Instant;

pub const BANK: Breaker = Breaker::named("bank");
const LINE: Limit = Limit::named("line").max_concurrent(2);

#[derive(Clone, Default)]
pub struct Bank(Arc<Mutex<Books>>);

#[derive(Default)]
pub struct Books {
    /// The operations that start with this text fail with this error.
    pub fault: Option<(&'static str, PlainFailure)>,
    pub requests: Vec<(&'static str, Instant)>,
    pub effects: BTreeSet<(&'static str, String)>,
}

impl Bank {
    pub async fn call(&self, operation: &'static str, key: &str) -> Result<(), PlainFailure> {
        self.0.lock().unwrap().requests.push((operation, Instant::now()));
        tokio::time::sleep(millis(20)).await;
        let mut books = self.0.lock().unwrap();
        if let Some((_, error)) = books.fault.as_ref().filter(|(prefix, _)| operation.starts_with(prefix)) {
            return Err(error.clone());
        }
        books.effects.insert((operation, key.to_owned()));
        Ok(())
    }
}

#[step(compensable(undo = credit, expires_after = "4h", retry(max_attempts = 2)), idempotent(key), breaker = BANK)]
pub async fn debit(cx: &StepCx<Bank>) -> Result<(), PlainFailure> {
    cx.env().call("debit", cx.key()).await
}

async fn credit(cx: &UndoCx<Bank>) -> Result<(), PlainFailure> {
    cx.env().call("credit", cx.undo_key()).await
}

#[step(irreversible, idempotent(key, ttl = "30m"), breaker = BANK)]
pub async fn capture(cx: &StepCx<Bank>) -> Result<(), PlainFailure> {
    cx.env().call("capture", cx.key()).await
}

#[step(irreversible, not_idempotent, unknown = review, breaker = BANK)]
pub async fn wire(cx: &StepCx<Bank>) -> Result<(), PlainFailure> {
    cx.env().call("wire", cx.key()).await
}

#[step(no_undo, idempotent(key), breaker = BANK, limit = LINE)]
pub async fn salary(cx: &StepCx<Bank>) -> Result<(), PlainFailure> {
    cx.env().call("salary", cx.key()).await
}

#[step(irreversible, not_idempotent, verifiable(check = find_deposit, settle = "0s"), breaker = BANK)]
pub async fn deposit(cx: &StepCx<Bank>) -> Result<(), PlainFailure> {
    cx.env().call("deposit", cx.key()).await
}

async fn find_deposit(cx: &StepCx<Bank>) -> Result<CheckResult<()>, PlainFailure> {
    cx.env().call("find", cx.key()).await?;
    let exists = cx.env().0.lock().unwrap().effects.contains(&("deposit", cx.key().to_owned()));
    Ok(if exists { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

/// Has no breaker.
#[step(irreversible, idempotent(key), retriable)]
pub async fn fee(cx: &StepCx<Bank>) -> Result<(), PlainFailure> {
    cx.env().call("fee", cx.key()).await
}

#[saga(version = 1, owner = "shop", deadline = "210m")]
pub async fn order(cx: &mut Saga) -> Result<(), PlainFailure> {
    debit(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", deadline = "5m")]
pub async fn urgent(cx: &mut Saga) -> Result<(), PlainFailure> {
    debit(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", deadline = "210m")]
pub async fn returned(cx: &mut Saga) -> Result<(), PlainFailure> {
    debit(cx).await?;
    sleep(cx, minutes(1)).await;
    Err(PlainFailure::refused("returned"))
}

#[saga(version = 1, owner = "shop")]
pub async fn sale(cx: &mut Saga) -> Result<(), PlainFailure> {
    capture(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn payout(cx: &mut Saga) -> Result<(), PlainFailure> {
    wire(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn payroll(cx: &mut Saga) -> Result<(), PlainFailure> {
    all!(cx, _employee in 0..100, at most 20 => { salary(cx).await?; Ok(()) }).await?;
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn saving(cx: &mut Saga) -> Result<(), PlainFailure> {
    deposit(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "fees & dues")]
pub async fn billing(cx: &mut Saga) -> Result<(), PlainFailure> {
    fee(cx).await?;
    Ok(())
}

pub fn admin() -> Principal {
    let actor = Actor { id: "anna".to_owned(), name: "Anna".to_owned(), kind: ActorKind::Person };
    Principal { actor, role: Role::Admin, payloads: false, origin: "a test".to_owned() }
}

/// A store and a bank that several workers can share.
pub struct Site {
    pub store: Arc<MemoryStore>,
    bank: Bank,
}

impl Site {
    pub fn new() -> Site {
        Site { store: Arc::new(MemoryStore::with_clock(VirtualClock::start())), bank: Bank::default() }
    }

    pub fn builder(&self) -> EngineBuilder<Bank> {
        let builder = Engine::builder(self.store.clone(), self.bank.clone()).saga::<order>().saga::<urgent>();
        builder.saga::<returned>().saga::<sale>().saga::<payout>().saga::<payroll>().saga::<billing>().saga::<saving>()
    }

    pub async fn worker(&self) -> Engine<Bank> {
        self.builder().start().await.unwrap()
    }

    pub fn books(&self) -> MutexGuard<'_, Books> {
        self.bank.0.lock().unwrap()
    }

    pub fn go_down(&self) {
        self.books().fault = Some(("", PlainFailure::transient("down")));
    }

    pub fn time_out(&self) {
        self.books().fault = Some(("", PlainFailure::unknown("no reply")));
    }

    pub fn recover(&self) {
        self.books().fault = None;
    }

    pub fn requests(&self, operation: &str) -> usize {
        self.books().requests.iter().filter(|(known, _)| *known == operation).count()
    }

    pub fn effects(&self, operation: &str) -> usize {
        self.books().effects.iter().filter(|(known, _)| *known == operation).count()
    }

    pub async fn count(&self, state: State) -> usize {
        let filter = RunFilter { states: vec![state], ..RunFilter::default() };
        self.store.query_runs(filter.into(), Page::first(1_000)).await.unwrap().len()
    }

    pub async fn reviews(&self) -> Vec<ReviewRow> {
        self.store.reviews(true, Page::first(1_000)).await.unwrap()
    }

    pub async fn reviews_with_code(&self, code: &str) -> Vec<Reason> {
        let reviews = self.reviews().await.into_iter();
        reviews.filter(|review| review.last.code.as_deref() == Some(code)).map(|review| review.reason).collect()
    }

    pub async fn retry_all(&self) {
        let client = Client::new(self.store.clone());
        for review in self.reviews().await {
            client.decide(review.run, review.review, Decision::Retry, "anna", "").await.unwrap();
        }
    }

    pub async fn maintain(&self, duration: Option<Duration>) {
        self.perform(OperatorAction::SetMaintenance { breaker: "bank".to_owned(), duration }).await;
    }

    pub async fn perform(&self, action: OperatorAction) {
        self.operator().perform(&action, "announced").await.unwrap().unwrap();
    }

    pub fn operator(&self) -> Operator {
        OperatorClient::new(self.store.clone()).operator(admin())
    }

    pub async fn registers(&self, prefix: &str) -> usize {
        let found = self.store.registers().unwrap().registers_from(prefix, 1_000).await.unwrap();
        found.iter().filter(|(name, _)| name.starts_with(prefix)).count()
    }
}
