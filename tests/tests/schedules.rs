//! Schedules beside deployments, and delayed starts, in virtual time.

use crate::fixtures::{Decision, FakeRemote, approval, engine, virtual_store};
use saga_core::schedule::{Cron, ScheduledTime};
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
async fn a_schedule_without_a_fitting_worker_says_so_and_loses_no_time() {
    let store = virtual_store();
    let schedule = Client::new(store.clone()).schedule("r", EACH_MINUTE, report(ScheduledTime::EACH)).await.unwrap();
    let first = schedule.status().await.unwrap().next[0];
    let state = async || schedule.status().await.unwrap().in_words();
    sleep(minutes(2)).await;
    assert!(state().await.contains("no worker has looked at it"));
    let engine = Engine::builder(store, ()).saga::<second::report>().start().await.unwrap();
    sleep(minutes(1)).await;
    assert!(
        state()
            .await
            .ends_with("v2 cannot read the input: the journaled inputs have no `region`; 3 times wait for their runs"),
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
async fn a_second_declaration_keeps_the_pause_and_cannot_take_another_tenants_name() {
    let client = Client::new(virtual_store());
    let declare = || client.schedule("r", EACH_MINUTE, report(ScheduledTime::EACH));
    declare().await.unwrap().pause("anna", "stocktaking").await.unwrap();
    assert_eq!(declare().await.unwrap().status().await.unwrap().in_words(), "paused by anna: stocktaking");
    assert!(declare().tenant("t").await.unwrap_err().to_string().contains("another saga or tenant"));
    assert!(client.start(report(ScheduledTime::EACH)).await.is_err(), "only a schedule fills the time in");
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
async fn an_old_worker_does_not_delay_a_schedule_that_a_new_one_can_serve() {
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
    assert_eq!([version(new()).await, version(old()).await], [Some(2); 2], "the rollout is still to come");
    let worker = Engine::builder(store, ()).saga::<second::report>().start().await.unwrap();
    sleep(minutes(2)).await;
    assert_eq!(version(old()).await, Some(2));
    assert_eq!([version(old().rollback()).await, version(new()).await], [Some(1), Some(2)]);
    assert!(worker.stop(seconds(1)).await);
    assert_eq!(version(old()).await, Some(1), "the newer version has come and gone");
}
