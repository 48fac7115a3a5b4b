//! Schedules during deploys, delayed starts, and the validation of cron expressions.

use crate::fixtures::{Decision, FakeRemote, approval, engine, virtual_store};
use saga_core::schedule::{Cron, Repeated, ScheduledTime, Skipped};
use saga_core::time::{minutes, seconds};
use saga_core::{Client, Engine, PlainFailure, RunOutcome, Saga, cron, saga};
use tokio::time::sleep;

const EACH_MINUTE: Cron = cron!("* * * * *", "UTC");

#[saga(version = 1, owner = "me")]
pub async fn report(_cx: &mut Saga, time: ScheduledTime) -> Result<ScheduledTime, PlainFailure> {
    Ok(time)
}

mod second {
    use super::*;

    #[saga(version = 2, owner = "me")]
    pub async fn report(_cx: &mut Saga, time: ScheduledTime, region: String) -> Result<String, PlainFailure> {
        Ok(format!("{region} {time}"))
    }
}

#[tokio::test(start_paused = true)]
async fn a_schedule_without_a_compatible_worker_reports_it_and_catches_up() {
    let store = virtual_store();
    let schedule = Client::new(store.clone()).schedule("r", EACH_MINUTE, report(ScheduledTime::EACH)).await.unwrap();
    let first = schedule.status().await.unwrap().next[0];
    let state = async || schedule.status().await.unwrap().in_words();
    sleep(minutes(2)).await;
    assert!(state().await.contains("no worker has processed it"));
    let engine = Engine::builder(store, ()).saga::<second::report>().start().await.unwrap();
    sleep(minutes(1)).await;
    assert!(
        state().await.ends_with("v2 cannot read the input: the journaled inputs have no `region`; 3 runs are overdue"),
        "{}",
        state().await
    );
    engine.schedule("r", EACH_MINUTE, second::report(ScheduledTime::EACH, "north".to_owned())).await.unwrap();
    sleep(seconds(20)).await;
    assert_eq!(state().await, "active");
    let run = engine.find::<second::report>(&schedule.key(first.instant())).await.unwrap().unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(format!("north {first}")));
}

#[tokio::test(start_paused = true)]
async fn redeclaring_a_schedule_keeps_its_pause_and_its_tenant() {
    let client = Client::new(virtual_store());
    let declare = || client.schedule("r", EACH_MINUTE, report(ScheduledTime::EACH));
    declare().await.unwrap().pause("anna", "stocktaking").await.unwrap();
    assert_eq!(declare().await.unwrap().status().await.unwrap().in_words(), "paused by anna: stocktaking");
    assert!(declare().tenant("t").await.unwrap_err().to_string().contains("another saga or tenant"));
    assert!(client.start(report(ScheduledTime::EACH)).await.is_err(), "only a schedule can fill in the time");
}

#[tokio::test(start_paused = true)]
async fn a_signal_before_a_delayed_start_is_kept_and_starts_nothing() {
    let remote = FakeRemote::default();
    let engine = engine(&remote).await;
    let run = engine.start(approval("a".to_owned())).after(minutes(90)).await.unwrap();
    run.send(Decision::Approve).await.unwrap();
    sleep(minutes(89)).await;
    assert_eq!((remote.sent().len(), run.status().await.unwrap().why.as_deref()), (0, Some("starts later")));
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
}

#[tokio::test(start_paused = true)]
async fn an_old_worker_does_not_block_a_schedule_for_new_code() {
    let store = virtual_store();
    let _old = Engine::builder(store.clone(), ()).saga::<report>().start().await.unwrap();
    let (client, input) = (Client::new(store.clone()), second::report(ScheduledTime::EACH, "north".to_owned()));
    let schedule = client.schedule("r", EACH_MINUTE, input).await.unwrap();
    while schedule.status().await.unwrap().problem.is_none() {
        sleep(seconds(1)).await;
    }
    let _new = Engine::builder(store, ()).saga::<second::report>().start().await.unwrap();
    for _ in 0..60 {
        sleep(seconds(7)).await;
        assert_eq!(schedule.status().await.unwrap().problem, None);
    }
}

#[tokio::test(start_paused = true)]
async fn an_older_declaration_replaces_a_newer_one_only_in_a_rollback() {
    let store = virtual_store();
    let client = Client::new(store.clone());
    let old = || client.schedule("r", EACH_MINUTE, report(ScheduledTime::EACH));
    let new = || client.schedule("r", EACH_MINUTE, second::report(ScheduledTime::EACH, "north".to_owned()));
    let version =
        async |declaration: saga_core::NewSchedule| declaration.await.unwrap().status().await.unwrap().version;
    assert_eq!([version(new()).await, version(old()).await], [Some(2); 2], "the rollout has not started yet");
    let worker = Engine::builder(store, ()).saga::<second::report>().start().await.unwrap();
    sleep(minutes(2)).await;
    assert_eq!(version(old()).await, Some(2));
    assert_eq!([version(old().rollback()).await, version(new()).await], [Some(1), Some(2)]);
    assert!(worker.stop(seconds(1)).await);
    assert_eq!(version(old()).await, Some(1), "the last worker of the newer version has stopped");
}

fn parse(text: &str, zone: &str) -> Result<Cron, String> {
    Cron::new(text, zone, Skipped::Skip, Repeated::First).map_err(|error| error.to_string())
}

/// Deserializes a `Cron`, as a store or a configuration loader would.
fn deserialize(text: &str, zone: &str) -> Cron {
    let cron = serde_json::json!({ "text": text, "zone": zone, "skipped": "skip", "repeated": "first" });
    serde_json::from_value(cron).unwrap()
}

