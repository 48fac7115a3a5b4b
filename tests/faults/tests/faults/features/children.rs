//! Child sagas: how a parent and its children end together, on every store, with one worker and with three.

use crate::harness::{
    inspect, on_all_stores, row, until, until_ended, until_review, until_sent, until_state, with_one_worker,
    with_three_workers,
};
use crate::steps::*;
use saga_core::journal::{Action, Decision, RunPhase};
use saga_core::store::RunRow;
use saga_core::time::seconds;
use saga_core::{
    BuildError, CancelResult, Client, EngineBuilder, OutcomeOrReview, RunId, RunOutcome, Saga, Signal, StepCx,
    StepError, UndoCx, all, child, saga, signal, step,
};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Go;

/// The error of a parent saga.
#[derive(Debug, Clone, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum TripError {
    #[error(transparent)]
    Step(#[from] Failed),
    #[error("the payment: {0}")]
    Child(#[from] StepError<Failed>),
    #[error("the trip: {0}")]
    Trip(Box<StepError<TripError>>),
}

#[saga(version = 1, owner = "cashiers")]
pub async fn payment(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    Ok(pay(cx, &item).await?.into_inner() + 1)
}

/// Waits for a signal. All of its effects can be undone.
#[saga(version = 1, owner = "cashiers")]
pub async fn waiting_payment(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    let _ = signal::<Go>(cx).within(seconds(600)).await;
    Ok(pay(cx, &item).await?.into_inner())
}

/// Has a step whose unknown outcome only a review can resolve.
#[saga(version = 1, owner = "cashiers")]
pub async fn email(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    Ok(send(cx, &item).await?.into_inner())
}

#[step(compensable(undo = forget_card), idempotent(key), redact(card, output))]
pub async fn keep_card(cx: &StepCx<FakeRemote>, card: &str) -> Result<u64, RemoteError> {
    let _ = card;
    cx.env().act("keep_card", cx.key(), 1).await
}
pub async fn forget_card(cx: &UndoCx<FakeRemote>, _card: &str, _output: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("unkeep_card", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "cashiers")]
pub async fn redacted_payment(cx: &mut Saga, card: String) -> Result<u64, Failed> {
    Ok(keep_card(cx, &card).await?.into_inner())
}

#[saga(version = 1, owner = "support")]
pub async fn redacted_trip(cx: &mut Saga, card: String) -> Result<u64, TripError> {
    let paid = child(cx, payment("in the open".to_owned())).await?;
    child(cx, redacted_payment(card)).await?;
    Ok(paid)
}

#[saga(version = 1, owner = "support")]
pub async fn trip(cx: &mut Saga, item: String) -> Result<u64, TripError> {
    let paid = child(cx, payment(item.clone())).await?;
    ship(cx, &item).await?;
    close(cx, &item).await?;
    Ok(paid)
}

#[saga(version = 1, owner = "support")]
pub async fn waiting_trip(cx: &mut Saga, item: String) -> Result<u64, TripError> {
    ship(cx, &item).await?;
    let paid = child(cx, waiting_payment(item)).await?;
    Ok(paid)
}

#[saga(version = 1, owner = "support")]
pub async fn mailing(cx: &mut Saga, item: String) -> Result<u64, TripError> {
    ship(cx, &item).await?;
    Ok(child(cx, email(item)).await?)
}

/// The child has a pivot, so this saga has one too.
#[saga(version = 1, owner = "support")]
pub async fn announcement(cx: &mut Saga, item: String) -> Result<u64, TripError> {
    ship(cx, &item).await?;
    Ok(child(cx, published(item)).await?)
}

#[saga(version = 1, owner = "support")]
pub async fn tour(cx: &mut Saga, item: String) -> Result<u64, TripError> {
    let paid = child(cx, trip(item.clone())).await.map_err(|error| TripError::Trip(Box::new(error)))?;
    charge(cx, &item).await?;
    Ok(paid)
}

#[saga(version = 1, owner = "support")]
pub async fn fleet(cx: &mut Saga, trips: Vec<String>) -> Result<Vec<u64>, TripError> {
    let paid = all!(cx, item in trips => { Ok(child(cx, payment(item)).await?) }).await?;
    close(cx, "all").await?;
    Ok(paid)
}

fn families(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    let children = builder.saga::<payment>().saga::<waiting_payment>().saga::<email>().saga::<published>();
    let parents = children.saga::<trip>().saga::<waiting_trip>().saga::<mailing>().saga::<announcement>();
    parents.saga::<tour>().saga::<fleet>().saga::<redacted_trip>().saga::<redacted_payment>()
}

/// Waits until the parent's call number `call` has started a child, and returns the child's row.
async fn child_of(client: &Client, parent: RunId, call: u32) -> RunRow {
    let run = until("a child", async || {
        let run = inspect(client, parent).await;
        run.step(saga_core::CallNumber(call)).and_then(|step| step.child)
    })
    .await;
    row(client, run.run).await
}

fn undos(remote: &FakeRemote) -> Vec<&'static str> {
    remote.requests().into_iter().map(|sent| sent.step).filter(|step| step.starts_with("un")).collect()
}

