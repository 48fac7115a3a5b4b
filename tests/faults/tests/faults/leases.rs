//! Leases and fences, clock skew, and lease renewal while the store is slow or unavailable.

use crate::harness::{
    START, count_entries, inspect, on_all_stores, on_embedded_stores, row, start_all, until, until_ended, until_sent,
    with_jumping_clock, with_manual_clock, with_one_worker,
};
use crate::registry::{Fault, elsewhere, here};
use crate::steps::*;
use saga_core::decide::RunSummary;
use saga_core::store::{Append, Due, LeaseAction, Refused, StoreError, StoreFuture, Write};
use saga_core::{EngineBuilder, RunOutcome, Saga, StepCx, Timestamp, UndoCx, saga, step};
use saga_faults::intercept::{Interceptor, unavailable};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::{Duration, Instant};

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 23,
        source: "aegra/aegra#547",
        symptom: "A stalled worker loses its lease, and a worker with the same name takes the run. The stalled worker \
                  still passes every ownership check.",
        behaviour: "Every claim has its own fence. Renewals, appends and releases carry the fence, and are rejected if \
                    it is stale.",
        tests: &[
            here![worker_frozen_past_its_lease_writes_nothing],
            elsewhere!["saga-core/tests/store_conformance.rs": the_memory_store_passes_the_conformance_suite],
            elsewhere!["saga-sqlite/tests/conformance.rs": a_file_store_passes_the_conformance_suite],
        ],
        needs: None,
    },
    Fault {
        number: 24,
        source: "rapina-rs/rapina#793",
        symptom: "A worker is killed, and its job stays `running` forever because only pending rows are claimed.",
        behaviour: "The run is claimed again within one lease and one poll interval.",
        tests: &[
            here![run_of_killed_worker_is_reclaimed_after_its_lease],
            elsewhere!["tests/tests/workers/takeover.rs": a_run_is_taken_over_within_a_lease_and_a_poll],
            elsewhere!["tests/crash/tests/storm.rs": two_workers_on_sqlite_survive_the_storm],
        ],
        needs: None,
    },
    Fault {
        number: 25,
        source: "Krzysztof318/MailFathom#1989 (fix PR #1993)",
        symptom: "A replica whose clock is ahead sees a live lease as expired, and runs the job a second time.",
        behaviour: "Only the store's clock decides when a lease expires. Workers send the store durations, not \
                    instants.",
        tests: &[
            here![only_the_store_clock_counts],
            elsewhere!["saga-postgres/tests/conformance.rs": conforms_with_the_server_clock],
            elsewhere!["saga-mysql/tests/conformance.rs": conforms_with_the_server_clock],
            elsewhere!["tests/crash/tests/storm.rs": three_workers_on_crashing_postgres_survive_the_storm],
            elsewhere!["tests/crash/tests/storm.rs": three_workers_on_crashing_mysql_survive_the_storm],
        ],
        needs: None,
    },
    Fault {
        number: 26,
        source: "apache/dolphinscheduler#12170",
        symptom: "A worker's clock is two minutes behind the master's, and every task starts two minutes late.",
        behaviour: "No duration is computed from two different clocks, and a negative duration counts as zero.",
        tests: &[
            here![only_the_store_clock_counts],
            elsewhere!["saga-core/model/src/run.rs": timestamps_print_as_rfc_3339_and_saturate],
        ],
        needs: None,
    },
    Fault {
        number: 47,
        source: "hatchet-dev/hatchet PR #1003 and #2060; oban-bg/oban#364; nisshchayarathi/gitverse-nextjs#1102",
        symptom: "Heartbeats queue behind queries, so live workers are declared dead and heartbeats overlap.",
        behaviour: "A worker sends one renewal at a time for all its runs. If it cannot renew, it stops acting before \
                    its lease expires.",
        tests: &[
            here![
                slow_store_causes_no_overlapping_renewal_or_lost_lease,
                store_outage_starts_no_step_and_doubles_no_effect,
                lease_of_a_dropped_run_is_not_renewed_forever
            ],
            elsewhere!["tests/tests/workers/stalls.rs": an_attempt_does_not_continue_after_its_lease_expires],
            elsewhere![
                "saga-postgres/tests/failures.rs": exhausted_pool_does_not_block_commits_claims_or_renewals
            ],
        ],
        needs: None,
    },
    Fault {
        number: 48,
        source: "taskforcesh/bullmq#4729; timgit/pg-boss#850; graphile/worker#541",
        symptom: "After a LISTEN connection drops, wake-ups are lost until the process restarts.",
        behaviour: "Polling alone is enough for progress. The listener reconnects automatically and reports its state.",
        tests: &[elsewhere![
            "saga-postgres/tests/failures.rs": killed_connections_are_reopened,
            "saga-postgres/tests/notifications.rs": listener_reconnects_after_a_lost_connection_or_a_restart,
        ]],
        needs: None,
    },
    Fault {
        number: 62,
        source: "Found while testing this engine",
        symptom: "The clock jumps ahead by an hour, and a worker claims a run that it is already executing. The step \
                  is sent again, or a review opens.",
        behaviour: "A worker never claims a run that it already holds. It uses elapsed time, not the clock's reading, \
                    to decide whether another worker's lease has expired.",
        tests: &[
            here![clock_jump_takes_no_run_from_its_worker],
            elsewhere![
                "saga-core/store/src/clock_jumps.rs": a_forward_jump_is_ignored_for_one_lease
            ],
        ],
        needs: None,
    },
    Fault {
        number: 63,
        source: "Found while testing this engine",
        symptom: "A worker that cannot renew its leases keeps claiming runs and losing them. As a result, 60 runs \
                  cause 116 requests.",
        behaviour: "Until a renewal succeeds, the worker claims no runs, and does not execute the runs that it starts.",
        tests: &[here![worker_that_cannot_renew_claims_no_run]],
        needs: None,
    },
    Fault {
        number: 64,
        source: "Found while testing this engine",
        symptom: "A step blocks its thread. No timeout can end it, two such steps stop all other runs, and nothing is \
                  reported.",
        behaviour: "A warning, a metric and the run's status identify the step. The warning suggests `spawn_blocking`.",
        tests: &[here![run_status_names_a_step_that_blocks_its_thread]],
        needs: None,
    },
    Fault {
        number: 83,
        source: "riverqueue/river#1225; brettwooldridge/HikariCP#1802",
        symptom: "After a failover, pooled connections stay on the old, read-only server until the process restarts.",
        behaviour: "Connections to the old server are closed, and runs wait for the new server. A step's failure on \
                    the old server does not count as an attempt.",
        tests: &[elsewhere![
            "saga-postgres/tests/failover.rs": transactional_steps_follow_a_failover_without_losing_an_attempt,
            "saga-postgres/tests/failover.rs": shared_pool_drops_the_old_primary_after_a_failover,
            "saga-postgres/tests/failover.rs": server_crash_during_a_transactional_step_costs_no_attempt,
            "saga-postgres/tests/failover.rs": transactional_step_waits_for_a_connection,
        ]],
        needs: None,
    },
    Fault {
        number: 84,
        source: "divviup/divviup-api#416",
        symptom: "A table is missing. The queue's worker exits, the process keeps running, and nothing makes progress.",
        behaviour: "A missing table or privilege does not fail any run. All runs wait, the error says what to fix, and \
                    the runs resume once it is fixed.",
        tests: &[elsewhere![
            "saga-postgres/tests/broken_schema.rs": runs_wait_for_a_privilege_that_was_revoked,
            "saga-postgres/tests/broken_schema.rs": runs_wait_for_a_table_that_is_missing,
        ]],
        needs: None,
    },
];

