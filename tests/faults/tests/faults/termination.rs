//! Races between cancellation and completion, forced termination, graceful stops and retention.

use crate::harness::{count_entries, on_all_stores, start_all, until, until_review, with_one_worker};
use crate::registry::{Fault, elsewhere, here};
use crate::steps::*;
use saga_core::decide::JOURNAL_LIMIT;
use saga_core::journal::{Action, Decision, Reason};
use saga_core::store::{Page, RunFilter, Store, Write};
use saga_core::{CallNumber, CancelResult, Client, EngineBuilder, RunOutcome, Saga, new_uuid, saga};
use saga_faults::intercept::{CommitFuture, Interceptor};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 53,
        source: "dbos-inc/dbos-transact-golang PR #77; dbos-transact-py PR #703",
        symptom: "A run is cancelled, and a moment later its own completion overwrites that with success.",
        behaviour: "After an accepted cancellation the run cannot complete. If a cancellation comes too late, its \
                    caller is told so.",
        tests: &[here![no_run_completes_after_an_accepted_cancel, cancel_just_before_the_final_commit_wins]],
        needs: None,
    },
    Fault {
        number: 54,
        source: "temporalio/temporal#1069; restatedev/restate#401",
        symptom: "The server terminates a run that reaches its history limit, without letting it clean up.",
        behaviour: "At the limit a review opens, while the run can still be undone. Abandoning a run requires a \
                    reason, and lists the effects that remain.",
        tests: &[
            here![full_journal_opens_a_review_and_can_be_undone, abandoned_run_lists_its_remaining_effects],
            elsewhere!["saga-cli/tests/command.rs": reviews_are_resolved_on_sqlite],
        ],
        needs: None,
    },
    Fault {
        number: 55,
        source: "Appsilon/mediforce#907; graphile/worker#352",
        symptom: "A deploy interrupts a long step. The interruption is reported much later, as a timeout.",
        behaviour: "A graceful stop waits for a grace period, and then records the attempt as interrupted and releases \
                    the run. An interruption does not count as a failed attempt, and never starts an unwind.",
        tests: &[elsewhere![
            "tests/crash/tests/graceful_stop.rs": stop_during_step_undoes_nothing_and_counts_no_failure,
            "tests/crash/tests/graceful_stop.rs": stop_with_enough_grace_records_the_outcome,
            "tests/crash/tests/graceful_stop.rs": stop_during_undo_counts_no_failure,
        ]],
        needs: None,
    },
    Fault {
        number: 56,
        source: "Altinn/altinn-studio#20005; pgflow-dev/pgflow PR #224",
        symptom: "Retention deletes failed runs, along with the data that is needed to resume or undo them.",
        behaviour: "Only runs that need no further action can be purged, and each is purged as a whole.",
        tests: &[elsewhere![
            "saga-sqlite/tests/schema_doc.rs": deleting_a_run_cascades_to_its_journal_inbox_and_reviews,
            "tests/tests/operators/client.rs": a_purge_removes_old_runs_and_keeps_their_audit_records,
        ]],
        needs: None,
    },
];

#[saga(version = 1, owner = "support")]
pub async fn racing(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    Ok(pay(cx, &item).await?.into_inner())
}

/// dbos-inc/dbos-transact-golang PR #77. Cancels 100 runs at varying moments around their completion.
#[test]
pub(crate) fn no_run_completes_after_an_accepted_cancel() {
    on_all_stores(|store, remote| async move {
        remote.always("pay", Act::Slow(Duration::from_millis(10)));
        let client = store.client();
        let runs = start_all(&client, 100, |_| racing(item())).await;
        // The first run is cancelled before any worker starts, and the last run after it has ended. This ensures that
        // both results occur.
        let racing: Vec<_> = (0..100_u64)
            .zip(runs)
            .map(|(number, run)| {
                let client = client.clone();
                tokio::spawn(async move {
                    let run = client.run::<racing>(run).await.unwrap();
                    tokio::time::sleep(Duration::from_millis(number * 37 % 120)).await;
                    if number == 99 {
                        let _ = run.outcome().await.unwrap();
                    }
                    let answer = run.cancel("anna", "").await.unwrap();
                    (run.id(), answer, run.outcome().await.unwrap())
                })
            })
            .collect();
        until("the first cancel", async || {
            let requested = client.store().list(RunFilter::default(), Page::first(100)).await.unwrap();
            requested.iter().any(|row| row.cancel_requested).then_some(())
        })
        .await;
        let _workers = store.workers(&remote, sagas).await;
        let (mut accepted, mut late) = (0, 0);
        for raced in racing {
            let (run, answer, outcome) = raced.await.unwrap();
            match (answer, outcome) {
                (CancelResult::Accepted, RunOutcome::Cancelled(_)) if remote.left(run) == 0 => accepted += 1,
                (CancelResult::AlreadyEnded(_), RunOutcome::Completed(7)) if remote.left(run) == 2 => late += 1,
                (answer, outcome) => panic!("{answer:?}, and then {outcome:?}, {} left", remote.left(run)),
            }
        }
        assert!(accepted > 0 && late > 0 && accepted + late == 100, "{accepted} accepted, {late} late");
    });
}

