//! An operator tool plans an action, applies it, and matches on its refusals.

use book_snippets::{Gateway, Submission, approval, operator, settings, wait_for_state};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{Engine, MemoryStore, RunOutcome, RunState, operator::Role};

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, gateway) = (Arc::new(MemoryStore::new()), Gateway::default());
    let engine = Engine::builder(store.clone(), gateway.clone()).saga::<approval>().settings(settings());
    let engine = engine.start().await?;
    let (anna, viewer) = (operator(&store, "anna", Role::Operator), operator(&store, "vera", Role::Viewer));
    let run = engine.start(approval(Submission { title: "On tides".to_owned() })).await?;
    wait_for_state(&run, RunState::Waiting).await?;

    // ANCHOR: plan
    use typed_sagas::operator::{ActionOutcome, OperatorAction, Refusal};

    let cancel = OperatorAction::Cancel { run: run.id() };
    let forbidden = viewer.plan(cancel.clone()).await?;
    assert!(matches!(forbidden.refusal, Some(Refusal::Forbidden { .. })));

    let plan = anna.plan(cancel).await?; // show the plan, and ask for a reason
    assert_eq!(plan.refusal, None);
    assert_eq!(anna.apply(&plan, "").await?, Err(Refusal::ReasonRequired));
    assert!(matches!(anna.apply(&plan, "submitted twice").await?, Ok(ActionOutcome::Done { .. })));
    // ANCHOR_END: plan

    assert!(matches!(run.outcome().await?, RunOutcome::Cancelled(_)));
    assert_eq!(gateway.sent(), ["reserve", "release"]);
    Ok(())
}

#[test]
fn a_cancel_needs_the_role_and_a_reason() -> Result<(), Box<dyn Error>> {
    main()
}
