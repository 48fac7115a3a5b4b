//! Backoff, bursts of due runs, deadlines and durable waits.

use crate::harness::{
    on_all_stores, row, start_all, stop_all, until, until_ended, until_sent, until_state, with_manual_clock,
    with_one_worker,
};
use crate::registry::{Fault, elsewhere, here};
use crate::steps::*;
use saga_core::contract::Retry;
use saga_core::store::Due;
use saga_core::time::{LONGEST, parse, seconds};
use saga_core::{
    EngineBuilder, Failure, RunOutcome, Saga, Signal, StepCx, StepError, Timestamp, UndoCx, saga, signal, sleep, step,
};
use serde::{Deserialize, Serialize};
use std::time::{Duration, Instant};

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 33,
        source: "aws/aws-sdk-java#874; yigit/android-priority-jobqueue#419; onosproject/onos-lib-go PR #127",
        symptom: "After about thirty failures the computed backoff is negative, which causes an immediate retry or a \
                  panic.",
        behaviour: "The backoff saturates at its cap. It is never zero or negative, and never panics.",
        tests: &[
            here![backoff_stays_within_bounds_and_never_panics],
            elsewhere!["saga-core/model/src/contract/retry.rs": delay_grows_and_stays_between_base_and_cap],
        ],
        needs: None,
    },
    Fault {
        number: 34,
        source: "apache/hertzbeat PR #4328; paperclipai/paperclip PR #10796",
        symptom: "After a restart every job fires in the same second, and everything is slow.",
        behaviour: "Concurrency is bounded. The remaining runs wait, sagas and tenants take turns, and new runs are not \
                    starved.",
        tests: &[here![burst_of_due_runs_stays_within_the_concurrency_limit]],
        needs: None,
    },
    Fault {
        number: 35,
        source: "dbos-inc/dbos-transact-ts#451; dbos-transact-py PR #346",
        symptom: "A wait's timeout starts over after each restart, so it may never expire.",
        behaviour: "Signal timeouts, retry backoffs and the saga's deadline keep their original start time across \
                    restarts.",
        tests: &[here![restart_does_not_reset_timeouts_backoffs_or_deadlines]],
        needs: None,
    },
    Fault {
        number: 36,
        source: "camunda/camunda#2108; temporalio/temporal PR #4775 and #6124",
        symptom: "A date far in the future overflows. The processor stops, or a timer never fires.",
        behaviour: "Durations are bounded on input and arithmetic saturates. One bad timer does not affect the others.",
        tests: &[here![huge_duration_is_clamped_and_blocks_no_other_run]],
        needs: None,
    },
    Fault {
        number: 70,
        source: "Found while testing this engine",
        symptom: "The remote service announces that it is closed for an hour. The step uses up its attempts within \
                  seconds, and the saga is undone.",
        behaviour: "An error can specify when to retry. No attempt is sent earlier, and the error does not use up an \
                    attempt.",
        tests: &[here![retry_after_is_honoured_and_uses_no_attempt]],
        needs: None,
    },
    Fault {
        number: 71,
        source: "Found while testing this engine",
        symptom: "Runs that retry a step every second fill all of a worker's slots, and no other run makes progress.",
        behaviour: "A sleeping run releases its slot when no other slot is free.",
        tests: &[here![runs_that_retry_often_do_not_starve_others]],
        needs: None,
    },
];

/// aws/aws-sdk-java#874.
#[test]
pub(crate) fn backoff_stays_within_bounds_and_never_panics() {
    let days = |days: u64| Duration::from_secs(days * 86_400);
    for base in [Duration::from_nanos(1), Duration::from_millis(200), days(1)] {
        for factor in [1.0, 1.5, 2.0, 10.0] {
            for cap in [base, Duration::from_secs(30), days(36_500)] {
                let retry = Retry { times: u32::MAX, base, factor, cap, jitter: false };
                let mut before = Duration::ZERO;
                for attempt in (1..10_000).chain([u32::MAX]) {
                    let delay = retry.delay(attempt, 1.0);
                    assert!(
                        delay >= before && delay >= base && delay <= cap.max(base),
                        "{retry:?} {attempt}: {delay:?}"
                    );
                    let shortened = Retry { jitter: true, ..retry }.delay(attempt, 1.0);
                    assert!(shortened >= base / 2 && shortened <= delay, "{retry:?} {attempt}: {shortened:?}");
                    before = delay;
                }
            }
        }
    }
}

step_with_undo! {
    burst(), compensable(undo = unburst),
    idempotent(key), retry(max_attempts = 3, initial_interval = "10s"), timeout = "20s"
}