#[test]
fn child_is_a_separate_run_that_ends_with_its_parent() {
    on_all_stores(|store, remote| async move {
        remote.always("ship", Act::Hold);
        let _workers = store.workers(&remote, families).await;
        let client = store.client();
        let run = client.start(trip(item())).await.unwrap();
        until_sent(&remote, "ship", 1).await;
        let held = child_of(&client, run.id(), 0).await;
        assert_eq!((held.state.name(), held.owner.as_str()), ("waiting", "cashiers"));
        assert_eq!(held.why.unwrap(), format!("is completed, and ends with its parent (run {})", run.id()));
        remote.release("ship");
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(8));
        let payment = client.run::<payment>(held.run).await.unwrap();
        assert_eq!(payment.outcome().await.unwrap(), RunOutcome::Completed(8));
        assert_eq!(payment.key(), format!("{}:0:payment", run.id()));
        assert_eq!((remote.count("book"), remote.count("pay"), undos(&remote).len()), (1, 1, 0));
    });
}

#[test]
fn parent_unwind_undoes_a_completed_child() {
    on_all_stores(|store, remote| async move {
        remote.always("close", Act::Refuse);
        let _workers = store.workers(&remote, families).await;
        let client = store.client();
        let run = client.start(trip(item())).await.unwrap();
        let refused = StepError::Failed(RemoteError::Refused);
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Refused(TripError::Step(refused)));
        assert_eq!(undos(&remote), ["unship", "unpay", "unbook"]);
        let child = child_of(&client, run.id(), 0).await;
        assert_eq!(child.state.name(), "cancelled", "the child ends before its parent");
        assert_eq!(child.error.unwrap(), format!("cancelled by its parent (run {}): refused", run.id()));
    });
}

#[test]
fn refused_child_is_undone_and_returns_an_error() {
    on_all_stores(|store, remote| async move {
        remote.always("pay", Act::Refuse);
        let _workers = store.workers(&remote, families).await;
        let client = store.client();
        let run = client.start(trip(item())).await.unwrap();
        let refused = StepError::Failed(StepError::Failed(RemoteError::Refused));
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Refused(TripError::Child(refused)));
        assert_eq!(undos(&remote), ["unbook"]);
        assert_eq!(child_of(&client, run.id(), 0).await.state.name(), "refused");
    });
}

#[test]
fn cancelling_the_parent_undoes_a_running_child() {
    on_all_stores(|store, remote| async move {
        let _workers = store.workers(&remote, families).await;
        let client = store.client();
        let run = client.start(waiting_trip(item())).await.unwrap();
        until_sent(&remote, "book", 1).await;
        let child = child_of(&client, run.id(), 1).await.run;
        until_state(&client, child, "waiting").await;
        let waiting = until_state(&client, run.id(), "waiting").await;
        assert_eq!(waiting.why.unwrap(), format!("waits for its child (run {child}) to end"));
        assert_eq!(run.cancel("anna", "no more").await.unwrap(), CancelResult::Accepted);
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Cancelled("cancelled by anna: no more".to_owned()));
        assert_eq!(row(&client, child).await.state.name(), "cancelled");
        assert_eq!((undos(&remote), remote.count("pay")), (vec!["unbook", "unship"], 0));
    });
}

