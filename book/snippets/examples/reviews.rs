//! A failed undo opens a review, the owner is notified, and an operator retries it.

use book_snippets::{Act, ApiError, ReservationId, Shop, settings};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    Engine, Notice, Notifier, NotifyError, OutcomeOrReview, RunOutcome, Saga, StepCx, StepError, UndoCx,
    journal::{Action, Decision, Reason},
    saga, step,
    store::{MemoryStore, Page},
};

#[step(compensable(undo = release, retry(max_attempts = 2, initial_interval = "1ms")), idempotent(key))]
pub async fn reserve(cx: &StepCx<Shop>, item: &str) -> Result<ReservationId, ApiError> {
    cx.env().warehouse.reserve(cx.key(), item).await
}

pub async fn release(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().warehouse.release(cx.effect_key()).await
}

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum Refusal {
    #[error("the order was withdrawn")]
    Withdrawn,
    #[error(transparent)]
    Service(#[from] StepError<ApiError>),
}

#[saga(version = 1, owner = "warehouse")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx, "lamp").await?;
    Err(Refusal::Withdrawn)
}

// ANCHOR: notifier
#[derive(Clone)]
struct Pager(tokio::sync::mpsc::UnboundedSender<String>);

impl Notifier for Pager {
    async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
        let text = format!("{}, {}: {}", notice.owner, notice.saga, notice.reason.name());
        Ok(self.0.send(text)?) // the engine retries after an error
    }
}
// ANCHOR_END: notifier

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let shop = Shop::default();
    shop.mock.script("release", &[Act::Busy, Act::Busy]);
    let store = Arc::new(MemoryStore::new());
    let (sender, mut pages) = tokio::sync::mpsc::unbounded_channel();
    let engine = Engine::builder(store, shop.clone()).saga::<order>().settings(settings());
    // ANCHOR: notify
    let engine = engine.notify(Pager(sender)).start().await?;
    // ANCHOR_END: notify
    let run = engine.start(order()).await?;

    let OutcomeOrReview::Review(status) = run.outcome_or_review().await? else {
        return Err("expected a review".into());
    };
    assert_eq!(status.why.as_deref(), Some("warehouse must decide: undo_failed: the service is busy"));
    let review = engine.reviews(Page::first(10)).await?.pop().ok_or("no review is open")?;
    assert_eq!((review.reason, review.step.as_deref()), (Reason::UndoFailed, Some("reserve")));
    // The review has both causes: the last error of the undo, and the reason for the unwind.
    assert_eq!(review.last.message, "the service is busy");
    assert_eq!(review.first.ok_or("the unwind has no cause")?.message, "the order was withdrawn");
    assert_eq!(review.actions, [Action::Retry, Action::MarkUndone, Action::Escalate, Action::Abandon]);

    assert_eq!(pages.recv().await.as_deref(), Some("warehouse, order: undo_failed"));

    engine.decide(run.id(), review.review, Decision::Retry, "anna", "the service is up again").await?;
    assert_eq!(run.outcome().await?, RunOutcome::Refused(Refusal::Withdrawn));
    assert!(shop.mock.effects().is_empty());
    Ok(())
}

#[test]
fn a_failed_undo_opens_a_review() -> Result<(), Box<dyn Error>> {
    main()
}
