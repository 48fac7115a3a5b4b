//! Kinds 12, 13 and 24: leases and fences, clocks that disagree, and renewal over a store that is slow or gone.

use crate::harness::{
    START, by_jumping_clock, by_manual_clock, ended, entries, everywhere, inspect, row, start_all, until, until_sent,
    with_one_worker,
};
use crate::registry::{Fault, elsewhere, here};
use crate::steps::*;
use saga_core::decide::RunSummary;
use saga_core::store::{Append, Due, LeaseAction, Refused, StoreError, StoreFuture, Write};
use saga_core::{EngineBuilder, RunOutcome, Saga, StepCx, Timestamp, UndoCx, saga, step};
use saga_faults::intercept::{Interceptor, cut_off};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::{Duration, Instant};

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 23,
        source: "aegra/aegra#547",
        seen: "A stalled worker loses its lease, one of the same name takes the run, and the stalled attempt passes every check.",
        right: "Every claim has a fence of its own; renewal, append and release name it and are refused if it is stale.",
        tests: &[
            here![a_worker_that_was_frozen_past_its_lease_writes_nothing],
            elsewhere!["saga-core/tests/store_conformance.rs": the_memory_store_keeps_the_contract],
            elsewhere!["saga-sqlite/tests/conformance.rs": a_file_keeps_the_contract],
        ],
        waits: None,
    },
    Fault {
        number: 24,
        source: "rapina-rs/rapina#793",
        seen: "A worker is killed, and its job stays `running` for ever: only pending rows were ever claimed.",
        right: "A lease that has ended is claimed again within a lease and a poll.",
        tests: &[
            here![the_run_of_a_killed_worker_is_claimed_again_when_its_lease_ends],
            elsewhere!["tests/tests/takeover.rs": a_run_is_taken_over_within_a_lease_and_a_poll],
            elsewhere!["tests/crash/tests/storm.rs": two_workers_in_a_storm_of_kills_keep_every_promise],
        ],
        waits: None,
    },
    Fault {
        number: 25,
        source: "Krzysztof318/MailFathom#1989 (fix PR #1993)",
        seen: "A replica whose clock runs ahead reads a live lease as ended, and runs the job a second time.",
        right: "The store's clock decides; spans, not instants, come in.",
        tests: &[
            here![no_clock_but_the_stores_decides],
            elsewhere!["saga-postgres/tests/conformance.rs": by_the_clock_of_the_server_it_keeps_the_contract],
            elsewhere!["tests/crash/tests/storm.rs": three_workers_on_a_server_that_crashes_itself_keep_every_promise],
        ],
        waits: None,
    },
    Fault {
        number: 26,
        source: "apache/dolphinscheduler#12170",
        seen: "With a worker's clock two minutes behind the master's every task starts two minutes late.",
        right: "No span is computed from two clocks; a negative one counts as none.",
        tests: &[
            here![no_clock_but_the_stores_decides],
            elsewhere!["saga-model/src/run.rs": instants_print_as_rfc_3339_and_saturate],
        ],
        waits: None,
    },
    Fault {
        number: 47,
        source: "hatchet-dev/hatchet PR #1003 and #2060; oban-bg/oban#364; nisshchayarathi/gitverse-nextjs#1102",
        seen: "Heartbeats wait behind queries, live workers are declared dead, and heartbeats overlap.",
        right: "One renewal at a time, for all runs; a worker that cannot renew stops acting before its lease ends.",
        tests: &[
            here![
                renewals_never_overlap_and_a_slow_store_loses_no_lease,
                a_worker_without_its_store_begins_nothing_and_nothing_runs_twice_when_it_is_back,
                a_run_that_its_worker_dropped_is_not_renewed_for_ever
            ],
            elsewhere!["tests/tests/stalls.rs": an_attempt_does_not_go_on_behind_a_lease_that_has_ended],
            elsewhere![
                "saga-postgres/tests/failures.rs": with_a_full_pool_runs_are_still_written_claimed_and_renewed
            ],
        ],
        waits: None,
    },
    Fault {
        number: 48,
        source: "taskforcesh/bullmq#4729; timgit/pg-boss#850; graphile/worker#541",
        seen: "After a dropped LISTEN connection wake-ups are lost until the process is started again.",
        right: "Polling is enough; the listener comes back by itself and shows its state.",
        tests: &[elsewhere![
            "saga-postgres/tests/failures.rs": connections_that_are_killed_are_opened_anew,
            "saga-postgres/tests/hints.rs": who_listens_comes_back_after_its_connection_or_its_server_was_lost,
        ]],
        waits: None,
    },
    Fault {
        number: 62,
        source: "A trial on this engine",
        seen: "The clock jumps ahead by an hour, and a worker claims the run that it is working on: the step is sent again, or a person is asked.",
        right: "A worker never claims what it has, and the leases of others are judged by the time that passed.",
        tests: &[
            here![a_clock_that_jumps_takes_no_run_from_its_worker],
            elsewhere![
                "saga-store/src/pace.rs": after_a_jump_leases_are_judged_by_the_old_time_until_they_could_be_renewed
            ],
        ],
        waits: None,
    },
    Fault {
        number: 63,
        source: "A trial on this engine",
        seen: "A worker that cannot renew its leases goes on claiming, loses each run again, and 60 runs cause 116 requests.",
        right: "Who cannot renew claims nothing, and starts nothing itself, until it can.",
        tests: &[here![a_worker_that_cannot_renew_takes_no_run]],
        waits: None,
    },
    Fault {
        number: 64,
        source: "A trial on this engine",
        seen: "A step blocks its thread: no time limit ends it, two of them stop everybody else, and nobody is told.",
        right: "A warning, a metric and the run's status name the step, and what to write instead.",
        tests: &[here![a_step_that_blocks_its_thread_is_named]],
        waits: None,
    },
    Fault {
        number: 83,
        source: "riverqueue/river#1225; brettwooldridge/HikariCP#1802",
        seen: "After a fail-over, pooled connections stay on the old server, which takes no writes, until the process is started again.",
        right: "Such connections are closed. Runs wait for the new server, and a step that the old one failed has lost no attempt.",
        tests: &[elsewhere![
            "saga-postgres/tests/failover.rs": after_a_fail_over_local_steps_leave_the_old_server_and_lose_no_attempt,
            "saga-postgres/tests/failover.rs": after_a_fail_over_a_pool_of_the_application_is_left_with_no_connection_to_the_old_server,
            "saga-postgres/tests/failover.rs": a_server_that_crashes_in_the_middle_of_a_local_step_costs_it_no_attempt,
            "saga-postgres/tests/failover.rs": a_local_step_that_gets_no_transaction_waits_for_one,
        ]],
        waits: None,
    },
    Fault {
        number: 84,
        source: "divviup/divviup-api#416",
        seen: "A table is missing: the queue's worker ends, the process lives on, and nothing makes progress.",
        right: "A missing table or privilege is no run's fault: all wait, say what to mend, and go on then.",
        tests: &[elsewhere![
            "saga-postgres/tests/unfit.rs": runs_wait_for_a_privilege_that_was_revoked,
            "saga-postgres/tests/unfit.rs": runs_wait_for_a_table_that_is_missing,
        ]],
        waits: None,
    },
];

