//! Undos that fail, or that are retried forever, too fast or twice.

use crate::harness::{
    count_entries, entry_kinds, inspect, on_all_stores, row, start_all, stop_all, until_ended, until_review,
    until_sent, with_fast_clock,
};
use crate::registry::{Fault, here};
use crate::steps::*;
use saga_core::journal::{Action, Decision, Reason};
use saga_core::{CallNumber, EngineBuilder, RunOutcome, Saga, StepError, saga};
use std::time::Duration;

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 11,
        source: "oxidecomputer/omicron#1713; oxidecomputer/steno PR #138",
        symptom: "An undo fails and the engine panics. After the restart it recovers the same run, and panics again.",
        behaviour: "A failing undo crashes nothing. It is retried under its own policy and then opens one review. A \
                    restart does not retry it.",
        tests: &[here![failing_undo_opens_a_review_and_affects_no_other_run]],
        needs: None,
    },
    Fault {
        number: 12,
        source: "apache/servicecomb-pack#590",
        symptom: "An undo throws. The exception is logged, but the saga is reported as `compensated` and closed.",
        behaviour: "An undo counts as done only if it returns success. Any other result is recorded as a failure.",
        tests: &[here![only_a_successful_undo_counts_as_done]],
        needs: None,
    },
    Fault {
        number: 13,
        source: "apache/incubator-seata#2848; #7068",
        symptom: "An undo conflicts with a later change and is retried forever. The only way out is to edit the data.",
        behaviour: "An undo that reports a conflict as `refused` is not retried. The engine opens one review with the \
                    error code, and an operator decides how to continue.",
        tests: &[here![conflicting_undo_opens_a_review_without_retrying]],
        needs: None,
    },
    Fault {
        number: 14,
        source: "dtm-labs/dtm#306",
        symptom: "An undo fails with an authentication error, and is called about 80 times a second.",
        behaviour: "An undo is retried only under its own policy, with backoff. Polling workers and waiting clients \
                    cause no extra calls.",
        tests: &[here![undo_follows_its_policy_with_many_workers_and_waiters]],
        needs: None,
    },
];

/// oxidecomputer/omicron#1713.
#[test]
pub(crate) fn failing_undo_opens_a_review_and_affects_no_other_run() {
    on_all_stores(|store, remote| async move {
        remote.always("ship", Act::Refuse);
        let workers = store.workers(&remote, common_sagas).await;
        let client = store.client();
        let others = start_all(&client, 20, |_| published(item())).await;
        let mut stuck = Vec::new();
        for failure in [Act::Busy, Act::Panic] {
            remote.always("unpay", failure);
            let run = client.start(four_steps(item())).await.unwrap().id();
            let review = until_review(&client, run).await;
            assert_eq!((review.reason, review.step.as_deref()), (Reason::UndoFailed, Some("pay")));
            assert_eq!(review.owner, "support");
            assert_eq!(review.first.unwrap().message, "refused", "the review includes the original failure");
            let state = inspect(&client, run).await;
            assert_eq!(state.step(CallNumber(1)).unwrap().undo.failed, 3, "the retry policy allows three attempts");
            stuck.push(run);
        }
        assert_eq!((remote.count("unpay"), remote.count("unbook")), (6, 0), "earlier steps are not undone yet");
        for run in others {
            assert_eq!(until_ended(&client, run).await, "completed");
        }
        stop_all(workers).await;
        let _workers = store.workers(&remote, common_sagas).await;
        tokio::time::sleep(Duration::from_millis(500)).await;
        assert_eq!(remote.count("unpay"), 6, "a restart does not retry the undo");
        for run in stuck {
            assert_eq!(row(&client, run).await.state.name(), "review");
        }
    });
}

