//! Unknown outcomes, and how checks resolve them.

use crate::harness::{count_entries, on_all_stores, row, until_ended, until_review};
use crate::registry::{Fault, here};
use crate::steps::*;
use saga_core::journal::{Action, Reason};
use saga_core::{CheckResult, EngineBuilder, RunOutcome, Saga, StepCx, StepError, saga, step};
use serde::ser::Error;
use serde::{Deserialize, Serialize, Serializer};
use std::fmt;
use std::time::Duration;

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 7,
        source: "dtm-labs/dtm#8",
        symptom: "A participant returns neither success nor the agreed failure. After two attempts nothing more \
                  happens, and the transfer stays debited.",
        behaviour: "Every response means applied, not applied or unknown. An outcome that is still unknown after the \
                    last attempt leads to a check, the undo or a review.",
        tests: &[here![unknown_outcome_ends_in_the_undo, unknown_outcome_of_a_pivot_opens_a_review]],
        needs: None,
    },
    Fault {
        number: 8,
        source: "databricks-solutions/databricks-genie-workbench PR #324",
        symptom: "A create request times out although the object was created. It is treated as a failure and retried, \
                  which makes 15 copies in 14 minutes.",
        behaviour: "A step that is not idempotent is never retried blindly. The engine runs its check, or opens a \
                    review.",
        tests: &[here![non_idempotent_step_is_checked_not_retried, non_idempotent_step_without_check_opens_a_review]],
        needs: None,
    },
    Fault {
        number: 9,
        source: "linuxfoundation/lfx-self-serve PR #1409; wormforce/sustech-cli#6",
        symptom: "After a timeout the remote service is queried once and returns `not found`. The request commits \
                  afterwards.",
        behaviour: "`Not found` proves nothing before the quiet time, so the check repeats until then.",
        tests: &[here![not_found_is_not_trusted_during_the_settle_window]],
        needs: None,
    },
    Fault {
        number: 10,
        source: "alphagov/pay-connector PR #1027 and #2175",
        symptom: "Local records and the payment gateway disagree: a charge failed locally but the gateway authorised \
                  it, or the gateway has no record of a charge.",
        behaviour: "A check has five possible results. Each has a defined next action, and none doubles the effect.",
        tests: &[here![each_check_result_has_a_defined_next_action]],
        needs: None,
    },
    Fault {
        number: 73,
        source: "Found while testing this engine",
        symptom: "A saga is refused with an error that cannot be serialized, or whose `Display` panics. Its effects \
                  remain until an operator decides.",
        behaviour: "The effects are still undone, and the run records why its error is missing.",
        tests: &[here![unrecordable_error_still_undoes_the_effects]],
        needs: None,
    },
];

/// dtm-labs/dtm#8.
#[test]
pub(crate) fn unknown_outcome_ends_in_the_undo() {
    on_all_stores(|store, remote| async move {
        remote.always("reserve", Act::LoseRequest);
        let _workers = store.workers(&remote, common_sagas).await;
        let run = store.client().start(reserved(item())).await.unwrap();
        let refused = RunOutcome::Refused(StepError::Failed(RemoteError::Lost));
        assert_eq!(run.outcome().await.unwrap(), refused);
        assert_eq!(remote.sent(), ["book", "reserve", "reserve", "reserve", "unreserve", "unbook"]);
    });
}

/// dtm-labs/dtm#8, for an irreversible step.
#[test]
pub(crate) fn unknown_outcome_of_a_pivot_opens_a_review() {
    on_all_stores(|store, remote| async move {
        remote.always("publish", Act::LoseRequest);
        let _workers = store.workers(&remote, common_sagas).await;
        let client = store.client();
        let run = client.start(published(item())).await.unwrap().id();
        let review = until_review(&client, run).await;
        assert_eq!((review.reason, review.owner.as_str()), (Reason::UnknownOutcome, "support"));
        assert_eq!(remote.sent(), ["book", "publish", "publish", "publish"]);
        let row = row(&client, run).await;
        assert_eq!(row.state.name(), "review");
        assert!(row.why.unwrap().starts_with("support must decide"));
    });
}

/// databricks-solutions/databricks-genie-workbench PR #324.
#[test]
pub(crate) fn non_idempotent_step_is_checked_not_retried() {
    on_all_stores(|store, remote| async move {
        remote.counts_every_send("charge");
        remote.always("charge", Act::LoseReply);
        let _workers = store.workers(&remote, common_sagas).await;
        let client = store.client();
        let run = client.start(charged(item())).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!((remote.count("charge"), remote.made("charge")), (1, 1));
        let charge = crate::harness::inspect(&client, run.id()).await;
        let charge = charge.step(saga_core::CallNumber(1)).unwrap();
        assert_eq!(charge.output().unwrap().text(), "7", "the output comes from the check");
    });
}

/// databricks-solutions/databricks-genie-workbench PR #324.
#[test]
pub(crate) fn non_idempotent_step_without_check_opens_a_review() {
    on_all_stores(|store, remote| async move {
        remote.counts_every_send("send");
        remote.always("send", Act::LoseReply);
        let _workers = store.workers(&remote, common_sagas).await;
        let client = store.client();
        let run = client.start(posted(item())).await.unwrap().id();
        let review = until_review(&client, run).await;
        assert_eq!((review.reason, review.owner.as_str()), (Reason::UnknownOutcome, "clerks"));
        assert!(!review.actions.contains(&Action::Retry), "{:?}", review.actions);
        tokio::time::sleep(Duration::from_millis(300)).await;
        assert_eq!((remote.count("send"), remote.made("send")), (1, 1));
    });
}

