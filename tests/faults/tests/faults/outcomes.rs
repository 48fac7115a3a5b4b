//! Kinds 4 and 5: what an answer proves, and how an unknown outcome is verified.

use crate::harness::{asked, ended, entries, everywhere, row};
use crate::registry::{Fault, here};
use crate::steps::*;
use saga_core::journal::{Action, Reason};
use saga_core::{EngineBuilder, Found, RunOutcome, Saga, StepCx, StepError, saga, step};
use serde::ser::Error;
use serde::{Deserialize, Serialize, Serializer};
use std::fmt;
use std::time::Duration;

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 7,
        source: "dtm-labs/dtm#8",
        seen: "A participant answers neither success nor the agreed failure; after two tries nothing happens, and the transfer \
               stays debited.",
        right: "Every answer is applied, not applied or unknown. Tries that end in unknown lead to a check, the undo or a review, \
                never to silence.",
        tests: &[here![
            an_answer_that_says_nothing_ends_in_the_undo,
            an_answer_that_says_nothing_about_a_pivot_ends_with_a_person
        ]],
        waits: None,
    },
    Fault {
        number: 8,
        source: "databricks-solutions/databricks-genie-workbench PR #324",
        seen: "A create times out though the object was made; it is called a failure and sent again; 15 copies in 14 minutes.",
        right: "What is not idempotent is never sent again on a guess: it is verified, or a person is asked.",
        tests: &[here![
            what_is_not_idempotent_is_looked_up_and_not_sent_again,
            what_is_not_idempotent_and_cannot_be_looked_up_is_asked_about_after_one_attempt
        ]],
        waits: None,
    },
    Fault {
        number: 9,
        source: "linuxfoundation/lfx-self-serve PR #1409; wormforce/sustech-cli#6",
        seen: "After a timeout the remote is asked once, says `not found`, and the request commits afterwards.",
        right: "`Not found` proves nothing within the settle window; it is looked up again until then.",
        tests: &[here![not_found_is_not_believed_before_the_settle_window_is_over]],
        waits: None,
    },
    Fault {
        number: 10,
        source: "alphagov/pay-connector PR #1027 and #2175",
        seen: "Records and payment gateway disagree: an error here, authorised there; or the gateway knows nothing of a charge.",
        right: "A check has five answers, and each has a next move; none makes a second effect.",
        tests: &[here![each_of_the_five_answers_of_a_check_has_its_next_move]],
        waits: None,
    },
    Fault {
        number: 73,
        source: "A trial on this engine",
        seen: "A saga is refused with an error that cannot be written down, or whose `Display` panics: its effects stay until a person decides.",
        right: "What the saga did is undone all the same, and the run says why its error is missing.",
        tests: &[here![an_error_that_cannot_be_kept_does_not_keep_the_effects]],
        waits: None,
    },
];

/// dtm-labs/dtm#8.
#[test]
pub(crate) fn an_answer_that_says_nothing_ends_in_the_undo() {
    everywhere(|at, remote| async move {
        remote.always("pay", Act::LoseRequest);
        let _workers = at.workers(&remote, all).await;
        let run = at.client().start(four(what())).await.unwrap();
        let refused = RunOutcome::Refused(StepError::Failed(RemoteError::Lost));
        assert_eq!(run.outcome().await.unwrap(), refused);
        assert_eq!(remote.sent(), ["book", "pay", "pay", "pay", "unpay", "unbook"]);
    });
}

/// dtm-labs/dtm#8: of what cannot be undone.
#[test]
pub(crate) fn an_answer_that_says_nothing_about_a_pivot_ends_with_a_person() {
    everywhere(|at, remote| async move {
        remote.always("publish", Act::LoseRequest);
        let _workers = at.workers(&remote, all).await;
        let client = at.client();
        let run = client.start(published(what())).await.unwrap().run();
        let review = asked(&client, run).await;
        assert_eq!((review.reason, review.owner.as_str()), (Reason::UnknownOutcome, "desk"));
        assert_eq!(remote.sent(), ["book", "publish", "publish", "publish"]);
        let row = row(&client, run).await;
        assert_eq!(row.state.name(), "review");
        assert!(row.why.unwrap().starts_with("desk must decide"));
    });
}

/// databricks-solutions/databricks-genie-workbench PR #324.
#[test]
pub(crate) fn what_is_not_idempotent_is_looked_up_and_not_sent_again() {
    everywhere(|at, remote| async move {
        remote.counts_every_send("charge");
        remote.always("charge", Act::LoseReply);
        let _workers = at.workers(&remote, all).await;
        let client = at.client();
        let run = client.start(charged(what())).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!((remote.count("charge"), remote.made("charge")), (1, 1));
        let charge = crate::harness::inspect(&client, run.run()).await;
        let charge = charge.step(saga_core::CallNumber(1)).unwrap();
        assert_eq!(charge.output().unwrap().text(), "7", "the reference that was found");
    });
}

