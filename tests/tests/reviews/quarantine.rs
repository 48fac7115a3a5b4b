//! Quarantined runs: their owner gets a review, and the decision takes effect even if no worker can run them.

use crate::fixtures::{self, Act, FakeRemote, approval, engine_on, settings, sleeper, virtual_store};
use saga_core::journal::{Action, Decision, Reason};
use saga_core::store::{Claim, DefinitionRow, MemoryStore, NewEntry, Page, Refused, ReviewRow, Store, WorkerId};
use saga_core::{CallNumber, Client, ClientError, Engine, RunId, RunOutcome, SagaType};
use saga_faults::{append_entry, wait_for, wait_until};
use std::sync::Arc;
use std::time::Duration;

/// Waits for an open review of the run, and returns it.
async fn wait_for_review(store: &dyn Store, run: RunId) -> ReviewRow {
    let open = async || store.reviews(true, Page::first(100)).await.unwrap();
    wait_for!(open().await.into_iter().find(|row| row.run == run), seconds = 5)
}

fn definition() -> DefinitionRow {
    let fingerprint = approval::DEFINITION.fingerprint();
    DefinitionRow { saga: "approval".to_owned(), version: 1, fingerprint }
}

/// Claims the run as a worker that then disappears, and returns the fence.
async fn claim_and_crash(store: &MemoryStore, lease: Duration) -> u64 {
    let worker = WorkerId::fresh("lost");
    let claim = Claim::new(worker, lease, 1, vec![definition()]);
    store.claim(claim).await.unwrap().pop().unwrap().row.fence
}

#[tokio::test(start_paused = true)]
async fn a_crash_loop_opens_a_review_that_allows_a_retry() {
    let store = virtual_store();
    let run = Client::new(store.clone()).start(approval("a".to_owned())).await.unwrap();
    for _ in 0..saga_core::decide::CRASH_LIMIT {
        claim_and_crash(&store, Duration::from_millis(1)).await;
        tokio::time::sleep(Duration::from_millis(3)).await;
    }
    let remote = FakeRemote::default();
    let engine = engine_on(store.clone(), &remote).await;
    let review = wait_for_review(&*store, run.id()).await;
    assert_eq!((review.reason, review.owner.as_str(), review.review), (Reason::CrashLoop, "editors", 0));
    assert_eq!(review.actions, [Action::Retry, Action::Escalate, Action::Abandon]);
    let error = engine.decide(run.id(), 0, Decision::Compensate, "anna", "").await.unwrap_err();
    assert!(matches!(error, ClientError::Refused(Refused::NotOffered { action: Action::Compensate, .. })), "{error}");
    let escalated = Decision::Escalate { owner: "boss".to_owned() };
    engine.decide(run.id(), 0, escalated, "anna", "").await.unwrap();
    assert_eq!(wait_for_review(&*store, run.id()).await.owner, "boss");
    engine.decide(run.id(), 0, Decision::Retry, "anna", "more memory").await.unwrap();
    let handle = engine.run::<approval>(run.id()).await.unwrap();
    assert!(matches!(handle.outcome().await.unwrap(), RunOutcome::Refused(_)), "the wait for a decision timed out");
    assert_eq!(remote.sent(), ["reserve", "unreserve"]);
}

#[saga_core::saga(version = 1, owner = "editors")]
pub async fn panics_at_start(
    cx: &mut saga_core::Saga,
    stuck: bool,
) -> Result<u32, saga_core::StepError<fixtures::RemoteError>> {
    assert!(!stuck, "a bug in the body");
    saga_core::sleep(cx, Duration::from_millis(1)).await;
    Ok(1)
}

