//! Runs that are set aside: their owner is asked, and what is decided is carried out, also where no worker could.

use crate::fixtures::{self, Act, FakeRemote, approval, engine_on, patient, settings, virtual_store};
use saga_core::journal::{Action, Decision, Reason};
use saga_core::store::{Claim, DefinitionRow, MemoryStore, NewEntry, Page, Refused, ReviewRow, Store, WorkerId};
use saga_core::{CallNumber, Client, ClientError, Engine, RunId, RunOutcome, SagaType};
use saga_faults::{append_entry, wait_for, wait_until};
use std::sync::Arc;
use std::time::Duration;

/// Waits for a question and gives it.
async fn asked(store: &dyn Store, run: RunId) -> ReviewRow {
    let open = async || store.reviews(true, Page::first(100)).await.unwrap();
    wait_for!(open().await.into_iter().find(|row| row.run == run), seconds = 5)
}

fn definition() -> DefinitionRow {
    let fingerprint = approval::DEFINITION.fingerprint();
    DefinitionRow { saga: "approval".to_owned(), version: 1, fingerprint }
}

/// Claims the run as a worker that is then lost; the fence of the claim.
async fn claimed(store: &MemoryStore, lease: Duration) -> u64 {
    let worker = WorkerId::fresh("lost");
    let claim = Claim::new(worker, lease, 1, vec![definition()]);
    store.claim(claim).await.unwrap().pop().unwrap().row.fence
}

#[tokio::test(start_paused = true)]
async fn the_owner_of_a_crash_loop_is_asked_and_may_have_it_tried_again() {
    let store = virtual_store();
    let run = Client::new(store.clone()).start(approval("a".to_owned())).await.unwrap();
    for _ in 0..saga_core::decide::CRASH_LIMIT {
        claimed(&store, Duration::from_millis(1)).await;
        tokio::time::sleep(Duration::from_millis(3)).await;
    }
    let remote = FakeRemote::default();
    let engine = engine_on(store.clone(), &remote).await;
    let question = asked(&*store, run.run()).await;
    assert_eq!((question.reason, question.owner.as_str(), question.review), (Reason::CrashLoop, "editors", 0));
    assert_eq!(question.actions, [Action::Retry, Action::Escalate, Action::Abandon]);
    let error = engine.decide(run.run(), 0, Decision::Compensate, "anna", "").await.unwrap_err();
    assert!(matches!(error, ClientError::Refused(Refused::NotOffered { action: Action::Compensate, .. })), "{error}");
    let escalated = Decision::Escalate { owner: "boss".to_owned() };
    engine.decide(run.run(), 0, escalated, "anna", "").await.unwrap();
    assert_eq!(asked(&*store, run.run()).await.owner, "boss");
    engine.decide(run.run(), 0, Decision::Retry, "anna", "more memory").await.unwrap();
    let handle = engine.run::<approval>(run.run()).await.unwrap();
    assert!(matches!(handle.outcome().await.unwrap(), RunOutcome::Refused(_)), "the wait for a decision ended");
    assert_eq!(remote.sent(), ["reserve", "unreserve"]);
}

#[saga_core::saga(version = 1, owner = "editors")]
pub async fn stillborn(
    cx: &mut saga_core::Saga,
    stuck: bool,
) -> Result<u32, saga_core::StepError<fixtures::RemoteError>> {
    assert!(!stuck, "the body's own fault");
    saga_core::sleep(cx, Duration::from_millis(1)).await;
    Ok(1)
}

#[tokio::test(start_paused = true)]
async fn the_owner_of_a_run_that_is_stuck_from_the_first_is_asked() {
    let store = virtual_store();
    let engine = Engine::builder(store.clone(), ()).saga::<stillborn>().settings(settings()).start().await.unwrap();
    let run = engine.start(stillborn(true)).await.unwrap().run();
    let question = asked(&*store, run).await;
    assert_eq!((question.reason, question.owner.as_str()), (Reason::ForwardExhausted, "editors"));
    engine.decide(run, question.review, Decision::Abandon, "anna", "it never began").await.unwrap();
    let abandoned = RunOutcome::Abandoned { by: "anna".to_owned(), left: Vec::new() };
    assert_eq!(engine.run::<stillborn>(run).await.unwrap().outcome().await.unwrap(), abandoned);
}

/// A run whose step is sent, and then an entry that nobody can read.
async fn broken(store: &Arc<MemoryStore>, remote: &FakeRemote) -> RunId {
    let engine = engine_on(store.clone(), remote).await;
    let run = engine.start(approval("a".to_owned())).await.unwrap().run();
    wait_until!(store.run(run).await.unwrap().unwrap().state.name() == "waiting");
    engine.stop(Duration::ZERO).await;
    let row = store.run(run).await.unwrap().unwrap();
    engine_free(store, run).await;
    let fence = claimed(store, Duration::from_secs(1)).await;
    let garbage = NewEntry { kind: "kept", call: None, step: None, body: b"{".to_vec() };
    store.commit(vec![append_entry(row, fence, garbage)]).await.unwrap().remove(0).unwrap();
    run
}