/// databricks-solutions/databricks-genie-workbench PR #324.
#[test]
pub(crate) fn what_is_not_idempotent_and_cannot_be_looked_up_is_asked_about_after_one_attempt() {
    everywhere(|at, remote| async move {
        remote.counts_every_send("send");
        remote.always("send", Act::LoseReply);
        let _workers = at.workers(&remote, all).await;
        let client = at.client();
        let run = client.start(posted(what())).await.unwrap().run();
        let review = asked(&client, run).await;
        assert_eq!((review.reason, review.owner.as_str()), (Reason::UnknownOutcome, "clerks"));
        assert!(!review.actions.contains(&Action::Retry), "{:?}", review.actions);
        tokio::time::sleep(Duration::from_millis(300)).await;
        assert_eq!((remote.count("send"), remote.made("send")), (1, 1));
    });
}

/// linuxfoundation/lfx-self-serve PR #1409. The remote shows the effect only 700 ms after it took it; the window is 1.5 s.
#[test]
pub(crate) fn not_found_is_not_believed_before_the_settle_window_is_over() {
    everywhere(|at, remote| async move {
        remote.counts_every_send("charge");
        remote.shows_after("charge", Duration::from_millis(700));
        remote.always("charge", Act::LoseReply);
        let _workers = at.workers(&remote, all).await;
        let client = at.client();
        let run = client.start(charged(what())).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!((remote.count("charge"), remote.made("charge")), (1, 1));
        assert!(entries(&client, run.run(), "looked").await > 0, "it was looked for before it showed");
    });
}

#[step(
    irreversible,
    verifiable(check = find_print, settle = "100ms", retry(times = 3, base = "50ms")),
    not_idempotent,
    retry(times = 2, base = "20ms"),
    timeout = "20s"
)]
pub async fn print(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("print", cx.key(), 1).await
}
pub async fn find_print(cx: &StepCx<FakeRemote>) -> Result<Found<u64>, RemoteError> {
    cx.env().look("print", cx.effect_key()).await
}

#[saga(version = 1, owner = "desk")]
pub async fn printed(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    book(cx, &what).await?;
    Ok(print(cx).await?.into_inner())
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<printed>()
}

/// alphagov/pay-connector PR #1027 and #2175. Played with a pivot. Of a step whose undo is safe when there is nothing, the
/// three answers that end here with a person end in that undo: see `an_answer_that_says_nothing_ends_in_the_undo`.
#[test]
pub(crate) fn each_of_the_five_answers_of_a_check_has_its_next_move() {
    everywhere(|at, _| async move {
        for (look, first, end, sends) in [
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
            let workers = at.workers(&remote, sagas).await;
            let client = at.client();
            let run = client.start(printed(what())).await.unwrap().run();
            if end == "review" {
                assert_eq!(asked(&client, run).await.reason, Reason::UnknownOutcome, "{look:?}");
            } else {
                assert_eq!(ended(&client, run).await, end, "{look:?}");
            }
            assert_eq!((remote.count("print"), remote.made("print")), (sends, 1), "{look:?}");
            let checks =
                crate::harness::inspect(&client, run).await.step(saga_core::CallNumber(1)).unwrap().check.started;
            assert_eq!(checks > 1, matches!(look, Look::Pending | Look::Busy | Look::NotApplied), "{look:?}: {checks}");
            crate::harness::stop_all(workers).await;
        }
    });
}

/// An error with what an author did not think of.
#[derive(Debug, Deserialize)]
pub enum Odd {
    Unwritable,
    Unspeakable,
}

impl Serialize for Odd {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Odd::Unwritable => Err(S::Error::custom("no such number in JSON")),
            Odd::Unspeakable => serializer.serialize_str("Unspeakable"),
        }
    }
}

impl fmt::Display for Odd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Odd::Unwritable => f.write_str("too odd"),
            Odd::Unspeakable => panic!("no words"),
        }
    }
}

impl From<Failed> for Odd {
    fn from(_: Failed) -> Odd {
        Odd::Unwritable
    }
}

#[saga(version = 1, owner = "desk")]
pub async fn odd(cx: &mut Saga, speaks: bool) -> Result<u64, Odd> {
    book(cx, "a seat").await?;
    if speaks { Err(Odd::Unwritable) } else { Err(Odd::Unspeakable) }
}

/// A trial on this engine.
#[test]
pub(crate) fn an_error_that_cannot_be_kept_does_not_keep_the_effects() {
    everywhere(|at, remote| async move {
        let _workers = at.workers(&remote, |builder| builder.saga::<odd>()).await;
        let client = at.client();
        let run = client.start(odd(true)).await.unwrap();
        let words = run.outcome().await.unwrap_err().to_string();
        assert!(
            words.contains("the run was refused, and undone: too odd (the error itself cannot be journaled"),
            "{words}"
        );
        let run = client.start(odd(false)).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(Odd::Unspeakable)));
        assert_eq!((remote.count("book"), remote.count("unbook")), (2, 2));
    });
}
