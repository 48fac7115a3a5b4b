//! Sagas that run as children of others: what a parent and its children come to together, on every store, with one worker and with
//! three. These are no faults of the list; they stand here because they are played in the same stores.

use crate::harness::{
    asked, ended, everywhere, inspect, row, until, until_sent, until_state, with_one_worker, with_three_workers,
};
use crate::steps::*;
use saga_core::journal::{Action, Decision, RunPhase};
use saga_core::store::RunRow;
use saga_core::time::seconds;
use saga_core::{
    BuildError, CancelAnswer, Client, EngineBuilder, OutcomeOrReview, RunId, RunOutcome, Saga, Signal, StepCx,
    StepError, UndoCx, all, child, saga, signal, step,
};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Go;

/// Why a parent is refused.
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
pub async fn payment(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    book(cx, &what).await?;
    Ok(pay(cx, &what).await?.into_inner() + 1)
}

/// It waits, and everything that is left of it can be undone.
#[saga(version = 1, owner = "cashiers")]
pub async fn patience(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    book(cx, &what).await?;
    let _ = signal::<Go>(cx).within(seconds(600)).await;
    Ok(pay(cx, &what).await?.into_inner())
}

/// Nobody but a person can find out what became of it.
#[saga(version = 1, owner = "cashiers")]
pub async fn letter(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    Ok(send(cx, &what).await?.into_inner())
}

#[step(compensable(undo = forget_card), idempotent(key), redact(card, output))]
pub async fn keep_card(cx: &StepCx<FakeRemote>, card: &str) -> Result<u64, RemoteError> {
    let _ = card;
    cx.env().act("keep_card", cx.key(), 1).await
}
pub async fn forget_card(cx: &UndoCx<FakeRemote>, _card: &str, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("unkeep_card", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "cashiers")]
pub async fn secretive(cx: &mut Saga, card: String) -> Result<u64, Failed> {
    Ok(keep_card(cx, &card).await?.into_inner())
}

#[saga(version = 1, owner = "desk")]
pub async fn discreet(cx: &mut Saga, card: String) -> Result<u64, TripError> {
    let paid = child(cx, payment("in the open".to_owned())).await?;
    child(cx, secretive(card)).await?;
    Ok(paid)
}

#[saga(version = 1, owner = "desk")]
pub async fn trip(cx: &mut Saga, what: String) -> Result<u64, TripError> {
    let paid = child(cx, payment(what.clone())).await?;
    ship(cx, &what).await?;
    close(cx, &what).await?;
    Ok(paid)
}

#[saga(version = 1, owner = "desk")]
pub async fn patient_trip(cx: &mut Saga, what: String) -> Result<u64, TripError> {
    ship(cx, &what).await?;
    let paid = child(cx, patience(what)).await?;
    Ok(paid)
}

#[saga(version = 1, owner = "desk")]
pub async fn mailing(cx: &mut Saga, what: String) -> Result<u64, TripError> {
    ship(cx, &what).await?;
    Ok(child(cx, letter(what)).await?)
}

/// The child has a pivot, and so this has one.
#[saga(version = 1, owner = "desk")]
pub async fn announcement(cx: &mut Saga, what: String) -> Result<u64, TripError> {
    ship(cx, &what).await?;
    Ok(child(cx, published(what)).await?)
}

#[saga(version = 1, owner = "desk")]
pub async fn tour(cx: &mut Saga, what: String) -> Result<u64, TripError> {
    let gone = child(cx, trip(what.clone())).await.map_err(|error| TripError::Trip(Box::new(error)))?;
    charge(cx, &what).await?;
    Ok(gone)
}

#[saga(version = 1, owner = "desk")]
pub async fn fleet(cx: &mut Saga, trips: Vec<String>) -> Result<Vec<u64>, TripError> {
    let paid = all!(cx, what in trips => { Ok(child(cx, payment(what)).await?) }).await?;
    close(cx, "all").await?;
    Ok(paid)
}

fn families(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    let children = builder.saga::<payment>().saga::<patience>().saga::<letter>().saga::<published>();
    let parents = children.saga::<trip>().saga::<patient_trip>().saga::<mailing>().saga::<announcement>();
    parents.saga::<tour>().saga::<fleet>().saga::<discreet>().saga::<secretive>()
}

