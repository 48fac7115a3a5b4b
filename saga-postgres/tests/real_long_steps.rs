//! Checkpoints and hooks in a real environment, where the step runs on another thread than the engine.

use crate::database::{Database, StepTransaction, Store, execute};
use saga_core::decide::State as RunState;
use saga_core::hook::{AttemptHook, AttemptInfo, Next};
use saga_core::simulate::{Explore, explore};
use saga_core::{Defaults, Environment, PlainFailure, Saga, StepCx, UndoCx, saga, step};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const ROWS: u32 = 3;

#[derive(Environment)]
struct Services {
    store: Store,
    db: Arc<Database>,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
enum Bug {
    None,
    SkipsARowOnResume,
    Panics,
}

tokio::task_local!(static STEP: &'static str);

struct SetStep;

impl AttemptHook for SetStep {
    async fn around(&self, attempt: &AttemptInfo, next: Next<'_>) {
        let _ = STEP.scope(attempt.step, next.run()).await;
    }
}

#[step(compensable(undo = remove_rows), idempotent, timeout = "5s", heartbeat = "1s", checkpoint = u32)]
async fn import(cx: &StepCx<Arc<Database>>, bug: Bug) -> Result<(), PlainFailure> {
    assert_eq!(STEP.get(), "import");
    assert!(bug != Bug::Panics, "the file is missing");
    let mut done: u32 = cx.checkpoint()?.unwrap_or(0);
    if done > 0 && bug == Bug::SkipsARowOnResume {
        done += 1;
    }
    while done < ROWS {
        cx.env().change(&format!("INSERT INTO orders SELECT {done} EXCEPT SELECT number FROM orders")).await;
        done += 1;
        cx.report_progress(done);
        cx.save_checkpoint(&done).await?;
    }
    Ok(())
}

async fn remove_rows(cx: &UndoCx<Arc<Database>>) -> Result<(), PlainFailure> {
    assert_eq!(STEP.get(), "import");
    cx.env().change("DELETE FROM orders").await;
    Ok(())
}

#[step(transactional, irreversible)]
async fn publish_rows(cx: &StepCx<Store>, tx: &mut StepTransaction) -> Result<(), PlainFailure> {
    assert_eq!(STEP.get(), "publish_rows");
    cx.report_progress("publishing");
    execute(tx, "UPDATE orders SET number = number + 100").await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
async fn migration(cx: &mut Saga, bug: Bug) -> Result<(), PlainFailure> {
    import(cx, bug).await?;
    publish_rows(cx).await?;
    Ok(())
}

async fn simulation(bug: Bug) -> Explore<migration, Services> {
    let db = Arc::new(Database::open().await);
    explore(move || migration(bug))
        .real_environment(
            async move |_| {
                db.change("DELETE FROM orders").await;
                (Services { store: db.store.clone(), db: db.clone() }, ())
            },
            async |services, (), end| {
                if !end.needs_person() {
                    // A late request may add its row again after the others were published.
                    let rows = if end.state == RunState::Completed { "orders WHERE number >= 100" } else { "orders" };
                    let expected = if end.state == RunState::Completed { ROWS } else { 0 };
                    assert_eq!(services.db.count(rows).await, i64::from(expected), "rows");
                }
            },
        )
        .configure(|builder| builder.defaults(Defaults::V1).hook(SetStep).saga::<migration>())
}

#[tokio::test]
async fn a_long_step_that_reads_the_task_local_of_a_hook_survives_every_fault() {
    let summary = simulation(Bug::None).await.prove_async().await;
    assert!(summary.untested.is_empty(), "{summary}");
}

#[tokio::test]
async fn a_wrong_resume_from_the_middle_is_found() {
    let found = simulation(Bug::SkipsARowOnResume).await.run_async().await.unwrap_err();
    assert!(found.fault.contains("failed: rows") && found.schedule.contains("die-after-checkpoint"), "{found}");
    simulation(Bug::None).await.replay_async(&found.schedule).await.unwrap();
}

#[tokio::test]
async fn a_panic_inside_a_hook_is_reported_as_that_of_the_step() {
    let found = simulation(Bug::Panics).await.run_async().await.unwrap_err();
    assert!(found.fault.contains("import (0) panics: the file is missing"), "{found}");
}
