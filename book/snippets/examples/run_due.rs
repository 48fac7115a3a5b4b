//! A process that starts a run, executes what is due, and exits.
#![allow(clippy::print_stdout, reason = "a command-line tool prints its result")]

use book_snippets::{ApiError, Shop, TrackingNumber};
use std::error::Error;
use std::path::Path;
use std::sync::Arc;
use typed_sagas::time::{minutes, seconds};
use typed_sagas::{Client, Defaults, Engine, Saga, SqliteStore, StepCx, StepError, saga, sleep, step};

#[step(irreversible, idempotent(key))]
pub async fn ship(cx: &StepCx<Shop>) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.ship(cx.key(), "order-7").await
}

#[saga(version = 1, owner = "support")]
pub async fn order(cx: &mut Saga) -> Result<(), StepError<ApiError>> {
    ship(cx).await?;
    sleep(cx, minutes(10)).await;
    Ok(())
}

async fn invoke(path: &Path, shop: Shop) -> Result<(), Box<dyn Error>> {
    // ANCHOR: run_due
    let store = Arc::new(SqliteStore::open(path)?);
    let run = Client::new(store.clone()).start(order()).key("order-7").await?;

    let builder = Engine::builder(store, shop).defaults(Defaults::V1).saga::<order>();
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
    let (folder, shop) = (tempfile::tempdir()?, Shop::default());
    invoke(&folder.path().join("sagas.db"), shop.clone()).await?;
    assert_eq!(shop.mock.effects(), ["ship"]);
    Ok(())
}

#[test]
fn an_invocation_executes_the_run_that_it_has_started() -> Result<(), Box<dyn Error>> {
    main()
}
