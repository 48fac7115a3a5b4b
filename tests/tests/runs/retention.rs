//! Open runs keep their shown state, labels and blobs across turns, and when ended runs are purged.

use crate::fixtures::virtual_store;
use saga_core::blobs::{Blob, BlobError, Blobs, MemoryBlobs};
use saga_core::operator::{Operator, OperatorClient, Role};
use saga_core::store::{MemoryStore, Page, RunFilter, RunQuery, Store};
use saga_core::time::seconds;
use saga_core::{
    Engine, PlainFailure, RunOutcome, Saga, Signal, StepCx, StepError, child, continue_as_new, publish_state, saga,
    signal, start_detached, step,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tokio::time::sleep;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;

fn admin(store: &Arc<MemoryStore>) -> Operator {
    OperatorClient::new(store.clone()).operator(saga_faults::person("anna", Role::Admin))
}

/// Waits until the runs are idle, purges every eligible run, and returns their number.
async fn purge(store: &Arc<MemoryStore>) -> usize {
    sleep(seconds(60)).await;
    admin(store).purge(seconds(1), "retention").await.unwrap().unwrap().len()
}

#[saga(version = 1, owner = "me", labels(number: u32 = number))]
pub async fn tagged(_cx: &mut Saga, number: u32) -> Result<u32, PlainFailure> {
    Ok(number)
}

#[step(read_only, idempotent)]
pub async fn linger(_cx: &StepCx) -> Result<(), PlainFailure> {
    sleep(seconds(25)).await;
    Ok(())
}

#[saga(version = 1, owner = "me", labels(turn: u32 = turn), allow(busy_loop))]
pub async fn hasty(cx: &mut Saga, turn: u32) -> Result<u32, PlainFailure> {
    linger(cx).await?;
    continue_as_new(cx, hasty(turn + 1)).await
}

#[saga(version = 1, owner = "me")]
pub async fn member(cx: &mut Saga, turn: u32) -> Result<u32, PlainFailure> {
    if turn == 2 {
        publish_state::<String>(cx, "gold".to_owned()).await;
    }
    signal::<Go>(cx).forever().await;
    continue_as_new(cx, member(turn + 1)).await
}

#[saga(version = 1, owner = "me")]
pub async fn starter(cx: &mut Saga) -> Result<(), PlainFailure> {
    start_detached(cx, tagged(2)).await;
    child(cx, tagged(1)).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_later_turn_shows_the_state_of_a_purged_turn() {
    let store = virtual_store();
    let engine = Engine::builder(store.clone(), ()).saga::<member>().start().await.unwrap();
    let run = engine.start(member(1)).key("anna").await.unwrap();
    // The first turn is never purged, so the second one shows the state.
    run.send(Go).await.unwrap();
    for _ in 0..2 {
        run.send(Go).await.unwrap();
        assert_eq!(purge(&store).await, 1);
        assert_eq!(run.published_state().await.unwrap(), Some("gold".to_owned()));
    }
    let page = admin(&store).run(run.status().await.unwrap().run, false).await.unwrap();
    assert_eq!(page.published_state(), Some("\"gold\""));
}

#[tokio::test(start_paused = true)]
async fn turns_children_and_detached_runs_are_labelled_before_being_claimed() {
    let store = virtual_store();
    let engine = Engine::builder(store.clone(), ()).saga::<hasty>().saga::<starter>().saga::<tagged>();
    let engine = engine.start().await.unwrap();
    assert!(admin(&store).pause("tagged", 1, "no worker takes them").await.unwrap().is_accepted());
    engine.start(starter()).await.unwrap();
    sleep(seconds(60)).await;
    for label in [tagged::number().is(1), tagged::number().is(2)] {
        let found = engine.query_runs(RunQuery::default().label(label), Page::first(9)).await.unwrap();
        assert_eq!(found.iter().map(|row| row.fence).collect::<Vec<_>>(), [0]);
    }
    engine.start(hasty(1)).await.unwrap();
    assert!(admin(&store).pause("hasty", 1, "no worker takes the next turn").await.unwrap().is_accepted());
    sleep(seconds(60)).await;
    let found = engine.query_runs(RunQuery::default().label(hasty::turn().is(2)), Page::first(9)).await.unwrap();
    assert_eq!(found.iter().map(|row| row.fence).collect::<Vec<_>>(), [0]);
}

#[step(read_only, idempotent)]
pub async fn write(cx: &StepCx) -> Result<Blob, BlobError> {
    let mut file = cx.write_blob()?;
    file.write(b"prices").await?;
    file.finish().await
}

#[step(read_only, idempotent)]
pub async fn read(cx: &StepCx, file: &Blob) -> Result<usize, BlobError> {
    Ok(cx.read_blob(file).await?.next().await?.map_or(0, |piece| piece.len()))
}

type Failed = StepError<BlobError>;

#[saga(version = 1, owner = "me")]
pub async fn writer(cx: &mut Saga) -> Result<Blob, Failed> {
    Ok(write(cx).await?.into_inner())
}

#[saga(version = 1, owner = "me")]
pub async fn reader(cx: &mut Saga, file: Blob, turns: u32) -> Result<usize, Failed> {
    if turns > 0 {
        return continue_as_new(cx, reader(file, turns - 1)).await;
    }
    signal::<Go>(cx).forever().await;
    Ok(read(cx, &file).await?.into_inner())
}

#[saga(version = 1, owner = "me")]
pub async fn publisher(cx: &mut Saga) -> Result<(), StepError<Failed>> {
    let file = child(cx, writer()).await?;
    start_detached(cx, reader(file, 2)).await;
    Ok(())
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Attachment(Blob);

#[saga(version = 1, owner = "me")]
pub async fn recipient(cx: &mut Saga) -> Result<usize, Failed> {
    let Attachment(file) = signal::<Attachment>(cx).forever().await;
    signal::<Go>(cx).forever().await;
    Ok(read(cx, &file).await?.into_inner())
}

#[tokio::test(start_paused = true)]
async fn a_run_is_not_purged_while_an_open_run_references_its_blob() {
    let (store, blobs) = (virtual_store(), Blobs::new(MemoryBlobs::default()));
    let engine = Engine::builder(store.clone(), ()).blobs(blobs).saga::<publisher>().saga::<writer>();
    let engine = engine.saga::<reader>().saga::<recipient>().start().await.unwrap();
    let writers = async || {
        let filter = RunFilter { saga: Some("writer".to_owned()), ..RunFilter::default() };
        store.list(filter, Page::first(9)).await.unwrap().len()
    };

    let parent = engine.start(publisher()).await.unwrap();
    assert_eq!((purge(&store).await, writers().await), (2, 1), "the parent and the second turn are gone");
    let detached = engine.find::<reader>(&format!("{}:1:reader", parent.id())).await.unwrap().unwrap();
    detached.send(Go).await.unwrap();
    assert_eq!(detached.outcome().await.unwrap(), RunOutcome::Completed(6));
    assert_eq!((purge(&store).await, writers().await), (3, 0));

    let RunOutcome::Completed(file) = engine.start(writer()).await.unwrap().outcome().await.unwrap() else { panic!() };
    let unrelated = engine.start(recipient()).await.unwrap();
    unrelated.send(Attachment(file)).await.unwrap();
    assert_eq!(purge(&store).await, 0);
    unrelated.send(Go).await.unwrap();
    assert_eq!(purge(&store).await, 2);
}
