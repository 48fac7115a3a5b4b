//! A support agent answers a run through a form. An operator starts a run and sends it a signal.

use book_snippets::{ApiError, PaymentId, Shop, operator, settings, wait_for_state};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    Engine, RunOutcome, Saga, Signal, StepCx, StepError,
    decide::State,
    journal::Reason,
    operator::{Answer, NewStart, Role},
    saga, signal, step,
    store::{MemoryStore, Page, ReviewFilter},
    time::days,
};

#[step(irreversible, idempotent(key))]
pub async fn refund(cx: &StepCx<Shop>, payment: &PaymentId) -> Result<(), ApiError> {
    cx.env().payments.refund(cx.key(), payment).await
}

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum Refusal {
    #[error("rejected: {0}")]
    Rejected(String),
    #[error("nobody decided in time")]
    Expired,
    #[error(transparent)]
    Step(#[from] StepError<ApiError>),
}

// ANCHOR: signal
/// May this order be refunded?
#[derive(Serialize, Deserialize, Signal)]
#[signal(ask = "support", remind = "1d")]
pub enum Verdict {
    /// Refund the full price.
    Approve,
    /// Keep the money.
    Reject {
        /// The explanation for the customer.
        reason: String,
    },
}
// ANCHOR_END: signal

#[saga(version = 1, owner = "shop")]
pub async fn complaint(cx: &mut Saga, payment: PaymentId) -> Result<(), Refusal> {
    match signal::<Verdict>(cx).within(days(3)).await {
        Some(Verdict::Approve) => {
            refund(cx, &payment).await?;
            Ok(())
        }
        Some(Verdict::Reject { reason }) => Err(Refusal::Rejected(reason)),
        None => Err(Refusal::Expired),
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, shop) = (Arc::new(MemoryStore::new()), Shop::default());
    let engine = Engine::builder(store.clone(), shop.clone()).saga::<complaint>().settings(settings()).start().await?;
    let anna = operator(&store, "anna", Role::Operator);
    let run = engine.start(complaint(PaymentId(7))).await?;
    wait_for_state(&run, State::Waiting).await?;

    let review = anna.reviews(ReviewFilter::default(), Page::first(10)).await?.pop().ok_or("no review is open")?;
    assert_eq!((review.reason, review.owner.as_str()), (Reason::AnswerWanted, "support"));

    let form = anna.answer_form(review.run, review.review).await?.ok_or("the review has no form")?;
    assert_eq!(form.about, "May this order be refunded?");
    let field = |path: &str| Some(if path == "Reject.reason" { "worn" } else { "reject" }.to_owned());
    let value = form.fill(field).map_err(|errors| format!("{errors:?}"))?;
    assert_eq!(value, r#"{"Reject":{"reason":"worn"}}"#);

    assert!(anna.answer(review.run, review.review, &value, "saw the photos").await?.is_accepted());
    assert_eq!(run.outcome().await?, RunOutcome::Refused(Refusal::Rejected("worn".to_owned())));

    let start = NewStart::new("complaint", r#"{"payment": 8}"#);
    let id = anna.start(&start, "submitted by email").await?.map_err(|refused| refused.to_string())?;
    assert!(matches!(anna.send(id, "Verdict", r#""Maybe""#, "unsure").await?, Answer::Refused { .. }));
    assert!(anna.send(id, "Verdict", r#""Approve""#, "agreed by telephone").await?.is_accepted());
    assert_eq!(engine.run::<complaint>(id).await?.outcome().await?, RunOutcome::Completed(()));
    assert_eq!(shop.mock.bodies(), ["payment 8"]);
    assert!(anna.reviews(ReviewFilter::default(), Page::first(10)).await?.is_empty());
    Ok(())
}

#[test]
fn an_operator_answers_starts_and_signals_runs() -> Result<(), Box<dyn Error>> {
    main()
}
