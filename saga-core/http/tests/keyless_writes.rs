//! A step that is `idempotent` without a key sends several writes. Its undo may rely on its key, and cannot.

use crate::replaying::Fault::{Killed, Lost, Rejected};
use crate::replaying::{URL, play, router};
use saga_core::http::{HttpContext, HttpFailure, Remote, StatusCode};
use saga_core::simulate::explore;
use saga_core::{PlainFailure, Saga, StepCx, StepOutput, UndoCx, saga, step};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
enum Work {
    /// Each attempt sends all three writes.
    All,
    /// A retry sends only the last write, for a reason that the client cannot see.
    Rest,
    /// Asks how many of three seats are done, and posts the others.
    Listed,
    /// Sends one write, whose body differs in a retry.
    Changing,
}

async fn perform(cx: &impl HttpContext, remote: &Remote, work: Work) -> Result<(), HttpFailure> {
    let is_retry = cx.attempt_view().is_retry();
    let requests = match work {
        Work::Rest if is_retry => vec![remote.post("/refresh")],
        Work::All | Work::Rest => vec![remote.post("/doc"), remote.patch("/tags"), remote.post("/refresh")],
        Work::Listed => {
            let done: u32 = remote.get("/seats").send(cx).await?.json()?;
            (done..3).map(|seat| remote.post("/seats").json(&seat)).collect()
        }
        Work::Changing => vec![remote.post("/refund").json(&is_retry)],
    };
    for request in requests {
        request.send(cx).await?;
    }
    Ok(())
}

#[step(irreversible, idempotent)]
async fn index(cx: &StepCx<Remote>, work: Work) -> Result<(), HttpFailure> {
    perform(cx, cx.env(), work).await
}

#[saga(version = 1, owner = "search")]
async fn in_step(cx: &mut Saga, work: Work) -> Result<(), PlainFailure> {
    index(cx, work).await?;
    Ok(())
}

#[step(compensable(undo = release), idempotent)]
async fn hold(cx: &StepCx<Remote>, _work: Work) -> Result<(), HttpFailure> {
    cx.env().put("/hold").send(cx).await.map(drop)
}

async fn release(cx: &UndoCx<Remote>, work: Work, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    perform(cx, cx.env(), work).await
}

#[saga(version = 1, owner = "search")]
async fn in_undo(cx: &mut Saga, work: Work) -> Result<(), PlainFailure> {
    hold(cx, work).await?;
    Err(PlainFailure::refused("cancelled"))
}

#[tokio::test(start_paused = true)]
async fn each_write_takes_effect_once_at_a_service_that_honours_keys() {
    let unavailable = Rejected("/refresh", StatusCode::SERVICE_UNAVAILABLE);
    for fault in [Lost("/unused"), Lost("/doc"), Lost("/tags"), Killed("/doc"), Killed("/refresh"), unavailable] {
        assert_eq!(play(in_step(Work::All), fault).await, "/doc /tags /refresh", "{fault:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_retry_that_starts_with_a_later_write_does_not_skip_it() {
    for fault in [Lost, Killed] {
        assert_eq!(play(in_step(Work::Rest), fault("/tags")).await, "/doc /tags /refresh");
        assert_eq!(play(in_step(Work::Listed), fault("/seats")).await, "/seats /seats /seats");
    }
}

#[tokio::test(start_paused = true)]
async fn the_only_request_of_a_step_keeps_its_key_when_its_body_changes() {
    for fault in [Lost, Killed] {
        assert_eq!(play(in_step(Work::Changing), fault("/refund")).await, "/refund");
    }
}

#[tokio::test(start_paused = true)]
async fn a_write_of_an_undo_never_gets_another_key() {
    for fault in [Lost, Killed] {
        assert_eq!(play(in_undo(Work::Changing), fault("/refund")).await, "/hold /refund");
    }
    assert_eq!(play(in_undo(Work::All), Lost("/unused")).await, "/hold /doc key_reused");
}

#[test]
fn the_simulator_accepts_several_writes() {
    let setup = explore(|| in_step(Work::All)).environment(|_| Remote::new(URL).unwrap());
    let replayed = setup.mock(URL, |world| router(world.state())).replay("1=reply-lost");
    replayed.unwrap_or_else(|found| panic!("{found}"));
}
