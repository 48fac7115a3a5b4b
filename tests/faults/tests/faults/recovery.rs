//! Recovery from the journal, and double execution around starts and restarts.

use crate::harness::{
    on_all_stores, row, start_all, stop_all, until, until_ended, until_sent, until_state, with_manual_clock,
    with_one_worker,
};
use crate::registry::{Fault, elsewhere, here};
use crate::steps::*;
use saga_core::journal::Reason;
use saga_core::store::{Page, Store, StoredEntry, Write};
use saga_core::time::seconds;
use saga_core::{EngineBuilder, RunId, RunOutcome, Saga, Signal, join, saga, signal};
use saga_faults::intercept::{CommitFuture, Interceptor};
use serde::{Deserialize, Serialize};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 19,
        source: "oxidecomputer/omicron#5947 (rewritten in PR #6063)",
        symptom: "After a restart one saga cannot be loaded. Recovery stops there, and the other sagas never resume.",
        behaviour: "Each run is loaded separately. A broken run is quarantined with its cause, and resumes once it is \
                    repaired. Its owner gets a review.",
        tests: &[here![unreadable_run_blocks_no_other_and_resumes_when_repaired]],
        needs: None,
    },
    Fault {
        number: 20,
        source: "oxidecomputer/omicron#10531; oxidecomputer/steno PR #462",
        symptom: "Recovery rejects a journal that the engine itself wrote, because one legal pair of states was not \
                  handled.",
        behaviour: "Recovery accepts every prefix of any journal that the engine can write, and the run continues \
                    until it ends.",
        tests: &[
            elsewhere!["saga-core/model/src/decide/tests.rs": every_prefix_is_accepted_and_goes_on_to_an_end],
            here![run_recovers_from_a_join_that_never_completed],
        ],
        needs: None,
    },
    Fault {
        number: 21,
        source: "dbos-inc/dbos-transact-java#491, fix PR #493",
        symptom: "A run that starts just after launch is executed twice: by its caller and by the recovery sweep.",
        behaviour: "A run is taken over only when its lease expires or its worker is provably dead, not because of its \
                    age. A worker that creates a run and claims it in the same write holds its lease from the start.",
        tests: &[here![runs_started_while_workers_poll_execute_once]],
        needs: None,
    },
    Fault {
        number: 22,
        source: "dbos-inc/dbos-transact-py#804; oban-bg/oban#862",
        symptom: "In a rolling deploy, the old instance is still draining, claims work that the new one queued, and \
                  exits with it.",
        behaviour: "A worker gets a new ID each time its process starts. A draining worker claims nothing, and its \
                    leases expire on their own.",
        tests: &[here![draining_worker_claims_nothing_and_its_successor_takes_over]],
        needs: None,
    },
    Fault {
        number: 72,
        source: "Found while testing this engine",
        symptom: "One step crashes its process every time. After five crashes a review opens for it, and for every \
                  other step that was in flight.",
        behaviour: "Attempts that were lost in a crash are retried with decreasing concurrency, and finally one at a \
                    time. Only the step that causes the crashes gets a review, which states how often and when it \
                    crashed.",
        tests: &[
            here![crash_loop_opens_a_review_only_for_the_culprit],
            elsewhere!["saga-core/engine/src/runtime/crash_throttle.rs": more_losses_allow_fewer_concurrent_attempts],
        ],
        needs: None,
    },
];

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Go;

#[saga(version = 1, owner = "support")]
pub async fn pausing(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    let _ = signal::<Go>(cx).within(seconds(600)).await;
    Ok(pay(cx, &item).await?.into_inner())
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<pausing>().saga::<four_steps>().saga::<diamond>()
}

/// Corrupts the journal of one run when it is read.
#[derive(Default)]
struct CorruptJournal(Mutex<Option<RunId>>);

impl Interceptor for CorruptJournal {
    fn journal(&self, run: RunId, _: u32, mut entries: Vec<StoredEntry>) -> Vec<StoredEntry> {
        if *self.0.lock().unwrap() == Some(run)
            && let Some(last) = entries.last_mut()
        {
            last.body.truncate(3);
        }
        entries
    }
}

/// oxidecomputer/omicron#5947.
#[test]
pub(crate) fn unreadable_run_blocks_no_other_and_resumes_when_repaired() {
    with_manual_clock(|store, remote| async move {
        let corruption = Arc::new(CorruptJournal::default());
        let corrupted = store.clone().intercepted_by(&corruption);
        let workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let runs = start_all(&client, 30, |_| pausing(item())).await;
        for run in &runs {
            until_state(&client, *run, "waiting").await;
        }
        stop_all(workers).await;
        *corruption.0.lock().unwrap() = Some(runs[2]);
        for run in &runs {
            client.run::<pausing>(*run).await.unwrap().send(Go).await.unwrap();
        }
        let _workers = corrupted.workers(&remote, sagas).await;
        for run in runs.iter().filter(|run| **run != runs[2]) {
            assert_eq!(until_ended(&client, *run).await, "completed");
        }
        let review = crate::harness::until_review(&client, runs[2]).await;
        assert_eq!((review.reason, review.owner.as_str()), (Reason::JournalBroken, "support"));
        assert_eq!(client.store().quarantined(Page::first(9)).await.unwrap().len(), 1);
        assert_eq!(remote.count("pay"), 29);
        *corruption.0.lock().unwrap() = None;
        store.manual_clock().advance(Duration::from_secs(31));
        assert_eq!(until_ended(&client, runs[2]).await, "completed");
        assert!(client.reviews(Page::first(9)).await.unwrap().is_empty());
        assert_eq!((remote.count("book"), remote.count("pay")), (30, 30));
    });
}

