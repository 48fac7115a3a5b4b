//! The API and the command show the progress of a running step, and the context of its run.

use super::{SHOP, ok};
use crate::company::{ADMIN, Company};
use saga_core::{Engine, PlainFailure, Saga, StepCx, saga, step};
use saga_faults::wait_until;

#[step(read_only, idempotent, timeout = "1h")]
async fn scan(cx: &StepCx) -> Result<(), PlainFailure> {
    cx.report_progress("3 of 9 files");
    std::future::pending().await
}

#[saga(version = 1, owner = "data")]
async fn audit(cx: &mut Saga) -> Result<(), PlainFailure> {
    scan(cx).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tenant_and_an_administrator_see_the_progress() {
    let company = Company::open().await;
    let engine = Engine::builder(company.store.clone(), ()).saga::<audit>().start().await.unwrap();
    let run = engine.start(audit()).tenant("acme").context("user", "clara").await.unwrap().id();
    wait_until!(ok(&company, SHOP, &format!("GET /v1/runs/{run}")).await["steps"][0]["progress"] == "3 of 9 files");
    let shown = company.command(ADMIN, &format!("run show {run} --payloads")).text;
    assert!(shown.contains("3 of 9 files") && shown.contains(r#"{"user":"clara"}"#), "{shown}");
}