/// Blocks its thread at the first attempt: nothing of its worker moves, not even the renewal of its lease.
#[step(compensable(undo = unfreeze), idempotent(key), timeout = "20s")]
pub async fn freeze(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    if cx.attempt() == 1 {
        cx.env().note("frozen");
        std::thread::sleep(Duration::from_millis(2_500));
    }
    cx.env().act("freeze", cx.key(), 1).await
}
pub async fn unfreeze(cx: &UndoCx<FakeRemote>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("unfreeze", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "desk")]
pub async fn freezing(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    freeze(cx).await?;
    Ok(close(cx, &what).await?.into_inner())
}

step_with_undo! {
    later(), compensable(undo = unlater),
    idempotent(key), retry(times = 2, base = "30s", jitter = false), timeout = "20s"
}

#[saga(version = 1, owner = "desk")]
pub async fn trying_later(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    book(cx, &what).await?;
    Ok(later(cx).await?.into_inner())
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<freezing>().saga::<four>().saga::<trying_later>()
}

/// Krzysztof318/MailFathom#1989 and apache/dolphinscheduler#12170. The store's clock stands still, years before the machine's,
/// then years after it: the first step starts at once, a step that takes three leases is not taken away, and a retry is due
/// when the store's clock says so.
#[test]
pub(crate) fn no_clock_but_the_stores_decides() {
    by_manual_clock(|at, _| async move {
        let at = at.short_leases();
        for shows in [Timestamp(1_000_000), START.plus(Duration::from_secs(20 * 365 * 86_400))] {
            at.manual().set(shows);
            let remote = FakeRemote::default();
            remote.script("book", &[Act::Slow(Duration::from_millis(2_700))]);
            remote.script("later", &[Act::Busy]);
            let workers = at.workers(&remote, sagas).await;
            let (client, began) = (at.client(), Instant::now());
            let run = client.start(trying_later(what())).await.unwrap().run();
            until_sent(&remote, "book", 1).await;
            assert!(began.elapsed() < Duration::from_secs(2), "{:?}", began.elapsed());
            let due = until("the retry", async || {
                let row = row(&client, run).await;
                row.due.filter(|_| row.worker.is_none() && remote.count("later") == 1).map(|due| (due, row.fence))
            });
            let (due, fence) = due.await;
            assert_eq!((remote.count("book"), fence), (1, 1), "nobody took it away");
            // The engine reads the store's clock now and then, and counts on from there by its own.
            let late = due.since(shows.plus(Duration::from_secs(30)));
            assert!(due >= shows.plus(Duration::from_secs(30)) && late < Duration::from_secs(5), "{due} at {shows}");
            let state = client.inspect(run).await.unwrap();
            assert!(state.updated == shows && state.started == shows, "no instant but the store's is stored");
            at.manual().advance(Duration::from_secs(35));
            assert_eq!(ended(&client, run).await, "completed");
            crate::harness::stop_all(workers).await;
        }
    });
}

