//! A call that waits at a limit blocks only its own branch, and a run that only waits holds no slot.

use crate::fixtures::{Act, FakeRemote, RemoteError, reserve, settings};
use crate::harness::{Failed, Go, Harness, assert_done, let_workers_run, outcome};
use saga_core::operator::Role;
use saga_core::store::{Store, TenantLimits};
use saga_core::time::{millis, seconds};
use saga_core::{
    Engine, EngineBuilder, Limit, RunId, RunOutcome, Saga, StepCx, StepOutput, UndoCx, first, join, saga, signal,
    sleep, step,
};
use saga_faults::wait_until;
use tokio::time::Instant;

const GATE: Limit = Limit::named("gate").max_concurrent(1);
const TEXTS: Limit = Limit::named("texts").rate(1, seconds(100));

#[step(compensable(undo = leave), idempotent(key), limit = GATE, retry(max_attempts = 2, initial_interval = "1s"), total_timeout = "2m", timeout = "1m")]
pub async fn enter(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("enter", cx.key(), 1).await
}

pub async fn leave(cx: &UndoCx<FakeRemote>, _made: StepOutput<'_, u64>) -> Result<(), RemoteError> {
    cx.env().act("leave", cx.undo_key(), -1).await.map(drop)
}

#[step(read_only, idempotent, limit = GATE, timeout = "1h")]
pub async fn occupy(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("occupy", cx.key(), 1).await
}

#[step(read_only, idempotent, limit = TEXTS)]
pub async fn text(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("text", cx.key(), 1).await
}

#[saga(version = 1, owner = "payments")]
pub async fn occupant(cx: &mut Saga) -> Result<(), Failed> {
    occupy(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "payments")]
pub async fn visit(cx: &mut Saga) -> Result<(), Failed> {
    enter(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "payments")]
pub async fn message(cx: &mut Saga) -> Result<(), Failed> {
    text(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "payments")]
pub async fn unlimited(cx: &mut Saga) -> Result<(), Failed> {
    reserve(cx, "a").await?;
    Ok(())
}

#[saga(version = 1, owner = "payments")]
pub async fn step_then_timer(cx: &mut Saga) -> Result<bool, Failed> {
    first!(cx, { enter(cx).await.map(|_| true) }, {
        sleep(cx, seconds(5)).await;
        Ok(false)
    })
    .await
}

#[saga(version = 1, owner = "payments")]
pub async fn timer_then_step(cx: &mut Saga) -> Result<bool, Failed> {
    first!(
        cx,
        {
            sleep(cx, seconds(5)).await;
            Ok(false)
        },
        { enter(cx).await.map(|_| true) }
    )
    .await
}

#[saga(version = 1, owner = "payments")]
pub async fn both(cx: &mut Saga) -> Result<(), Failed> {
    join!(cx, { Ok(*enter(cx).await?) }, { Ok(*reserve(cx, "a").await?) }).await?;
    Ok(())
}

/// The loser of the race has to be undone, while the other branch of the join has a timer.
#[saga(version = 1, owner = "payments")]
pub async fn undo_beside_a_timer(cx: &mut Saga) -> Result<(), Failed> {
    join!(
        cx,
        {
            first!(
                cx,
                {
                    enter(cx).await?;
                    signal::<Go>(cx).forever().await;
                    Ok(())
                },
                {
                    sleep(cx, seconds(20)).await;
                    Ok(())
                }
            )
            .await
        },
        {
            sleep(cx, seconds(40)).await;
            Ok(*reserve(cx, "a").await?)
        }
    )
    .await?;
    Ok(())
}

fn worker(harness: &Harness) -> EngineBuilder<FakeRemote> {
    let worker = harness.worker().saga::<occupant>().saga::<visit>().saga::<message>().saga::<unlimited>();
    worker.saga::<step_then_timer>().saga::<timer_then_step>().saga::<both>().saga::<undo_beside_a_timer>()
}

/// Takes the only permit of `GATE`, and holds it until the test releases `occupy`.
async fn close_gate(harness: &Harness, engine: &Engine<FakeRemote>) {
    harness.remote.always("occupy", Act::Hold);
    engine.start(occupant()).await.unwrap();
    wait_until!(harness.remote.count("occupy") == 1);
}

async fn entry_kinds(harness: &Harness, run: RunId) -> Vec<String> {
    harness.store.journal(run, 0, 99).await.unwrap().into_iter().map(|entry| entry.kind).collect()
}

