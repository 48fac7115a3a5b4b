//! Two opposite transfers wait for each other's exclusive key. A person is told, and one decision ends that.

use crate::database::Database;

use saga_core::decide::State;
use saga_core::journal::Decision;
use saga_core::store::{ManualClock, Page, RunFilter, Store as _};
use saga_core::time::{hours, minutes};
use saga_core::{Engine, PlainFailure, Saga, Signal, StepCx, child, saga, signal, step};
use saga_faults::wait_until;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

#[derive(Debug, Serialize, Deserialize, Signal)]
struct Debited;

#[step(no_undo, idempotent)]
async fn post(_cx: &StepCx<()>) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "payments", exclusive(account))]
async fn credit(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
    post(cx).await?;
    Ok(account)
}

#[saga(version = 1, owner = "payments", exclusive(account))]
async fn transfer(cx: &mut Saga, account: u32, to: u32) -> Result<u32, PlainFailure> {
    signal::<Debited>(cx).forever().await;
    child(cx, credit(to)).await.map_err(|_| PlainFailure::refused("not credited"))?;
    Ok(account)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_review_shows_the_cycle_of_opposite_transfers() {
    let database = Database::open().await;
    let clock = ManualClock::at(database.store.now().await.unwrap());
    let store = Arc::new(database.reopen_with(clock.clone()).await);
    let worker = || Engine::builder(store.clone(), ()).saga::<transfer>().saga::<credit>().start();
    let count = async |state: State| {
        let rows = store.list(RunFilter::default(), Page::first(9)).await.unwrap();
        rows.iter().filter(|row| row.state == state && row.worker.is_none()).count()
    };
    let first = worker().await.unwrap();
    let transfers = [first.start(transfer(1, 2)).await.unwrap(), first.start(transfer(2, 1)).await.unwrap()];
    wait_until!(count(State::Waiting).await == 2, seconds = 60);
    for run in &transfers {
        run.send(Debited).await.unwrap();
    }
    wait_until!(count(State::Waiting).await == 4, seconds = 60);
    first.stop(minutes(1)).await;

    clock.advance(hours(3));
    let second = worker().await.unwrap();
    wait_until!(count(State::Review).await == 2, seconds = 60);
    let review = store.reviews(false, Page::first(9)).await.unwrap().remove(0);
    let message = &review.last.message;
    assert!(message.starts_with("deadlock"), "{message}");
    assert!(transfers.iter().all(|run| message.contains(&run.id().to_string())), "{message}");

    // One decision ends the deadlock. The other review closes at the run's next look.
    second.decide(review.run, review.review, Decision::Compensate, "anna", "a deadlock").await.unwrap();
    wait_until!(count(State::Refused).await + count(State::Cancelled).await == 2, seconds = 60);
    second.stop(minutes(1)).await;
    clock.advance(minutes(5));
    let _third = worker().await.unwrap();
    wait_until!(count(State::Completed).await == 2, seconds = 60);
}