/// The note with which a test ends the freeze.
const THAW: &str = "thaw";

/// Blocks its thread on the first attempt, which stops the whole worker, including lease renewal.
#[step(compensable(undo = unfreeze), idempotent(key), timeout = "20s")]
pub async fn freeze(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    if cx.attempt() == 1 {
        cx.env().note("frozen");
        // If the test fails before it ends the freeze, the worker must still be able to stop.
        let limit = Instant::now() + Duration::from_secs(40);
        while !cx.env().notes().iter().any(|note| note == THAW) && Instant::now() < limit {
            std::thread::sleep(Duration::from_millis(10));
        }
    }
    cx.env().act("freeze", cx.key(), 1).await
}
pub async fn unfreeze(cx: &UndoCx<FakeRemote>, _output: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("unfreeze", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "support")]
pub async fn freezing(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    freeze(cx).await?;
    Ok(close(cx, &item).await?.into_inner())
}

step_with_undo! {
    later(), compensable(undo = unlater),
    idempotent(key), retry(max_attempts = 2, initial_interval = "30s", jitter = false), timeout = "20s"
}

#[saga(version = 1, owner = "support")]
pub async fn trying_later(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    Ok(later(cx).await?.into_inner())
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<freezing>().saga::<four_steps>().saga::<trying_later>()
}