#[test]
fn child_can_be_cancelled_only_until_it_completes() {
    on_all_stores(|store, remote| async move {
        let _workers = store.workers(&remote, families).await;
        let client = store.client();
        let run = client.start(waiting_trip(item())).await.unwrap();
        let child = client.run::<waiting_payment>(child_of(&client, run.id(), 1).await.run).await.unwrap();
        until_state(&client, child.id(), "waiting").await;
        assert_eq!(child.cancel("ben", "sold out").await.unwrap(), CancelResult::Accepted);
        let message = "cancelled by ben: sold out".to_owned();
        match run.outcome().await.unwrap() {
            RunOutcome::Refused(TripError::Child(StepError::Unanswered(failure))) => {
                assert_eq!(failure.message, message)
            }
            other => panic!("{other:?}"),
        }
        assert_eq!(child.outcome().await.unwrap(), RunOutcome::Cancelled(message));

        remote.always("ship", Act::Hold);
        let run = client.start(trip(item())).await.unwrap();
        until_sent(&remote, "ship", 2).await;
        let child = client.run::<payment>(child_of(&client, run.id(), 0).await.run).await.unwrap();
        assert_eq!(child.cancel("ben", "sold out").await.unwrap(), CancelResult::PastPivot);
        remote.release("ship");
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(8));
    });
}

#[test]
fn abandoned_child_opens_a_review_of_its_parent() {
    on_all_stores(|store, remote| async move {
        remote.always("send", Act::LoseRequest);
        let _workers = store.workers(&remote, families).await;
        let client = store.client();
        let run = client.start(mailing(item())).await.unwrap();
        let child = child_of(&client, run.id(), 1).await.run;
        let review = until_review(&client, child).await;
        client.decide(child, review.review, Decision::Abandon, "cleo", "nobody knows").await.unwrap();
        let review = until_review(&client, run.id()).await;
        assert_eq!(review.last.message, format!("the child (run {child}) was abandoned by cleo"));
        let offered = [Action::MarkApplied, Action::MarkNotApplied, Action::Escalate, Action::Abandon];
        assert_eq!((review.actions, review.owner.as_str()), (offered.to_vec(), "support"));
        let decision = Decision::MarkNotApplied;
        client.decide(run.id(), review.review, decision, "cleo", "the post office says so").await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(TripError::Child(_))));
        assert_eq!(undos(&remote), ["unship"]);
    });
}

#[test]
fn outcome_or_review_returns_reviews_of_parent_and_child() {
    on_all_stores(|store, remote| async move {
        remote.always("send", Act::LoseRequest);
        let _workers = store.workers(&remote, families).await;
        let client = store.client();
        let run = client.start(mailing(item())).await.unwrap();
        let OutcomeOrReview::Review(status) = run.outcome_or_review().await.unwrap() else {
            panic!("expected a review")
        };
        let child = child_of(&client, run.id(), 1).await.run;
        assert_eq!((status.run, status.state.name()), (child, "review"));
        let review = until_review(&client, child).await;
        client.decide(child, review.review, Decision::Abandon, "cleo", "nobody knows").await.unwrap();
        let OutcomeOrReview::Review(status) = run.outcome_or_review().await.unwrap() else {
            panic!("expected a review")
        };
        assert_eq!(status.run, run.id());
        let review = until_review(&client, run.id()).await;
        let decision = Decision::MarkNotApplied;
        client.decide(run.id(), review.review, decision, "cleo", "the post office says so").await.unwrap();
        let ended = run.outcome_or_review().await.unwrap();
        assert!(matches!(ended, OutcomeOrReview::Outcome(RunOutcome::Refused(TripError::Child(_)))), "{ended:?}");
    });
}

#[test]
fn abandoning_the_parent_lets_its_child_complete() {
    on_all_stores(|store, remote| async move {
        remote.always("close", Act::Refuse);
        remote.always("unship", Act::Refuse);
        let _workers = store.workers(&remote, families).await;
        let client = store.client();
        let run = client.start(trip(item())).await.unwrap();
        let review = until_review(&client, run.id()).await;
        let child = child_of(&client, run.id(), 0).await;
        assert_eq!(child.state.name(), "waiting");
        client.decide(run.id(), review.review, Decision::Abandon, "cleo", "it stays").await.unwrap();
        let RunOutcome::Abandoned { left, .. } = run.outcome().await.unwrap() else {
            panic!("expected an abandoned run")
        };
        assert_eq!(left.iter().map(|call| call.0).collect::<Vec<_>>(), [0, 1]);
        assert_eq!(until_ended(&client, child.run).await, "completed");
    });
}