#[saga(version = 1, owner = "support")]
pub async fn bursting(cx: &mut Saga, _number: u32) -> Result<u64, Failed> {
    Ok(burst(cx).await?.into_inner())
}

/// apache/hertzbeat PR #4328. The engine does not spread attempts over a window. Each worker limits its concurrency and
/// claims the most overdue runs first, so no burst occurs.
#[test]
pub(crate) fn burst_of_due_runs_stays_within_the_concurrency_limit() {
    with_manual_clock(|mut store, remote| async move {
        store.settings.concurrency = 20;
        remote.always("burst", Act::Busy);
        let workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let runs = start_all(&client, 200, |_| bursting(0)).await;
        until_sent(&remote, "burst", 200).await;
        stop_all(workers).await;
        assert_eq!(remote.count("burst"), 200);
        remote.always("burst", Act::Slow(Duration::from_millis(10)));
        store.manual_clock().advance(Duration::from_secs(3_600));
        let _workers = store.workers(&remote, sagas).await;
        let (began, control) = (Instant::now(), client.start(bursting(1)).await.unwrap());
        assert_eq!(control.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert!(began.elapsed() < Duration::from_secs(10), "{:?}", began.elapsed());
        for run in runs {
            assert_eq!(until_ended(&client, run).await, "completed");
        }
        let sent = remote.requests().split_off(200);
        let in_flight_at = |moment: Instant| {
            sent.iter().filter(|request| request.began <= moment && request.ended.unwrap() > moment).count()
        };
        let peak = sent.iter().map(|request| in_flight_at(request.began)).max().unwrap();
        assert!(peak <= 20 * store.workers, "{peak} at once");
        assert_eq!(sent.len(), 201);
    });
}

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Go;

#[saga(version = 1, owner = "support")]
pub async fn waiting_a_minute(cx: &mut Saga, _item: String) -> Result<u64, Failed> {
    Ok(signal::<Go>(cx).within(seconds(60)).await.map_or(0, |Go| 1))
}

#[step(compensable(undo = undelay), idempotent(key), retry(max_attempts = 2, initial_interval = "60s", max_interval = "60s", jitter = false), timeout = "20s")]
pub async fn delayed(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("delayed", cx.key(), 1).await
}
pub async fn undelay(cx: &UndoCx<FakeRemote>, _output: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("undelayed", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "support")]
pub async fn trying_again_in_a_minute(cx: &mut Saga, _item: String) -> Result<u64, Failed> {
    Ok(delayed(cx).await?.into_inner())
}

#[saga(version = 1, owner = "support", deadline = "60s")]
pub async fn due_in_a_minute(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    let Go = signal::<Go>(cx).forever().await;
    Ok(1)
}

/// dbos-inc/dbos-transact-ts#451. A saga's deadline counts from its start, also while it is queued.
#[test]
pub(crate) fn restart_does_not_reset_timeouts_backoffs_or_deadlines() {
    with_manual_clock(|store, remote| async move {
        remote.script("delayed", &[Act::Busy]);
        let client = store.client();
        let waits = client.start(waiting_a_minute(item())).await.unwrap().id();
        let tries = client.start(trying_again_in_a_minute(item())).await.unwrap().id();
        let deadline = client.start(due_in_a_minute(item())).await.unwrap().id();
        for passed in [0, 20, 40] {
            let workers = store.workers(&remote, sagas).await;
            until_state(&client, waits, "waiting").await;
            until_state(&client, deadline, "waiting").await;
            until_sent(&remote, "delayed", 1).await;
            tokio::time::sleep(Duration::from_millis(150)).await;
            for run in [waits, tries, deadline] {
                assert!(!row(&client, run).await.state.is_terminal(), "{passed} s");
            }
            stop_all(workers).await;
            store.manual_clock().advance(Duration::from_secs(20));
        }
        store.manual_clock().advance(Duration::from_secs(1));
        let _workers = store.workers(&remote, sagas).await;
        assert_eq!(until_ended(&client, waits).await, "completed");
        assert_eq!(until_ended(&client, tries).await, "completed");
        assert_eq!(until_ended(&client, deadline).await, "cancelled");
        assert_eq!((remote.count("delayed"), remote.standing("book")), (2, 0));
    });
}

#[saga(version = 1, owner = "support")]
pub async fn sleeping(cx: &mut Saga, duration_secs: u64) -> Result<u64, Failed> {
    sleep(cx, Duration::from_secs(duration_secs)).await;
    Ok(duration_secs)
}

#[saga(version = 1, owner = "support")]
pub async fn listening(cx: &mut Saga, duration_secs: u64) -> Result<u64, Failed> {
    Ok(signal::<Go>(cx).within(Duration::from_secs(duration_secs)).await.map_or(0, |Go| 1))
}

/// camunda/camunda#2108. These waits take durations, not instants, so no date can be out of range. A duration above
/// 36,500 days is clamped if a saga body passes it to a wait, and rejected if it is parsed from text.
#[test]
pub(crate) fn huge_duration_is_clamped_and_blocks_no_other_run() {
    for text in ["36501d", "18446744073709551615s", "292277026596d"] {
        assert!(parse(text).unwrap_err().to_string().contains("36500d"), "{text}");
    }
    on_all_stores(|store, remote| async move {
        let _workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let mut far = Vec::new();
        for duration_secs in [u64::MAX, 1 << 40, 36_501 * 86_400] {
            far.push(client.start(sleeping(duration_secs)).await.unwrap().id());
            far.push(client.start(listening(duration_secs)).await.unwrap().id());
        }
        let near = start_all(&client, 10, |_| sleeping(0)).await;
        for run in near {
            assert_eq!(until_ended(&client, run).await, "completed");
        }
        for run in far {
            let due = until("the run to suspend", async || {
                let row = row(&client, run).await;
                row.due.filter(|_| row.worker.is_none() && row.state.name() == "waiting").map(|due| (due, row.updated))
            });
            let (due, since) = due.await;
            // The wait starts when the engine requests it, by the store's clock. The journal entry's timestamp,
            // `since`, is slightly later.
            let expected = since.plus(LONGEST);
            assert!(due <= expected && expected.since(due) < Duration::from_secs(2), "{due}, not {expected}");
            assert!(due < Timestamp::LATEST);
        }
    });
    assert_eq!(saga_core::store::rules::instant(Due::After(Duration::MAX), Timestamp(0)), Some(Timestamp::LATEST));
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    let builder = builder.saga::<bursting>().saga::<waiting_a_minute>().saga::<trying_again_in_a_minute>();
    builder.saga::<due_in_a_minute>().saga::<sleeping>().saga::<listening>()
}

#[derive(Debug, Clone, PartialEq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum ShopError {
    #[failure(transient, retry_after = wait)]
    #[error("closed for {wait:?}")]
    Closed { wait: Duration },
}