/// Krzysztof318/MailFathom#1989 and apache/dolphinscheduler#12170. The store's clock is frozen years behind the system
/// clock, and then years ahead of it. In both cases:
/// - the first step must start at once;
/// - a worker must keep its run during a step that lasts three times as long as the lease;
/// - the due time of a retry must be computed from the store's clock.
#[test]
pub(crate) fn only_the_store_clock_counts() {
    with_manual_clock(|store, _| async move {
        let store = store.short_leases();
        for store_time in [Timestamp(1_000_000), START.plus(Duration::from_secs(20 * 365 * 86_400))] {
            store.manual_clock().set(store_time);
            let remote = FakeRemote::default();
            remote.script("book", &[Act::Slow(Duration::from_millis(2_700))]);
            remote.script("later", &[Act::Busy]);
            let workers = store.workers(&remote, sagas).await;
            let (client, began) = (store.client(), Instant::now());
            let run = client.start(trying_later(item())).await.unwrap().id();
            until_sent(&remote, "book", 1).await;
            assert!(began.elapsed() < Duration::from_secs(2), "{:?}", began.elapsed());
            let due = until("the retry", async || {
                let row = row(&client, run).await;
                row.due.filter(|_| row.worker.is_none() && remote.count("later") == 1).map(|due| (due, row.fence))
            });
            let (due, fence) = due.await;
            assert_eq!((remote.count("book"), fence), (1, 1), "the run was not taken over");
            // The due time may be slightly late: the engine samples the store's clock periodically, and extrapolates
            // with its own clock in between.
            let late = due.since(store_time.plus(Duration::from_secs(30)));
            assert!(
                due >= store_time.plus(Duration::from_secs(30)) && late < Duration::from_secs(5),
                "{due} at {store_time}"
            );
            let state = client.inspect(run).await.unwrap();
            assert!(
                state.updated == store_time && state.started == store_time,
                "all timestamps come from the store's clock"
            );
            store.manual_clock().advance(Duration::from_secs(35));
            assert_eq!(until_ended(&client, run).await, "completed");
            crate::harness::stop_all(workers).await;
        }
    });
}

/// aegra/aegra#547. Both workers have the same name. The frozen worker's late request reaches the remote service with
/// the same key. A service that does not deduplicate can reject it by its fence.
#[test]
pub(crate) fn worker_frozen_past_its_lease_writes_nothing() {
    with_one_worker(|store, remote| async move {
        let store = store.short_leases();
        let frozen = store.worker(&remote, sagas).await;
        let client = store.client();
        let run = client.start(freezing(item())).await.unwrap();
        until("the freeze", async || (!remote.notes().is_empty()).then_some(())).await;
        remote.script("close", &[Act::Hold]);
        let other = store.worker(&remote, sagas).await;
        until_sent(&remote, "close", 1).await;
        // Send the writes that the frozen worker would send if it had not noticed the lost lease.
        let (backend, state) = (client.store(), inspect(&client, run.id()).await);
        let lease = store.settings.lease;
        assert!(backend.renew(frozen.engine().worker(), lease).await.unwrap().is_empty(), "it holds no lease");
        for then in [LeaseAction::Keep, LeaseAction::Release(Due::Now)] {
            let append = Append {
                run: run.id(),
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
            let result = backend.commit(vec![Write::Append(append)]).await.unwrap().remove(0);
            assert!(matches!(result, Err(Refused::StaleFence { fence: 1, .. })), "{result:?}");
        }
        assert_eq!(row(&client, run.id()).await.worker.as_ref(), Some(other.engine().worker()));
        remote.release("close");
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        let written = crate::harness::entry_kinds(&client, run.id()).await;
        remote.note(THAW);
        until_sent(&remote, "freeze", 2).await;
        tokio::time::sleep(Duration::from_millis(300)).await;
        assert_eq!(crate::harness::entry_kinds(&client, run.id()).await, written, "the frozen worker wrote nothing");
        let done = written.iter().filter(|kind| *kind == "step_done").count();
        assert_eq!((done, count_entries(&client, run.id(), "attempt_lost").await), (2, 1), "{written:?}");
        assert_eq!((remote.made("freeze"), remote.count("close")), (1, 1));
        // The other worker reports the takeover with its next renewal.
        let reports_takeover = async || {
            let workers = client.store().workers().await.unwrap();
            let other = workers.into_iter().find(|row| row.worker == *other.engine().worker())?;
            (other.claims.taken_over == 1).then_some(())
        };
        until("the takeover in the worker's statistics", reports_takeover).await;
        // The frozen worker lost only that run, and still executes new ones.
        other.kill();
        assert_eq!(client.start(four_steps(item())).await.unwrap().outcome().await.unwrap(), RunOutcome::Completed(7));
        drop(frozen);
    });
}

/// rapina-rs/rapina#793. The crash tests cover real processes and SIGKILL. Another test measures the exact delay in
/// virtual time.
#[test]
pub(crate) fn run_of_killed_worker_is_reclaimed_after_its_lease() {
    on_all_stores(|store, remote| async move {
        let store = store.short_leases();
        remote.script("book", &[Act::Hang]);
        let first = store.worker(&remote, sagas).await;
        let client = store.client();
        let run = client.start(four_steps(item())).await.unwrap();
        until_sent(&remote, "book", 1).await;
        first.kill();
        let killed = Instant::now();
        let lease_end = row(&client, run.id()).await.due.unwrap();
        assert!(lease_end <= client.store().now().await.unwrap().plus(store.settings.lease), "{lease_end}");
        let _others = store.workers(&remote, sagas).await;
        until_sent(&remote, "book", 2).await;
        assert!(killed.elapsed() < Duration::from_secs(5), "{:?}", killed.elapsed());
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!(row(&client, run.id()).await.fence, 2, "two claims");
        assert_eq!(remote.made("book"), 1);
    });
}

/// A connection to the store that is slow or down. It also detects overlapping renewals.
#[derive(Default)]
struct FaultyLink {
    latency: Duration,
    is_down: AtomicBool,
    fails_claims: AtomicBool,
    renewing: AtomicU32,
    overlapped: AtomicBool,
    renewed: AtomicU32,
}

impl Interceptor for FaultyLink {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            let renews = name == "renew";
            if renews && self.renewing.fetch_add(1, Ordering::SeqCst) > 0 {
                self.overlapped.store(true, Ordering::SeqCst);
            }
            tokio::time::sleep(self.latency).await;
            if renews {
                self.renewing.fetch_sub(1, Ordering::SeqCst);
                self.renewed.fetch_add(1, Ordering::SeqCst);
            }
            let refused = name == "claim" && self.fails_claims.load(Ordering::SeqCst);
            if refused || self.is_down.load(Ordering::SeqCst) { unavailable::<()>() } else { Ok::<(), StoreError>(()) }
        })
    }
}

