//! Delayed starts and schedules, with several workers on one store.

use crate::harness::{START, with_manual_clock};
use crate::steps::{Failed, book};
use saga_core::schedule::{Overlap, ScheduledTime};
use saga_core::store::{Page, RunFilter};
use saga_core::time::{days, hours};
use saga_core::{CancelResult, RunOutcome, Saga, cron, now, saga};
use saga_faults::{wait_for, wait_until};

#[saga(version = 1, owner = "me", deadline = "2d")]
pub async fn nightly(cx: &mut Saga, time: ScheduledTime) -> Result<(String, u64), Failed> {
    book(cx, "night").await?;
    Ok((time.to_string(), now(cx).await.since(START).as_secs() / 86_400))
}

#[test]
fn each_scheduled_time_runs_once_and_delayed_starts_wait() {
    with_manual_clock(async |store, remote| {
        let (client, time): (_, ScheduledTime) = (store.client(), "2026-01-01T00:00:00Z".parse().unwrap());
        let after = client.start(nightly(time)).after(days(10)).await.unwrap();
        let at = client.start(nightly(time)).at(START.plus(days(11))).await.unwrap();
        let times = cron!("30 2 * * *", "Asia/Kathmandu", skipped = Skip, repeated = First);
        for (name, overlap) in [("in turn", Overlap::Wait), ("at once", Overlap::SideBySide)] {
            client.schedule(name, times.clone(), nightly(ScheduledTime::EACH)).overlap(overlap).await.unwrap();
        }
        let _workers = store.workers(&remote, |engine| engine.saga::<nightly>()).await;
        store.manual_clock().advance(days(10));
        let schedule = client.find_schedule("in turn").await.unwrap().unwrap();
        // Only the first time in this range needs a backfill. The schedule starts the runs for the others by itself.
        schedule.backfill(START.minus(hours(24)), START.plus(days(3))).await.unwrap();
        for time in times.times_after(START.minus(hours(24))).take(11) {
            let run = wait_for!(client.find::<nightly>(&schedule.key(time.instant())).await.unwrap());
            assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed((time.to_string(), 10)));
        }
        assert!(
            matches!(after.outcome().await.unwrap(), RunOutcome::Completed((_, 10))),
            "the deadline counts from the delayed start"
        );
        assert_eq!(at.status().await.unwrap().until, Some(START.plus(days(11))));
        assert_eq!(at.cancel("anna", "").await.unwrap(), CancelResult::Accepted);
        assert!(matches!(at.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
        wait_until!(schedule.status().await.unwrap().backlog == 0 && remote.made("book") == 22);
        assert_eq!(client.store().list(RunFilter::default(), Page::first(99)).await.unwrap().len(), 23);
    });
}
