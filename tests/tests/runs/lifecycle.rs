//! The lifecycle of a run, from start to completion, refusal or cancellation, on the memory store with a fake remote
//! service.

use crate::fixtures::{Act, Decision, FakeRemote, Refusal, RemoteError, approval, engine, settings, virtual_store};
use saga_core::{CancelResult, Engine, RunOutcome, StepError};
use saga_faults::wait_for;
use std::time::Duration;

#[tokio::test(start_paused = true)]
async fn an_approved_run_completes_with_each_effect_once() {
    let remote = FakeRemote::default();
    let engine = engine(&remote).await;
    let run = engine.start(approval("a".to_owned())).key("k").await.unwrap();
    run.send(Decision::Approve).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
    assert_eq!(remote.sent(), ["reserve", "publish"]);
}

#[tokio::test(start_paused = true)]
async fn a_signal_wakes_a_waiting_run() {
    let remote = FakeRemote::default();
    let engine = engine(&remote).await;
    let run = engine.start(approval("a".to_owned())).await.unwrap();
    tokio::time::sleep(Duration::from_millis(200)).await;
    let status = run.status().await.unwrap();
    assert_eq!(status.state.name(), "waiting", "{status}");
    assert!(status.why.unwrap().contains("Decision"));
    run.send(Decision::Reject).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Refused(Refusal::Rejected));
    assert_eq!(remote.sent(), ["reserve", "unreserve"]);
    assert!(remote.effects().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_wait_that_times_out_refuses_and_undoes_the_run() {
    let remote = FakeRemote::default();
    let engine = engine(&remote).await;
    let run = engine.start(approval("a".to_owned())).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Refused(Refusal::Expired));
    assert!(remote.effects().is_empty());
}

#[tokio::test(start_paused = true)]
async fn every_outcome_of_a_compensable_step_is_settled() {
    use Act::{Apply, Busy, Hang, LoseReply, LoseRequest, Panic, Refuse};
    for (acts, completes, sends) in [
        (vec![Busy, Apply], true, 2),
        (vec![Busy, Busy, Busy], false, 3),
        (vec![Refuse], false, 1),
        (vec![LoseReply, Apply], true, 2),
        (vec![LoseReply, LoseReply, LoseReply], false, 3),
        (vec![LoseRequest, LoseRequest, LoseRequest], false, 3),
        (vec![LoseReply, Refuse], false, 2),
        (vec![LoseReply, Busy, Busy], false, 3),
        (vec![Hang, Apply], true, 2),
        (vec![Panic, Apply], true, 2),
    ] {
        let remote = FakeRemote::default();
        remote.script("reserve", &acts);
        let engine = engine(&remote).await;
        let run = engine.start(approval("a".to_owned())).await.unwrap();
        let _ = run.send(Decision::Approve).await; // Fails if the first step has already ended the run.
        let outcome = run.outcome().await.unwrap();
        assert_eq!(matches!(outcome, RunOutcome::Completed(7)), completes, "{acts:?} {outcome:?}");
        assert_eq!(remote.sent().iter().filter(|step| *step == "reserve").count(), sends, "{acts:?}");
        let was_in_doubt = acts.iter().any(|act| matches!(act, LoseReply | LoseRequest | Hang | Panic));
        let undone = remote.sent().contains(&"unreserve".to_owned());
        assert_eq!(undone, !completes && was_in_doubt, "{acts:?}");
        assert_eq!(remote.effects().contains(&"reserve".to_owned()), completes, "{acts:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_non_idempotent_pivot_is_checked_before_any_retry() {
    for (acts, sends) in [(vec![Act::LoseReply], 1), (vec![Act::LoseRequest], 2), (vec![Act::Hang], 1)] {
        let remote = FakeRemote::default();
        remote.script("publish", &acts);
        let engine = engine(&remote).await;
        let run = engine.start(approval("a".to_owned())).await.unwrap();
        run.send(Decision::Approve).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7), "{acts:?}");
        assert_eq!(remote.sent().iter().filter(|step| *step == "publish").count(), sends, "{acts:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_refused_pivot_unwinds() {
    let remote = FakeRemote::default();
    remote.script("publish", &[Act::Refuse]);
    let engine = engine(&remote).await;
    let run = engine.start(approval("a".to_owned())).await.unwrap();
    run.send(Decision::Approve).await.unwrap();
    assert_eq!(
        run.outcome().await.unwrap(),
        RunOutcome::Refused(Refusal::Remote(StepError::Failed(RemoteError::Refused)))
    );
    assert!(remote.effects().is_empty());
}

#[tokio::test(start_paused = true)]
async fn an_undo_that_fails_opens_one_review_with_both_causes() {
    let remote = FakeRemote::default();
    remote.script("unreserve", &[Act::Busy, Act::Busy]);
    let engine = engine(&remote).await;
    let run = engine.start(approval("a".to_owned())).await.unwrap();
    run.send(Decision::Reject).await.unwrap();
    let review = wait_for!(engine.reviews(saga_core::store::Page::first(10)).await.unwrap().into_iter().next());
    assert_eq!(review.reason.name(), "undo_failed");
    assert_eq!(review.owner, "editors");
    assert_eq!((review.last.message.as_str(), review.first.unwrap().message.as_str()), ("busy", "rejected"));
    assert_eq!(run.status().await.unwrap().state.name(), "review");
    assert!(!run.status().await.unwrap().cancellable && !run.progress().await.unwrap().status.cancellable);
    assert_eq!(run.cancel("anna", "").await.unwrap(), CancelResult::AlreadyUnwinding);
    engine.decide(run.id(), review.review, saga_core::journal::Decision::Retry, "anna", "").await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Refused(Refusal::Rejected));
    assert!(remote.effects().is_empty());
}

#[tokio::test(start_paused = true)]
async fn cancel_returns_each_of_its_four_answers() {
    let remote = FakeRemote::default();
    let engine = engine(&remote).await;
    let run = engine.start(approval("a".to_owned())).await.unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    assert_eq!(run.cancel("anna", "no longer needed").await.unwrap(), CancelResult::Accepted);
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Cancelled("cancelled by anna: no longer needed".to_owned()));
    assert!(matches!(run.cancel("anna", "").await.unwrap(), CancelResult::AlreadyEnded(_)));
    assert!(remote.effects().is_empty());

    remote.script("publish", &[Act::Hang]);
    let run = engine.start(approval("b".to_owned())).await.unwrap();
    run.send(Decision::Approve).await.unwrap();
    tokio::time::sleep(Duration::from_millis(150)).await;
    assert_eq!(run.cancel("anna", "").await.unwrap(), CancelResult::PastPivot);
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));

    remote.script("unreserve", &[Act::Hang]);
    let run = engine.start(approval("c".to_owned())).await.unwrap();
    run.send(Decision::Reject).await.unwrap();
    tokio::time::sleep(Duration::from_millis(150)).await;
    assert_eq!(run.cancel("anna", "").await.unwrap(), CancelResult::AlreadyUnwinding);
}