/// hatchet-dev/hatchet PR #1003: every request to the store takes 200 ms, and a step lasts three times as long as the
/// lease.
#[test]
pub(crate) fn slow_store_causes_no_overlapping_renewal_or_lost_lease() {
    with_one_worker(|store, remote| async move {
        let mut store = store.short_leases();
        // From one renewal's request to the next one's answer takes 700 ms. The rest is the margin for a busy machine.
        store.settings.lease = Duration::from_millis(1_800);
        let link = Arc::new(FaultyLink { latency: Duration::from_millis(200), ..FaultyLink::default() });
        remote.always("book", Act::Slow(store.settings.lease * 3));
        let _workers = store.clone().intercepted_by(&link).workers(&remote, sagas).await;
        let client = store.client();
        let runs = start_all(&client, 4, |_| four_steps(item())).await;
        for run in runs {
            assert_eq!(until_ended(&client, run).await, "completed");
            assert_eq!(row(&client, run).await.fence, 1, "no lease was lost");
        }
        assert_eq!(remote.count("book"), 4);
        assert!(link.renewed.load(Ordering::SeqCst) > 5 && !link.overlapped.load(Ordering::SeqCst));
    });
}

/// oban-bg/oban#364: in the middle of a step, the store is unavailable for twice the length of the lease.
#[test]
pub(crate) fn store_outage_starts_no_step_and_doubles_no_effect() {
    on_all_stores(|store, remote| async move {
        let store = store.short_leases();
        let link = Arc::new(FaultyLink::default());
        remote.script("book", &[Act::Hold]);
        let _workers = store.clone().intercepted_by(&link).workers(&remote, sagas).await;
        let client = store.client();
        let run = client.start(four_steps(item())).await.unwrap();
        until_sent(&remote, "book", 1).await;
        link.is_down.store(true, Ordering::SeqCst);
        remote.release("book");
        tokio::time::sleep(Duration::from_millis(2_000)).await;
        assert_eq!(remote.sent(), ["book"], "an intent that is not durable is not acted on");
        link.is_down.store(false, Ordering::SeqCst);
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        for step in ["book", "pay", "ship", "close"] {
            assert_eq!(remote.made(step), 1, "{step}");
        }
        assert!(remote.count("book") <= 2 && remote.count("pay") == 1, "{:?}", remote.sent());
    });
}

