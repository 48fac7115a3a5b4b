//! A caller that acts on what it knew earlier gets an error, and changes nothing silently.

use super::{Failed, Go, Office, a_while, done, outcome, refused};
use crate::fixtures::reserve;
use saga_core::operator::Role;
use saga_core::store::{Refused, StoreFuture};
use saga_core::time::seconds;
use saga_core::{CallNumber, Client, ClientError, RunOutcome, Saga, again, saga, signal};
use saga_faults::intercept::{InterceptedStore, Interceptor};
use std::sync::Arc;

#[saga(version = 1, owner = "shop", keeps(reserve))]
pub async fn season(cx: &mut Saga, turns: u32) -> Result<(), Failed> {
    reserve(cx, "a seat").await?;
    signal::<Go>(cx).forever().await;
    signal::<Go>(cx).forever().await;
    if turns == 1 {
        return Ok(());
    }
    again(cx, season(turns - 1)).await
}

#[tokio::test(start_paused = true)]
async fn the_handle_of_a_removed_endless_saga_does_not_reach_a_new_one_with_its_key() {
    let office = Office::new();
    let engine = office.worker().saga::<season>().start().await.unwrap();
    let started = engine.start(season(2)).key("anna").await.unwrap();
    for _ in 0..2 {
        started.send(Go).await.unwrap();
    }
    a_while().await;
    let found = engine.find::<season>("anna").await.unwrap().unwrap();
    refused(office.anna().pause_run(started.run(), "x").await.unwrap(), &format!("goes on as run {}", found.run()));
    refused(office.anna().cancel(started.run(), "x").await.unwrap(), &format!("goes on as run {}", found.run()));
    for _ in 0..2 {
        found.send(Go).await.unwrap();
    }
    assert_eq!(outcome!(started), RunOutcome::Completed(()));
    a_while().await;
    assert_eq!(office.person("ada", Role::Admin).purge(seconds(1), "old").await.unwrap().unwrap().len(), 2);

    let new = engine.start(season(2)).key("anna").await.unwrap();
    for _turn in 0..2 {
        for old in [&started, &found] {
            assert!(matches!(old.send(Go).await, Err(ClientError::Refused(Refused::NoSuchRun(_)))));
            assert!(old.cancel("anna", "old").await.is_err());
        }
        for _ in 0..2 {
            new.send(Go).await.unwrap();
        }
        a_while().await;
    }
    assert_eq!(outcome!(new), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_signal_that_a_pending_rewind_takes_back_is_not_dropped_as_a_duplicate() {
    let office = Office::new();
    let (engine, anna) = (office.worker().saga::<season>().start().await.unwrap(), office.anna());
    let run = Client::new(office.store.clone()).start(season(1)).await.unwrap();
    run.send_once("paid", Go).await.unwrap();
    a_while().await;
    engine.stop(seconds(1)).await;
    done(anna.go_back(&anna.way_back(run.run(), CallNumber(0)).await.unwrap(), "wrong seat").await.unwrap());
    let error = run.send_once("paid", Go).await.unwrap_err().to_string();
    assert!(error.contains("send it again"), "{error}");

    // A signal that the run has not received is not affected, however often it is sent.
    for _ in 0..2 {
        run.send_once("packed", Go).await.unwrap();
    }
    let _engine = office.worker().saga::<season>().start().await.unwrap();
    a_while().await;
    run.send_once("paid", Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

/// Delays each read of an inbox until the workers have done what they can.
struct SlowInbox;

impl Interceptor for SlowInbox {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            if name == "inbox" {
                a_while().await;
            }
            Ok(())
        })
    }
}

#[tokio::test(start_paused = true)]
async fn a_signal_is_not_dropped_if_the_rewind_begins_while_it_is_sent() {
    let office = Office::new();
    let (engine, anna) = (office.worker().saga::<season>().start().await.unwrap(), office.anna());
    let client = Client::new(Arc::new(InterceptedStore::new(office.store.clone(), Arc::new(SlowInbox))));
    let run = client.start(season(1)).await.unwrap();
    run.send_once("paid", Go).await.unwrap();
    engine.stop(seconds(1)).await;
    done(anna.go_back(&anna.way_back(run.run(), CallNumber(0)).await.unwrap(), "wrong seat").await.unwrap());
    let worker = async {
        tokio::time::sleep(seconds(1)).await;
        office.worker().saga::<season>().start().await.unwrap()
    };
    let (sent, _engine) = tokio::join!(run.send_once("paid", Go), worker);
    sent.unwrap();
    run.send_once("packed", Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

mod once {
    use super::*;

    #[saga(version = 1, owner = "shop")]
    pub async fn pass(cx: &mut Saga) -> Result<(), Failed> {
        signal::<Go>(cx).forever().await;
        Ok(())
    }
}

#[saga(version = 2, owner = "shop", continues = once::pass)]
pub async fn pass(cx: &mut Saga) -> Result<(), Failed> {
    signal::<Go>(cx).forever().await;
    again(cx, pass()).await
}

#[tokio::test(start_paused = true)]
async fn a_handle_follows_the_turns_of_a_saga_that_a_deploy_made_endless() {
    let office = Office::new();
    let old = office.worker().saga::<once::pass>().start().await.unwrap();
    let run = old.start(once::pass()).key("anna").await.unwrap();
    a_while().await;
    old.stop(seconds(1)).await;
    let _new = office.worker().saga::<pass>().start().await.unwrap();
    run.send(Go).await.unwrap();
    a_while().await;
    a_while().await;
    assert_eq!(office.person("ada", Role::Admin).purge(seconds(1), "old").await.unwrap().unwrap(), [run.run()]);

    let _ = run.cancel("anna", "enough").await.unwrap();
    assert!(matches!(outcome!(run), RunOutcome::Cancelled { .. }));
}
