//! A call that waits at a limit blocks only its own branch, and a run that only waits holds no slot.

use super::{Failed, Go, Office, a_while, done, outcome};
use crate::fixtures::{Act, FakeRemote, RemoteError, reserve, settings};
use saga_core::operator::Role;
use saga_core::store::{Store, TenantLimits};
use saga_core::time::{millis, seconds};
use saga_core::{
    Engine, EngineBuilder, Limit, Made, RunId, RunOutcome, Saga, StepCx, UndoCx, first, join, saga, signal, sleep, step,
};
use saga_faults::wait_until;
use tokio::time::Instant;

const GATE: Limit = Limit::named("gate").at_once(1);
const TEXTS: Limit = Limit::named("texts").rate(1, seconds(100));

#[step(compensable(undo = leave), idempotent(key), limit = GATE, retry(times = 2, base = "1s"), within = "2m", timeout = "1m")]
pub async fn enter(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("enter", cx.key(), 1).await
}

pub async fn leave(cx: &UndoCx<FakeRemote>, _made: Made<'_, u64>) -> Result<(), RemoteError> {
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

fn worker(office: &Office) -> EngineBuilder<FakeRemote> {
    let worker = office.worker().saga::<occupant>().saga::<visit>().saga::<message>().saga::<unlimited>();
    worker.saga::<step_then_timer>().saga::<timer_then_step>().saga::<both>().saga::<undo_beside_a_timer>()
}

/// Takes the only place at the gate, until the test releases `occupy`.
async fn close_gate(office: &Office, engine: &Engine<FakeRemote>) {
    office.remote.always("occupy", Act::Hold);
    engine.start(occupant()).await.unwrap();
    wait_until!(office.remote.count("occupy") == 1);
}

async fn kinds(office: &Office, run: RunId) -> Vec<String> {
    office.store.journal(run, 0, 99).await.unwrap().into_iter().map(|entry| entry.kind).collect()
}

#[tokio::test(start_paused = true)]
async fn a_timer_wins_on_time_in_either_branch_order_and_the_blocked_step_is_never_sent() {
    let office = Office::new();
    let engine = worker(&office).start().await.unwrap();
    close_gate(&office, &engine).await;
    let began = Instant::now();
    let runs = (engine.start(step_then_timer()).await.unwrap(), engine.start(timer_then_step()).await.unwrap());
    assert_eq!([outcome!(runs.0), outcome!(runs.1)], [RunOutcome::Completed(false), RunOutcome::Completed(false)]);
    assert_eq!(began.elapsed().as_secs(), 5);
    office.remote.release("occupy");
    a_while().await;
    assert_eq!(office.remote.sent(), ["occupy"]);
    assert_eq!(office.store.registers().unwrap().registers_from("", 9).await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn a_timer_wins_over_a_retry_that_waits_at_the_limit() {
    let office = Office::new();
    let engine = worker(&office).start().await.unwrap();
    office.remote.script("enter", &[Act::Busy]);
    let run = engine.start(step_then_timer()).await.unwrap();
    wait_until!(office.remote.count("enter") == 1);
    close_gate(&office, &engine).await;
    assert_eq!(outcome!(run), RunOutcome::Completed(false));
    assert_eq!(office.remote.sent(), ["enter", "occupy"]);
}

#[tokio::test(start_paused = true)]
async fn an_undo_that_waits_at_the_limit_blocks_no_other_branch() {
    let office = Office::new();
    let engine = worker(&office).start().await.unwrap();
    let run = engine.start(undo_beside_a_timer()).await.unwrap();
    wait_until!(office.remote.count("enter") == 1);
    close_gate(&office, &engine).await;
    tokio::time::sleep(seconds(60)).await;
    assert_eq!(office.remote.sent(), ["enter", "occupy", "reserve"]);
    office.remote.release("occupy");
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(office.remote.standing("enter"), 0);
}

#[tokio::test(start_paused = true)]
async fn a_queued_step_leaves_no_doubt_after_a_crash_and_keeps_its_retry_budget() {
    let office = Office::new();
    let keeper = office.worker().saga::<occupant>().start().await.unwrap();
    close_gate(&office, &keeper).await;
    let lost = worker(&office).start().await.unwrap();
    let run = lost.start(both()).await.unwrap();
    tokio::time::sleep(seconds(200)).await;
    assert_eq!(office.remote.sent(), ["occupy", "reserve"]);
    drop(lost);
    a_while().await;
    let _engine = worker(&office).start().await.unwrap();
    office.remote.script("enter", &[Act::Busy]);
    office.remote.release("occupy");
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(office.remote.count("enter"), 2);
    assert!(!kinds(&office, run.run()).await.contains(&"attempt_lost".to_owned()));
}

#[tokio::test(start_paused = true)]
async fn a_cancel_undoes_the_other_branch_and_sends_no_queued_step() {
    let office = Office::new();
    let engine = worker(&office).start().await.unwrap();
    close_gate(&office, &engine).await;
    let run = engine.start(both()).await.unwrap();
    a_while().await;
    done(office.anna().cancel(run.run(), "x").await.unwrap());
    assert!(matches!(outcome!(run), RunOutcome::Cancelled { .. }));
    assert_eq!(office.remote.sent(), ["occupy", "reserve", "unreserve"]);
}

#[tokio::test(start_paused = true)]
async fn runs_that_wait_leave_the_slots_of_their_tenant_to_others() {
    for workers in [1, 2] {
        let (office, mut settings, mut engines) = (Office::new(), settings(), Vec::new());
        settings.tenants = TenantLimits::each(1);
        for _ in 0..workers {
            engines.push(worker(&office).settings(settings.clone()).start().await.unwrap());
        }
        let (began, mut waiting) = (Instant::now(), Vec::new());
        for engine in engines.iter().cycle().take(4) {
            waiting.push(engine.start(message()).tenant("acme").await.unwrap());
        }
        a_while().await;
        let free = engines[0].start(unlimited()).tenant("acme").await.unwrap();
        assert_eq!(outcome!(free), RunOutcome::Completed(()));
        assert_eq!(office.remote.sent(), ["text", "reserve"]);
        for run in waiting {
            assert_eq!(outcome!(run), RunOutcome::Completed(()));
        }
        assert!((300..305).contains(&began.elapsed().as_secs()), "three periods: {:?}", began.elapsed());
    }
}

#[tokio::test(start_paused = true)]
async fn the_pause_of_a_saga_holds_the_runs_that_wait() {
    let office = Office::new();
    let (engine, admin) = (worker(&office).start().await.unwrap(), office.person("root", Role::Admin));
    close_gate(&office, &engine).await;
    let run = engine.start(visit()).await.unwrap();
    done(admin.pause("visit", 1, "x").await.unwrap());
    a_while().await;
    office.remote.release("occupy");
    a_while().await;
    assert_eq!(office.remote.count("enter"), 0);
    done(admin.resume("visit", 1, "x").await.unwrap());
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_rate_counts_from_when_an_attempt_was_sent_also_if_its_worker_is_gone() {
    for (is_clean, downtime, free_at) in [(true, 60, 100), (false, 60, 100), (true, 250, 250), (false, 250, 250)] {
        let (office, began) = (Office::new(), Instant::now());
        let old = worker(&office).start().await.unwrap();
        assert_eq!(outcome!(old.start(message()).await.unwrap()), RunOutcome::Completed(()));
        tokio::time::sleep(millis(10)).await;
        if is_clean {
            old.stop(seconds(1)).await;
        }
        drop(old);
        tokio::time::sleep(seconds(downtime)).await;
        let new = worker(&office).start().await.unwrap();
        assert_eq!(outcome!(new.start(message()).await.unwrap()), RunOutcome::Completed(()));
        assert_eq!(began.elapsed().as_secs(), free_at, "clean stop: {is_clean}");
    }
}