/// The run of the child that a parent began with this call.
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
fn a_child_runs_for_itself_and_ends_with_its_parent() {
    everywhere(|at, remote| async move {
        remote.always("ship", Act::Hold);
        let _workers = at.workers(&remote, families).await;
        let client = at.client();
        let run = client.start(trip(what())).await.unwrap();
        until_sent(&remote, "ship", 1).await;
        let held = child_of(&client, run.run(), 0).await;
        assert_eq!((held.state.name(), held.owner.as_str()), ("waiting", "cashiers"));
        assert_eq!(held.why.unwrap(), format!("is completed, and ends with its parent (run {})", run.run()));
        remote.release("ship");
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(8));
        let payment = client.run::<payment>(held.run).await.unwrap();
        assert_eq!(payment.outcome().await.unwrap(), RunOutcome::Completed(8));
        assert_eq!(payment.key(), format!("{}:0:payment", run.run()));
        assert_eq!((remote.count("book"), remote.count("pay"), undos(&remote).len()), (1, 1, 0));
    });
}

#[test]
fn the_unwind_of_a_parent_undoes_a_child_that_completed() {
    everywhere(|at, remote| async move {
        remote.always("close", Act::Refuse);
        let _workers = at.workers(&remote, families).await;
        let client = at.client();
        let run = client.start(trip(what())).await.unwrap();
        let refused = StepError::Failed(RemoteError::Refused);
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Refused(TripError::Step(refused)));
        assert_eq!(undos(&remote), ["unship", "unpay", "unbook"]);
        let child = child_of(&client, run.run(), 0).await;
        assert_eq!(child.state.name(), "cancelled", "it ends before its parent does");
        assert_eq!(child.error.unwrap(), format!("cancelled by its parent (run {}): refused", run.run()));
    });
}

#[test]
fn a_child_that_is_refused_is_undone_and_an_err_to_its_parent() {
    everywhere(|at, remote| async move {
        remote.always("pay", Act::Refuse);
        let _workers = at.workers(&remote, families).await;
        let client = at.client();
        let run = client.start(trip(what())).await.unwrap();
        let refused = StepError::Failed(StepError::Failed(RemoteError::Refused));
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Refused(TripError::Child(refused)));
        assert_eq!(undos(&remote), ["unbook"]);
        assert_eq!(child_of(&client, run.run(), 0).await.state.name(), "refused");
    });
}

#[test]
fn a_cancel_of_the_parent_undoes_a_child_that_is_under_way() {
    everywhere(|at, remote| async move {
        let _workers = at.workers(&remote, families).await;
        let client = at.client();
        let run = client.start(patient_trip(what())).await.unwrap();
        until_sent(&remote, "book", 1).await;
        let child = child_of(&client, run.run(), 1).await.run;
        until_state(&client, child, "waiting").await;
        let waiting = until_state(&client, run.run(), "waiting").await;
        assert_eq!(waiting.why.unwrap(), format!("waits for its child (run {child}) to end"));
        assert_eq!(run.cancel("anna", "no more").await.unwrap(), CancelAnswer::Accepted);
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Cancelled("cancelled by anna: no more".to_owned()));
        assert_eq!(row(&client, child).await.state.name(), "cancelled");
        assert_eq!((undos(&remote), remote.count("pay")), (vec!["unbook", "unship"], 0));
    });
}

#[test]
fn a_child_that_somebody_cancels_is_an_err_to_its_parent_and_a_completed_one_is_its_parents() {
    everywhere(|at, remote| async move {
        let _workers = at.workers(&remote, families).await;
        let client = at.client();
        let run = client.start(patient_trip(what())).await.unwrap();
        let child = client.run::<patience>(child_of(&client, run.run(), 1).await.run).await.unwrap();
        until_state(&client, child.run(), "waiting").await;
        assert_eq!(child.cancel("ben", "sold out").await.unwrap(), CancelAnswer::Accepted);
        let words = "cancelled by ben: sold out".to_owned();
        match run.outcome().await.unwrap() {
            RunOutcome::Refused(TripError::Child(StepError::Unanswered(said))) => assert_eq!(said.message, words),
            other => panic!("{other:?}"),
        }
        assert_eq!(child.outcome().await.unwrap(), RunOutcome::Cancelled(words));

        remote.always("ship", Act::Hold);
        let run = client.start(trip(what())).await.unwrap();
        until_sent(&remote, "ship", 2).await;
        let child = client.run::<payment>(child_of(&client, run.run(), 0).await.run).await.unwrap();
        assert_eq!(child.cancel("ben", "sold out").await.unwrap(), CancelAnswer::PastPivot);
        remote.release("ship");
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(8));
    });
}

