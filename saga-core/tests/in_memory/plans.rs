//! The guarantees of `Operator::plan` and `Operator::apply`.

use crate::{Go, admin, let_workers_run};
use saga_core::operator::{ActionOutcome, BatchAction, NewStart, OperatorAction};
use saga_core::store::{MemoryStore, Store, VirtualClock};
use saga_core::{Engine, PlainFailure, RunId, Saga, saga, signal};
use std::sync::Arc;
use std::time::Duration;

#[saga(version = 1, owner = "shop")]
pub async fn waiting(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Go>(cx).forever().await;
    Ok(())
}

async fn start_run() -> (Arc<MemoryStore>, Engine, RunId) {
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let engine = Engine::builder(store.clone(), ()).saga::<waiting>().start().await.unwrap();
    let run = engine.start(waiting()).await.unwrap().id();
    let_workers_run().await;
    (store, engine, run)
}

#[tokio::test(start_paused = true)]
async fn a_plan_and_its_clones_take_effect_once() {
    let (store, _engine, run) = start_run().await;
    let anna = admin(store.clone(), "anna");
    // The pause keeps the run open after its signal.
    anna.pause_run(run, "test").await.unwrap();
    for action in [
        OperatorAction::Start(NewStart::new("waiting", "{}")),
        OperatorAction::Restart { run, input: "{}".to_owned(), key: None, seen_restarts: None },
        OperatorAction::Signal { run, signal: "Go".to_owned(), value: "null".to_owned() },
        OperatorAction::CreateBatch { action: BatchAction::Cancel, items: vec![(run, None)] },
        OperatorAction::Note { run, review: None },
    ] {
        let plan = anna.plan(action).await.unwrap();
        assert!(anna.apply(&plan, "").await.unwrap().is_err(), "a failed check does not use up the plan");
        let clone = plan.clone();
        let (first, second) = tokio::join!(anna.apply(&plan, "test"), anna.apply(&clone, "test"));
        let outcomes = [first.unwrap(), second.unwrap(), anna.apply(&plan, "test").await.unwrap()];
        assert_eq!(outcomes.iter().flatten().count(), 1, "{outcomes:?}");
    }
    assert_eq!(store.run(run).await.unwrap().unwrap().inbox_last, 2, "the pause and one signal");
}

#[tokio::test(start_paused = true)]
async fn a_plan_stays_used_when_its_effect_is_reverted() {
    let (store, _engine, run) = start_run().await;
    let anna = admin(store, "anna");
    let pause = anna.plan(OperatorAction::PauseRun { run }).await.unwrap();
    anna.apply(&pause, "test").await.unwrap().unwrap();
    assert!(anna.resume_run(run, "").await.unwrap().is_accepted());
    assert!(anna.apply(&pause, "test").await.unwrap().is_err());
}

#[tokio::test(start_paused = true)]
async fn a_purge_keeps_the_cutoff_of_its_plan() {
    let (store, engine, early) = start_run().await;
    let (anna, late) = (admin(store, "anna"), engine.start(waiting()).await.unwrap());
    let handle = engine.run::<waiting>(early).await.unwrap();
    handle.send(Go).await.unwrap();
    let _ = handle.outcome().await.unwrap();
    let_workers_run().await;
    let plan = anna.plan(OperatorAction::Purge { ended_for: Duration::from_secs(1) }).await.unwrap();
    late.send(Go).await.unwrap();
    let _ = late.outcome().await.unwrap();
    let_workers_run().await;
    for expected in [vec![early], vec![]] {
        let outcome = anna.apply(&plan, "retention").await.unwrap();
        assert!(matches!(&outcome, Ok(ActionOutcome::Removed { runs, .. }) if *runs == expected), "{outcome:?}");
    }
}