/// aegra/aegra#547. Both workers have the same name. The frozen one's late request reaches the remote, under the same key: a
/// remote that counts every request can refuse it by the fence it is handed.
#[test]
pub(crate) fn a_worker_that_was_frozen_past_its_lease_writes_nothing() {
    with_one_worker(|at, remote| async move {
        let at = at.short_leases();
        let frozen = at.worker(&remote, sagas).await;
        let client = at.client();
        let run = client.start(freezing(what())).await.unwrap();
        until("the freeze", async || (!remote.notes().is_empty()).then_some(())).await;
        remote.script("close", &[Act::Hold]);
        let other = at.worker(&remote, sagas).await;
        until_sent(&remote, "close", 1).await;
        // What the frozen one would still ask for, if it did not know better.
        let (store, state) = (client.store(), inspect(&client, run.run()).await);
        let lease = at.settings.lease;
        assert!(store.renew(frozen.engine().worker(), lease).await.unwrap().is_empty(), "it holds nothing");
        for then in [LeaseAction::Keep, LeaseAction::Release(Due::Now)] {
            let append = Append {
                run: run.run(),
                fence: 1,
                length: state.length,
                entries: Vec::new(),
                head: RunSummary::of(&state),
                inbox_seen: None,
                inbox_taken: Vec::new(),
                reviews: Vec::new(),
                relatives: Vec::new(),
                then,
            };
            let answer = store.commit(vec![Write::Append(append)]).await.unwrap().remove(0);
            assert!(matches!(answer, Err(Refused::StaleFence { fence: 1, .. })), "{answer:?}");
        }
        assert_eq!(row(&client, run.run()).await.worker.as_ref(), Some(other.engine().worker()));
        remote.release("close");
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        let written = crate::harness::kinds(&client, run.run()).await;
        until_sent(&remote, "freeze", 2).await;
        tokio::time::sleep(Duration::from_millis(300)).await;
        assert_eq!(crate::harness::kinds(&client, run.run()).await, written, "the late one wrote nothing");
        let done = written.iter().filter(|kind| *kind == "step_done").count();
        assert_eq!((done, entries(&client, run.run(), "attempt_lost").await), (2, 1), "{written:?}");
        assert_eq!((remote.made("freeze"), remote.count("close")), (1, 1));
        // The other one says so, with its next renewal.
        let took = async || {
            let workers = client.store().workers().await.unwrap();
            let other = workers.into_iter().find(|row| row.worker == *other.engine().worker())?;
            (other.claims.taken_over == 1).then_some(())
        };
        until("a run that was taken over in the figures of who took it", took).await;
        // It lost a run and nothing else: it goes on with others.
        other.kill();
        assert_eq!(client.start(four(what())).await.unwrap().outcome().await.unwrap(), RunOutcome::Completed(7));
        drop(frozen);
    });
}

