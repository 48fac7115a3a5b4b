//! Kind 3: the undo of an action that is unseen, partial or late.

use crate::harness::{everywhere, until_sent};
use crate::registry::{Fault, here};
use crate::steps::*;
use saga_core::{CancelAnswer, EngineBuilder, Found, RunOutcome, Saga, StepCx, StepError, saga, step};
use std::time::Duration;

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 5,
        source: "apache/servicecomb-pack#346",
        seen: "A booking is undone before it exists; the undo errs on a missing record, and the booking appears later and stays.",
        right: "A step whose outcome is unknown is verified until it can no longer land, and undone behind that. Without a check \
                its undo is called, and the other side must refuse what comes after it.",
        tests: &[here![
            what_lands_after_its_caller_gave_up_is_found_and_undone,
            what_never_lands_needs_no_undo,
            an_undo_that_comes_first_bars_what_comes_later
        ]],
        waits: None,
    },
    Fault {
        number: 6,
        source: "oxidecomputer/omicron PR #3097 (issue #3085)",
        seen: "A step makes several resources and fails half way; its undo is not run because it did not succeed.",
        right: "A failure that may be partial is `unknown`, and the undo is called with what is known.",
        tests: &[here![a_step_that_fails_half_way_is_undone_as_far_as_it_came]],
        waits: None,
    },
];

step_with_undo! {
    wire(), compensable(undo = unwire),
    verifiable(check = find_wire, settle = "2s", retry(times = 20, base = "100ms", cap = "200ms")),
    idempotent(key), retry(times = 1), timeout = "20s"
}
pub async fn find_wire(cx: &StepCx<FakeRemote>) -> Result<Found<u64>, RemoteError> {
    cx.env().look("wire", cx.effect_key()).await
}

#[saga(version = 1, owner = "desk")]
pub async fn wired(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    book(cx, &what).await?;
    Ok(wire(cx).await?.into_inner())
}

/// apache/servicecomb-pack#346. The request lands 700 ms after its answer was given up, within the settle window.
#[test]
pub(crate) fn what_lands_after_its_caller_gave_up_is_found_and_undone() {
    everywhere(|at, remote| async move {
        remote.script("wire", &[Act::Late(Duration::from_millis(700))]);
        let _workers = at.workers(&remote, sagas).await;
        let run = at.client().start(wired(what())).await.unwrap();
        until_sent(&remote, "wire", 1).await;
        assert_eq!(run.cancel("anna", "").await.unwrap(), CancelAnswer::Accepted);
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
        assert_eq!(remote.sent(), ["book", "wire", "unwire", "unbook"]);
        assert_eq!(remote.made("wire"), 1);
        assert!(remote.effects().is_empty(), "{:?}", remote.effects());
    });
}

/// apache/servicecomb-pack#346: the request was lost. An undo of what is known to be absent is not sent.
#[test]
pub(crate) fn what_never_lands_needs_no_undo() {
    everywhere(|at, remote| async move {
        remote.script("wire", &[Act::LoseRequest]);
        let _workers = at.workers(&remote, sagas).await;
        let run = at.client().start(wired(what())).await.unwrap();
        let refused = RunOutcome::Refused(StepError::Failed(RemoteError::Lost));
        assert_eq!(run.outcome().await.unwrap(), refused);
        assert_eq!(remote.sent(), ["book", "wire", "unbook"]);
    });
}

/// apache/servicecomb-pack#346: nothing can be looked up. `book` promises that its undo is safe when there is nothing, and
/// the remote keeps that promise by refusing what comes after it. For services that cannot, a participant barrier will.
#[test]
pub(crate) fn an_undo_that_comes_first_bars_what_comes_later() {
    everywhere(|at, remote| async move {
        remote.always("book", Act::Late(Duration::from_millis(1_000)));
        let _workers = at.workers(&remote, all).await;
        let run = at.client().start(published(what())).await.unwrap();
        let refused = RunOutcome::Refused(StepError::Failed(RemoteError::Lost));
        assert_eq!(run.outcome().await.unwrap(), refused);
        assert_eq!(remote.count("unbook"), 1);
        tokio::time::sleep(Duration::from_millis(1_200)).await;
        assert_eq!(remote.made("book"), 0, "it came after its undo");
    });
}

/// Makes five things and is not atomic: at the fourth it fails.
#[step(compensable(undo = unallot), idempotent(key), retry(times = 1), timeout = "20s")]
pub async fn allot(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    for item in 1..=5 {
        let key = format!("{}#{item}", cx.key());
        cx.env().act("item", &key, 1).await.map_err(|_| RemoteError::Lost)?;
    }
    Ok(5)
}
pub async fn unallot(cx: &StepCx<FakeRemote>, made: Option<&u64>) -> Result<(), RemoteError> {
    assert!(made.is_none(), "nothing was confirmed");
    for item in 1..=5 {
        cx.env().act("unitem", &format!("{}#{item}:undo", cx.effect_key()), -1).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "desk")]
pub async fn allotted(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    book(cx, &what).await?;
    Ok(allot(cx).await?.into_inner())
}

/// oxidecomputer/omicron PR #3097. A step that can be half done must say `unknown` of such a failure: `refused` asserts that
/// there is nothing.
#[test]
pub(crate) fn a_step_that_fails_half_way_is_undone_as_far_as_it_came() {
    everywhere(|at, remote| async move {
        remote.script("item", &[Act::Apply, Act::Apply, Act::Apply, Act::Refuse]);
        let _workers = at.workers(&remote, sagas).await;
        let run = at.client().start(allotted(what())).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        assert_eq!((remote.made("item"), remote.standing("item"), remote.count("unitem")), (3, 0, 5));
        assert_eq!(remote.sent().last().map(String::as_str), Some("unbook"));
        assert!(remote.effects().is_empty());
    });
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<wired>().saga::<allotted>()
}
