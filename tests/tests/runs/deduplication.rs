//! Duplicate signals, requests and run starts: after a rewind, in a later turn, after a deploy, and after a
//! cancellation.

use crate::fixtures::virtual_store;
use saga_core::blobs::{Blobs, MemoryBlobs};
use saga_core::operator::{Operator, OperatorClient, Role};
use saga_core::store::{MemoryStore, Refused};
use saga_core::time::{hours, seconds};
use saga_core::{
    Client, ClientError, CodecError, Engine, PayloadCodec, PlainFailure, RunId, RunOutcome, Saga, Signal, StepCx,
    answer_request, child, continue_as_new, request, saga, signal, step,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicU32, Ordering};
use tokio::time::{sleep, timeout};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(answer = u32)]
pub struct Quote(u32);

/// A codec that encodes the same value differently each time.
#[derive(Default)]
struct Salted(AtomicU8);

impl PayloadCodec for Salted {
    fn encode(&self, plain: &[u8]) -> Result<Vec<u8>, CodecError> {
        Ok([&[self.0.fetch_add(1, Ordering::Relaxed)], plain].concat())
    }

    fn decode(&self, coded: &[u8]) -> Result<Vec<u8>, CodecError> {
        Ok(coded[1..].to_vec())
    }
}

/// Returns how often it was called.
#[step(read_only, idempotent)]
pub async fn price(cx: &StepCx<AtomicU32>) -> Result<u32, PlainFailure> {
    Ok(cx.env().fetch_add(1, Ordering::Relaxed) + 1)
}

#[saga(version = 1, owner = "me")]
pub async fn quoting(cx: &mut Saga) -> Result<(), PlainFailure> {
    price(cx).await?;
    let (Quote(base), reply) = request::<Quote>(cx).forever().await;
    let extra = price(cx).await.map_or(0, |price| price.into_inner());
    signal::<Go>(cx).forever().await;
    answer_request(cx, reply, base + extra).await;
    signal::<Go>(cx).forever().await;
    continue_as_new(cx, quoting()).await
}

async fn worker(store: &Arc<MemoryStore>) -> Engine<AtomicU32> {
    Engine::builder(store.clone(), AtomicU32::new(0)).saga::<quoting>().codec(Salted::default()).start().await.unwrap()
}

fn admin(store: &Arc<MemoryStore>) -> Operator {
    OperatorClient::new(store.clone()).with_codec(Salted::default()).operator(saga_faults::person("anna", Role::Admin))
}

/// Rewinds to a call of `price`. `index` counts only the calls that are valid rewind targets.
async fn rewind(store: &Arc<MemoryStore>, run: RunId, index: usize) {
    sleep(seconds(60)).await;
    let mut steps = admin(store).rewind_targets(run).await.unwrap();
    steps.sort();
    let plan = admin(store).preview_rewind(run, steps[index].0).await.unwrap();
    assert!(admin(store).rewind(&plan, "wrong data").await.unwrap().is_accepted());
    sleep(seconds(60)).await;
}

fn is_id_taken<T>(result: Result<T, ClientError>) -> bool {
    matches!(result, Err(ClientError::Refused(Refused::DeduplicationIdTaken { .. })))
}

#[tokio::test(start_paused = true)]
async fn a_used_id_accepts_only_the_same_message_even_in_later_turns() {
    let store = virtual_store();
    let engine = worker(&store).await;
    let run = engine.start(quoting()).await.unwrap();
    run.send_once("go", Go).await.unwrap();
    for _turn in 0..2 {
        assert_eq!(run.ask_once("form", Quote(10)).await.unwrap(), 12);
        assert!(is_id_taken(run.ask_once("form", Quote(20)).await));
        assert!(is_id_taken(run.send_once("form", Go).await));
        assert!(is_id_taken(timeout(hours(1), run.ask_once("go", Quote(10))).await.unwrap()));
        run.send_once("next turn", Go).await.unwrap();
        sleep(seconds(60)).await;
        admin(&store).purge(seconds(1), "retention").await.unwrap().unwrap();
    }
    let status = run.status().await.unwrap();
    assert_eq!((status.run == run.id(), status.unconsumed_signals), (false, 0));
}

#[tokio::test(start_paused = true)]
async fn a_request_dropped_by_a_rewind_is_unanswered_and_can_be_resent() {
    let store = virtual_store();
    let engine = worker(&store).await;
    let run = engine.start(quoting()).await.unwrap();
    let (asked, ()) = tokio::join!(timeout(hours(1), run.ask_once("form", Quote(10))), rewind(&store, run.id(), 0));
    assert!(matches!(asked, Ok(Err(ClientError::Unanswered { .. }))), "{asked:?}");
    run.send(Go).await.unwrap();
    assert_eq!(timeout(hours(1), run.ask_once("form", Quote(10))).await.unwrap().unwrap(), 14);
}

