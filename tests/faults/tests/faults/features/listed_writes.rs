//! A retry that looks up what is left to do knows which write has used its key, also after a crash.

use crate::harness::{until, until_sent, with_one_worker};
use crate::steps::*;
use axum::Router;
use axum::routing::{get, put};
use saga_core::http::{HeaderMap, HttpFailure, Remote};
use saga_core::store::{RegisterStore, StoreFuture};
use saga_core::{PlainFailure, RunOutcome, Saga, StepCx, saga, step};
use saga_faults::intercept::{Interceptor, unavailable};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Deduplicates by key alone.
fn venue(remote: &FakeRemote) -> Remote {
    let (reader, writer) = (remote.clone(), remote.clone());
    let free = async move |headers: HeaderMap| {
        writer.act("free", headers["idempotency-key"].to_str().unwrap(), 1).await.unwrap();
        if writer.count("free") == 1 {
            std::future::pending::<()>().await;
        }
    };
    let router = Router::new().route("/freed", get(async move || reader.made("free").to_string()));
    Remote::builder("https://venue.test").service(router.route("/seats/{seat}", put(free))).build().unwrap()
}

#[step(irreversible, idempotent(key), retry(max_attempts = 1))]
pub async fn free_seats(cx: &StepCx<FakeRemote>) -> Result<(), HttpFailure> {
    let venue = venue(cx.env());
    for seat in venue.get("/freed").send(cx).await?.json::<u32>()?..2 {
        venue.put(format!("/seats/{seat}")).send(cx).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn freeing(cx: &mut Saga) -> Result<(), PlainFailure> {
    free_seats(cx).await?;
    Ok(())
}

#[test]
fn the_next_listed_write_gets_its_own_key_after_a_kill() {
    with_one_worker(async |store, remote| {
        let mut store = store.short_leases();
        store.settings.missing_after = saga_core::time::seconds(2);
        let worker = store.worker(&remote, |engine| engine.saga::<freeing>()).await;
        let run = store.client().start(freeing()).await.unwrap();
        until_sent(&remote, "free", 1).await;
        worker.kill();
        let _next = store.worker(&remote, |engine| engine.saga::<freeing>()).await;
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(()));
        assert_eq!(remote.made("free"), 2);
        let opened = store.open();
        until("the removal of the lost attempt's register", async || {
            let registers = opened.registers()?.registers_from("", 9).await.unwrap();
            registers.iter().all(|(name, _)| !name.starts_with("first-writes ")).then_some(())
        })
        .await;
    });
}

#[derive(Default)]
struct FailsOnce(AtomicBool);

impl Interceptor for FailsOnce {
    fn swap<'a>(
        &'a self,
        registers: &'a dyn RegisterStore,
        name: &str,
        expected: Option<String>,
        value: Option<String>,
    ) -> StoreFuture<'a, bool> {
        if name.starts_with("first-writes ") && !self.0.swap(true, Ordering::Relaxed) {
            return Box::pin(async { unavailable() });
        }
        registers.swap_register(name, expected, value)
    }
}

#[test]
fn a_failing_register_uses_up_no_attempt() {
    with_one_worker(async |store, remote| {
        let store = store.intercepted_by(&Arc::new(FailsOnce::default()));
        let _worker = store.worker(&remote, |engine| engine.saga::<freeing>()).await;
        let client = store.client();
        let run = client.start(freeing()).await.unwrap().id();
        until_sent(&remote, "free", 1).await;
        let state = client.inspect(run).await.unwrap();
        let attempts = &state.steps().next().unwrap().1.forward;
        assert_eq!((attempts.started, attempts.failed), (2, 0));
    });
}
