//! The tutorial's saga as a program, with tests for a rejection and a lost reply.
#![allow(clippy::print_stdout, reason = "the tutorial's program prints its outcome")]

use book_snippets::{Act, Decision, Gateway, Publication, Refusal, Submission, approval};

// ANCHOR: main
use std::{error::Error, sync::Arc};
use typed_sagas::{Engine, MemoryStore, RunOutcome};

async fn start_engine(gateway: &Gateway) -> Result<Engine<Gateway>, Box<dyn Error>> {
    let store = Arc::new(MemoryStore::new());
    Ok(Engine::builder(store, gateway.clone()).saga::<approval>().start().await?)
}

#[typed_sagas::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let gateway = Gateway::default();
    let engine = start_engine(&gateway).await?;

    let submission = Submission { title: "On tides".to_owned() };
    let run = engine.start(approval(submission)).key("tides").await?;
    run.send(Decision::Approve).await?;

    let outcome = run.outcome().await?;
    println!("{outcome:?}");
    assert_eq!(outcome, RunOutcome::Completed(Publication(2)));
    assert_eq!(gateway.bodies(), ["On tides", "On tides in slot 1"]);
    Ok(())
}
// ANCHOR_END: main

#[test]
fn an_approved_submission_is_published() -> Result<(), Box<dyn Error>> {
    main()
}

// ANCHOR: tests
#[tokio::test]
async fn a_rejection_releases_the_slot() -> Result<(), Box<dyn Error>> {
    let gateway = Gateway::default();
    let engine = start_engine(&gateway).await?;
    let run = engine.start(approval(Submission { title: "On ferns".to_owned() })).await?;
    run.send(Decision::Reject { reason: "needs sources".to_owned() }).await?;

    assert_eq!(run.outcome().await?, RunOutcome::Refused(Refusal::Rejected("needs sources".to_owned())));
    assert_eq!(gateway.sent(), ["reserve", "release"]);
    assert!(gateway.effects().is_empty());
    Ok(())
}

#[tokio::test]
async fn a_lost_reply_does_not_publish_twice() -> Result<(), Box<dyn Error>> {
    let gateway = Gateway::default();
    gateway.script("publish", &[Act::LoseReply]);
    let engine = start_engine(&gateway).await?;
    let run = engine.start(approval(Submission { title: "On moths".to_owned() })).await?;
    run.send(Decision::Approve).await?;

    assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
    assert_eq!(gateway.sent(), ["reserve", "publish", "publish"]); // retried under the same key
    assert_eq!(gateway.effects(), ["reserve", "publish"]);
    Ok(())
}
// ANCHOR_END: tests