/// rapina-rs/rapina#793. The storm has real processes and SIGKILL. `takeover.rs` measures the delay exactly, in virtual time.
#[test]
pub(crate) fn the_run_of_a_killed_worker_is_claimed_again_when_its_lease_ends() {
    everywhere(|at, remote| async move {
        let at = at.short_leases();
        remote.script("book", &[Act::Hang]);
        let first = at.worker(&remote, sagas).await;
        let client = at.client();
        let run = client.start(four(what())).await.unwrap();
        until_sent(&remote, "book", 1).await;
        first.kill();
        let killed = Instant::now();
        let lease_end = row(&client, run.run()).await.due.unwrap();
        assert!(lease_end <= client.store().now().await.unwrap().plus(at.settings.lease), "{lease_end}");
        let _others = at.workers(&remote, sagas).await;
        until_sent(&remote, "book", 2).await;
        assert!(killed.elapsed() < Duration::from_secs(5), "{:?}", killed.elapsed());
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!(row(&client, run.run()).await.fence, 2, "two claims");
        assert_eq!(remote.made("book"), 1);
    });
}

/// Takes its time, or does not answer at all; counts renewals that overlap.
#[derive(Default)]
struct Line {
    takes: Duration,
    is_down: AtomicBool,
    answers_no_claim: AtomicBool,
    renewing: AtomicU32,
    overlapped: AtomicBool,
    renewed: AtomicU32,
}

impl Interceptor for Line {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            let renews = name == "renew";
            if renews && self.renewing.fetch_add(1, Ordering::SeqCst) > 0 {
                self.overlapped.store(true, Ordering::SeqCst);
            }
            tokio::time::sleep(self.takes).await;
            if renews {
                self.renewing.fetch_sub(1, Ordering::SeqCst);
                self.renewed.fetch_add(1, Ordering::SeqCst);
            }
            let refused = name == "claim" && self.answers_no_claim.load(Ordering::SeqCst);
            if refused || self.is_down.load(Ordering::SeqCst) { cut_off::<()>() } else { Ok::<(), StoreError>(()) }
        })
    }
}

/// hatchet-dev/hatchet PR #1003: every request to the store takes 200 ms, and a step takes three leases.
#[test]
pub(crate) fn renewals_never_overlap_and_a_slow_store_loses_no_lease() {
    with_one_worker(|at, remote| async move {
        let at = at.short_leases();
        let line = Arc::new(Line { takes: Duration::from_millis(200), ..Line::default() });
        remote.always("book", Act::Slow(Duration::from_millis(2_700)));
        let _workers = at.clone().intercepted_by(&line).workers(&remote, sagas).await;
        let client = at.client();
        let runs = start_all(&client, 4, |_| four(what())).await;
        for run in runs {
            assert_eq!(ended(&client, run).await, "completed");
            assert_eq!(row(&client, run).await.fence, 1, "no lease was lost");
        }
        assert_eq!(remote.count("book"), 4);
        assert!(line.renewed.load(Ordering::SeqCst) > 5 && !line.overlapped.load(Ordering::SeqCst));
    });
}

/// oban-bg/oban#364: the store is gone for two leases, in the middle of a step.
#[test]
pub(crate) fn a_worker_without_its_store_begins_nothing_and_nothing_runs_twice_when_it_is_back() {
    everywhere(|at, remote| async move {
        let at = at.short_leases();
        let line = Arc::new(Line::default());
        remote.script("book", &[Act::Hold]);
        let _workers = at.clone().intercepted_by(&line).workers(&remote, sagas).await;
        let client = at.client();
        let run = client.start(four(what())).await.unwrap();
        until_sent(&remote, "book", 1).await;
        line.is_down.store(true, Ordering::SeqCst);
        remote.release("book");
        tokio::time::sleep(Duration::from_millis(2_000)).await;
        assert_eq!(remote.sent(), ["book"], "an intent that is not durable is not acted on");
        line.is_down.store(false, Ordering::SeqCst);
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        for step in ["book", "pay", "ship", "close"] {
            assert_eq!(remote.made(step), 1, "{step}");
        }
        assert!(remote.count("book") <= 2 && remote.count("pay") == 1, "{:?}", remote.sent());
    });
}

