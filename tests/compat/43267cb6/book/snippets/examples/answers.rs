//! An editor answers a run through a form. An operator starts a run and sends it a signal.

use book_snippets::{Gateway, GatewayError, operator, settings, wait_for_state};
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
pub async fn publish(cx: &StepCx<Gateway>, _title: &str) -> Result<u64, GatewayError> {
    cx.env().apply("publish", cx.key()).await
}

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum Refusal {
    #[error("rejected: {0}")]
    Rejected(String),
    #[error("nobody decided in time")]
    Expired,
    #[error(transparent)]
    Gateway(#[from] StepError<GatewayError>),
}

// ANCHOR: saga
/// May this text be published?
#[derive(Serialize, Deserialize, Signal)]
#[signal(ask = "editors", remind = "1d")]
pub enum Verdict {
    /// Publish it as it is.
    Approve,
    /// Return it to the author.
    Reject {
        /// The explanation for the author.
        reason: String,
    },
}

#[saga(version = 1, owner = "platform")]
pub async fn article(cx: &mut Saga, title: String) -> Result<u64, Refusal> {
    match signal::<Verdict>(cx).within(days(3)).await {
        Some(Verdict::Approve) => Ok(publish(cx, &title).await?.into_inner()),
        Some(Verdict::Reject { reason }) => Err(Refusal::Rejected(reason)),
        None => Err(Refusal::Expired),
    }
}
// ANCHOR_END: saga

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, gateway) = (Arc::new(MemoryStore::new()), Gateway::default());
    let engine = Engine::builder(store.clone(), gateway.clone()).saga::<article>().settings(settings()).start().await?;
    let anna = operator(&store, "anna", Role::Operator);
    let run = engine.start(article("On dunes".to_owned())).await?;
    wait_for_state(&run, State::Waiting).await?;

    // ANCHOR: answer
    let review = anna.reviews(ReviewFilter::default(), Page::first(10)).await?.pop().ok_or("no review is open")?;
    assert_eq!((review.reason, review.owner.as_str()), (Reason::AnswerWanted, "editors"));

    let form = anna.answer_form(review.run, review.review).await?.ok_or("the review has no form")?;
    assert_eq!(form.about, "May this text be published?");
    let field = |path: &str| Some(if path == "Reject.reason" { "too long" } else { "reject" }.to_owned());
    let value = form.fill(field).map_err(|errors| format!("{errors:?}"))?;
    assert_eq!(value, r#"{"Reject":{"reason":"too long"}}"#);

    assert!(anna.answer(review.run, review.review, &value, "read it twice").await?.is_accepted());
    assert_eq!(run.outcome().await?, RunOutcome::Refused(Refusal::Rejected("too long".to_owned())));
    // ANCHOR_END: answer

    // ANCHOR: send
    let start = NewStart::new("article", r#"{"title": "On tides"}"#);
    let id = anna.start(&start, "submitted by email").await?.map_err(|refused| refused.to_string())?;
    assert!(matches!(anna.send(id, "Verdict", r#""Maybe""#, "unsure").await?, Answer::Refused { .. }));
    assert!(anna.send(id, "Verdict", r#""Approve""#, "agreed by telephone").await?.is_accepted());
    // ANCHOR_END: send
    assert_eq!(engine.run::<article>(id).await?.outcome().await?, RunOutcome::Completed(1));
    assert!(anna.reviews(ReviewFilter::default(), Page::first(10)).await?.is_empty());
    Ok(())
}

#[test]
fn an_operator_answers_starts_and_signals_runs() -> Result<(), Box<dyn Error>> {
    main()
}