/// oban-bg/oban#364: one request renews all of a worker's leases. Here the store is down for longer than the lease, so
/// the worker drops its run. When the store is back, the worker renews before it can claim. It must not keep renewing
/// the lease of the dropped run, or the run would never continue.
#[test]
pub(crate) fn lease_of_a_dropped_run_is_not_renewed_forever() {
    with_one_worker(|store, remote| async move {
        let store = store.short_leases();
        let link = Arc::new(FaultyLink::default());
        remote.script("book", &[Act::Hold]);
        let _workers = store.clone().intercepted_by(&link).workers(&remote, sagas).await;
        let run = store.client().start(four_steps(item())).await.unwrap();
        until_sent(&remote, "book", 1).await;
        link.is_down.store(true, Ordering::SeqCst);
        link.fails_claims.store(true, Ordering::SeqCst);
        remote.release("book");
        tokio::time::sleep(Duration::from_millis(2_000)).await;
        link.is_down.store(false, Ordering::SeqCst);
        let renewed = link.renewed.load(Ordering::SeqCst);
        until("renewals", async || (link.renewed.load(Ordering::SeqCst) > renewed + 1).then_some(())).await;
        link.fails_claims.store(false, Ordering::SeqCst);
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!((remote.made("book"), remote.count("pay")), (1, 1));
    });
}

/// Found while testing this engine. If the worker lost the run during the non-idempotent step, a review would open.
#[test]
pub(crate) fn clock_jump_takes_no_run_from_its_worker() {
    with_jumping_clock(|store, remote| async move {
        remote.script("book", &[Act::Slow(Duration::from_millis(1_500))]);
        remote.script("send", &[Act::Slow(Duration::from_millis(1_500))]);
        let _workers = store.workers(&remote, |builder| builder.saga::<posted>()).await;
        let run = store.client().start(posted(item())).await.unwrap();
        for step in ["book", "send"] {
            until_sent(&remote, step, 1).await;
            store.jump(3_600);
        }
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!(remote.sent(), ["book", "send", "close"]);
    });
}

/// Fails lease renewals, and passes all other requests through.
#[derive(Default)]
struct FailingRenewals {
    is_failing: AtomicBool,
    refused: AtomicU32,
}

impl Interceptor for FailingRenewals {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        let refuses = name == "renew" && self.is_failing.load(Ordering::SeqCst);
        self.refused.fetch_add(u32::from(refuses), Ordering::SeqCst);
        Box::pin(std::future::ready(if refuses { unavailable() } else { Ok(()) }))
    }
}

/// Found while testing this engine.
#[test]
pub(crate) fn worker_that_cannot_renew_claims_no_run() {
    with_one_worker(|store, remote| async move {
        let store = store.short_leases();
        let renewal = Arc::new(FailingRenewals::default());
        renewal.is_failing.store(true, Ordering::SeqCst);
        remote.always("send", Act::Slow(Duration::from_millis(1_200)));
        let worker = store.clone().intercepted_by(&renewal).worker(&remote, |builder| builder.saga::<posted>()).await;
        // A claim may already be in flight when the first renewal fails.
        until("renewals", async || (renewal.refused.load(Ordering::SeqCst) > 15).then_some(())).await;
        let client = store.client();
        let runs = start_all(&client, 10, |_| posted(item())).await;
        let local = worker.engine().start(posted(item())).await.unwrap().id();
        tokio::time::sleep(Duration::from_millis(2_500)).await;
        assert_eq!(remote.sent(), [""; 0], "no step was sent");
        renewal.is_failing.store(false, Ordering::SeqCst);
        for run in runs.into_iter().chain([local]) {
            assert_eq!(until_ended(&client, run).await, "completed");
        }
        assert_eq!(remote.count("send"), 11);
    });
}

/// Found while testing this engine. A server's responses would arrive on the worker's only thread, which is blocked.
#[test]
pub(crate) fn run_status_names_a_step_that_blocks_its_thread() {
    on_embedded_stores(|store, remote| async move {
        let worker = store.worker(&remote, sagas).await;
        let run = store.client().start(freezing(item())).await.unwrap().id();
        until("the freeze", async || (!remote.notes().is_empty()).then_some(())).await;
        let run = worker.engine().run::<freezing>(run).await.unwrap();
        let warning = until("the warning in the run's status", async || {
            run.status().await.unwrap().why.filter(|why| why.contains("has blocked its thread"))
        });
        assert!(warning.await.starts_with("`freeze` has blocked its thread for 1 s"));
        remote.note(THAW);
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
    });
}
