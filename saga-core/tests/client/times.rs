//! The types of jiff, chrono and time as timestamps, deadlines and labels.

use crate::{Go, let_workers_run};
use chrono::{DateTime, FixedOffset, Utc};
use saga_core::store::{MemoryStore, Page, RunQuery};
use saga_core::{Engine, Label, PlainFailure, Saga, Timestamp, saga, signal, sleep_until};
use std::sync::Arc;
use time::{OffsetDateTime, UtcDateTime};

#[test]
fn fractions_of_a_microsecond_round_up() {
    for (nanos, micros) in [(0, 0), (1, 1), (1_000, 1), (1_001, 2), (-1, 0), (-1_000, -1), (-1_999, -1)] {
        let zone = FixedOffset::east_opt(3_600).unwrap();
        let jiff = jiff::Timestamp::from_nanosecond(nanos.into()).unwrap();
        let converted: [Timestamp; 5] = [
            jiff.into(),
            jiff.in_tz("Europe/Berlin").unwrap().into(),
            DateTime::from_timestamp_nanos(nanos).with_timezone(&zone).into(),
            OffsetDateTime::from_unix_timestamp_nanos(nanos.into()).unwrap().into(),
            UtcDateTime::from_unix_timestamp_nanos(nanos.into()).unwrap().into(),
        ];
        assert_eq!(converted, [Timestamp(micros); 5], "{nanos}");
    }
}

#[test]
fn timestamps_round_trip_and_saturate() {
    for at in [-86_400_000_001, -1, 0, 1_773_285_073_000_001].map(Timestamp) {
        let back: [Timestamp; 3] =
            [jiff::Timestamp::from(at).into(), DateTime::<Utc>::from(at).into(), OffsetDateTime::from(at).into()];
        assert_eq!(back, [at; 3]);
    }
    let ends = [Timestamp(i64::MIN), Timestamp(i64::MAX)];
    assert_eq!(ends.map(jiff::Timestamp::from), [jiff::Timestamp::MIN, jiff::Timestamp::MAX]);
    assert_eq!(ends.map(DateTime::<Utc>::from), [DateTime::<Utc>::MIN_UTC, DateTime::<Utc>::MAX_UTC]);
    assert_eq!(ends.map(UtcDateTime::from), [UtcDateTime::MIN, UtcDateTime::MAX]);
    assert_eq!([DateTime::<Utc>::MAX_UTC.into(), Timestamp::from(UtcDateTime::MAX)], [Timestamp::LATEST; 2]);
}

fn chrono_time(seconds: i64) -> DateTime<Utc> {
    DateTime::from_timestamp(seconds, 1).unwrap()
}

#[saga(version = 1, owner = "shop", labels(due: DateTime<Utc> = chrono_time(seconds)))]
pub async fn reminder(cx: &mut Saga, seconds: i64) -> Result<(), PlainFailure> {
    sleep_until(cx, chrono_time(-1)).await;
    let _ = signal::<Go>(cx).until(chrono_time(seconds)).await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn waits_starts_and_labels_accept_these_types() {
    const DUE: i64 = 4_000_000_000;
    let engine = Engine::builder(Arc::new(MemoryStore::new()), ()).saga::<reminder>().start().await.unwrap();
    let waiting = engine.start(reminder(DUE)).await.unwrap();
    let delayed = engine.start(reminder(DUE + 1)).at(chrono_time(DUE)).await.unwrap();
    let_workers_run().await;
    let due = Timestamp(DUE * 1_000_000 + 1);
    for run in [&waiting, &delayed] {
        assert_eq!(run.status().await.unwrap().until, Some(due));
    }
    for filter in [
        reminder::due().is(chrono_time(DUE)),
        reminder::due().within(..chrono_time(DUE + 1)),
        Label::<jiff::Timestamp>::named("due").is(due.into()),
        Label::<Option<OffsetDateTime>>::named("due").within(..=OffsetDateTime::from(due)),
    ] {
        let found = engine.query_runs(RunQuery::default().label(filter), Page::first(9)).await.unwrap();
        assert_eq!(Vec::from_iter(found.iter().map(|row| row.run)), [waiting.id()]);
    }
}
