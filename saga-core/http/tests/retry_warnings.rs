//! A retry logs a warning only if it differs from a request that has used its key.

use crate::replaying::Fault::{self, Killed, Lost};
use crate::replaying::{log_of, play};
use saga_core::http::{HttpFailure, Remote};
use saga_core::{PlainFailure, Saga, StepCx, saga, step};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
enum Work {
    Post,
    /// Takes the next seat from a list that the client cannot see.
    NextPut,
    NextPost,
    NextPostWithOwnKey,
    NextItem,
    NextPostAfterSearch,
    ConstantPuts,
}

async fn perform(cx: &StepCx<Remote>, work: Work) -> Result<(), HttpFailure> {
    let (remote, attempt) = (cx.env(), cx.attempt());
    let requests = match work {
        Work::Post => vec![remote.post("/pay")],
        Work::NextPut => vec![remote.put("/seats").json(&attempt)],
        Work::NextPost => vec![remote.post("/seats").json(&attempt)],
        Work::NextPostWithOwnKey => vec![remote.post("/seats").header("idempotency-key", "order-7").json(&attempt)],
        Work::NextItem => vec![remote.post("/seats").json(&attempt).item(attempt)],
        Work::NextPostAfterSearch => vec![remote.post("/fresh").read_only(), remote.post("/seats").json(&attempt)],
        Work::ConstantPuts => vec![remote.post("/pay"), remote.put("/plan"), remote.put("/lock")],
    };
    for request in requests {
        request.send(cx).await?;
    }
    Ok(())
}

#[step(irreversible, idempotent(key))]
async fn keyed(cx: &StepCx<Remote>, work: Work) -> Result<(), HttpFailure> {
    perform(cx, work).await
}

#[step(irreversible, idempotent)]
async fn repeatable(cx: &StepCx<Remote>, work: Work) -> Result<(), HttpFailure> {
    perform(cx, work).await
}

#[saga(version = 1, owner = "support")]
async fn booking(cx: &mut Saga, work: Work, needs_key: bool) -> Result<(), PlainFailure> {
    if needs_key {
        keyed(cx, work).await?;
    } else {
        repeatable(cx, work).await?;
    }
    Ok(())
}

/// Returns the lines that the HTTP client logs.
async fn warnings(work: Work, needs_key: bool, fault: Fault) -> Vec<String> {
    let log = log_of(play(booking(work, needs_key), fault)).await;
    log.lines().filter(|line| line.contains("saga_core::http")).map(str::to_owned).collect()
}

#[tokio::test(start_paused = true)]
async fn a_write_that_may_be_skipped_is_reported() {
    for work in [Work::NextPut, Work::NextPost, Work::NextPostWithOwnKey, Work::NextPostAfterSearch] {
        for needs_key in [true, false] {
            let lines = warnings(work, needs_key, Lost("/seats")).await;
            let gets_new_key = !needs_key && matches!(work, Work::NextPostAfterSearch);
            assert_eq!(lines.len(), usize::from(!gets_new_key), "{work:?}: {lines:?}");
            assert!(lines.iter().all(|line| line.contains("a retry differs")), "{work:?}: {lines:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_safe_retry_logs_no_warning() {
    for (work, fault) in [
        (Work::Post, Lost("/pay")),
        (Work::Post, Killed("/pay")),
        (Work::NextItem, Lost("/seats")),
        (Work::ConstantPuts, Lost("/pay")),
        (Work::ConstantPuts, Lost("/lock")),
        (Work::ConstantPuts, Killed("/plan")),
    ] {
        for needs_key in [true, false] {
            assert_eq!(warnings(work, needs_key, fault).await, [""; 0], "{work:?} {fault:?}");
        }
    }
}
