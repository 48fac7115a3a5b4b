//! The steps and helpers that the tests of declarations share.

use crate::fixtures::{FakeRemote, RemoteError};
use crate::harness::{Failed, Harness, assert_done, let_workers_run};
use saga_core::journal::{Action, Decision};
use saga_core::operator::ReviewView;
use saga_core::{Done, Payload, RunId, Saga, StepCx, StepOutput, UndoCx, saga, step};

#[step(compensable(undo = void), idempotent(key), provisional)]
pub async fn hold(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("hold", cx.key(), 1).await
}

pub async fn void(cx: &UndoCx<FakeRemote>, _made: StepOutput<'_, u64>) -> Result<(), RemoteError> {
    cx.env().act("void", cx.undo_key(), -1).await.map(drop)
}

#[step(irreversible, idempotent(key))]
pub async fn capture(cx: &StepCx<FakeRemote>, _held: Done<hold>) -> Result<u64, RemoteError> {
    cx.env().act("capture", cx.key(), 1).await
}

#[step(compensable(undo = refund), idempotent(key), once(payment = invoice), unknown = review, timeout = "1d")]
pub async fn charge(cx: &StepCx<FakeRemote>, invoice: u32) -> Result<u64, RemoteError> {
    let _ = invoice;
    cx.env().act("charge", cx.key(), 1).await
}

pub async fn refund(cx: &UndoCx<FakeRemote>, _invoice: u32, _made: StepOutput<'_, u64>) -> Result<(), RemoteError> {
    cx.env().act("refund", cx.undo_key(), -1).await.map(drop)
}

#[step(irreversible, idempotent(key), once(payment = invoice, ttl = "10m"), approval = "two")]
pub async fn wire(cx: &StepCx<FakeRemote>, invoice: &str) -> Result<u64, RemoteError> {
    let _ = invoice;
    cx.env().act("wire", cx.key(), 1).await
}

#[saga(version = 1, owner = "billing")]
pub async fn pay(cx: &mut Saga, invoice: u32) -> Result<u64, Failed> {
    Ok(*charge(cx, invoice).await?)
}

#[saga(version = 1, owner = "billing")]
pub async fn pay_by_wire(cx: &mut Saga, invoice: String) -> Result<u64, Failed> {
    Ok(*wire(cx, &invoice).await?)
}

pub fn mark_applied(output: &str) -> Decision {
    Decision::MarkApplied { output: Payload::from_bytes(output.as_bytes()) }
}

pub fn offers(review: &ReviewView) -> Vec<Action> {
    review.offers.iter().map(|offer| offer.action).collect()
}

impl Harness {
    /// Waits for a review of the run, and asserts that it has this failure code.
    pub(crate) async fn violation(&self, run: RunId, code: &str) -> ReviewView {
        let review = self.review(run).await;
        assert_eq!(review.last.code.as_deref(), Some(code), "{}", review.last.message);
        review
    }

    pub(crate) async fn settle(&self, review: &ReviewView, decision: Decision) {
        assert_done(self.anna().decide(review.run, review.review, decision, "checked", None).await.unwrap());
        let_workers_run().await;
    }
}
