//! A test harness for scenarios with workers, operators and a remote service in virtual time, and the steps that they
//! share.

use crate::fixtures::{FakeRemote, RemoteError, settings, virtual_store};
use saga_core::operator::{Answer, Operator, OperatorClient, Principal, ReviewView, Role};
use saga_core::store::audit::{ActorKind, AuditFilter};
use saga_core::store::{MemoryStore, OperatorStore, Page, ReviewFilter, Store, Write};
use saga_core::{Engine, EngineBuilder, RunId, Signal, StepCx, StepError, StepOutput, UndoCx, step};
use saga_faults::intercept::{CommitFuture, Interceptor};
use saga_faults::{person, wait_for};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// The error of a saga whose steps all call the fake remote service.
pub type Failed = StepError<RemoteError>;

/// Converts the error of a step or a child into a refusal, so that a saga can return either.
pub fn to_refusal(error: impl std::fmt::Display) -> saga_core::PlainFailure {
    saga_core::PlainFailure::refused(error.to_string())
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;

#[step(
    compensable(undo = refund),
    idempotent(key),
    unknown = review,
    amount(value = cents, currency = "EUR"),
    approval(above = 10_000),
    link = "https://bank.example/payments?key={key}",
    owner = "payments",
    timeout = "1h"
)]
pub async fn charge(cx: &StepCx<FakeRemote>, cents: u64) -> Result<u64, RemoteError> {
    let _ = cents;
    cx.env().act("charge", cx.key(), 1).await
}

pub async fn refund(cx: &UndoCx<FakeRemote>, _cents: u64, _made: StepOutput<'_, u64>) -> Result<(), RemoteError> {
    cx.env().act("refund", cx.undo_key(), -1).await.map(drop)
}

#[step(irreversible, idempotent(key), timeout = "1h")]
pub async fn ship(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("ship", cx.key(), 1).await
}

/// A store in virtual time and a fake remote service, from which a test builds workers and operators.
pub(crate) struct Harness {
    pub(crate) store: Arc<MemoryStore>,
    pub(crate) remote: FakeRemote,
}

impl Harness {
    pub(crate) fn new() -> Harness {
        Harness { store: virtual_store(), remote: FakeRemote::default() }
    }

    /// Returns an engine builder without any saga.
    pub(crate) fn worker(&self) -> EngineBuilder<FakeRemote> {
        Engine::builder(self.store.clone(), self.remote.clone()).settings(settings())
    }

    pub(crate) fn person(&self, name: &str, role: Role) -> Operator {
        OperatorClient::new(self.store.clone()).operator(person(name, role))
    }

    /// Returns the default person, who has the role `Operator`.
    pub(crate) fn anna(&self) -> Operator {
        self.person("anna", Role::Operator)
    }

    /// Returns a program that authenticates with an API key, as the sender of provider reports does.
    pub(crate) fn program(&self, role: Role) -> Operator {
        let mut principal: Principal = person("bank", role);
        principal.actor.kind = ActorKind::Key;
        OperatorClient::new(self.store.clone()).operator(principal)
    }

    /// Returns the open reviews of a run.
    pub(crate) async fn reviews(&self, run: RunId) -> Vec<ReviewView> {
        let filter = ReviewFilter { run: Some(run), ..ReviewFilter::default() };
        self.anna().reviews(filter, Page::first(99)).await.unwrap()
    }

    /// Waits until the run has an open review, and returns the first.
    pub(crate) async fn review(&self, run: RunId) -> ReviewView {
        wait_for!(self.reviews(run).await.into_iter().next())
    }

    /// Returns the audit log as lines with the actor, the action, and whether it was refused.
    pub(crate) async fn audit_log(&self) -> Vec<String> {
        let entries = self.store.audit(AuditFilter::default(), 0, 100).await.unwrap();
        let lines = entries.into_iter().map(|entry| entry.recorded).map(|recorded| {
            let refused = if recorded.refused.is_some() { " refused" } else { "" };
            format!("{} {}{refused}", recorded.deed.actor.id, recorded.deed.action)
        });
        lines.collect()
    }
}

/// Stores new runs with this version of the rules, as an earlier release of the library does.
pub struct EarlierRules(pub u32);

impl Interceptor for EarlierRules {
    fn commit<'a>(&'a self, store: &'a dyn Store, mut writes: Vec<Write>) -> CommitFuture<'a> {
        if let [Write::Create(new)] = &mut writes[..] {
            let mut entry: serde_json::Value = serde_json::from_slice(&new.entries[0].body).unwrap();
            entry["started"]["rules"] = self.0.into();
            new.entries[0].body = serde_json::to_vec(&entry).unwrap();
        }
        store.commit(writes)
    }
}

/// Sleeps until the workers have done all work that needs no long wait. In virtual time they poll every ten seconds.
pub async fn let_workers_run() {
    tokio::time::sleep(Duration::from_secs(12)).await;
}

/// Waits for the outcome of a run, and fails the test after ten minutes of virtual time.
macro_rules! outcome {
    ($run:expr) => {
        tokio::time::timeout(std::time::Duration::from_secs(600), $run.outcome()).await.expect("run is stuck").unwrap()
    };
}
pub(crate) use outcome;

#[track_caller]
pub fn assert_done(answer: Answer) {
    assert!(matches!(answer, Answer::Done { .. }), "{answer}");
}

/// Asserts that an action was refused with a reason that contains `fragment`.
#[track_caller]
pub fn assert_refused(answer: Answer, fragment: &str) {
    assert!(matches!(&answer, Answer::Refused { why } if why.contains(fragment)), "{answer}");
}