/// apache/servicecomb-pack#590.
#[test]
pub(crate) fn only_a_successful_undo_counts_as_done() {
    on_all_stores(|store, remote| async move {
        remote.always("pay", Act::Refuse);
        remote.script("unbook", &[Act::Panic]);
        let _workers = store.workers(&remote, common_sagas).await;
        let client = store.client();
        let run = client.start(four_steps(item())).await.unwrap().id();
        assert_eq!(until_ended(&client, run).await, "refused");
        let kinds = entry_kinds(&client, run).await;
        let from = kinds.iter().position(|kind| kind == "unwind_started").unwrap();
        let unwind = ["unwind_started", "attempt_started", "attempt_failed", "attempt_started", "undone", "ended"];
        assert_eq!(kinds[from..], unwind);

        remote.always("unbook", Act::Panic);
        let run = client.start(four_steps(item())).await.unwrap().id();
        assert_eq!(until_review(&client, run).await.reason, Reason::UndoFailed);
        assert_eq!(count_entries(&client, run, "undone").await, 0);
        assert!(!row(&client, run).await.state.is_terminal());
    });
}

/// apache/incubator-seata#2848. Ten minutes pass on a clock that runs 200 times faster. A refused undo is not retried
/// at all, because `refused` means that a retry cannot help.
#[test]
pub(crate) fn conflicting_undo_opens_a_review_without_retrying() {
    with_fast_clock(200, |store, remote| async move {
        remote.always("ship", Act::Refuse);
        remote.always("unpay", Act::Conflict);
        let _workers = store.workers(&remote, common_sagas).await;
        let client = store.client();
        let run = client.start(four_steps(item())).await.unwrap();
        let review = until_review(&client, run.id()).await;
        assert_eq!((review.reason, review.last.code.as_deref()), (Reason::UndoRefused, Some("conflict")));
        assert_eq!(review.actions, [Action::Retry, Action::MarkUndone, Action::Escalate, Action::Abandon]);
        let length = row(&client, run.id()).await.length;
        tokio::time::sleep(Duration::from_secs(3)).await;
        assert_eq!((remote.count("unpay"), row(&client, run.id()).await.length), (1, length));
        client.decide(run.id(), review.review, Decision::MarkUndone, "anna", "paid back by hand").await.unwrap();
        let refused = RunOutcome::Refused(StepError::Failed(RemoteError::Refused));
        assert_eq!(run.outcome().await.unwrap(), refused);
        assert_eq!((remote.count("unpay"), remote.count("unbook")), (1, 1));
    });
}

step_with_undo! {
    lock(), compensable(undo = unlock, retry(max_attempts = 6, initial_interval = "1s", factor = 2.0, max_interval = "60s", jitter = false)),
    idempotent(key), timeout = "20s"
}

#[saga(version = 1, owner = "support")]
pub async fn locked(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    lock(cx).await?;
    Ok(close(cx, &item).await?.into_inner())
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<locked>()
}

/// dtm-labs/dtm#306. An authentication error that is declared `refused` opens a review after the first call. An error
/// that is declared `transient` is retried under the undo's policy. There are only six calls in a minute, even though
/// workers keep polling and a client is waiting.
#[test]
pub(crate) fn undo_follows_its_policy_with_many_workers_and_waiters() {
    with_fast_clock(30, |store, _| async move {
        for (response, calls, reason) in
            [(Act::Unauthorized, 1, Reason::UndoRefused), (Act::Busy, 6, Reason::UndoFailed)]
        {
            let remote = FakeRemote::default();
            remote.always("close", Act::Refuse);
            remote.always("unlock", response);
            let workers = store.workers(&remote, sagas).await;
            let client = store.client();
            let run = client.start(locked(item())).await.unwrap();
            let waiter = tokio::spawn({
                let run = run.clone();
                async move { run.outcome().await }
            });
            until_sent(&remote, "unlock", calls).await;
            let review = until_review(&client, run.id()).await;
            assert_eq!(review.reason, reason);
            if response == Act::Unauthorized {
                assert_eq!(review.last.code.as_deref(), Some("auth"));
            } else {
                let began = |index: usize| {
                    remote.requests().iter().filter(|sent| sent.step == "unlock").nth(index).unwrap().began
                };
                // The first backoff is so short that the worker sleeps through it in real time.
                assert!(began(1) - began(0) >= Duration::from_millis(900), "a second passed");
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
            assert_eq!(remote.count("unlock"), calls, "no further call within half a minute");
            waiter.abort();
            stop_all(workers).await;
        }
    });
}