#[step(compensable(undo = give_back), idempotent(key), retry(max_attempts = 2, initial_interval = "10ms"), timeout = "20s")]
pub async fn shop(cx: &StepCx<FakeRemote>) -> Result<u64, ShopError> {
    let wait = Duration::from_millis(250);
    cx.env().act("shop", cx.key(), 1).await.map_err(|_| ShopError::Closed { wait })
}
pub async fn give_back(cx: &UndoCx<FakeRemote>, _output: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("give_back", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "support")]
pub async fn shopping(cx: &mut Saga) -> Result<u64, StepError<ShopError>> {
    Ok(shop(cx).await?.into_inner())
}

/// Found while testing this engine. The policy allows two attempts.
#[test]
pub(crate) fn retry_after_is_honoured_and_uses_no_attempt() {
    on_all_stores(|store, remote| async move {
        remote.script("shop", &[Act::Busy; 5]);
        let _workers = store.workers(&remote, |builder| builder.saga::<shopping>()).await;
        let run = store.client().start(shopping()).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        let sent: Vec<Instant> = remote.requests().iter().map(|sent| sent.began).collect();
        assert_eq!(sent.len(), 6);
        assert!(sent.windows(2).all(|pair| pair[1] - pair[0] >= Duration::from_millis(250)), "{sent:?}");
    });
}

step_with_undo! {
    knock(), compensable(undo = unknock),
    idempotent(key), retry(max_attempts = 1000, initial_interval = "300ms", factor = 1.0, jitter = false), timeout = "20s"
}

#[saga(version = 1, owner = "support")]
pub async fn knocking(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(knock(cx).await?.into_inner())
}

/// Found while testing this engine.
#[test]
pub(crate) fn runs_that_retry_often_do_not_starve_others() {
    with_one_worker(|mut store, remote| async move {
        store.settings.concurrency = 4;
        remote.always("knock", Act::Busy);
        let _workers = store.workers(&remote, |builder| builder.saga::<knocking>().saga::<four_steps>()).await;
        let client = store.client();
        start_all(&client, 4, |_| knocking()).await;
        until_sent(&remote, "knock", 8).await;
        for run in start_all(&client, 3, |_| four_steps(item())).await {
            assert_eq!(until_ended(&client, run).await, "completed");
        }
    });
}
