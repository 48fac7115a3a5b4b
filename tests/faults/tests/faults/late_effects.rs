//! Undoing effects that are unconfirmed, partial or late.

use crate::harness::{on_all_stores, until_sent};
use crate::registry::{Fault, here};
use crate::steps::*;
use saga_core::{CancelResult, CheckResult, EngineBuilder, RunOutcome, Saga, StepCx, StepError, saga, step};
use std::time::Duration;

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 5,
        source: "apache/servicecomb-pack#346",
        symptom: "A booking is undone before it exists. The undo fails on the missing record, and the booking appears \
                  later and remains.",
        behaviour: "If a step's outcome is unknown, the engine repeats its check until the request can no longer take \
                    effect, and calls the undo only then. If the step has no check, its undo waits for the same \
                    time.",
        tests: &[here![late_effect_is_found_and_undone, lost_request_needs_no_undo, undo_waits_for_the_late_effect]],
        needs: None,
    },
    Fault {
        number: 6,
        source: "oxidecomputer/omicron PR #3097 (issue #3085)",
        symptom: "A step creates several resources and fails halfway. Its undo does not run, because the step did not \
                  succeed.",
        behaviour: "The step must classify a failure that may be partial as `unknown`. The engine then calls the undo \
                    with the data that is known.",
        tests: &[here![partially_applied_step_is_undone]],
        needs: None,
    },
];

step_with_undo! {
    wire(), compensable(undo = unwire),
    verifiable(check = find_wire, settle = "2s", retry(max_attempts = 20, initial_interval = "100ms", max_interval = "200ms")),
    idempotent(key), retry(max_attempts = 1), timeout = "2s"
}
pub async fn find_wire(cx: &StepCx<FakeRemote>) -> Result<CheckResult<u64>, RemoteError> {
    cx.env().look("wire", cx.effect_key()).await
}

#[saga(version = 1, owner = "support")]
pub async fn wired(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    Ok(wire(cx).await?.into_inner())
}

/// apache/servicecomb-pack#346. The request applies 700 ms after the caller gave up on it, within the settle window.
#[test]
pub(crate) fn late_effect_is_found_and_undone() {
    on_all_stores(|store, remote| async move {
        remote.script("wire", &[Act::Late(Duration::from_millis(700))]);
        let _workers = store.workers(&remote, sagas).await;
        let run = store.client().start(wired(item())).await.unwrap();
        until_sent(&remote, "wire", 1).await;
        assert_eq!(run.cancel("anna", "").await.unwrap(), CancelResult::Accepted);
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
        assert_eq!(remote.sent(), ["book", "wire", "unwire", "unbook"]);
        assert_eq!(remote.made("wire"), 1);
        assert!(remote.effects().is_empty(), "{:?}", remote.effects());
    });
}

/// apache/servicecomb-pack#346: the request was lost. An effect that is known not to exist is not undone.
#[test]
pub(crate) fn lost_request_needs_no_undo() {
    on_all_stores(|store, remote| async move {
        remote.script("wire", &[Act::LoseRequest]);
        let _workers = store.workers(&remote, sagas).await;
        let run = store.client().start(wired(item())).await.unwrap();
        let refused = RunOutcome::Refused(StepError::Failed(RemoteError::Lost));
        assert_eq!(run.outcome().await.unwrap(), refused);
        assert_eq!(remote.sent(), ["book", "wire", "unbook"]);
    });
}

/// apache/servicecomb-pack#346: the step has no check, so its undo must not overtake its requests.
#[test]
pub(crate) fn undo_waits_for_the_late_effect() {
    on_all_stores(|store, remote| async move {
        remote.always("reserve", Act::Late(Duration::from_millis(1_000)));
        let _workers = store.workers(&remote, common_sagas).await;
        let run = store.client().start(reserved(item())).await.unwrap();
        let refused = RunOutcome::Refused(StepError::Failed(RemoteError::Lost));
        assert_eq!(run.outcome().await.unwrap(), refused);
        assert_eq!((remote.made("reserve"), remote.count("unreserve")), (1, 1));
        assert!(remote.effects().is_empty(), "{:?}", remote.effects());
    });
}

/// Creates five resources, not atomically. The test makes the fourth fail.
#[step(compensable(undo = unallot), idempotent(key), retry(max_attempts = 1), timeout = "2s")]
pub async fn allot(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    for item in 1..=5 {
        let key = format!("{}#{item}", cx.key());
        cx.env().act("item", &key, 1).await.map_err(|_| RemoteError::Lost)?;
    }
    Ok(5)
}
pub async fn unallot(cx: &StepCx<FakeRemote>, output: Option<&u64>) -> Result<(), RemoteError> {
    assert!(output.is_none(), "the step returned no output");
    for item in 1..=5 {
        cx.env().act("unitem", &format!("{}#{item}:undo", cx.effect_key()), -1).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn allotted(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    Ok(allot(cx).await?.into_inner())
}

/// oxidecomputer/omicron PR #3097. A step that can fail halfway must classify that failure as `unknown`, because
/// `refused` asserts that there is no effect.
#[test]
pub(crate) fn partially_applied_step_is_undone() {
    on_all_stores(|store, remote| async move {
        remote.script("item", &[Act::Apply, Act::Apply, Act::Apply, Act::Refuse]);
        let _workers = store.workers(&remote, sagas).await;
        let run = store.client().start(allotted(item())).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        assert_eq!((remote.made("item"), remote.standing("item"), remote.count("unitem")), (3, 0, 5));
        assert_eq!(remote.sent().last().map(String::as_str), Some("unbook"));
        assert!(remote.effects().is_empty());
    });
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<wired>().saga::<allotted>()
}
