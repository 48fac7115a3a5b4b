//! Schedules after the store's clock was ahead, and has been set back.

use super::schedules::report;
use saga_core::operator::{Operator, OperatorClient, Role};
use saga_core::schedule::{Cron, ScheduledTime};
use saga_core::store::{Clock, MemoryStore, Page, RunFilter, VirtualClock};
use saga_core::time::{hours, minutes, seconds};
use saga_core::{Engine, Schedule, Timestamp, cron};
use saga_faults::person;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::{Instant, sleep};

const EACH_MINUTE: Cron = cron!("* * * * *", "UTC");

/// A virtual clock that a test can set ahead.
#[derive(Debug, Clone)]
struct SettableClock {
    right: VirtualClock,
    ahead: Arc<Mutex<Duration>>,
    started: Instant,
}

impl Clock for SettableClock {
    fn now(&self) -> Timestamp {
        self.right.now().plus(*self.ahead.lock().unwrap())
    }

    fn steady(&self) -> Option<Duration> {
        Some(self.started.elapsed())
    }

    fn is_virtual(&self) -> bool {
        true
    }
}

struct Site {
    clock: SettableClock,
    engine: Engine<()>,
    anna: Operator,
}

impl Site {
    async fn new() -> Site {
        let clock = SettableClock { right: VirtualClock::start(), ahead: Arc::default(), started: Instant::now() };
        let store = Arc::new(MemoryStore::with_clock(clock.clone()));
        let engine = Engine::builder(store.clone(), ()).saga::<report>().start().await.unwrap();
        Site { clock, engine, anna: OperatorClient::new(store).operator(person("anna", Role::Admin)) }
    }

    async fn declare(&self, name: &str, cron: Cron) -> Schedule {
        self.engine.schedule(name, cron, report(ScheduledTime::EACH)).await.unwrap()
    }

    async fn run_ahead_for_three_minutes(&self, ahead: Duration) {
        *self.clock.ahead.lock().unwrap() = ahead;
        sleep(minutes(3)).await;
        *self.clock.ahead.lock().unwrap() = Duration::ZERO;
    }

    async fn runs_in_the_next(&self, period: Duration) -> usize {
        let count = async || self.engine.runs(RunFilter::default(), Page::first(1_000)).await.unwrap().len();
        let before = count().await;
        sleep(period).await;
        count().await - before
    }

    async fn warnings(&self) -> String {
        self.anna.warnings().await.unwrap().concat()
    }
}

#[tokio::test(start_paused = true)]
async fn a_schedule_that_a_wrong_clock_has_silenced_is_reported_and_the_advice_resumes_it() {
    let site = Site::new().await;
    let schedule = site.declare("poll", EACH_MINUTE).await;
    site.run_ahead_for_three_minutes(minutes(30)).await;
    assert_eq!(site.runs_in_the_next(minutes(3)).await, 0);

    let warning = site.warnings().await;
    assert!(warning.starts_with("schedule `poll`: held up because the store's clock was ahead"), "{warning}");
    assert!(warning.contains("delete the schedule and declare it under a new name"), "{warning}");
    site.declare("poll", EACH_MINUTE).await;
    assert_eq!(site.warnings().await, warning, "a restart of the program changes nothing");

    schedule.delete().await.unwrap();
    site.declare("poll-2", EACH_MINUTE).await;
    sleep(seconds(30)).await;
    assert_eq!((site.runs_in_the_next(minutes(3)).await, site.warnings().await), (3, String::new()));
}

#[tokio::test(start_paused = true)]
async fn the_report_of_a_wrong_clock_lasts_only_while_runs_are_missing() {
    let site = Site::new().await;
    site.declare("poll", EACH_MINUTE).await;
    site.run_ahead_for_three_minutes(minutes(5)).await;
    assert!(site.warnings().await.contains("clock"));
    sleep(minutes(5) + seconds(30)).await;
    assert_eq!((site.runs_in_the_next(minutes(2)).await, site.warnings().await), (2, String::new()));

    // The wrong clock has reached no time of this schedule.
    let site = Site::new().await;
    *site.clock.ahead.lock().unwrap() = hours(2);
    site.declare("yearly", cron!("0 0 1 7 *", "UTC")).await;
    *site.clock.ahead.lock().unwrap() = Duration::ZERO;
    assert_eq!(site.warnings().await, "");
}
