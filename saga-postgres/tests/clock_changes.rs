//! Cron schedules around every clock change in ten time zones from 2006 to 2025.
//!
//! The expected times are computed without croner and jiff: PostgreSQL gives the wall-clock time every 15 minutes, and
//! the test matches the patterns against it. It covers five expressions, all six pairs of `Skipped` and `Repeated`, and
//! all 350 clock changes.

use saga_cluster::Cluster;
use saga_core::Timestamp;
use saga_core::schedule::{Cron, Repeated, Skipped};
use sqlx::{Connection, PgConnection};

/// Zones with unusual clock changes: at midnight, by half an hour, by two hours, by a whole day, or four times a year.
const ZONES: [&str; 10] = [
    "Europe/Berlin",
    "America/New_York",
    "America/Sao_Paulo",
    "America/Havana",
    "Australia/Lord_Howe",
    "Pacific/Chatham",
    "Pacific/Apia",
    "Antarctica/Troll",
    "Africa/Casablanca",
    "Europe/Moscow",
];

const QUARTER: i64 = 900;
const DAY: i64 = 86_400;

/// A cron expression, and the equivalent predicate on the wall-clock time in seconds since 1970.
type Pattern = (&'static str, fn(i64) -> bool);

const PATTERNS: [Pattern; 5] = [
    ("30 2 * * *", |wall| wall % DAY == 9_000),
    ("0 0 * * *", |wall| wall % DAY == 0),
    ("15 * * * *", |wall| wall % 3_600 == 900),
    ("*/15 0-3,23 * * *", |wall| matches!(wall % DAY / 3_600, 0..=3 | 23)),
    ("45 1,2 * * FRI,SUN", |wall| matches!(wall % DAY, 6_300 | 9_900) && matches!(wall / DAY % 7, 1 | 3)),
];

/// For each day with a clock change, selects a start time half a day earlier, and the wall-clock time every 15 minutes
/// for two days from then.
const CLOCKS: &str = "
    SELECT day - 43200, ARRAY(SELECT extract(epoch FROM to_timestamp(at) AT TIME ZONE $1)::bigint FROM generate_series(day - 43200, day + 129600, 900) at)
    FROM generate_series(extract(epoch FROM date '2006-01-01')::bigint, extract(epoch FROM date '2025-12-31')::bigint, 86400) day
    WHERE to_timestamp(day + 86400) AT TIME ZONE $1 - to_timestamp(day) AT TIME ZONE $1 <> '24 hours'";

fn expected_times(
    start: i64,
    clock: &[i64],
    matches: fn(i64) -> bool,
    skipped: Skipped,
    repeated: Repeated,
) -> Vec<i64> {
    let starts_a_run = |&tick: &usize| {
        let wall = clock[tick];
        let is_chosen = || match repeated {
            Repeated::First => !clock[..tick].contains(&wall),
            Repeated::Second => !clock[tick + 1..].contains(&wall),
            Repeated::Both => true,
        };
        let jumped_over = (clock[tick - 1] + QUARTER..wall).step_by(QUARTER as usize).any(matches);
        matches(wall) && is_chosen() || jumped_over && skipped == Skipped::RunAfter
    };
    (1..clock.len()).filter(starts_a_run).map(|tick| start + tick as i64 * QUARTER).collect()
}

#[tokio::test]
async fn schedules_agree_with_a_wall_clock_at_every_change() {
    let cluster = Cluster::start().unwrap();
    let mut server = PgConnection::connect(&cluster.url()).await.unwrap();
    let choices = [Skipped::RunAfter, Skipped::Skip]
        .map(|skipped| [Repeated::First, Repeated::Second, Repeated::Both].map(|repeated| (skipped, repeated)))
        .concat();
    let mut changes = 0;
    for zone in ZONES {
        let clocks: Vec<(i64, Vec<i64>)> = sqlx::query_as(CLOCKS).bind(zone).fetch_all(&mut server).await.unwrap();
        changes += clocks.len();
        for (text, matches) in PATTERNS {
            for &(skipped, repeated) in &choices {
                let cron = Cron::new(text, zone, skipped, repeated).unwrap();
                for (start, clock) in &clocks {
                    let times = cron.times_after(Timestamp(start * 1_000_000)).map(|time| time.instant().0 / 1_000_000);
                    let times: Vec<i64> = times.take_while(|time| *time <= start + 2 * DAY).collect();
                    assert_eq!(
                        times,
                        expected_times(*start, clock, matches, skipped, repeated),
                        "{cron:?} from {start}"
                    );
                }
            }
        }
    }
    assert!(changes >= 350, "{changes} changes");
}