#[test]
fn child_with_a_pivot_is_the_pivot_of_its_parent() {
    on_all_stores(|store, remote| async move {
        remote.always("publish", Act::Hold);
        let _workers = store.workers(&remote, families).await;
        let client = store.client();
        let run = client.start(announcement(item())).await.unwrap();
        until_sent(&remote, "publish", 1).await;
        assert_eq!(run.cancel("anna", "no").await.unwrap(), CancelResult::PastPivot);
        remote.release("publish");
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        // A child that is refused before its pivot leaves no effect, and its parent unwinds as usual.
        remote.always("book", Act::Refuse);
        let run = client.start(announcement(item())).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(TripError::Child(_))));
        assert_eq!(undos(&remote), ["unship"]);
    });
}

#[test]
fn grandchildren_are_undone_with_the_child() {
    on_all_stores(|store, remote| async move {
        remote.always("charge", Act::Refuse);
        let _workers = store.workers(&remote, families).await;
        let client = store.client();
        let run = client.start(tour(item())).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        assert_eq!(undos(&remote), ["unclose", "unship", "unpay", "unbook"]);
        // If nothing fails, all descendants complete.
        remote.always("charge", Act::Apply);
        let run = client.start(tour(item())).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(8));
        let trip = child_of(&client, run.id(), 0).await.run;
        let payment = child_of(&client, trip, 0).await.run;
        assert_eq!((until_ended(&client, trip).await, until_ended(&client, payment).await), ("completed", "completed"));
    });
}

#[test]
fn refused_parallel_child_undoes_its_siblings() {
    on_all_stores(|store, remote| async move {
        let _workers = store.workers(&remote, families).await;
        let client = store.client();
        let trips: Vec<String> = (0..5).map(|number| format!("trip {number}")).collect();
        let run = client.start(fleet(trips.clone())).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(vec![8; 5]));
        remote.script("pay", &[Act::Refuse]);
        let run = client.start(fleet(trips)).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(TripError::Child(_))));
        let parent = inspect(&client, run.id()).await;
        assert!(matches!(parent.phase, RunPhase::Ended(_)));
        let mut states: Vec<&str> = Vec::new();
        for (_, step) in parent.steps() {
            states.push(row(&client, step.child.unwrap().run).await.state.name());
        }
        states.sort_unstable();
        assert_eq!(states, ["cancelled", "cancelled", "cancelled", "cancelled", "refused"]);
        assert_eq!((remote.count("unpay"), remote.count("unbook"), remote.count("close")), (4, 5, 1));
    });
}

#[test]
fn family_survives_killed_workers() {
    with_three_workers(|store, remote| async move {
        let store = store.short_leases();
        remote.always("close", Act::Refuse);
        remote.script("book", &[Act::Hang]);
        remote.script("unpay", &[Act::Hang]);
        let mut workers = store.workers(&remote, families).await;
        let client = store.client();
        let run = client.start(trip(item())).await.unwrap();
        for step in ["book", "unpay"] {
            until_sent(&remote, step, 1).await;
            let child = child_of(&client, run.id(), 0).await;
            let index =
                workers.iter().position(|worker| Some(worker.engine().worker()) == child.worker.as_ref()).unwrap();
            workers.remove(index).kill();
        }
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        assert_eq!(undos(&remote), ["unship", "unpay", "unpay", "unbook"]);
    });
}

#[test]
fn child_redactions_apply_in_the_parent() {
    with_one_worker(|store, remote| async move {
        let _workers = store.workers(&remote, families).await;
        let client = store.client();
        let run = client.start(redacted_trip("4242".to_owned())).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(8));
        let steps = run.steps().await.unwrap();
        let [open, masked] = &steps[..] else { panic!("{steps:?}") };
        assert_eq!(open.inputs, [("item".to_owned(), r#""in the open""#.to_owned())]);
        assert_eq!((open.output.as_deref(), masked.output.as_deref()), (Some("8"), Some("[redacted]")));
        assert_eq!(masked.inputs, [("card".to_owned(), "[redacted]".to_owned())]);
        let child = child_of(&client, run.id(), 1).await;
        assert_eq!((masked.child, masked.state), (Some(child.run), "applied"));
    });
}

#[test]
fn parent_cannot_be_registered_without_its_children() {
    on_all_stores(|store, _| async move {
        let without_child = |builder: EngineBuilder<FakeRemote>| builder.saga::<trip>();
        let error = store.try_worker(&FakeRemote::default(), without_child).await.err().unwrap();
        assert!(matches!(error, BuildError::ChildMissing { .. }));
        let message =
            "`trip` starts `payment` v1 as a child, but that saga is not registered: add `.saga::<payment>()`";
        assert_eq!(error.to_string(), message);
    });
}
