//! People and money: answers, reports of the other side, amounts, limits, ways back, and old runs under new code.

mod abandoning;
mod alone;
mod alone_families;
mod alone_order;
mod amounts;
mod answers;
mod blocked_branches;
mod continued;
mod deploys;
mod family_pauses;
mod going_back;
mod late_answers;
mod late_swaps;
mod limits;
mod reported_attempts;
mod reports;
mod review_metrics;
mod safe_rewinds;
mod stale_callers;
mod storm;

use crate::fixtures::{FakeRemote, RemoteError, settings, virtual_store};
use saga_core::operator::{Answer, Operator, OperatorClient, Principal, ReviewView, Role};
use saga_core::store::audit::{ActorKind, AuditFilter};
use saga_core::store::{MemoryStore, OperatorStore, Page, ReviewFilter};
use saga_core::{Engine, EngineBuilder, Made, RunId, Signal, StepCx, StepError, UndoCx, step};
use saga_faults::{person, wait_for};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

type Failed = StepError<RemoteError>;

/// One error type for the failures of steps and children.
fn plain(error: impl std::fmt::Display) -> saga_core::PlainFailure {
    saga_core::PlainFailure::refused(error.to_string())
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;

#[step(
    compensable(undo = refund),
    idempotent(key),
    unknown = review,
    worth(amount = cents, currency = "EUR"),
    approval(above = 10_000),
    link = "https://bank.example/payments?key={key}",
    owner = "payments",
    timeout = "1h"
)]
pub async fn charge(cx: &StepCx<FakeRemote>, cents: u64) -> Result<u64, RemoteError> {
    let _ = cents;
    cx.env().act("charge", cx.key(), 1).await
}

pub async fn refund(cx: &UndoCx<FakeRemote>, _cents: u64, _made: Made<'_, u64>) -> Result<(), RemoteError> {
    cx.env().act("refund", cx.undo_key(), -1).await.map(drop)
}

#[step(irreversible, idempotent(key), timeout = "1h")]
pub async fn ship(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("ship", cx.key(), 1).await
}

/// A store in virtual time, the other side, and the people.
struct Office {
    store: Arc<MemoryStore>,
    remote: FakeRemote,
}

impl Office {
    fn new() -> Office {
        Office { store: virtual_store(), remote: FakeRemote::default() }
    }

    fn worker(&self) -> EngineBuilder<FakeRemote> {
        Engine::builder(self.store.clone(), self.remote.clone()).settings(settings())
    }

    fn person(&self, name: &str, role: Role) -> Operator {
        OperatorClient::new(self.store.clone()).operator(person(name, role))
    }

    fn anna(&self) -> Operator {
        self.person("anna", Role::Operator)
    }

    fn program(&self, role: Role) -> Operator {
        let mut who: Principal = person("bank", role);
        who.actor.kind = ActorKind::Key;
        OperatorClient::new(self.store.clone()).operator(who)
    }

    async fn reviews(&self, run: RunId) -> Vec<ReviewView> {
        let filter = ReviewFilter { run: Some(run), ..ReviewFilter::default() };
        self.anna().questions(filter, Page::first(99)).await.unwrap()
    }

    async fn review(&self, run: RunId) -> ReviewView {
        wait_for!(self.reviews(run).await.into_iter().next())
    }

    /// Who did what, and whether it was refused.
    async fn record(&self) -> Vec<String> {
        let entries = self.store.audit(AuditFilter::default(), 0, 100).await.unwrap();
        let lines = entries.into_iter().map(|entry| entry.recorded).map(|recorded| {
            let refused = if recorded.refused.is_some() { " refused" } else { "" };
            format!("{} {}{refused}", recorded.deed.actor.id, recorded.deed.action)
        });
        lines.collect()
    }
}

/// Lets the workers do all that they can do without a long wait. In virtual time they look for work every ten seconds.
async fn a_while() {
    tokio::time::sleep(Duration::from_secs(12)).await;
}

/// The outcome of a run. A run that stands still fails the test.
macro_rules! outcome {
    ($run:expr) => {
        tokio::time::timeout(std::time::Duration::from_secs(600), $run.outcome()).await.expect("it ends").unwrap()
    };
}
use outcome;

#[track_caller]
fn done(answer: Answer) {
    assert!(matches!(answer, Answer::Done { .. }), "{answer}");
}

#[track_caller]
fn refused(answer: Answer, words: &str) {
    assert!(matches!(&answer, Answer::Refused { why } if why.contains(words)), "{answer}");
}
