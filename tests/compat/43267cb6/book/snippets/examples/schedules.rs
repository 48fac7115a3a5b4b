//! A schedule that settles each working day at night, and a delayed start.

use std::error::Error;
use std::sync::Arc;
use typed_sagas::store::VirtualClock;
use typed_sagas::time::{days, hours};
use typed_sagas::{Engine, MemoryStore, PlainFailure, RunOutcome, Saga, StepCx, saga, step};

#[step(irreversible, idempotent)]
async fn close_books(_cx: &StepCx, day: &str, region: &str) -> Result<String, PlainFailure> {
    Ok(format!("{region} {day}"))
}

// ANCHOR: schedule
use typed_sagas::schedule::{Cron, Missed, Overlap, ScheduledTime};
use typed_sagas::{Client, ClientError, Schedule, cron};

const NIGHTLY: Cron = cron!("30 2 * * MON-FRI", "Europe/Berlin", skipped = RunAfter, repeated = First);

#[saga(version = 1, owner = "accounting")]
async fn settle(cx: &mut Saga, time: ScheduledTime, region: String) -> Result<String, PlainFailure> {
    let (year, month, day) = time.date();
    Ok(close_books(cx, &format!("{year}-{month:02}-{day:02}"), &region).await?.into_inner())
}

async fn declare(client: &Client) -> Result<Schedule, ClientError> {
    let each_run = settle(ScheduledTime::EACH, "north".to_owned());
    client.schedule("settle-north", NIGHTLY, each_run).missed(Missed::RunAll).overlap(Overlap::Wait).await
}
// ANCHOR_END: schedule

#[tokio::main(flavor = "current_thread", start_paused = true)]
async fn main() -> Result<(), Box<dyn Error>> {
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let engine = Engine::builder(store, ()).saga::<settle>().start().await?;
    let schedule = declare(&engine).await?;
    let first = schedule.status().await?.next[0];
    // ANCHOR: later
    let later = engine.start(settle(first, "south".to_owned())).key("south-1").after(hours(2)).await?;
    // ANCHOR_END: later
    tokio::time::sleep(days(3)).await;
    let run = engine.find::<settle>(&schedule.key(first.instant())).await?.ok_or("the scheduled time has no run")?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(format!("north {}", &first.to_string()[..10])));
    assert!(matches!(later.outcome().await?, RunOutcome::Completed(_)));
    Ok(())
}

#[test]
fn scheduled_and_delayed_runs_complete() -> Result<(), Box<dyn Error>> {
    main()
}