/// linuxfoundation/lfx-self-serve PR #1409. The effect becomes visible after 700 ms, and the settle window is 1.5 s.
#[test]
pub(crate) fn not_found_is_not_trusted_during_the_settle_window() {
    on_all_stores(|store, remote| async move {
        remote.counts_every_send("charge");
        remote.shows_after("charge", Duration::from_millis(700));
        remote.always("charge", Act::LoseReply);
        let _workers = store.workers(&remote, common_sagas).await;
        let client = store.client();
        let run = client.start(charged(item())).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!((remote.count("charge"), remote.made("charge")), (1, 1));
        assert!(count_entries(&client, run.id(), "looked").await > 0, "a check ran before the effect was visible");
    });
}

/// The settle time outlasts a commit on a busy machine, so the first check always starts within it.
#[step(
    irreversible,
    verifiable(check = find_print, settle = "2s", retry(max_attempts = 3, initial_interval = "50ms")),
    not_idempotent,
    retry(max_attempts = 2, initial_interval = "20ms"),
    timeout = "2s"
)]
pub async fn print(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("print", cx.key(), 1).await
}
pub async fn find_print(cx: &StepCx<FakeRemote>) -> Result<CheckResult<u64>, RemoteError> {
    cx.env().look("print", cx.effect_key()).await
}

#[saga(version = 1, owner = "support")]
pub async fn printed(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    Ok(print(cx).await?.into_inner())
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<printed>()
}

/// alphagov/pay-connector PR #1027 and #2175. The step is a pivot, so three of the five results open a review. For a
/// step whose undo is safe even if the effect does not exist, those results would run the undo instead: see
/// `unknown_outcome_ends_in_the_undo`.
#[test]
pub(crate) fn each_check_result_has_a_defined_next_action() {
    on_all_stores(|store, _| async move {
        for (look, first, expected, sends) in [
            (Look::Truth, Act::LoseReply, "completed", 1),
            (Look::NotApplied, Act::LoseRequest, "completed", 2),
            (Look::Pending, Act::LoseReply, "review", 1),
            (Look::Busy, Act::LoseReply, "review", 1),
            (Look::CannotTell, Act::LoseReply, "review", 1),
        ] {
            let remote = FakeRemote::default();
            remote.counts_every_send("print");
            remote.script("print", &[first]);
            remote.looks("print", &[look]);
            let workers = store.workers(&remote, sagas).await;
            let client = store.client();
            let run = client.start(printed(item())).await.unwrap().id();
            if expected == "review" {
                assert_eq!(until_review(&client, run).await.reason, Reason::UnknownOutcome, "{look:?}");
            } else {
                assert_eq!(until_ended(&client, run).await, expected, "{look:?}");
            }
            assert_eq!((remote.count("print"), remote.made("print")), (sends, 1), "{look:?}");
            let checks =
                crate::harness::inspect(&client, run).await.step(saga_core::CallNumber(1)).unwrap().check.started;
            assert_eq!(checks > 1, matches!(look, Look::Pending | Look::Busy | Look::NotApplied), "{look:?}: {checks}");
            crate::harness::stop_all(workers).await;
        }
    });
}

/// An error that either fails to serialize or panics in `Display`.
#[derive(Debug, Deserialize)]
pub enum BrokenError {
    Unserializable,
    Undisplayable,
}

impl Serialize for BrokenError {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            BrokenError::Unserializable => Err(S::Error::custom("no such number in JSON")),
            BrokenError::Undisplayable => serializer.serialize_str("Undisplayable"),
        }
    }
}

impl fmt::Display for BrokenError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            BrokenError::Unserializable => f.write_str("too odd"),
            BrokenError::Undisplayable => panic!("cannot be displayed"),
        }
    }
}

impl From<Failed> for BrokenError {
    fn from(_: Failed) -> BrokenError {
        BrokenError::Unserializable
    }
}

#[saga(version = 1, owner = "support")]
pub async fn broken(cx: &mut Saga, is_displayable: bool) -> Result<u64, BrokenError> {
    book(cx, "a seat").await?;
    if is_displayable { Err(BrokenError::Unserializable) } else { Err(BrokenError::Undisplayable) }
}

/// Found while testing this engine.
#[test]
pub(crate) fn unrecordable_error_still_undoes_the_effects() {
    on_all_stores(|store, remote| async move {
        let _workers = store.workers(&remote, |builder| builder.saga::<broken>()).await;
        let client = store.client();
        let run = client.start(broken(true)).await.unwrap();
        let message = run.outcome().await.unwrap_err().to_string();
        assert!(
            message.contains("the run was refused, and undone: too odd (the error itself cannot be journaled"),
            "{message}"
        );
        let run = client.start(broken(false)).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(BrokenError::Undisplayable)));
        assert_eq!((remote.count("book"), remote.count("unbook")), (2, 2));
    });
}
