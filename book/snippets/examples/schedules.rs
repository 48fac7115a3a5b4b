//! A schedule that closes the books of each working day at night, and a delayed start.

use std::error::Error;
use std::sync::Arc;
use typed_sagas::schedule::{Cron, ScheduledTime};
use typed_sagas::store::VirtualClock;
use typed_sagas::time::{days, hours};
use typed_sagas::{
    Client, ClientError, Engine, MemoryStore, PlainFailure, RunOutcome, Saga, Schedule, StepCx, cron, saga, step,
};

#[step(irreversible, idempotent)]
async fn close_books(_cx: &StepCx, date: (i16, u8, u8), region: &str) -> Result<String, PlainFailure> {
    let (year, month, day) = date;
    Ok(format!("{region} {year}-{month:02}-{day:02}"))
}

// ANCHOR: schedule
const NIGHTLY: Cron = cron!("30 2 * * MON-FRI", "Europe/Berlin", skipped = RunAfter, repeated = First);

#[saga(version = 1, owner = "accounting")]
async fn day_end(cx: &mut Saga, time: ScheduledTime, region: String) -> Result<String, PlainFailure> {
    Ok(close_books(cx, time.date(), &region).await?.into_inner())
}

async fn declare(client: &Client) -> Result<Schedule, ClientError> {
    client.schedule("books-north", NIGHTLY, day_end(ScheduledTime::EACH, "north".to_owned())).await
}
// ANCHOR_END: schedule

#[tokio::main(flavor = "current_thread", start_paused = true)]
async fn main() -> Result<(), Box<dyn Error>> {
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let engine = Engine::builder(store, ()).saga::<day_end>().start().await?;
    let schedule = declare(&engine).await?;
    let first = schedule.status().await?.next[0];
    let later = engine.start(day_end(first, "south".to_owned())).key("south-1").after(hours(2)).await?;
    tokio::time::sleep(days(3)).await;
    let run = engine.find::<day_end>(&schedule.key(first.instant())).await?.ok_or("the scheduled time has no run")?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(format!("north {}", &first.to_string()[..10])));
    assert!(matches!(later.outcome().await?, RunOutcome::Completed(_)));
    Ok(())
}

#[test]
fn scheduled_and_delayed_runs_complete() -> Result<(), Box<dyn Error>> {
    main()
}
