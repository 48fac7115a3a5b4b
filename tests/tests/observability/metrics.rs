//! The values and labels of the engine's metrics.

use crate::fixtures::{Act, Decision, FakeRemote, Metrics, approval, engine_on, settings, sleeper, virtual_store};
use saga_core::decide::Command;
use saga_core::journal::Reason;
use saga_core::store::{InboxKind, InboxPost, Store, Write};
use saga_core::time::seconds;
use saga_core::{Client, Engine, Notice, Notifier, NotifyError, Payload, RunOutcome};
use saga_faults::intercept::{CommitFuture, InterceptedStore, Interceptor};
use std::sync::{Arc, Mutex};

/// Records how many writes each commit has.
#[derive(Default)]
struct CommitSizes(Mutex<Vec<f64>>);

impl Interceptor for CommitSizes {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        self.0.lock().unwrap().push(writes.len() as f64);
        store.commit(writes)
    }
}

#[tokio::test(start_paused = true)]
async fn runs_attempts_and_commits_are_counted_once() {
    let (remote, sizes) = (FakeRemote::default(), Arc::new(CommitSizes::default()));
    remote.script("reserve", &[Act::Busy, Act::Slow(seconds(1) / 8)]);
    let metrics = Metrics::record(async {
        let engine = engine_on(Arc::new(InterceptedStore::new(virtual_store(), sizes.clone())), &remote).await;
        let run = engine.start(approval("a".to_owned())).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    })
    .await;
    let sizes = sizes.0.lock().unwrap();
    metrics.assert(&[
        ("saga_runs_started_total saga=approval", &[1.0]),
        ("saga_runs_ended_total saga=approval state=refused", &[1.0]),
        ("saga_attempts_total step=reserve phase=forward outcome=transient", &[1.0]),
        ("saga_attempts_total step=reserve phase=forward outcome=answered", &[1.0]),
        ("saga_attempts_total step=reserve phase=undo outcome=answered", &[1.0]),
        ("saga_attempt_seconds step=reserve phase=forward", &[0.0, 0.125]),
        ("saga_commits_total", &[sizes.len() as f64]),
        ("saga_commit_writes", &sizes),
        ("saga_leases_lost_total", &[0.0]),
        ("saga_runs_taken_over_total", &[0.0]),
    ]);
}

/// A series that first appears with the value 1 shows no increase, so an alert would miss the first event.
#[tokio::test(start_paused = true)]
async fn counters_start_at_zero() {
    let metrics = Metrics::record(async { drop(engine_on(virtual_store(), &FakeRemote::default()).await) }).await;
    let reviews = Reason::every().map(|reason| format!("saga_reviews_opened_total reason={}", reason.name()));
    let others = [
        "saga_quarantined_total reason=crash_loop",
        "saga_quarantined_total reason=journal_broken",
        "saga_quarantined_total reason=definition_missing",
        "saga_notifications_total outcome=failed",
        "saga_runs_started_total saga=sleeper",
        "saga_runs_ended_total saga=approval state=abandoned",
        "saga_journals_nearly_full_total saga=approval",
        "saga_schedule_skips_total saga=approval",
        "saga_signals_skipped_total signal=Decision",
        "saga_threads_blocked_total step=reserve",
        "saga_attempts_total step=reserve phase=undo outcome=refused",
        "saga_attempts_total step=publish phase=check outcome=unknown",
        "saga_effects_reported_total step=publish outcome=unknown_key",
        "saga_blob_store_failures_total",
    ];
    for series in reviews.chain(others.map(str::to_owned)) {
        metrics.assert(&[(&series, &[0.0])]);
    }
    let client = Metrics::record(async { drop(Client::new(virtual_store())) }).await;
    client.assert(&[("saga_reviews_opened_total reason=discrepancy", &[0.0])]);
}

#[tokio::test(start_paused = true)]
async fn a_skipped_signal_is_counted_once() {
    let metrics = Metrics::record(async {
        let store = virtual_store();
        let engine = engine_on(store.clone(), &FakeRemote::default()).await;
        let run = engine.start(approval("a".to_owned())).await.unwrap();
        let name = "Decision".to_owned();
        let malformed = Command::Signal { name: name.clone(), payload: Payload::of(&3).unwrap() };
        let post = InboxPost {
            run: run.id(),
            kind: InboxKind::Signal { name },
            body: serde_json::to_vec(&malformed).unwrap(),
            by: "an old program".to_owned(),
            note: String::new(),
            once: None,
        };
        store.commit(vec![Write::Post(post)]).await.unwrap().remove(0).unwrap();
        run.send(Decision::Reject).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    });
    metrics.await.assert(&[("saga_signals_skipped_total signal=Decision", &[1.0])]);
}

struct FailsTwice;

impl Notifier for FailsTwice {
    async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
        if notice.attempt <= 2 { Err("the pager is down".into()) } else { Ok(()) }
    }
}

#[tokio::test(start_paused = true)]
async fn a_review_and_its_notifications_are_counted() {
    let remote = FakeRemote::default();
    remote.always("unreserve", Act::Busy);
    let metrics = Metrics::record(async {
        let engine =
            Engine::builder(virtual_store(), remote).saga::<approval>().notify(FailsTwice).start().await.unwrap();
        engine.start(approval("a".to_owned())).await.unwrap().send(Decision::Reject).await.unwrap();
        tokio::time::sleep(seconds(600)).await;
    });
    metrics.await.assert(&[
        ("saga_reviews_opened_total reason=undo_failed", &[1.0]),
        ("saga_notifications_total outcome=failed", &[2.0]),
        ("saga_notifications_total outcome=told", &[1.0]),
    ]);
}

#[tokio::test(start_paused = true)]
async fn a_quarantined_run_is_counted_once() {
    let (store, mut settings) = (virtual_store(), settings());
    settings.missing_after = seconds(1);
    Client::new(store.clone()).start(sleeper(1)).await.unwrap();
    let metrics = Metrics::record(async {
        let _engine =
            Engine::builder(store, FakeRemote::default()).saga::<approval>().settings(settings).start().await.unwrap();
        tokio::time::sleep(seconds(10)).await;
    });
    metrics.await.assert(&[("saga_quarantined_total reason=definition_missing", &[1.0])]);
}

#[tokio::test(start_paused = true)]
async fn the_time_that_a_run_waited_for_a_worker_is_recorded() {
    let store = virtual_store();
    Client::new(store.clone()).start(sleeper(1)).await.unwrap();
    tokio::time::sleep(seconds(3)).await;
    let metrics = Metrics::record(async {
        let _engine = engine_on(store, &FakeRemote::default()).await;
        tokio::time::sleep(seconds(1)).await;
    });
    metrics.await.assert(&[("saga_claim_wait_seconds", &[3.0])]);
}