#[test]
fn ambiguous_cron_expressions_get_a_warning_with_a_replacement() {
    for (text, dialect, replacements) in [
        ("0 9 1-7 * */7", "Debian", &["0 9 1-7 * +*/7", "0 9 1-7 * 0-7/7"][..]),
        ("0 9 */2 * MON", "Debian", &["0 9 */2 * +MON", "0 9 1-31/2 * MON"]),
        ("0 9 */2,10 * */3", "Debian", &["0 9 */2,10 * +*/3", "0 9 1-31/2,10 * 0-7/3"]),
        ("0 0 9 ? * 2-6", "Quartz", &["0 0 9 ? * MON-FRI", "0 0 9 ? * TUE-SAT"]),
        ("0 0 9 ? * 6#3", "Quartz", &["0 0 9 ? * FRI#3", "0 0 9 ? * SAT#3"]),
        ("0 0 9 ? * 6l", "Quartz", &["0 0 9 ? * FRIL"]),
        ("0 0 9 ? * MON,7", "Quartz", &["0 0 9 ? * MON,SAT", "0 0 9 ? * MON,SUN"]),
        ("0 9 ? * 2-6/2", "Quartz", &["0 9 ? * MON-FRI/2"]),
        ("0 0 9 */2 * MON", "Debian", &["0 0 9 */2 * +MON"]),
        ("0 0 9 * * */2", "Spring", &["0 0 9 * * MON-SUN/2", "0 0 9 * * SUN-SAT/2"]),
    ] {
        let message = parse(text, "UTC").unwrap().warnings().concat();
        assert!(message.contains(dialect), "{text}: {message}");
        for replacement in replacements {
            assert!(message.contains(&format!("`{replacement}`")), "{message}");
            assert_eq!(parse(replacement, "UTC").unwrap().warnings().concat(), "");
        }
    }
}

#[test]
fn ambiguous_cron_expressions_keep_their_released_meaning() {
    #[expect(deprecated, reason = "the macro must warn")]
    const WEEKDAYS: Cron = cron!("0 9 ? * 1-5", "UTC");
    #[expect(deprecated, reason = "the macro must warn")]
    let either = cron!("0 9 */2 * MON", "UTC");
    // 1 January 2026 is a Thursday.
    let (new_year, _) = WEEKDAYS.period("2026-01-01", "2026-01-01").unwrap();
    let days = |cron: Cron| Vec::from_iter(cron.times_after(new_year).take(8).map(|time| time.date().2));
    assert_eq!(days(WEEKDAYS), [1, 2, 5, 6, 7, 8, 9, 12]);
    assert_eq!(days(either), [1, 3, 5, 7, 9, 11, 12, 13]);
}

#[test]
fn the_syntax_of_other_schedulers_is_rejected_with_advice() {
    for (text, advice) in [
        ("0 18 ? * MON-FRI *", "AWS"),
        ("cron(15 10 * * ? *)", "AWS"),
        ("0 0 9 ? * MON *", "Quartz"),
        ("H/15 * * * *", "Jenkins"),
        ("TZ=Europe/London 0 9 * * *", "zone"),
    ] {
        let message = parse(text, "UTC").expect_err(text);
        assert!(message.contains(advice), "{message}");
    }
}

#[test]
fn unambiguous_cron_expressions_are_accepted() {
    for text in [
        "0 9 1 * MON",
        "30 0 9 1 * MON",
        "30 4 1,15 * 5",
        "0 9 */2 * *",
        "0 9 * * */2",
        "0 9 * * THU",
        "0 0 9 * * 1-5",
        "0 0 9 ? * MON-FRI",
        "0 0 9 ? * FRI#2",
        "0 0 9 ? * 0",
        "0 0 9 ? * 1-7",
        "0 0 9 */2 * ?",
        "@weekly",
    ] {
        assert_eq!(parse(text, "UTC").unwrap().warnings().concat(), "");
    }
}

#[test]
fn only_iana_zones_are_accepted_without_a_warning() {
    for zone in ["localtime", "posixrules", "Etc/Unknown", "etc/unknown", "right/UTC", "posix/Europe/Berlin"] {
        // Not every machine has these zones.
        let message = parse("@daily", zone).map_or_else(|error| error, |cron| cron.warnings().concat());
        assert!(message.contains("IANA name"), "{zone}");
    }
    for zone in ["UTC", "europe/berlin", "Asia/Calcutta", "Etc/GMT+5"] {
        assert_eq!(parse("@daily", zone).unwrap().warnings().concat(), "");
    }
}

#[tokio::test(start_paused = true)]
async fn a_schedule_with_warnings_is_declared_and_runs() {
    let store = virtual_store();
    let client = Client::new(store.clone());
    // The virtual clock starts on a Thursday. That is weekday 4 in this engine's dialect, but 5 in Quartz.
    let cron = deserialize("0 * * ? * 4", "Etc/Unknown");
    let schedule = client.schedule("r", cron, report(ScheduledTime::EACH)).await.unwrap();
    let first = schedule.status().await.unwrap().next[0];
    let engine = Engine::builder(store.clone(), ()).saga::<report>().start().await.unwrap();
    sleep(minutes(2)).await;
    assert!(engine.find::<report>(&schedule.key(first.instant())).await.unwrap().is_some());
}

#[test]
fn the_macro_has_the_same_rules_for_dialects() {
    let core = include_str!("../../../saga-core/model/src/schedule/dialects.rs");
    assert!(core == include_str!("../../../saga-macros/src/cron/dialects.rs"), "copy the file that you have changed");
    assert_eq!(parse("0 9 */2 * +MON", "UTC"), Ok(cron!("0 9 */2 * +MON", "UTC")));
}
