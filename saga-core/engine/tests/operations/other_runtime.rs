//! A run that is started from another runtime, as in a handler of actix-web, which has a runtime for each thread.

use saga_core::store::MemoryStore;
use saga_core::{Engine, PlainFailure, RunOutcome, Saga, StepCx, saga, step};
use std::sync::Arc;

#[step(read_only, idempotent)]
async fn thread_name(_cx: &StepCx) -> Result<String, PlainFailure> {
    Ok(std::thread::current().name().unwrap_or_default().to_owned())
}

#[saga(version = 1, owner = "platform")]
async fn locate(cx: &mut Saga) -> Result<String, PlainFailure> {
    Ok(thread_name(cx).await?.into_inner())
}

#[test]
fn a_run_executes_on_the_runtime_of_its_engine() {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    let main = builder.worker_threads(1).thread_name("engine").enable_time().build().unwrap();
    let start = async { Engine::builder(Arc::new(MemoryStore::new()), ()).saga::<locate>().start().await };
    let engine = main.block_on(start).unwrap();

    let handler = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    let outcome = handler.block_on(async { engine.start(locate()).await.unwrap().outcome().await.unwrap() });
    assert_eq!(outcome, RunOutcome::Completed("engine".to_owned()));
}
