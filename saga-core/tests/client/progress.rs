//! The progress of a run and its children.

use crate::{Go, Reversed, let_workers_run};
use saga_core::blobs::{Blobs, MemoryBlobs};
use saga_core::decide::State;
use saga_core::store::MemoryStore;
use saga_core::{
    Client, ClientError, Engine, PlainFailure, RunProgress, Saga, Signal, StepCx, all, child, continue_as_new,
    publish_state, saga, signal, step,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub enum Stage {
    Packing(String),
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "customs")]
pub struct Cleared;

#[step(read_only, idempotent)]
pub async fn weigh(_cx: &StepCx, address: &str) -> Result<String, PlainFailure> {
    Ok(address.to_owned())
}

#[step(irreversible, not_idempotent, unknown = review)]
pub async fn send(_cx: &StepCx) -> Result<(), PlainFailure> {
    Err(PlainFailure::unknown("the carrier hung up"))
}

#[saga(version = 1, owner = "shop")]
pub async fn customs(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Cleared>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn shipment(cx: &mut Saga, parcel: String) -> Result<(), PlainFailure> {
    weigh(cx, "secret street").await?;
    publish_state::<Stage>(cx, Stage::Packing(parcel.clone())).await;
    if parcel == "abroad" {
        child(cx, customs()).await?;
    }
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, parcels: Vec<String>) -> Result<(), PlainFailure> {
    all!(cx, parcel in parcels, at most 250 => { Ok::<_, PlainFailure>(child(cx, shipment(parcel)).await.is_ok()) })
        .await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn rounds(cx: &mut Saga, round: u32) -> Result<(), PlainFailure> {
    if round == 0 {
        publish_state::<u32>(cx, 7).await;
        return continue_as_new(cx, rounds(1)).await;
    }
    send(cx).await?;
    Ok(())
}

async fn parcel_stages(client: &Client, key: &str) -> Result<Vec<Option<Stage>>, ClientError> {
    let Some(run) = client.find::<order>(key).await? else { return Ok(Vec::new()) };
    let progress = run.progress().await?;
    let parcels = progress.children.iter().filter(|child| child.is::<shipment>());
    parcels.map(|parcel| parcel.published_state::<shipment, Stage>()).collect()
}

async fn engine() -> Engine<()> {
    let builder = Engine::builder(Arc::new(MemoryStore::new()), ()).codec(Reversed);
    let builder = builder.blobs(Blobs::new(MemoryBlobs::default()).above(100));
    builder.saga::<order>().saga::<shipment>().saga::<customs>().saga::<rounds>().start().await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn tree_shows_descendants_without_step_payloads() {
    let (engine, parcels) = (engine().await, ["home".to_owned(), "abroad".to_owned(), "large".repeat(100)]);
    let run = engine.start(order(parcels.to_vec())).key("order-42").await.unwrap();
    let_workers_run().await;
    assert_eq!(parcel_stages(&engine, "order-42").await.unwrap(), parcels.map(|name| Some(Stage::Packing(name))));

    let progress = run.progress().await.unwrap();
    assert_eq!(progress.status, run.status().await.unwrap());
    let (home, abroad) = (&progress.children[0], &progress.children[1]);
    assert_eq!((home.steps[0].state, &home.awaited_signals[..]), ("applied", &["Go".to_owned()][..]));
    assert_eq!([&progress, home, abroad, &abroad.children[0]].map(|run| run.in_review), [false, false, false, true]);
    assert!(matches!(progress.published_state::<shipment, _>(), Err(ClientError::OtherSaga { .. })));
    let json = serde_json::to_value(&progress).unwrap();
    for key in ["published_state", "shown_state"] {
        assert_eq!(json["children"][0][key], serde_json::json!({ "Packing": "home" }), "{key}");
        assert_eq!(json.get(key), Some(&serde_json::Value::Null), "{key}");
    }
    assert!(!format!("{json} {progress:?}").contains("secret"));

    let without_codec = Client::new(engine.store().clone()).run::<order>(run.id()).await.unwrap();
    let progress = without_codec.progress().await.unwrap();
    assert!(matches!(progress.children[0].published_state::<shipment, _>(), Err(ClientError::Payload(_))));
}

#[tokio::test(start_paused = true)]
async fn large_tree_counts_what_it_omits() {
    let engine = engine().await;
    let run = engine.start(order(Vec::from_iter((0..205).map(|number| number.to_string())))).await.unwrap();
    let_workers_run().await;
    let progress = run.progress().await.unwrap();
    assert_eq!((progress.children.len(), progress.omitted_children), (RunProgress::MAX_RUNS - 1, 6));
    assert_eq!((progress.steps.len(), progress.omitted_steps), (RunProgress::MAX_STEPS, 105));
    assert_eq!(
        progress.children[198].published_state::<shipment, _>().unwrap(),
        Some(Stage::Packing("198".to_owned()))
    );
}

#[tokio::test(start_paused = true)]
async fn endless_saga_shows_its_current_turn_and_review() {
    let engine = engine().await;
    let run = engine.start(rounds(0)).await.unwrap();
    let_workers_run().await;
    let progress = run.progress().await.unwrap();
    assert_ne!(progress.status.run, run.id());
    assert_eq!((progress.status.state, progress.in_review), (State::Review, true));
    assert_eq!(progress.steps[0].last.as_ref().unwrap().message, "the carrier hung up");
    assert_eq!(progress.published_state::<rounds, _>().unwrap(), Some(7));
}