/// Cancels a run while the commit that would complete it is in flight.
struct CancelBeforeCompletion(Client, OnceLock<CancelResult>);

impl Interceptor for CancelBeforeCompletion {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        Box::pin(async move {
            for write in &writes {
                if let Write::Append(append) = write
                    && append.head.state.name() == "completed"
                {
                    let answer = self.0.run::<racing>(append.run).await.unwrap().cancel("anna", "").await.unwrap();
                    self.1.get_or_init(|| answer);
                }
            }
            store.commit(writes).await
        })
    }
}

/// dbos-inc/dbos-transact-golang PR #77. Forces the race that the previous test only hits at random.
#[test]
pub(crate) fn cancel_just_before_the_final_commit_wins() {
    on_all_stores(|store, remote| async move {
        let client = store.client();
        let cancels = Arc::new(CancelBeforeCompletion(client.clone(), OnceLock::new()));
        let _workers = store.clone().intercepted_by(&cancels).workers(&remote, sagas).await;
        let outcome = client.start(racing(item())).await.unwrap().outcome().await.unwrap();
        assert_eq!(cancels.1.get(), Some(&CancelResult::Accepted));
        assert!(matches!(outcome, RunOutcome::Cancelled(_)), "{outcome:?}");
        assert_eq!(remote.sent(), ["book", "pay", "unpay", "unbook"]);
    });
}

/// Generates more UUIDs than a journal can hold.
#[saga(version = 1, owner = "support")]
pub async fn journal_filler(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    for _ in 0..20_000 {
        let _ = new_uuid(cx).await;
    }
    Ok(0)
}

/// temporalio/temporal#1069. The test also checks, through a metric, that each run causes a warning at 80% of the
/// limit.
#[test]
pub(crate) fn full_journal_opens_a_review_and_can_be_undone() {
    let recorder = metrics_util::debugging::DebuggingRecorder::new();
    let metrics = recorder.snapshotter();
    recorder.install().unwrap();
    with_one_worker(|store, remote| async move {
        let _workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let run = client.start(journal_filler(item())).await.unwrap();
        let review = until_review(&client, run.id()).await;
        assert_eq!((review.reason, review.last.code.as_deref()), (Reason::ForwardExhausted, Some("journal_limit")));
        assert!(review.actions.contains(&Action::Compensate), "{:?}", review.actions);
        let drawn = count_entries(&client, run.id(), "value_drawn").await as u64;
        assert!((JOURNAL_LIMIT - 10..=JOURNAL_LIMIT).contains(&drawn), "{drawn}");
        client.decide(run.id(), review.review, Decision::Compensate, "anna", "it never ends").await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
        assert!(remote.effects().is_empty());
        // The limit applies only to forward work, so the undo can exceed it.
        assert!(crate::harness::row(&client, run.id()).await.length > JOURNAL_LIMIT);
    });
    let metrics = metrics.snapshot().into_vec();
    let warned = metrics.iter().filter_map(|(key, .., value)| match (key.key().name(), value) {
        ("saga_journals_nearly_full_total", metrics_util::debugging::DebugValue::Counter(count)) => Some(count),
        _ => None,
    });
    assert_eq!(warned.sum::<u64>(), crate::harness::store_count());
}

/// restatedev/restate#401. Abandoning a run requires a reason.
#[test]
pub(crate) fn abandoned_run_lists_its_remaining_effects() {
    on_all_stores(|store, remote| async move {
        remote.always("close", Act::Refuse);
        remote.always("unship", Act::Refuse);
        let _workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let run = client.start(four_steps(item())).await.unwrap();
        let review = until_review(&client, run.id()).await;
        client.decide(run.id(), review.review, Decision::Abandon, "anna", "  ").await.unwrap();
        until("the refusal of a decision without a reason", async || {
            (count_entries(&client, run.id(), "decision_refused").await == 1).then_some(())
        })
        .await;
        client.decide(run.id(), review.review, Decision::Abandon, "anna", "the shop is gone").await.unwrap();
        let left = [0, 1, 2].map(CallNumber).to_vec();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Abandoned { by: "anna".to_owned(), left });
        assert_eq!(remote.effects(), ["book", "pay", "ship"]);
    });
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<racing>().saga::<journal_filler>().saga::<four_steps>()
}
