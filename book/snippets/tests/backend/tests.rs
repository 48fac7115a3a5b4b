//! Runs the conformance suite and a saga on the backend, and tests what the suite cannot: rollbacks and damaged rows.

use super::FileBackend;
use book_snippets::{ApiError, ReservationId, Shop, TrackingNumber, settings, wait_for_state};
use rusqlite::Connection;
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::store::backend::{Kernel, UNREADABLE_RETRY};
use typed_sagas::store::conformance::requests::{definition, new_run};
use typed_sagas::store::conformance::{self, Fresh};
use typed_sagas::store::{Claim, ManualClock, Page, Refused, Store, SystemClock, WorkerId, Write, Written};
use typed_sagas::{Defaults, prelude::*};

// ANCHOR: suite
#[tokio::test(flavor = "multi_thread")]
async fn the_backend_passes_the_suite() {
    conformance::run(async || {
        let clock = ManualClock::at(Fresh::START);
        let backend = FileBackend::open(":memory:", clock.clone()).unwrap();
        Fresh::with_operators(Kernel::new(backend)).with_clock(clock)
    })
    .await;
}
// ANCHOR_END: suite

#[step(compensable(undo = release), idempotent(key))]
async fn reserve(cx: &StepCx<Shop>) -> Result<ReservationId, ApiError> {
    cx.env().warehouse.reserve(cx.key(), "pen").await
}

async fn release(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().warehouse.release(cx.effect_key()).await
}

#[step(irreversible, idempotent(key))]
async fn ship(cx: &StepCx<Shop>) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.ship(cx.key(), "order-1").await
}

#[derive(Debug, Serialize, Deserialize, Signal)]
struct Paid;

#[saga(version = 1, owner = "shop")]
async fn order(cx: &mut Saga) -> Result<bool, StepError<ApiError>> {
    reserve(cx).await?;
    let is_paid = signal::<Paid>(cx).within(days(1)).await.is_some();
    ship(cx).await?;
    Ok(is_paid)
}

#[tokio::test]
async fn a_run_continues_after_the_file_is_reopened() -> Result<(), Box<dyn Error>> {
    let (folder, shop) = (tempfile::tempdir()?, Shop::default());
    let start = async || -> Result<Engine<Shop>, Box<dyn Error>> {
        // ANCHOR: engine
        let store = Kernel::new(FileBackend::open(folder.path().join("sagas.db"), SystemClock)?);
        let engine = Engine::builder(Arc::new(store), shop.clone()).defaults(Defaults::V1).saga::<order>();
        // ANCHOR_END: engine
        Ok(engine.settings(settings()).start().await?)
    };

    let first = start().await?;
    let run = first.start(order()).await?;
    wait_for_state(&run, RunState::Waiting).await?;
    let id = run.id();
    assert!(first.stop(seconds(10)).await);
    drop((run, first));

    let second = start().await?;
    let run = second.run::<order>(id).await?;
    run.send(Paid).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(true));
    assert_eq!(shop.mock.sent(), ["reserve", "ship"]);
    Ok(())
}

#[tokio::test]
async fn a_rejected_write_is_rolled_back_and_the_others_are_committed() -> Result<(), Box<dyn Error>> {
    let folder = tempfile::tempdir()?;
    let path = folder.path().join("sagas.db");
    let store = Kernel::new(FileBackend::open(&path, SystemClock)?);
    // The run's row is already written when its first journal entry is rejected.
    Connection::open(&path)?.execute_batch(
        "CREATE TRIGGER reject BEFORE INSERT ON journal WHEN (SELECT key FROM runs WHERE run = new.run) = 'bad'
        BEGIN SELECT raise(ABORT, 'not this one'); END",
    )?;

    let results = store.commit(["bad", "good"].map(|key| Write::Create(new_run(key))).into()).await?;
    assert!(matches!(results[..], [Err(Refused::Rejected(_)), Ok(Written::Created { .. })]), "{results:?}");
    assert_eq!(store.find("", "bad").await?, None);
    assert!(store.find("", "good").await?.is_some());
    Ok(())
}

#[tokio::test]
async fn a_claim_quarantines_an_unreadable_run_and_takes_the_others() -> Result<(), Box<dyn Error>> {
    let (folder, clock) = (tempfile::tempdir()?, ManualClock::at(Fresh::START));
    let path = folder.path().join("sagas.db");
    let store = Kernel::new(FileBackend::open(&path, clock.clone())?);
    let (bad, good) = (new_run("bad"), new_run("good"));
    store.commit(vec![Write::Create(bad.clone()), Write::Create(good.clone())]).await?;
    Connection::open(&path)?.execute_batch("UPDATE runs SET state = 'nonsense' WHERE key = 'bad'")?;

    // The second claim finds the row again, and must not reopen its review.
    for worker in ["first", "second"] {
        let claimed = store.claim(Claim::new(WorkerId::fresh(worker), seconds(20), 10, vec![definition()])).await?;
        assert_eq!(Vec::from_iter(claimed.iter().map(|claimed| claimed.row.run)), [good.run]);
        let quarantined = store.quarantined(Page::first(10)).await?;
        let found = Vec::from_iter(quarantined.iter().map(|row| (&row.run, &row.owner, row.since)));
        assert_eq!(found, [(&bad.run.to_string(), &bad.owner, Some(Fresh::START))]);
        clock.advance(UNREADABLE_RETRY);
    }
    assert_eq!(store.notices(seconds(1), 10).await?.len(), 1);
    Ok(())
}

#[tokio::test]
async fn a_sweep_quarantines_an_unreadable_run_that_has_no_worker() -> Result<(), Box<dyn Error>> {
    let folder = tempfile::tempdir()?;
    let path = folder.path().join("sagas.db");
    let store = Kernel::new(FileBackend::open(&path, ManualClock::at(Fresh::START))?);
    let (bad, good) = (new_run("bad"), new_run("good"));
    store.commit(vec![Write::Create(bad.clone()), Write::Create(good.clone())]).await?;
    Connection::open(&path)?.execute_batch("UPDATE runs SET state = 'nonsense' WHERE key = 'bad'")?;

    assert_eq!(store.sweep(seconds(0), 10).await?, [good.run]);
    let notices = store.notices(seconds(1), 10).await?;
    assert!(notices.iter().any(|notice| notice.run == bad.run), "{notices:?}");
    Ok(())
}