#[tokio::test(start_paused = true)]
async fn a_timer_beats_a_blocked_step_which_is_never_sent() {
    let harness = Harness::new();
    let engine = worker(&harness).start().await.unwrap();
    close_gate(&harness, &engine).await;
    let started = Instant::now();
    let runs = (engine.start(step_then_timer()).await.unwrap(), engine.start(timer_then_step()).await.unwrap());
    assert_eq!([outcome!(runs.0), outcome!(runs.1)], [RunOutcome::Completed(false), RunOutcome::Completed(false)]);
    assert_eq!(started.elapsed().as_secs(), 5);
    harness.remote.release("occupy");
    let_workers_run().await;
    assert_eq!(harness.remote.sent(), ["occupy"]);
    assert_eq!(harness.store.registers().unwrap().registers_from("", 9).await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn a_timer_wins_over_a_retry_that_waits_at_the_limit() {
    let harness = Harness::new();
    let engine = worker(&harness).start().await.unwrap();
    harness.remote.script("enter", &[Act::Busy]);
    let run = engine.start(step_then_timer()).await.unwrap();
    wait_until!(harness.remote.count("enter") == 1);
    close_gate(&harness, &engine).await;
    assert_eq!(outcome!(run), RunOutcome::Completed(false));
    assert_eq!(harness.remote.sent(), ["enter", "occupy"]);
}

#[tokio::test(start_paused = true)]
async fn an_undo_that_waits_at_the_limit_blocks_no_other_branch() {
    let harness = Harness::new();
    let engine = worker(&harness).start().await.unwrap();
    let run = engine.start(undo_beside_a_timer()).await.unwrap();
    wait_until!(harness.remote.count("enter") == 1);
    close_gate(&harness, &engine).await;
    tokio::time::sleep(seconds(60)).await;
    assert_eq!(harness.remote.sent(), ["enter", "occupy", "reserve"]);
    harness.remote.release("occupy");
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.standing("enter"), 0);
}

#[tokio::test(start_paused = true)]
async fn a_crash_costs_a_queued_step_no_attempt() {
    let harness = Harness::new();
    let keeper = harness.worker().saga::<occupant>().start().await.unwrap();
    close_gate(&harness, &keeper).await;
    let lost = worker(&harness).start().await.unwrap();
    let run = lost.start(both()).await.unwrap();
    tokio::time::sleep(seconds(200)).await;
    assert_eq!(harness.remote.sent(), ["occupy", "reserve"]);
    drop(lost);
    let_workers_run().await;
    let _engine = worker(&harness).start().await.unwrap();
    harness.remote.script("enter", &[Act::Busy]);
    harness.remote.release("occupy");
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.count("enter"), 2);
    assert!(!entry_kinds(&harness, run.id()).await.contains(&"attempt_lost".to_owned()));
}

#[tokio::test(start_paused = true)]
async fn a_cancel_undoes_the_other_branch_and_sends_no_queued_step() {
    let harness = Harness::new();
    let engine = worker(&harness).start().await.unwrap();
    close_gate(&harness, &engine).await;
    let run = engine.start(both()).await.unwrap();
    let_workers_run().await;
    assert_done(harness.anna().cancel(run.id(), "x").await.unwrap());
    assert!(matches!(outcome!(run), RunOutcome::Cancelled { .. }));
    assert_eq!(harness.remote.sent(), ["occupy", "reserve", "unreserve"]);
}

#[tokio::test(start_paused = true)]
async fn queued_runs_release_their_tenants_slots() {
    for workers in [1, 2] {
        let (harness, mut settings, mut engines) = (Harness::new(), settings(), Vec::new());
        settings.tenants = TenantLimits::each(1);
        for _ in 0..workers {
            engines.push(worker(&harness).settings(settings.clone()).start().await.unwrap());
        }
        let (started, mut waiting) = (Instant::now(), Vec::new());
        for engine in engines.iter().cycle().take(4) {
            waiting.push(engine.start(message()).tenant("acme").await.unwrap());
        }
        let_workers_run().await;
        let free = engines[0].start(unlimited()).tenant("acme").await.unwrap();
        assert_eq!(outcome!(free), RunOutcome::Completed(()));
        assert_eq!(harness.remote.sent(), ["text", "reserve"]);
        for run in waiting {
            assert_eq!(outcome!(run), RunOutcome::Completed(()));
        }
        assert!((300..305).contains(&started.elapsed().as_secs()), "three periods: {:?}", started.elapsed());
    }
}

#[tokio::test(start_paused = true)]
async fn pausing_a_saga_also_stops_its_queued_runs() {
    let harness = Harness::new();
    let (engine, admin) = (worker(&harness).start().await.unwrap(), harness.person("root", Role::Admin));
    close_gate(&harness, &engine).await;
    let run = engine.start(visit()).await.unwrap();
    assert_done(admin.pause("visit", 1, "x").await.unwrap());
    let_workers_run().await;
    harness.remote.release("occupy");
    let_workers_run().await;
    assert_eq!(harness.remote.count("enter"), 0);
    assert_done(admin.resume("visit", 1, "x").await.unwrap());
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_rate_window_starts_at_the_attempt_and_survives_its_worker() {
    for (is_clean, downtime, free_at) in [(true, 60, 100), (false, 60, 100), (true, 250, 250), (false, 250, 250)] {
        let (harness, started) = (Harness::new(), Instant::now());
        let old = worker(&harness).start().await.unwrap();
        assert_eq!(outcome!(old.start(message()).await.unwrap()), RunOutcome::Completed(()));
        tokio::time::sleep(millis(10)).await;
        if is_clean {
            old.stop(seconds(1)).await;
        }
        drop(old);
        tokio::time::sleep(seconds(downtime)).await;
        let new = worker(&harness).start().await.unwrap();
        assert_eq!(outcome!(new.start(message()).await.unwrap()), RunOutcome::Completed(()));
        assert_eq!(started.elapsed().as_secs(), free_at, "clean stop: {is_clean}");
    }
}
