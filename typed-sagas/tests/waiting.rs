//! A program whose run is stuck prints the reason, even without a `tracing` subscriber.
#![cfg(feature = "sqlite")]

use std::error::Error;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};
use typed_sagas::{Engine, PlainFailure, Saga, SqliteStore, StepCx, saga, step};

/// Set when the test re-executes itself as the program. The value names the saga to start.
const SAGA_TO_START: &str = "TYPED_SAGAS_WAITING";

#[step(compensable(undo = stay), idempotent)]
async fn go(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

async fn stay(_cx: &StepCx, _gone: Option<&()>) -> Result<(), PlainFailure> {
    Err(PlainFailure::refused("the door is shut"))
}

#[saga(version = 1, owner = "porter")]
async fn walk(cx: &mut Saga) -> Result<(), PlainFailure> {
    go(cx).await?;
    Err(PlainFailure::refused("it rains"))
}

#[saga(version = 1, owner = "porter")]
async fn rest(_cx: &mut Saga) -> Result<(), PlainFailure> {
    Ok(())
}

#[typed_sagas::main]
async fn program() -> Result<(), Box<dyn Error>> {
    let engine = Engine::builder(Arc::new(SqliteStore::open_in_memory()?), ()).saga::<walk>().start().await?;
    if std::env::var(SAGA_TO_START)? == "walk" {
        let _ = engine.start(walk()).await?.outcome().await?;
    } else {
        let _ = engine.start(rest()).await?.outcome().await?;
    }
    Ok(())
}

/// Runs the program in a child process until its stderr contains `expected`.
fn assert_prints(test: &str, saga_name: &str, expected: &str) -> Result<(), Box<dyn Error>> {
    if std::env::var_os(SAGA_TO_START).is_some() {
        return program();
    }
    let folder = tempfile::tempdir()?;
    let errors = folder.path().join("errors");
    let mut child = Command::new(std::env::current_exe()?)
        .args(["--exact", test, "--nocapture"])
        .env(SAGA_TO_START, saga_name)
        .stdout(Stdio::null())
        .stderr(std::fs::File::create(&errors)?)
        .spawn()?;
    let (started, mut printed) = (Instant::now(), String::new());
    while !printed.contains(expected) && started.elapsed() < Duration::from_secs(60) {
        std::thread::sleep(Duration::from_millis(20));
        printed = std::fs::read_to_string(&errors)?;
    }
    child.kill()?;
    child.wait()?;
    assert!(printed.contains(expected), "{printed:?}");
    Ok(())
}

#[test]
fn a_run_in_review_names_its_owner() -> Result<(), Box<dyn Error>> {
    let expected = "waits until porter decides: undo_refused, \"the door is shut\"";
    assert_prints("a_run_in_review_names_its_owner", "walk", expected)
}

#[test]
fn an_unregistered_saga_is_reported() -> Result<(), Box<dyn Error>> {
    let expected = "this engine does not run `rest`: add `.saga::<rest>()` to it";
    assert_prints("an_unregistered_saga_is_reported", "rest", expected)
}
