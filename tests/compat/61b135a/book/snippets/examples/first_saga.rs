//! The book's first saga, run: approved, rejected, and with a reply that is lost.
#![allow(missing_docs)]

use book_snippets::{Decision, Gateway, Publication, Refusal, Submission, Told, approval};
// ANCHOR: imports
use std::{error::Error, sync::Arc};
use typed_sagas::{Engine, MemoryStore, RunOutcome};
// ANCHOR_END: imports

// ANCHOR: engine
async fn engine(gateway: &Gateway) -> Result<Engine<Gateway>, Box<dyn Error>> {
    let store = Arc::new(MemoryStore::new());
    Ok(Engine::builder(store, gateway.clone()).saga::<approval>().start().await?)
}
// ANCHOR_END: engine

// ANCHOR: handler
/// Serves one request. A client that gets no reply repeats it, and a person clicks twice.
async fn submit(engine: &Engine<Gateway>, request: &str, title: String) -> Result<typed_sagas::RunId, Box<dyn Error>> {
    let run = engine.start(approval(Submission { title })).key(request).await?;
    Ok(run.run())
}
// ANCHOR_END: handler

async fn submitted_twice(engine: &Engine<Gateway>, gateway: &Gateway) -> Result<(), Box<dyn Error>> {
    // ANCHOR: repeated
    let first = submit(engine, "request-81", "On dunes".to_owned()).await?;
    let again = submit(engine, "request-81", "On dunes".to_owned()).await?;
    assert_eq!(first, again);
    // ANCHOR_END: repeated
    let run = engine.run::<approval>(first).await?;
    run.send(Decision::Approve).await?;
    let _ = run.outcome().await?;
    assert_eq!(gateway.sent(), ["reserve", "publish"]);
    Ok(())
}

// ANCHOR: approved
async fn approved(engine: &Engine<Gateway>, gateway: &Gateway) -> Result<(), Box<dyn Error>> {
    let submission = Submission { title: "On tides".to_owned() };
    let run = engine.start(approval(submission)).key("tides#1").await?;
    run.send(Decision::Approve).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Completed(Publication(_))));
    assert_eq!(gateway.sent(), ["reserve", "publish"]);
    Ok(())
}
// ANCHOR_END: approved

// ANCHOR: rejected
async fn rejected(engine: &Engine<Gateway>, gateway: &Gateway) -> Result<(), Box<dyn Error>> {
    let run = engine.start(approval(Submission { title: "On ferns".to_owned() })).await?;
    run.send(Decision::Reject { reason: "needs sources".to_owned() }).await?;
    let refusal = Refusal::Rejected("needs sources".to_owned());
    assert_eq!(run.outcome().await?, RunOutcome::Refused(refusal));
    assert_eq!(gateway.sent(), ["reserve", "release"]);
    assert!(gateway.effects().is_empty());
    Ok(())
}
// ANCHOR_END: rejected

// ANCHOR: lost
async fn reply_lost(engine: &Engine<Gateway>, gateway: &Gateway) -> Result<(), Box<dyn Error>> {
    gateway.tell("publish", &[Told::LoseReply]);
    let run = engine.start(approval(Submission { title: "On moths".to_owned() })).await?;
    run.send(Decision::Approve).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
    assert_eq!(gateway.sent(), ["reserve", "publish", "publish"]); // the second one under the same key
    assert_eq!(gateway.effects(), ["reserve", "publish"]); // and one publication
    Ok(())
}
// ANCHOR_END: lost

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let gateway = Gateway::default();
    approved(&engine(&gateway).await?, &gateway).await?;
    let gateway = Gateway::default();
    submitted_twice(&engine(&gateway).await?, &gateway).await?;
    let gateway = Gateway::default();
    rejected(&engine(&gateway).await?, &gateway).await?;
    let gateway = Gateway::default();
    reply_lost(&engine(&gateway).await?, &gateway).await
}

#[test]
fn it_runs() -> Result<(), Box<dyn Error>> {
    main()
}
