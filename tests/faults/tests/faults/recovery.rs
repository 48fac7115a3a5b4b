//! Kinds 10 and 11: recovery from the journal, and double execution around start and restart.

use crate::harness::{
    by_manual_clock, ended, everywhere, row, start_all, stop_all, until, until_sent, until_state, with_one_worker,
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
        seen: "After a restart one saga cannot be loaded; recovery stops there, and the others run nowhere.",
        right: "Each run is loaded by itself. The broken one is quarantined with its cause and its owner, and goes on when it is repaired.",
        tests: &[here![a_run_that_cannot_be_read_holds_up_no_other_and_goes_on_when_it_is_repaired]],
        waits: None,
    },
    Fault {
        number: 20,
        source: "oxidecomputer/omicron#10531; oxidecomputer/steno PR #462",
        seen: "Recovery refuses a journal that the engine itself wrote: one legal pair of states was missing.",
        right: "Every prefix that the engine can write is accepted and goes on to an end.",
        tests: &[
            elsewhere!["saga-model/src/decide/tests.rs": every_prefix_is_accepted_and_goes_on_to_an_end],
            here![a_join_that_was_never_reached_is_no_obstacle_to_recovery],
        ],
        waits: None,
    },
    Fault {
        number: 21,
        source: "dbos-inc/dbos-transact-java#491, fix PR #493",
        seen: "A run that is started just after the launch is executed twice: by its caller and by the sweep.",
        right: "A run is adopted by its lease, not by its age; what is born claimed is nobody else's.",
        tests: &[here![runs_that_are_started_while_workers_look_for_work_are_executed_once]],
        waits: None,
    },
    Fault {
        number: 22,
        source: "dbos-inc/dbos-transact-py#804; oban-bg/oban#862",
        seen: "The old instance of a rolling deploy, still draining, takes back what the new one queued, and dies with it.",
        right: "Every start of a process has an identity of its own; who drains claims nothing; leases end by themselves.",
        tests: &[here![a_worker_that_drains_claims_nothing_and_its_successor_of_the_same_name_goes_on]],
        waits: None,
    },
    Fault {
        number: 72,
        source: "A trial on this engine",
        seen: "One step ends its process each time; after five crashes a person is asked about it, and about all that was under way beside it.",
        right: "What was lost before is tried with fewer and fewer beside it, in the end alone: only the culprit is asked about, with how often and when.",
        tests: &[
            here![of_all_that_was_lost_together_only_the_culprit_is_asked_about],
            elsewhere!["saga-engine/src/suspects.rs": the_more_often_attempts_were_lost_the_fewer_begin_together],
        ],
        waits: None,
    },
];

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Go;

#[saga(version = 1, owner = "desk")]
pub async fn pausing(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    book(cx, &what).await?;
    let _ = signal::<Go>(cx).within(seconds(600)).await;
    Ok(pay(cx, &what).await?.into_inner())
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<pausing>().saga::<four>().saga::<diamond>()
}

/// Spoils what is read of one run.
#[derive(Default)]
struct Spoils(Mutex<Option<RunId>>);

impl Interceptor for Spoils {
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
pub(crate) fn a_run_that_cannot_be_read_holds_up_no_other_and_goes_on_when_it_is_repaired() {
    by_manual_clock(|at, remote| async move {
        let spoils = Arc::new(Spoils::default());
        let spoiled = at.clone().intercepted_by(&spoils);
        let workers = at.workers(&remote, sagas).await;
        let client = at.client();
        let runs = start_all(&client, 30, |_| pausing(what())).await;
        for run in &runs {
            until_state(&client, *run, "waiting").await;
        }
        stop_all(workers).await;
        *spoils.0.lock().unwrap() = Some(runs[2]);
        for run in &runs {
            client.run::<pausing>(*run).await.unwrap().send(Go).await.unwrap();
        }
        let _workers = spoiled.workers(&remote, sagas).await;
        for run in runs.iter().filter(|run| **run != runs[2]) {
            assert_eq!(ended(&client, *run).await, "completed");
        }
        let review = crate::harness::asked(&client, runs[2]).await;
        assert_eq!((review.reason, review.owner.as_str()), (Reason::JournalBroken, "desk"));
        assert_eq!(client.store().quarantined(Page::first(9)).await.unwrap().len(), 1);
        assert_eq!(remote.count("pay"), 29);
        *spoils.0.lock().unwrap() = None;
        at.manual().advance(Duration::from_secs(31));
        assert_eq!(ended(&client, runs[2]).await, "completed");
        assert!(client.reviews(Page::first(9)).await.unwrap().is_empty());
        assert_eq!((remote.count("book"), remote.count("pay")), (30, 30));
    });
}

/// Holds up the first commit that would end a run, for ever.
#[derive(Default)]
struct BeforeTheEnd(AtomicBool);

impl Interceptor for BeforeTheEnd {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        let ends = |write: &Write| matches!(write, Write::Append(append) if append.head.state.is_terminal());
        if writes.iter().any(ends) && !self.0.swap(true, Ordering::SeqCst) {
            return Box::pin(std::future::pending());
        }
        store.commit(writes)
    }
}