#[test]
fn a_parent_whose_child_is_given_up_asks_a_person() {
    everywhere(|at, remote| async move {
        remote.always("send", Act::LoseRequest);
        let _workers = at.workers(&remote, families).await;
        let client = at.client();
        let run = client.start(mailing(what())).await.unwrap();
        let child = child_of(&client, run.run(), 1).await.run;
        let question = asked(&client, child).await;
        client.decide(child, question.review, Decision::Abandon, "cleo", "nobody knows").await.unwrap();
        let question = asked(&client, run.run()).await;
        assert_eq!(question.last.message, format!("the child (run {child}) was abandoned by cleo"));
        let offered = [Action::MarkApplied, Action::MarkNotApplied, Action::Escalate, Action::Abandon];
        assert_eq!((question.actions, question.owner.as_str()), (offered.to_vec(), "desk"));
        let not = Decision::MarkNotApplied;
        client.decide(run.run(), question.review, not, "cleo", "the post office says so").await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(TripError::Child(_))));
        assert_eq!(undos(&remote), ["unship"]);
    });
}

#[test]
fn who_waits_for_a_run_learns_that_it_or_its_child_needs_a_person() {
    everywhere(|at, remote| async move {
        remote.always("send", Act::LoseRequest);
        let _workers = at.workers(&remote, families).await;
        let client = at.client();
        let run = client.start(mailing(what())).await.unwrap();
        let OutcomeOrReview::Review(status) = run.outcome_or_review().await.unwrap() else {
            panic!("it has not ended")
        };
        let child = child_of(&client, run.run(), 1).await.run;
        assert_eq!((status.run, status.state.name()), (child, "review"));
        let question = asked(&client, child).await;
        client.decide(child, question.review, Decision::Abandon, "cleo", "nobody knows").await.unwrap();
        let OutcomeOrReview::Review(status) = run.outcome_or_review().await.unwrap() else {
            panic!("it has not ended")
        };
        assert_eq!(status.run, run.run());
        let question = asked(&client, run.run()).await;
        let not = Decision::MarkNotApplied;
        client.decide(run.run(), question.review, not, "cleo", "the post office says so").await.unwrap();
        let ended = run.outcome_or_review().await.unwrap();
        assert!(matches!(ended, OutcomeOrReview::Outcome(RunOutcome::Refused(TripError::Child(_)))), "{ended:?}");
    });
}

#[test]
fn a_parent_that_is_given_up_lets_its_child_end() {
    everywhere(|at, remote| async move {
        remote.always("close", Act::Refuse);
        remote.always("unship", Act::Refuse);
        let _workers = at.workers(&remote, families).await;
        let client = at.client();
        let run = client.start(trip(what())).await.unwrap();
        let question = asked(&client, run.run()).await;
        let child = child_of(&client, run.run(), 0).await;
        assert_eq!(child.state.name(), "waiting");
        client.decide(run.run(), question.review, Decision::Abandon, "cleo", "it stays").await.unwrap();
        let RunOutcome::Abandoned { left, .. } = run.outcome().await.unwrap() else { panic!("it was given up") };
        assert_eq!(left.iter().map(|call| call.0).collect::<Vec<_>>(), [0, 1]);
        assert_eq!(ended(&client, child.run).await, "completed");
    });
}

#[test]
fn a_child_with_a_pivot_is_the_pivot_of_its_parent() {
    everywhere(|at, remote| async move {
        remote.always("publish", Act::Hold);
        let _workers = at.workers(&remote, families).await;
        let client = at.client();
        let run = client.start(announcement(what())).await.unwrap();
        until_sent(&remote, "publish", 1).await;
        assert_eq!(run.cancel("anna", "no").await.unwrap(), CancelAnswer::PastPivot);
        remote.release("publish");
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        // Refused before its pivot, the child leaves nothing, and its parent is undone as ever.
        remote.always("book", Act::Refuse);
        let run = client.start(announcement(what())).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(TripError::Child(_))));
        assert_eq!(undos(&remote), ["unship"]);
    });
}

