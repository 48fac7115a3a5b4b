//! The context of a start reaches every attempt of the run, and of the runs that follow from it.

use saga_core::operator::{ActionOutcome, Operator, OperatorAction, OperatorClient, Principal, Role};
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::store::{MemoryStore, Refused, Store};
use saga_core::time::{hours, seconds};
use saga_core::{
    CheckResult, Client, ClientError, CodecError, Engine, EngineBuilder, PayloadCodec, PlainFailure, RunContext,
    RunOutcome, Saga, StepCx, UndoCx, child, continue_as_new, saga, sleep, start_detached, step,
};
use std::sync::{Arc, Mutex};

/// The attempts so far, each with the user in its context.
#[derive(Clone, Default)]
pub struct Seen(Arc<Mutex<Vec<String>>>);

impl Seen {
    fn note(&self, what: &str, context: &RunContext) {
        self.0.lock().unwrap().push(format!("{what} {}", context.get("user").unwrap_or("nobody")));
    }

    async fn after_a_day(&self) -> Vec<String> {
        tokio::time::sleep(hours(24)).await;
        let mut seen = std::mem::take(&mut *self.0.lock().unwrap());
        seen.sort();
        seen
    }
}

#[step(read_only, idempotent)]
pub async fn note(cx: &StepCx<Seen>, what: &str) -> Result<(), PlainFailure> {
    cx.env().note(what, cx.context());
    Ok(())
}

#[step(compensable(undo = release), verifiable(check = find), not_idempotent)]
pub async fn reserve(_cx: &StepCx<Seen>) -> Result<(), PlainFailure> {
    Err(PlainFailure::unknown("the reply was lost"))
}

async fn find(cx: &StepCx<Seen>) -> Result<CheckResult<()>, PlainFailure> {
    cx.env().note("check", cx.context());
    Ok(CheckResult::Applied(()))
}