#[saga(version = 1, owner = "desk")]
pub async fn diamond(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    let both = join!(cx, { Ok(*book(cx, &what).await?) }, { Ok(*pay(cx, &what).await?) }).await?;
    ship(cx, &what).await?;
    Ok(both.0)
}

/// oxidecomputer/omicron#10531. The worker is killed when the undo was done and nothing but the final record is missing. That record
/// and the undo's own are one commit here, so the undo is sent again, under its key.
#[test]
pub(crate) fn a_join_that_was_never_reached_is_no_obstacle_to_recovery() {
    everywhere(|at, remote| async move {
        let at = at.short_leases();
        let held_up = Arc::new(BeforeTheEnd::default());
        remote.always("pay", Act::Refuse);
        let first = at.clone().intercepted_by(&held_up).worker(&remote, sagas).await;
        let client = at.client();
        let run = client.start(diamond(what())).await.unwrap();
        until("the end held up", async || held_up.0.load(Ordering::SeqCst).then_some(())).await;
        first.kill();
        let _workers = at.workers(&remote, sagas).await;
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        assert_eq!((remote.count("book"), remote.count("unbook"), remote.count("ship")), (1, 2, 0));
        assert!(remote.effects().is_empty());
    });
}

/// dbos-inc/dbos-transact-java#491.
#[test]
pub(crate) fn runs_that_are_started_while_workers_look_for_work_are_executed_once() {
    everywhere(|mut at, remote| async move {
        at.settings.poll = Duration::from_millis(1);
        let workers = at.workers(&remote, all).await;
        let client = at.client();
        let starts: Vec<_> = (0..100)
            .map(|_| {
                let engine = workers[0].engine().clone();
                tokio::spawn(async move { engine.start(published(what())).await.unwrap().run() })
            })
            .collect();
        for started in starts {
            assert_eq!(ended(&client, started.await.unwrap()).await, "completed");
        }
        assert_eq!((remote.count("book"), remote.count("publish")), (100, 100));
    });
}

/// dbos-inc/dbos-transact-py#804. The old worker drains with an attempt in flight, and is killed before it has ended.
#[test]
pub(crate) fn a_worker_that_drains_claims_nothing_and_its_successor_of_the_same_name_goes_on() {
    with_one_worker(|at, remote| async move {
        let at = at.short_leases();
        remote.script("book", &[Act::Hang]);
        let old = at.worker(&remote, sagas).await;
        let client = at.client();
        let stuck = client.start(four(what())).await.unwrap();
        until_sent(&remote, "book", 1).await;
        old.begin_stop(Duration::from_secs(30));
        let new = at.worker(&remote, sagas).await;
        assert_ne!(old.engine().worker(), new.engine().worker());
        let runs = start_all(&client, 10, |_| pausing(what())).await;
        for run in runs {
            until("somebody to have it or to have had it", async || {
                Some(row(&client, run).await).filter(|row| row.state.name() == "waiting")
            })
            .await;
        }
        assert_eq!(row(&client, stuck.run()).await.worker.as_ref(), Some(old.engine().worker()), "still in flight");
        old.kill();
        let killed = Instant::now();
        assert_eq!(stuck.outcome().await.unwrap(), RunOutcome::Completed(7));
        // A lease and a poll take a second; the rest is for a machine that has other things to do.
        assert!(killed.elapsed() < Duration::from_secs(6), "{:?}", killed.elapsed());
        assert_eq!((remote.made("book"), remote.count("book")), (11, 12));
    });
}

// Ends its worker each time: the test does it.
step_with_undo! { explode(), compensable(undo = defuse), idempotent(key), timeout = "20s" }

#[saga(version = 1, owner = "desk")]
pub async fn exploding(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(explode(cx).await?.into_inner())
}

/// A trial on this engine.
#[test]
pub(crate) fn of_all_that_was_lost_together_only_the_culprit_is_asked_about() {
    with_one_worker(|at, remote| async move {
        let mut at = at.short_leases();
        at.settings.concurrency = 32;
        remote.always("explode", Act::Hang);
        remote.always("book", Act::Slow(Duration::from_millis(400)));
        let client = at.client();
        let culprit = client.start(exploding()).await.unwrap().run();
        let innocent = start_all(&client, 8, |_| four(what())).await;
        let known = |builder: EngineBuilder<FakeRemote>| builder.saga::<exploding>().saga::<four>();
        let question = loop {
            let (worker, before) = (at.worker(&remote, known).await, remote.count("explode"));
            let question = until("another crash, or a question", async || {
                let open = client.reviews(Page::first(100)).await.unwrap();
                (remote.count("explode") > before || !open.is_empty()).then_some(open)
            });
            let question = question.await;
            if !question.is_empty() {
                for run in &innocent {
                    assert_eq!(ended(&client, *run).await, "completed");
                }
                break client.reviews(Page::first(100)).await.unwrap();
            }
            worker.kill();
        };
        assert_eq!(question.len(), 1, "{question:?}");
        assert_eq!((question[0].run, question[0].reason), (culprit, Reason::CrashLoop));
        assert!(question[0].last.message.starts_with("5 times in a row a worker was lost"), "{question:?}");
    });
}