/// Something arrives, so that the run is due.
async fn engine_free(store: &Arc<MemoryStore>, run: RunId) {
    let handle = Client::new(store.clone()).run::<approval>(run).await.unwrap();
    handle.send(fixtures::Decision::Approve).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_run_with_a_broken_journal_can_be_given_up_on_evidence_and_says_what_may_be_left() {
    let (store, remote) = (virtual_store(), FakeRemote::default());
    let run = broken(&store, &remote).await;
    let engine = engine_on(store.clone(), &remote).await;
    let question = asked(&*store, run).await;
    assert_eq!((question.reason, question.owner.as_str()), (Reason::JournalBroken, "editors"));
    assert_eq!(question.actions, [Action::Escalate, Action::Abandon]);
    let aside = store.quarantined(Page::first(9)).await.unwrap().remove(0);
    assert_eq!((aside.owner.as_str(), aside.since), ("editors", Some(question.opened)));
    let error = engine.decide(run, 0, Decision::Abandon, "anna", " ").await.unwrap_err();
    assert!(matches!(error, ClientError::Refused(Refused::NoEvidence { .. })), "{error}");
    let waiting = engine.run::<approval>(run).await.unwrap();
    let outcome = tokio::spawn(async move { waiting.outcome().await });
    engine.decide(run, 0, Decision::Abandon, "anna", "the slot was freed by phone").await.unwrap();
    let abandoned = RunOutcome::Abandoned { by: "anna".to_owned(), left: vec![CallNumber(0)] };
    assert_eq!(outcome.await.unwrap().unwrap(), abandoned);
    assert!(store.reviews(true, Page::first(9)).await.unwrap().is_empty());
    assert!(store.quarantined(Page::first(9)).await.unwrap().is_empty());
    assert_eq!(remote.sent(), ["reserve"]);
}

#[tokio::test(start_paused = true)]
async fn the_owner_of_a_run_that_no_worker_can_run_is_asked_once_and_the_question_closes_by_itself() {
    let store = virtual_store();
    let run = Client::new(store.clone()).start(patient(1)).await.unwrap().run();
    let elsewhere = || {
        let mut settings = settings();
        settings.missing_after = Duration::from_millis(200);
        Engine::builder(store.clone(), FakeRemote::default()).saga::<approval>().settings(settings).start()
    };
    let others = [elsewhere().await.unwrap(), elsewhere().await.unwrap()];
    let question = asked(&*store, run).await;
    assert_eq!((question.reason, question.owner.as_str()), (Reason::DefinitionMissing, "editors"));
    assert_eq!(question.actions, [Action::Escalate, Action::Abandon]);
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert_eq!(store.reviews(false, Page::first(9)).await.unwrap(), [question]);
    let remote = FakeRemote::default();
    let _engine = engine_on(store.clone(), &remote).await;
    wait_until!(store.reviews(true, Page::first(9)).await.unwrap().is_empty());
    assert_eq!(store.run(run).await.unwrap().unwrap().state.name(), "waiting");
    drop(others);
}

#[tokio::test(start_paused = true)]
async fn a_run_that_no_worker_can_run_can_be_given_up_without_one_and_its_journal_tells_why() {
    let (store, remote) = (virtual_store(), FakeRemote::default());
    remote.script("reserve", &[Act::Hang]);
    let engine = engine_on(store.clone(), &remote).await;
    let run = engine.start(approval("a".to_owned())).await.unwrap().run();
    tokio::time::sleep(Duration::from_millis(50)).await;
    assert!(engine.stop(Duration::ZERO).await);
    tokio::time::sleep(Duration::from_millis(20)).await;
    assert_eq!(store.sweep(Duration::from_millis(1), 9).await.unwrap(), [run]);
    let client = Client::new(store.clone());
    client.decide(run, 0, Decision::Abandon, "anna", "the gateway has no such slot").await.unwrap();
    let abandoned = RunOutcome::Abandoned { by: "anna".to_owned(), left: vec![CallNumber(0)] };
    assert_eq!(client.run::<approval>(run).await.unwrap().outcome().await.unwrap(), abandoned);
    let journal = client.inspect(run).await.unwrap();
    assert!(journal.ended().is_some() && journal.inbox_taken == [1]);
    let entries = store.journal(run, 0, 100).await.unwrap();
    let evidence = entries.iter().find(|entry| entry.kind == "review_settled").unwrap();
    assert!(String::from_utf8_lossy(&evidence.body).contains("the gateway has no such slot"));
}
