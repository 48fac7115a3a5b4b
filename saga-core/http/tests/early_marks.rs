//! A review says until when its request may be in progress.

use axum::Router;
use saga_core::http::{HttpFailure, Remote, StatusCode};
use saga_core::operator::{OperatorClient, Principal, Role};
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::time::minutes;
use saga_core::{Engine, PlainFailure, Saga, StepCx, StepOutput, UndoCx, saga, step};
use std::sync::Arc;

#[step(compensable(undo = refund, retry(max_attempts = 1)), not_idempotent, unknown = review, timeout = "10m")]
async fn charge(cx: &StepCx<Remote>, statuses: [u16; 2]) -> Result<(), HttpFailure> {
    cx.env().post(format!("/{}", statuses[0])).send(cx).await.map(drop)
}

async fn refund(cx: &UndoCx<Remote>, statuses: [u16; 2], _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    cx.env().post(format!("/{}", statuses[1])).send(cx).await.map(drop)
}

#[saga(version = 1, owner = "support")]
async fn returned(cx: &mut Saga, statuses: [u16; 2]) -> Result<(), PlainFailure> {
    charge(cx, statuses).await?;
    Err(PlainFailure::refused("returned"))
}

#[tokio::test(start_paused = true)]
async fn a_review_warns_until_no_request_can_arrive() {
    let bank = Router::new().fallback(async |uri: http::Uri| uri.path()[1..].parse::<StatusCode>().unwrap());
    let remote = Remote::builder("https://bank.test").service(bank).build().unwrap();
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let engine = Engine::builder(store.clone(), remote).saga::<returned>().start().await.unwrap();
    let actor = Actor { id: "anna".into(), name: "anna".into(), kind: ActorKind::Key };
    let anna = OperatorClient::new(store).operator(Principal {
        actor,
        role: Role::Admin,
        payloads: false,
        origin: "test".into(),
    });
    for (statuses, is_unanswered) in [([504, 200], true), ([200, 504], true), ([200, 400], false)] {
        let run = engine.start(returned(statuses)).await.unwrap().id();
        tokio::time::sleep(minutes(9)).await;
        let view = anna.run(run, false).await.unwrap().questions.remove(0);
        let until = view.opened.plus(minutes(10)).to_string();
        let warning = anna.review_warning(&view).await.unwrap();
        assert_eq!(warning.map(|text| text.contains(&until)), is_unanswered.then_some(true), "{statuses:?}");
        tokio::time::sleep(minutes(1)).await;
        assert_eq!(anna.review_warning(&view).await.unwrap(), None);
    }
}