/// oban-bg/oban#364: what is renewed with all the others must be worked on. The store is gone for longer than the lease, and when
/// it is back the renewal comes first: it finds the lease still in the name of this worker, which has dropped the run.
#[test]
pub(crate) fn a_run_that_its_worker_dropped_is_not_renewed_for_ever() {
    with_one_worker(|at, remote| async move {
        let at = at.short_leases();
        let line = Arc::new(Line::default());
        remote.script("book", &[Act::Hold]);
        let _workers = at.clone().intercepted_by(&line).workers(&remote, sagas).await;
        let run = at.client().start(four(what())).await.unwrap();
        until_sent(&remote, "book", 1).await;
        line.is_down.store(true, Ordering::SeqCst);
        line.answers_no_claim.store(true, Ordering::SeqCst);
        remote.release("book");
        tokio::time::sleep(Duration::from_millis(2_000)).await;
        line.is_down.store(false, Ordering::SeqCst);
        let renewed = line.renewed.load(Ordering::SeqCst);
        until("renewals", async || (line.renewed.load(Ordering::SeqCst) > renewed + 1).then_some(())).await;
        line.answers_no_claim.store(false, Ordering::SeqCst);
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!((remote.made("book"), remote.count("pay")), (1, 1));
    });
}

/// A trial on this engine. What is not idempotent would be asked about.
#[test]
pub(crate) fn a_clock_that_jumps_takes_no_run_from_its_worker() {
    by_jumping_clock(|at, remote| async move {
        remote.script("book", &[Act::Slow(Duration::from_millis(1_500))]);
        remote.script("send", &[Act::Slow(Duration::from_millis(1_500))]);
        let _workers = at.workers(&remote, |builder| builder.saga::<posted>()).await;
        let run = at.client().start(posted(what())).await.unwrap();
        for step in ["book", "send"] {
            until_sent(&remote, step, 1).await;
            at.jump(3_600);
        }
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!(remote.sent(), ["book", "send", "close"]);
    });
}

/// The store answers everything but renewals.
#[derive(Default)]
struct NoRenewal {
    is_on: AtomicBool,
    refused: AtomicU32,
}

impl Interceptor for NoRenewal {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        let refuses = name == "renew" && self.is_on.load(Ordering::SeqCst);
        self.refused.fetch_add(u32::from(refuses), Ordering::SeqCst);
        Box::pin(std::future::ready(if refuses { cut_off() } else { Ok(()) }))
    }
}

/// A trial on this engine.
#[test]
pub(crate) fn a_worker_that_cannot_renew_takes_no_run() {
    with_one_worker(|at, remote| async move {
        let at = at.short_leases();
        let renewal = Arc::new(NoRenewal::default());
        renewal.is_on.store(true, Ordering::SeqCst);
        remote.always("send", Act::Slow(Duration::from_millis(1_200)));
        let worker = at.clone().intercepted_by(&renewal).worker(&remote, |builder| builder.saga::<posted>()).await;
        // A claim may be on its way before the first renewal fails.
        until("renewals", async || (renewal.refused.load(Ordering::SeqCst) > 15).then_some(())).await;
        let client = at.client();
        let runs = start_all(&client, 10, |_| posted(what())).await;
        let here = worker.engine().start(posted(what())).await.unwrap().run();
        tokio::time::sleep(Duration::from_millis(2_500)).await;
        assert_eq!(remote.sent(), [""; 0], "nothing is begun");
        renewal.is_on.store(false, Ordering::SeqCst);
        for run in runs.into_iter().chain([here]) {
            assert_eq!(ended(&client, run).await, "completed");
        }
        assert_eq!(remote.count("send"), 11);
    });
}

/// A trial on this engine.
#[test]
pub(crate) fn a_step_that_blocks_its_thread_is_named() {
    with_one_worker(|at, remote| async move {
        if format!("{at:?}").contains("postgres") {
            return; // The answers of the server come to the only thread, which is blocked.
        }
        let worker = at.worker(&remote, sagas).await;
        let run = at.client().start(freezing(what())).await.unwrap().run();
        until("the freeze", async || (!remote.notes().is_empty()).then_some(())).await;
        let run = worker.engine().run::<freezing>(run).await.unwrap();
        let told = until("a word about it", async || {
            run.status().await.unwrap().why.filter(|why| why.contains("has blocked its thread"))
        });
        assert!(told.await.starts_with("`freeze` has blocked its thread for 1 s"));
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
    });
}