#[tokio::test(start_paused = true)]
async fn a_reused_key_returns_the_same_run_or_a_conflict() {
    let remote = FakeRemote::default();
    let engine = engine(&remote).await;
    let first = engine.start(approval("a".to_owned())).key("k").await.unwrap();
    let again = engine.start(approval("a".to_owned())).key("k").await.unwrap();
    assert_eq!(first.id(), again.id());
    let error = engine.start(approval("b".to_owned())).key("k").await.unwrap_err();
    assert_eq!(error.to_string(), format!("the key `k` belongs to run {}, which has another input", first.id()));
    assert!(engine.start(approval("a".to_owned())).key("").await.is_err());
    assert!(engine.start(approval("x".repeat(2 << 20))).await.is_err());
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_hands_runs_over_without_unwinding() {
    let remote = FakeRemote::default();
    let store = virtual_store();
    remote.script("reserve", &[Act::Hang]);
    let start =
        |remote: FakeRemote| Engine::builder(store.clone(), remote).saga::<approval>().settings(settings()).start();
    let first = start(remote.clone()).await.unwrap();
    let run = first.start(approval("a".to_owned())).await.unwrap();
    tokio::time::sleep(Duration::from_millis(50)).await;
    assert!(first.stop(Duration::from_millis(10)).await);
    let second = start(remote.clone()).await.unwrap();
    let run = second.run::<approval>(run.id()).await.unwrap();
    run.send(Decision::Approve).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
    assert_eq!(remote.sent(), ["reserve", "reserve", "publish"]);
    let journal = second.inspect(run.id()).await.unwrap();
    let reserve = journal.step(saga_core::CallNumber(0)).unwrap();
    assert_eq!(reserve.forward.failed, 0, "an interruption is not a failed attempt");
}

/// Each unrelated signal wakes the run without progress. The engine must not mistake that for a crash loop.
#[tokio::test(start_paused = true)]
async fn unrelated_signals_do_not_cause_a_crash_loop() {
    let remote = FakeRemote::default();
    let engine = engine(&remote).await;
    let run = engine.start(approval("a".to_owned())).await.unwrap();
    for _ in 0..12 {
        tokio::time::sleep(Duration::from_millis(30)).await;
        engine.store().commit(vec![other_signal(run.id())]).await.unwrap().remove(0).unwrap();
    }
    run.send(Decision::Approve).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7), "{}", run.status().await.unwrap());
    assert_eq!(run.status().await.unwrap().unconsumed_signals, 12);
}

fn other_signal(run: saga_core::RunId) -> saga_core::store::Write {
    saga_core::store::Write::Post(saga_core::store::InboxPost {
        run,
        kind: saga_core::store::InboxKind::Signal { name: "Other".to_owned() },
        body: br#"{"signal":{"name":"Other","payload":"1"}}"#.to_vec(),
        by: "test".to_owned(),
        note: String::new(),
        once: None,
    })
}
