//! The views and actions of the console and the command, for a saga and a step whose names contain dots.

use crate::fixtures::{Act, FakeRemote, RemoteError};
use crate::harness::{Failed, Go, Harness, assert_done, let_workers_run};
use saga_core::journal::Decision;
use saga_core::store::{Page, ReviewFilter, RunFilter};
use saga_core::{CallNumber, Saga, StepCx, UndoCx, saga, signal, step};

const STEP: &str = "acme-pay.cards.hold";
const SAGA: &str = "acme-pay.payment";

#[step(name = "acme-pay.cards.hold", compensable(undo = void), idempotent(key), unknown = review)]
pub async fn hold(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("hold", cx.key(), 1).await
}

async fn void(cx: &UndoCx<FakeRemote>) -> Result<(), RemoteError> {
    cx.env().act("void", cx.undo_key(), -1).await.map(drop)
}

#[saga(name = "acme-pay.payment", version = 1, owner = "shop")]
pub async fn payment(cx: &mut Saga) -> Result<(), Failed> {
    hold(cx).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn an_operator_finds_decides_and_rewinds_a_run_by_its_declared_names() {
    let harness = Harness::new();
    harness.remote.script("hold", &[Act::LoseReply]);
    let (engine, anna) = (harness.worker().saga::<payment>().start().await.unwrap(), harness.anna());
    let run = engine.start(payment()).await.unwrap().id();
    let review = harness.review(run).await;
    assert_eq!((review.saga.as_str(), review.step.as_deref()), (SAGA, Some(STEP)));
    for (saga, step, matches) in [(SAGA, STEP, 1), ("payment", "hold", 0), ("acme-pay", "acme-pay.cards", 0)] {
        let by_saga = RunFilter { saga: Some(saga.to_owned()), ..RunFilter::default() };
        for filter in [by_saga, RunFilter { step: Some(step.to_owned()), ..RunFilter::default() }] {
            assert_eq!(anna.runs(filter, Page::first(9)).await.unwrap().len(), matches, "{saga}");
        }
        let filter = ReviewFilter { saga: Some(saga.to_owned()), ..ReviewFilter::default() };
        assert_eq!(anna.reviews(filter, Page::first(9)).await.unwrap().len(), matches, "{saga}");
        assert_eq!(anna.start_form(saga, None).await.unwrap().is_ok(), matches == 1, "{saga}");
    }
    assert!(anna.expected_output(run, review.review).await.unwrap().is_some());

    let (view, key) = (anna.run_view(run, true).await.unwrap(), harness.remote.keys("hold").remove(0));
    let (step, diagram) = (&view.details.page.steps[0], view.diagram.unwrap());
    assert_eq!((step.view.step.as_str(), &step.key), (STEP, &key));
    assert!(step.promise.is_some());
    assert!(diagram.is_traced && diagram.nodes.iter().any(|node| node.text == STEP), "{diagram:?}");
    assert_eq!(anna.search(&key).await.unwrap().runs.len(), 1);

    assert_done(anna.decide(run, review.review, Decision::Retry, "", None).await.unwrap());
    let_workers_run().await;
    assert_eq!(anna.rewind_targets(run).await.unwrap(), [(CallNumber(0), STEP.to_owned())]);
    assert_done(anna.rewind(&anna.preview_rewind(run, CallNumber(0)).await.unwrap(), "wrong card").await.unwrap());
    let_workers_run().await;
    assert_eq!(anna.undone_effect(&harness.remote.keys("void")[0]).await.unwrap().unwrap().key, key);
}