async fn release(cx: &UndoCx<Seen>) -> Result<(), PlainFailure> {
    cx.env().note("undo", cx.context());
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn errand(cx: &mut Saga, what: String) -> Result<(), PlainFailure> {
    note(cx, &what).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", after_undo = errand("after_undo".to_owned()))]
pub async fn order(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, errand("child".to_owned())).await?;
    let _reserved = reserve(cx).await?;
    Err(PlainFailure::refused("sold out"))
}

#[saga(version = 1, owner = "shop")]
pub async fn rounds(cx: &mut Saga, turn: u32) -> Result<(), PlainFailure> {
    sleep(cx, hours(1)).await;
    note(cx, "turn").await?;
    if turn == 2 {
        start_detached(cx, errand("detached".to_owned())).await;
        return Ok(());
    }
    continue_as_new(cx, rounds(turn + 1)).await
}

#[saga(version = 1, owner = "shop")]
pub async fn declined(cx: &mut Saga) -> Result<(), PlainFailure> {
    note(cx, "step").await?;
    Err(PlainFailure::refused("declined"))
}

fn builder(store: &MemoryStore, seen: &Seen) -> EngineBuilder<Seen> {
    let builder = Engine::builder(Arc::new(store.clone()), seen.clone());
    builder.saga::<errand>().saga::<order>().saga::<rounds>().saga::<declined>()
}

pub fn admin(client: &OperatorClient) -> Operator {
    let actor = Actor { id: "adam".to_owned(), name: "Adam".to_owned(), kind: ActorKind::Person };
    client.operator(Principal { actor, role: Role::Admin, payloads: true, origin: "test".to_owned() })
}

#[tokio::test(start_paused = true)]
async fn checks_undos_children_and_after_undo_read_the_context() {
    let (store, seen) = (MemoryStore::new(), Seen::default());
    let engine = builder(&store, &seen).start().await.unwrap();
    engine.start(order()).context("user", "anna").await.unwrap();
    assert_eq!(seen.after_a_day().await, ["after_undo anna", "check anna", "child anna", "undo anna"]);
}

#[tokio::test(start_paused = true)]
async fn another_worker_later_turns_and_detached_runs_read_the_context() {
    let (store, seen) = (MemoryStore::new(), Seen::default());
    let first = builder(&store, &Seen::default()).start().await.unwrap();
    Client::new(Arc::new(store.clone())).start(rounds(1)).context("user", "anna").await.unwrap();
    tokio::time::sleep(seconds(10)).await;
    first.stop(seconds(1)).await;
    let _second = builder(&store, &seen).start().await.unwrap();
    assert_eq!(seen.after_a_day().await, ["detached anna", "turn anna", "turn anna"]);
}

#[tokio::test(start_paused = true)]
async fn a_repeated_start_and_a_restart_keep_the_first_context() {
    let (store, seen) = (MemoryStore::new(), Seen::default());
    let engine = builder(&store, &seen).start().await.unwrap();
    let first = engine.start(declined()).key("k").context("user", "anna").await.unwrap();
    let again = engine.start(declined()).key("k").context("user", "ben").await.unwrap();
    assert_eq!((again.id(), again.is_new()), (first.id(), false));
    assert!(matches!(again.outcome().await.unwrap(), RunOutcome::Refused(_)));

    let operator = admin(&OperatorClient::new(Arc::new(store)));
    let restart = OperatorAction::RestartWithStoredInput { run: first.id(), key: None };
    let outcome = operator.perform(&restart, "the card works again").await.unwrap();
    assert!(matches!(outcome, Ok(ActionOutcome::Started { .. })), "{outcome:?}");
    assert_eq!(seen.after_a_day().await, ["step anna", "step anna"]);
}

#[tokio::test(start_paused = true)]
async fn a_start_beyond_the_limits_is_refused() {
    let client = Client::new(Arc::new(MemoryStore::new()));
    let with_pairs = |count| (0..count).fold(client.start(declined()), |start, n| start.context(format!("n{n}"), ""));
    let with_pair = |name: &str, value: &str| client.start(declined()).context(name, value);
    with_pairs(16).await.unwrap();
    with_pair(&"n".repeat(64), &"v".repeat(255)).await.unwrap();
    for (start, expected) in [
        (with_pairs(17), "at most 16"),
        (with_pair("", "v"), "1 to 64"),
        (with_pair("a b", "v"), "1 to 64"),
        (with_pair(&"n".repeat(65), "v"), "1 to 64"),
        (with_pair("user", &"v".repeat(256)), "invalid `user`"),
        (with_pair("user", "a\nb"), "without control characters"),
    ] {
        let error = start.await.unwrap_err();
        assert!(matches!(&error, ClientError::Refused(Refused::Rejected(why)) if why.contains(expected)), "{error}");
    }
}

pub struct Inverted;

impl PayloadCodec for Inverted {
    fn encode(&self, plain: &[u8]) -> Result<Vec<u8>, CodecError> {
        Ok(plain.iter().map(|byte| !byte).collect())
    }

    fn decode(&self, coded: &[u8]) -> Result<Vec<u8>, CodecError> {
        self.encode(coded)
    }
}

#[tokio::test(start_paused = true)]
async fn a_codec_encodes_the_context() {
    let (store, seen) = (MemoryStore::new(), Seen::default());
    let engine = builder(&store, &seen).codec(Inverted).start().await.unwrap();
    let start = engine.start(errand("step".to_owned())).after(seconds(5));
    let run = start.context("user", "anna").await.unwrap().id();
    assert_eq!(seen.after_a_day().await, ["step anna"]);
    let journal = store.journal(run, 0, 100).await.unwrap();
    assert!(journal.iter().all(|entry| !String::from_utf8_lossy(&entry.body).contains("anna")));

    let client = OperatorClient::new(Arc::new(store));
    let details = admin(&client).run_details(run, true).await.unwrap();
    assert!(details.page.broken.is_none() && details.context.unwrap().starts_with("[encoded"));
    let details = admin(&client.with_codec(Inverted)).run_details(run, true).await.unwrap();
    assert_eq!(details.context.unwrap(), r#"{"user":"anna"}"#);
}
