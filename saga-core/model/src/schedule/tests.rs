//! Tests of which scheduled times get a run under each policy.

use super::plan::{Declaration, Plan};
use super::{Cron, Missed, Overlap, Repeated, ScheduleAction, ScheduledTime, Skipped};
use crate::payload::Payload;
use crate::run::Timestamp;

const fn minute(minutes: i64) -> Timestamp {
    Timestamp(minutes * 60_000_000)
}

fn cron(text: &str, zone: &str) -> Result<Cron, String> {
    Cron::new(text, zone, Skipped::RunAfter, Repeated::First).map_err(|error| error.to_string())
}

fn hourly(missed: Missed, overlap: Overlap) -> Plan {
    let declared = Declaration::new("s", 1, Payload::from_bytes(*b"{}"), cron("0 * * * *", "UTC").unwrap());
    Plan::new(Declaration { missed, overlap, ..declared }, minute(0))
}

/// Returns the minutes that get runs when a worker polls at `now`.
fn started(plan: &mut Plan, now: i64, is_busy: bool) -> Vec<i64> {
    plan.advance(minute(now), is_busy).unwrap();
    std::iter::from_fn(|| plan.take(is_busy)).map(|(time, _)| time.instant().0 / minute(1).0).collect()
}

fn act(mut plan: Plan, action: ScheduleAction, now: i64) -> Result<Plan, String> {
    plan.advance(minute(now), false).unwrap();
    plan.after(action, "anna", "maintenance", minute(now), None).map(Option::unwrap)
}

#[test]
fn missed_times_follow_the_missed_policy() {
    for (missed, late, on_time) in [
        (Missed::RunNone, vec![], vec![180]),
        (Missed::RunLast, vec![180], vec![180]),
        (Missed::RunAll, vec![60, 120, 180], vec![60, 120, 180]),
    ] {
        for (now, expected) in [(190, late), (180, on_time)] {
            let mut plan = hourly(missed, Overlap::Skip);
            assert_eq!(started(&mut plan, now, false), expected, "{missed:?} at {now}");
            assert_eq!(plan.skipped.is_some(), missed != Missed::RunAll);
        }
    }
}

#[test]
fn overlapping_times_follow_the_overlap_policy() {
    for (overlap, while_busy, afterwards) in [
        (Overlap::Skip, vec![], vec![]),
        (Overlap::Wait, vec![], vec![60, 120]),
        (Overlap::SideBySide, vec![60, 120], vec![]),
    ] {
        let mut plan = hourly(Missed::RunNone, overlap);
        assert_eq!([started(&mut plan, 60, true), started(&mut plan, 120, true)].concat(), while_busy);
        assert_eq!(started(&mut plan, 150, false), afterwards);
    }
}

#[test]
fn the_backlog_stays_compact_and_tolerates_a_clock_reset() {
    let mut plan = hourly(Missed::RunAll, Overlap::Wait);
    for hour in (1..=200).chain(150..=200) {
        plan.advance(minute(60 * hour), true).unwrap();
    }
    assert_eq!(plan.backlog().count(), 200);
    assert!(serde_json::to_string(&plan).unwrap().len() < 700);
}

#[test]
fn a_pause_skips_times_keeps_the_backlog_and_allows_run_now() {
    let paused = act(hourly(Missed::RunAll, Overlap::Wait), ScheduleAction::Pause, 70).unwrap();
    let mut paused = act(paused, ScheduleAction::RunNow, 130).unwrap();
    assert_eq!(started(&mut paused, 131, false), [130]);
    let mut resumed = act(paused, ScheduleAction::Resume, 190).unwrap();
    assert_eq!(started(&mut resumed, 240, false), [60, 240]);
    let backfill = |from, to| ScheduleAction::Backfill { from: minute(from), to: minute(to) };
    assert_eq!(started(&mut act(resumed.clone(), backfill(120, 180), 250).unwrap(), 250, false), [120, 180]);
    assert!(act(resumed.clone(), backfill(241, 900), 250).unwrap_err().contains("no past occurrence"));
    assert!(act(resumed, backfill(0, 600_000), 600_000).unwrap_err().contains("in parts"));
}

#[test]
fn only_times_within_the_bounds_get_runs() {
    let mut plan = hourly(Missed::RunAll, Overlap::Wait);
    (plan.declared.from, plan.declared.until) = (minute(120), minute(180));
    assert_eq!(started(&mut plan, 900, false), [120, 180]);
    assert_eq!(plan.upcoming().next(), None);
}

#[test]
fn parse_errors_suggest_what_to_write() {
    for (text, zone, expected) in [
        ("61 * * * *", "UTC", "not a valid cron expression"),
        ("", "UTC", "not a valid cron expression"),
        ("0 0 30 2 *", "UTC", "no date"),
        ("@daily", "Berlin", "IANA name"),
    ] {
        assert!(cron(text, zone).unwrap_err().contains(expected), "{text} {zone}");
    }
    let berlin = cron("@daily", "Europe/Berlin").unwrap();
    let (from, to) = berlin.period("2026-03-29 01:30", "2026-03-29").unwrap();
    assert_eq!(format!("{from} {to}"), "2026-03-29T00:30:00.000000Z 2026-03-29T21:59:59.999999Z");
    // The hour from 02:00 occurs twice on this day.
    let (from, to) = berlin.period("2026-10-25 02:30", "2026-10-25 02:30").unwrap();
    assert_eq!(format!("{from} {to}"), "2026-10-25T00:30:00.000000Z 2026-10-25T01:30:00.000000Z");
    let (from, to) = berlin.period("2026-03-01[UTC]", "2026-03-01[UTC]").unwrap();
    assert_eq!(format!("{from} {to}"), "2026-03-01T00:00:00.000000Z 2026-03-01T23:59:59.999999Z");
    assert!(berlin.period("yesterday", "2026-03-29").unwrap_err().to_string().contains("write 2026-03-01"));
}

#[test]
fn the_time_replaces_the_placeholder_but_not_lookalike_strings() {
    let time: ScheduledTime = "2026-04-01T00:00:00+02:00".parse().unwrap();
    let text = serde_json::to_string(&ScheduledTime::EACH).unwrap();
    let inputs = Payload::of(&(ScheduledTime::EACH, text.clone())).unwrap();
    assert_eq!(time.put_into(&inputs).read(), Ok((time, text)));
    assert_eq!(time.date(), (2026, 4, 1));
    let not_replaced = inputs.read::<(ScheduledTime, String)>().unwrap_err().to_string();
    assert!(not_replaced.contains("only a schedule replaces"), "{not_replaced}");
}

#[test]
fn overlapping_backfills_queue_each_time_once() {
    let backfill = |from, to| ScheduleAction::Backfill { from: minute(from), to: minute(to) };
    let plan = act(hourly(Missed::RunNone, Overlap::SideBySide), backfill(120, 180), 330).unwrap();
    let mut plan = act(plan, backfill(60, 300), 331).unwrap();
    assert_eq!(plan.added, 3);
    assert_eq!(started(&mut plan, 332, false), [120, 180, 60, 240, 300]);
}

#[test]
fn a_lost_period_includes_the_missed_time_that_was_made_up_in_it() {
    let lost = crate::recovery::LostPeriod { since: minute(100), until: minute(130) };
    for (missed, first) in [(Missed::RunLast, Some(60)), (Missed::RunNone, Some(120)), (Missed::RunAll, None)] {
        assert_eq!(
            hourly(missed, Overlap::Wait).skippable_times(lost),
            first.map(|first| (minute(first), minute(120)))
        );
    }
}