#[test]
fn the_children_of_a_child_are_undone_with_it() {
    everywhere(|at, remote| async move {
        remote.always("charge", Act::Refuse);
        let _workers = at.workers(&remote, families).await;
        let client = at.client();
        let run = client.start(tour(what())).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        assert_eq!(undos(&remote), ["unclose", "unship", "unpay", "unbook"]);
        // And end with it where all goes well.
        remote.always("charge", Act::Apply);
        let run = client.start(tour(what())).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(8));
        let trip = child_of(&client, run.run(), 0).await.run;
        let payment = child_of(&client, trip, 0).await.run;
        assert_eq!((ended(&client, trip).await, ended(&client, payment).await), ("completed", "completed"));
    });
}

#[test]
fn children_go_on_side_by_side_and_a_refused_one_undoes_the_others() {
    everywhere(|at, remote| async move {
        let _workers = at.workers(&remote, families).await;
        let client = at.client();
        let trips: Vec<String> = (0..5).map(|number| format!("trip {number}")).collect();
        let run = client.start(fleet(trips.clone())).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(vec![8; 5]));
        remote.script("pay", &[Act::Refuse]);
        let run = client.start(fleet(trips)).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(TripError::Child(_))));
        let parent = inspect(&client, run.run()).await;
        assert!(matches!(parent.phase, RunPhase::Ended(_)));
        let mut ends: Vec<&str> = Vec::new();
        for (_, step) in parent.steps() {
            ends.push(row(&client, step.child.unwrap().run).await.state.name());
        }
        ends.sort_unstable();
        assert_eq!(ends, ["cancelled", "cancelled", "cancelled", "cancelled", "refused"]);
        assert_eq!((remote.count("unpay"), remote.count("unbook"), remote.count("close")), (4, 5, 1));
    });
}

#[test]
fn a_family_survives_its_workers() {
    with_three_workers(|at, remote| async move {
        let at = at.short_leases();
        remote.always("close", Act::Refuse);
        remote.script("book", &[Act::Hang]);
        remote.script("unpay", &[Act::Hang]);
        let mut workers = at.workers(&remote, families).await;
        let client = at.client();
        let run = client.start(trip(what())).await.unwrap();
        for step in ["book", "unpay"] {
            until_sent(&remote, step, 1).await;
            let child = child_of(&client, run.run(), 0).await;
            let index =
                workers.iter().position(|worker| Some(worker.engine().worker()) == child.worker.as_ref()).unwrap();
            workers.remove(index).kill();
        }
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        assert_eq!(undos(&remote), ["unship", "unpay", "unpay", "unbook"]);
    });
}

#[test]
fn what_a_child_masks_is_masked_in_its_parent() {
    with_one_worker(|at, remote| async move {
        let _workers = at.workers(&remote, families).await;
        let client = at.client();
        let run = client.start(discreet("4242".to_owned())).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(8));
        let steps = run.steps().await.unwrap();
        let [open, masked] = &steps[..] else { panic!("{steps:?}") };
        assert_eq!(open.inputs, [("what".to_owned(), r#""in the open""#.to_owned())]);
        assert_eq!((open.output.as_deref(), masked.output.as_deref()), (Some("8"), Some("[redacted]")));
        assert_eq!(masked.inputs, [("card".to_owned(), "[redacted]".to_owned())]);
        let child = child_of(&client, run.run(), 1).await;
        assert_eq!((masked.child, masked.state), (Some(child.run), "applied"));
    });
}

#[test]
fn a_parent_is_not_registered_without_its_children() {
    everywhere(|at, _| async move {
        let lonely = |builder: EngineBuilder<FakeRemote>| builder.saga::<trip>();
        let error = at.try_worker(&FakeRemote::default(), lonely).await.err().unwrap();
        assert!(matches!(error, BuildError::ChildMissing { .. }));
        let words = "`trip` starts `payment` v1 as a child, and that saga is not registered: add `.saga::<payment>()`";
        assert_eq!(error.to_string(), words);
    });
}
