//! The prelude is enough to write and run a saga, and the `review` module is enough to decide its review.

use std::{error::Error, sync::Arc};
use typed_sagas::{StepOutput, prelude::*};

#[derive(Debug, PartialEq, thiserror::Error, serde::Serialize, serde::Deserialize, Failure)]
#[error("the seat is locked")]
#[failure(refused)]
struct Locked;

#[derive(serde::Serialize, serde::Deserialize, Signal)]
struct Paid;

#[step(compensable(undo = release), idempotent)]
async fn reserve(_cx: &StepCx) -> Result<u32, Locked> {
    Ok(17)
}

async fn release(_cx: &UndoCx, _seat: StepOutput<'_, u32>) -> Result<(), Locked> {
    Err(Locked)
}

#[saga(version = 1, owner = "support")]
async fn booking(cx: &mut Saga) -> Result<(), String> {
    reserve(cx).await.map_err(|error| error.to_string())?;
    sleep(cx, millis(1)).await;
    match signal::<Paid>(cx).within(millis(1)).await {
        Some(Paid) => Ok(()),
        None => Err("not paid".to_owned()),
    }
}

#[typed_sagas::main]
async fn program() -> Result<(), Box<dyn Error>> {
    use typed_sagas::review::{Decision, Page, Reason};

    let engine = Engine::builder(Arc::new(MemoryStore::new()), ()).saga::<booking>().start().await?;
    let run = engine.start(booking()).await?;
    let OutcomeOrReview::Review(status) = run.outcome_or_review().await? else { return Err("no review".into()) };
    assert_eq!(status.state, RunState::Review);

    let open = engine.reviews(Page::first(1)).await?.remove(0);
    assert_eq!(open.reason, Reason::UndoRefused);
    engine.decide(open.run, open.review, Decision::MarkUndone, "anna", "released by hand").await?;
    assert_eq!(run.outcome().await?, RunOutcome::Refused("not paid".to_owned()));
    Ok(())
}

#[test]
fn the_prelude_and_the_review_module_are_sufficient() -> Result<(), Box<dyn Error>> {
    program()
}
