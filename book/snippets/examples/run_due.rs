//! A process that starts a run, executes what is due, and exits.
#![allow(clippy::print_stdout, reason = "a command-line tool prints its result")]

use book_snippets::{Gateway, GatewayError};
use std::error::Error;
use std::path::Path;
use std::sync::Arc;
use typed_sagas::time::{minutes, seconds};
use typed_sagas::{Client, Defaults, Engine, Saga, SqliteStore, StepCx, StepError, saga, sleep, step};

#[step(irreversible, idempotent(key))]
pub async fn publish(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("publish", cx.key()).await
}

#[saga(version = 1, owner = "support")]
pub async fn release(cx: &mut Saga) -> Result<(), StepError<GatewayError>> {
    publish(cx).await?;
    sleep(cx, minutes(10)).await;
    Ok(())
}

async fn invoke(path: &Path, gateway: Gateway) -> Result<(), Box<dyn Error>> {
    // ANCHOR: run_due
    let store = Arc::new(SqliteStore::open(path)?);
    let run = Client::new(store.clone()).start(release()).key("v1.2").await?;

    let builder = Engine::builder(store, gateway).defaults(Defaults::V1).saga::<release>();
    let report = builder.run_due(seconds(55)).await?;

    println!("{}", run.status().await?);
    if let Some(pause) = report.next_due_in {
        println!("call again in {pause:?}");
    }
    // ANCHOR_END: run_due
    assert!(report.next_due_in.is_some() && !report.has_due_work());
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (folder, gateway) = (tempfile::tempdir()?, Gateway::default());
    invoke(&folder.path().join("sagas.db"), gateway.clone()).await?;
    assert_eq!(gateway.effects(), ["publish"]);
    Ok(())
}

#[test]
fn an_invocation_executes_the_run_that_it_has_started() -> Result<(), Box<dyn Error>> {
    main()
}
