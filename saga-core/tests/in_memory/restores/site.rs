//! A store with backups, a service that keeps its effects, and the steps that call it.

use crate::{Go, admin};
use saga_core::journal::Decision;
use saga_core::operator::{Answer, Operator, OperatorAction, ReviewView};
use saga_core::store::{Clock, MemoryStore, Page, ReviewFilter, VirtualClock};
use saga_core::time::{hours, minutes};
use saga_core::{
    Breaker, CheckResult, Client, Engine, EngineBuilder, PlainFailure, Saga, StepCx, Timestamp, UndoCx, saga, signal,
    step,
};
use std::sync::{Arc, Mutex, MutexGuard};

pub type Outcome<T = ()> = Result<T, PlainFailure>;

#[derive(Default)]
pub struct Books {
    /// The key of each transfer. The service does not deduplicate them.
    pub wires: Vec<String>,
    /// The keys in a table of the application, which is restored together with the store.
    pub rows: Vec<String>,
    pub is_cheap: bool,
    pub is_down: bool,
    pub are_undos_failing: bool,
    pub is_voided: bool,
    pub checks_of_bookings: usize,
}

#[derive(Clone)]
pub struct Site {
    pub store: MemoryStore,
    clock: VirtualClock,
    books: Arc<Mutex<Books>>,
}

impl Site {
    pub fn new() -> Site {
        let clock = VirtualClock::start();
        Site { store: MemoryStore::with_clock(clock.clone()), clock, books: Arc::default() }
    }

    pub fn books(&self) -> MutexGuard<'_, Books> {
        self.books.lock().unwrap()
    }

    pub fn client(&self) -> Client {
        Client::new(Arc::new(self.store.clone()))
    }

    pub fn operator(&self, name: &str) -> Operator {
        admin(Arc::new(self.store.clone()), name)
    }

    pub fn builder(&self) -> EngineBuilder<Site> {
        Engine::builder(Arc::new(self.store.clone()), self.clone())
    }

    pub fn now(&self) -> Timestamp {
        self.clock.now()
    }

    /// Loses the commits of `work`, and starts a recovery.
    pub async fn lose(&self, work: impl Future<Output = ()>) {
        self.lose_unnoticed(work, async {}).await;
    }

    /// Like [`Site::lose`], but `unnoticed` runs between the restore and the recovery.
    pub async fn lose_unnoticed(&self, work: impl Future<Output = ()>, unnoticed: impl Future<Output = ()>) {
        let since = self.reset_after(work).await;
        unnoticed.await;
        self.perform(OperatorAction::StartRecovery { since }).await;
        tokio::time::sleep(minutes(1)).await;
    }

    /// Loses the commits of `work`, and returns the time of the backup.
    pub async fn reset_after(&self, work: impl Future<Output = ()>) -> Timestamp {
        let (backup, since) = (self.store.fork(self.clock.clone()), self.now());
        let rows = self.books().rows.clone();
        work.await;
        self.store.reset_to(&backup);
        self.books().rows = rows;
        since
    }

    pub async fn perform(&self, action: OperatorAction) {
        self.operator("anna").perform(&action, "checked").await.unwrap().unwrap();
    }

    pub async fn finish(&self) -> Answer {
        self.operator("anna").finish_recovery("all sent").await.unwrap()
    }

    pub async fn reviews(&self) -> Vec<ReviewView> {
        self.operator("anna").reviews(ReviewFilter::default(), Page::first(9)).await.unwrap()
    }

    pub async fn review_codes(&self) -> Vec<String> {
        self.reviews().await.into_iter().map(|review| review.last.code.unwrap_or_default()).collect()
    }

    /// Decides the only open review, which must have this code.
    pub async fn decide(&self, code: &str, decision: Decision) -> Answer {
        let reviews = self.reviews().await;
        assert_eq!(self.review_codes().await, [code]);
        self.operator("anna").decide(reviews[0].run, reviews[0].review, decision, "checked", None).await.unwrap()
    }
}

/// Runs a worker for ten minutes.
pub async fn work(builder: EngineBuilder<Site>) {
    let engine = builder.start().await.unwrap();
    tokio::time::sleep(minutes(10)).await;
    assert!(engine.stop(minutes(1)).await);
}

#[step(no_undo, not_idempotent, verifiable(check = find_wire, settle = "1s"))]
pub async fn wire(cx: &StepCx<Site>) -> Outcome {
    cx.env().books().wires.push(cx.key().to_owned());
    Ok(())
}

pub async fn find_wire(cx: &StepCx<Site>) -> Outcome<CheckResult<()>> {
    let exists = cx.env().books().wires.iter().any(|key| key == cx.key());
    Ok(if exists { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[step(read_only, idempotent)]
pub async fn is_cheap(cx: &StepCx<Site>) -> Outcome<bool> {
    Ok(cx.env().books().is_cheap)
}

/// Can be neither repeated nor looked up.
#[step(no_undo, not_idempotent, unknown = review)]
pub async fn mail(_cx: &StepCx<Site>) -> Outcome {
    Ok(())
}

const HOTEL: Breaker = Breaker::named("hotel").failure_threshold(1).probe_interval(minutes(1)).max_wait(hours(1));

#[step(compensable(undo = void), verifiable(check = find_booking, settle = "1s", detects_undo), idempotent, breaker = HOTEL, timeout = "15m")]
pub async fn book(_cx: &StepCx<Site>) -> Outcome {
    Ok(())
}

/// Like [`book`], with the default timeout. After a restore, its check waits only that long for a lost undo.
#[step(compensable(undo = void), verifiable(check = find_booking, settle = "1s", detects_undo), idempotent)]
pub async fn book_quickly(_cx: &StepCx<Site>) -> Outcome {
    Ok(())
}

async fn void(cx: &UndoCx<Site>) -> Outcome {
    cx.env().books().is_voided = true;
    Ok(())
}

async fn find_booking(cx: &StepCx<Site>) -> Outcome<CheckResult<()>> {
    let mut books = cx.env().books();
    books.checks_of_bookings += 1;
    let found = if books.is_voided { CheckResult::NotApplied } else { CheckResult::Applied(()) };
    if books.is_down { Err(PlainFailure::transient("down")) } else { Ok(found) }
}

#[saga(version = 1, owner = "finance")]
pub async fn payout(cx: &mut Saga) -> Outcome {
    signal::<Go>(cx).forever().await;
    wire(cx).await?;
    Ok(())
}