#[tokio::test(start_paused = true)]
async fn an_answer_withdrawn_by_a_rewind_is_replaced() {
    let store = virtual_store();
    let engine = worker(&store).await;
    let run = engine.start(quoting()).await.unwrap();
    run.send_once("go", Go).await.unwrap();
    assert_eq!(run.ask_once("form", Quote(10)).await.unwrap(), 12);
    rewind(&store, run.id(), 1).await;
    assert!(timeout(hours(1), run.ask_once("form", Quote(10))).await.is_err(), "the rewind withdrew the answer");
    run.send_once("go", Go).await.unwrap();
    assert_eq!(timeout(hours(1), run.ask_once("form", Quote(10))).await.unwrap().unwrap(), 13);
}

#[saga(version = 1, owner = "me")]
pub async fn brief(cx: &mut Saga) -> Result<(), PlainFailure> {
    if let Some((_, reply)) = request::<Quote>(cx).within(seconds(1)).await {
        answer_request(cx, reply, 0).await;
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, text: String) -> Result<usize, PlainFailure> {
    child(cx, brief()).await?;
    signal::<Go>(cx).forever().await;
    Ok(text.len())
}

mod second {
    use super::*;

    #[saga(version = 2, owner = "me")]
    pub async fn order(_cx: &mut Saga, text: String) -> Result<usize, PlainFailure> {
        Ok(text.len())
    }
}

#[tokio::test(start_paused = true)]
async fn a_request_to_a_child_that_has_returned_is_unanswered() {
    let engine = Engine::builder(virtual_store(), ()).saga::<order>().saga::<brief>().start().await.unwrap();
    let parent = engine.start(order("a".to_owned())).await.unwrap();
    sleep(seconds(60)).await;
    let child = engine.find::<brief>(&format!("{}:0:brief", parent.id())).await.unwrap().unwrap();
    let asked = timeout(hours(1), child.ask(Quote(1))).await;
    assert!(matches!(asked, Ok(Err(ClientError::Unanswered { .. }))), "{asked:?}");
}

#[tokio::test(start_paused = true)]
async fn an_old_client_finds_the_run_that_a_new_one_started() {
    for client in [Client::new(virtual_store()), Client::new(virtual_store()).with_codec(Salted::default())] {
        let new = client.start(second::order("a".to_owned())).key("k").await.unwrap();
        let old = client.start(order("a".to_owned())).key("k").await.unwrap();
        assert_eq!((old.id(), new.is_new(), old.is_new()), (new.id(), true, false));
        let other = client.start(order("b".to_owned())).key("k").await;
        assert!(matches!(other, Err(ClientError::Refused(Refused::KeyTaken { other: "input", .. }))), "{other:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_duplicate_start_reports_a_cancelled_run_and_cannot_reschedule_it() {
    let engine = Engine::builder(virtual_store(), ()).saga::<brief>().start().await.unwrap();
    let start = || engine.start(brief()).key("visit");
    let first = start().after(hours(1)).await.unwrap();
    assert!(!start().after(hours(2)).await.unwrap().was_cancelled());
    let _ = first.cancel("anna", "moved").await.unwrap();
    for _before_and_after_its_end in 0..2 {
        for moved in [start().after(hours(2)).await, start().await] {
            assert!(matches!(moved, Err(ClientError::Refused(Refused::KeyTaken { other: "start time", .. }))));
        }
        let retried = start().after(hours(1)).await.unwrap();
        assert!(retried.was_cancelled());
        assert!(matches!(retried.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
    }
}

#[tokio::test(start_paused = true)]
async fn an_operator_needs_the_codec_even_for_large_or_unencoded_inputs() {
    let store = virtual_store();
    let engine = Engine::builder(store.clone(), ()).saga::<order>().saga::<brief>().codec(Salted::default());
    let engine = engine.blobs(Blobs::new(MemoryBlobs::default()).above(100)).start().await.unwrap();
    let large = engine.start(order("x".repeat(200))).await.unwrap();
    let plain = Client::new(store.clone()).start(order("x".to_owned())).await.unwrap();
    let without_codec = OperatorClient::new(store.clone()).operator(saga_faults::person("bert", Role::Admin));
    for run in [large.id(), plain.id()] {
        let refused = without_codec.send(run, "Go", "null", "by phone").await.unwrap();
        assert!(refused.to_string().contains("codec is not set"), "{refused}");
        assert!(without_codec.start_again(run, r#"{"text":"secret"}"#, None, "a typo").await.unwrap().is_err());
        assert!(admin(&store).send(run, "Go", "null", "by phone").await.unwrap().is_accepted());
    }
}