/// Blocks the first commit that would end a run, forever.
#[derive(Default)]
struct BlockFinalCommit(AtomicBool);

impl Interceptor for BlockFinalCommit {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        let ends = |write: &Write| matches!(write, Write::Append(append) if append.head.state.is_terminal());
        if writes.iter().any(ends) && !self.0.swap(true, Ordering::SeqCst) {
            return Box::pin(std::future::pending());
        }
        store.commit(writes)
    }
}

#[saga(version = 1, owner = "support")]
pub async fn diamond(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    let both = join!(cx, { Ok(*book(cx, &item).await?) }, { Ok(*pay(cx, &item).await?) }).await?;
    ship(cx, &item).await?;
    Ok(both.0)
}

/// oxidecomputer/omicron#10531. The worker is killed after it has sent the undo, during the run's final commit. That
/// commit would also have recorded the undo, so the next worker retries the undo with the same key.
#[test]
pub(crate) fn run_recovers_from_a_join_that_never_completed() {
    on_all_stores(|store, remote| async move {
        let store = store.short_leases();
        let blocker = Arc::new(BlockFinalCommit::default());
        remote.always("pay", Act::Refuse);
        let first = store.clone().intercepted_by(&blocker).worker(&remote, sagas).await;
        let client = store.client();
        let run = client.start(diamond(item())).await.unwrap();
        until("the final commit to block", async || blocker.0.load(Ordering::SeqCst).then_some(())).await;
        first.kill();
        let _workers = store.workers(&remote, sagas).await;
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        assert_eq!((remote.count("book"), remote.count("unbook"), remote.count("ship")), (1, 2, 0));
        assert!(remote.effects().is_empty());
    });
}

/// dbos-inc/dbos-transact-java#491.
#[test]
pub(crate) fn runs_started_while_workers_poll_execute_once() {
    on_all_stores(|mut store, remote| async move {
        store.settings.poll = Duration::from_millis(1);
        let workers = store.workers(&remote, common_sagas).await;
        let client = store.client();
        let starts: Vec<_> = (0..100)
            .map(|_| {
                let engine = workers[0].engine().clone();
                tokio::spawn(async move { engine.start(published(item())).await.unwrap().id() })
            })
            .collect();
        for started in starts {
            assert_eq!(until_ended(&client, started.await.unwrap()).await, "completed");
        }
        assert_eq!((remote.count("book"), remote.count("publish")), (100, 100));
    });
}

/// dbos-inc/dbos-transact-py#804. The old worker drains with an attempt in flight, and is killed before the attempt
/// ends.
#[test]
pub(crate) fn draining_worker_claims_nothing_and_its_successor_takes_over() {
    with_one_worker(|store, remote| async move {
        let store = store.short_leases();
        remote.script("book", &[Act::Hang]);
        let old = store.worker(&remote, sagas).await;
        let client = store.client();
        let stuck = client.start(four_steps(item())).await.unwrap();
        until_sent(&remote, "book", 1).await;
        old.begin_stop(Duration::from_secs(30));
        let new = store.worker(&remote, sagas).await;
        assert_ne!(old.engine().worker(), new.engine().worker());
        let runs = start_all(&client, 10, |_| pausing(item())).await;
        for run in runs {
            until("the run to reach its wait", async || {
                Some(row(&client, run).await).filter(|row| row.state.name() == "waiting")
            })
            .await;
        }
        assert_eq!(row(&client, stuck.id()).await.worker.as_ref(), Some(old.engine().worker()), "still in flight");
        old.kill();
        let killed = Instant::now();
        assert_eq!(stuck.outcome().await.unwrap(), RunOutcome::Completed(7));
        // The lease and one poll interval add up to one second. The rest is margin for a busy machine.
        assert!(killed.elapsed() < Duration::from_secs(6), "{:?}", killed.elapsed());
        assert_eq!((remote.made("book"), remote.count("book")), (11, 12));
    });
}

// Simulates a step that crashes its worker every time. The test kills the worker itself.
step_with_undo! { explode(), compensable(undo = defuse), idempotent(key), timeout = "20s" }

#[saga(version = 1, owner = "support")]
pub async fn exploding(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(explode(cx).await?.into_inner())
}

/// Found while testing this engine.
#[test]
pub(crate) fn crash_loop_opens_a_review_only_for_the_culprit() {
    with_one_worker(|store, remote| async move {
        let mut store = store.short_leases();
        store.settings.concurrency = 32;
        remote.always("explode", Act::Hang);
        remote.always("book", Act::Slow(Duration::from_millis(400)));
        let client = store.client();
        let culprit = client.start(exploding()).await.unwrap().id();
        let innocent = start_all(&client, 8, |_| four_steps(item())).await;
        let register = |builder: EngineBuilder<FakeRemote>| builder.saga::<exploding>().saga::<four_steps>();
        let open_reviews = loop {
            let (worker, before) = (store.worker(&remote, register).await, remote.count("explode"));
            let open_reviews = until("another crash or a review", async || {
                let open = client.reviews(Page::first(100)).await.unwrap();
                (remote.count("explode") > before || !open.is_empty()).then_some(open)
            });
            let open_reviews = open_reviews.await;
            if !open_reviews.is_empty() {
                for run in &innocent {
                    assert_eq!(until_ended(&client, *run).await, "completed");
                }
                break client.reviews(Page::first(100)).await.unwrap();
            }
            worker.kill();
        };
        assert_eq!(open_reviews.len(), 1, "{open_reviews:?}");
        assert_eq!((open_reviews[0].run, open_reviews[0].reason), (culprit, Reason::CrashLoop));
        assert!(open_reviews[0].last.message.starts_with("5 times in a row a worker was lost"), "{open_reviews:?}");
    });
}