#[tokio::test(start_paused = true)]
async fn a_body_that_panics_at_its_start_opens_a_review() {
    let store = virtual_store();
    let engine =
        Engine::builder(store.clone(), ()).saga::<panics_at_start>().settings(settings()).start().await.unwrap();
    let run = engine.start(panics_at_start(true)).await.unwrap().id();
    let review = wait_for_review(&*store, run).await;
    assert_eq!((review.reason, review.owner.as_str()), (Reason::ForwardExhausted, "editors"));
    engine.decide(run, review.review, Decision::Abandon, "anna", "it never started").await.unwrap();
    let abandoned = RunOutcome::Abandoned { by: "anna".to_owned(), left: Vec::new() };
    assert_eq!(engine.run::<panics_at_start>(run).await.unwrap().outcome().await.unwrap(), abandoned);
}

/// Starts a run that completes one step, and appends a corrupt entry to its journal.
async fn run_with_corrupt_journal(store: &Arc<MemoryStore>, remote: &FakeRemote) -> RunId {
    let engine = engine_on(store.clone(), remote).await;
    let run = engine.start(approval("a".to_owned())).await.unwrap().id();
    wait_until!(store.run(run).await.unwrap().unwrap().state.name() == "waiting");
    engine.stop(Duration::ZERO).await;
    let row = store.run(run).await.unwrap().unwrap();
    make_due(store, run).await;
    let fence = claim_and_crash(store, Duration::from_secs(1)).await;
    let garbage = NewEntry { kind: "kept", call: None, step: None, body: b"{".to_vec() };
    store.commit(vec![append_entry(row, fence, garbage)]).await.unwrap().remove(0).unwrap();
    run
}

/// Sends a signal, so that the run becomes due and can be claimed.
async fn make_due(store: &Arc<MemoryStore>, run: RunId) {
    let handle = Client::new(store.clone()).run::<approval>(run).await.unwrap();
    handle.send(fixtures::Decision::Approve).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn abandoning_a_corrupt_run_requires_evidence_and_lists_remaining_effects() {
    let (store, remote) = (virtual_store(), FakeRemote::default());
    let run = run_with_corrupt_journal(&store, &remote).await;
    let engine = engine_on(store.clone(), &remote).await;
    let review = wait_for_review(&*store, run).await;
    assert_eq!((review.reason, review.owner.as_str()), (Reason::JournalBroken, "editors"));
    assert_eq!(review.actions, [Action::Escalate, Action::Abandon]);
    let quarantined = store.quarantined(Page::first(9)).await.unwrap().remove(0);
    assert_eq!((quarantined.owner.as_str(), quarantined.since), ("editors", Some(review.opened)));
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
async fn a_missing_definition_opens_one_review_that_closes_automatically() {
    let store = virtual_store();
    let run = Client::new(store.clone()).start(sleeper(1)).await.unwrap().id();
    let worker_without_the_saga = || {
        let mut settings = settings();
        settings.missing_after = Duration::from_millis(200);
        Engine::builder(store.clone(), FakeRemote::default()).saga::<approval>().settings(settings).start()
    };
    let others = [worker_without_the_saga().await.unwrap(), worker_without_the_saga().await.unwrap()];
    let review = wait_for_review(&*store, run).await;
    assert_eq!((review.reason, review.owner.as_str()), (Reason::DefinitionMissing, "editors"));
    assert_eq!(review.actions, [Action::Escalate, Action::Abandon]);
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert_eq!(store.reviews(false, Page::first(9)).await.unwrap(), [review]);
    let remote = FakeRemote::default();
    let _engine = engine_on(store.clone(), &remote).await;
    wait_until!(store.reviews(true, Page::first(9)).await.unwrap().is_empty());
    assert_eq!(store.run(run).await.unwrap().unwrap().state.name(), "waiting");
    drop(others);
}

#[tokio::test(start_paused = true)]
async fn a_quarantined_run_can_be_abandoned_without_a_worker() {
    let (store, remote) = (virtual_store(), FakeRemote::default());
    remote.script("reserve", &[Act::Hang]);
    let engine = engine_on(store.clone(), &remote).await;
    let run = engine.start(approval("a".to_owned())).await.unwrap().id();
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
