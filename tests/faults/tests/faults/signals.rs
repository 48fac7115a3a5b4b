//! Signal delivery.

use crate::harness::{on_all_stores, row, stop_all, until_sent, until_state, with_manual_clock, with_one_worker};
use crate::registry::{Fault, elsewhere, here};
use crate::steps::*;
use saga_core::decide::{Command, State};
use saga_core::store::{InboxKind, InboxPost, Refused, Store, Write};
use saga_core::time::seconds;
use saga_core::{ClientError, EngineBuilder, Payload, RunOutcome, Saga, Signal, join, saga, signal};
use saga_faults::intercept::{CommitFuture, Interceptor};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 37,
        source: "mercury/hs-temporal-sdk PR #280; elsa-workflows/elsa-core#3797",
        symptom: "A signal is lost if it is sent right when the run starts, before the run waits for it.",
        behaviour: "A signal is durable once it is sent. It is delivered once and in order, even across restarts.",
        tests: &[here![early_signals_are_delivered_in_order_after_a_kill]],
        needs: None,
    },
    Fault {
        number: 38,
        source: "temporalio/sdk-dotnet#427; microsoft/durabletask-dotnet#387",
        symptom: "Signals that arrive while the run finishes are silently dropped.",
        behaviour: "Unconsumed signals are counted and shown. Sending a signal to a run that has ended returns an \
                    error.",
        tests: &[here![unconsumed_signals_are_counted_and_late_ones_are_rejected]],
        needs: None,
    },
    Fault {
        number: 65,
        source: "Found while testing this engine",
        symptom: "One malformed signal quarantines the run permanently, although sending it succeeded.",
        behaviour: "The sender gets an error that describes the type the workers expect. A malformed signal that still \
                    gets through is skipped with a warning, and the next one is consumed.",
        tests: &[here![malformed_signal_is_skipped], here![sending_the_wrong_type_reports_the_expected_one]],
        needs: None,
    },
    Fault {
        number: 66,
        source: "Found while testing this engine",
        symptom: "A signal that arrived after the wait's timeout is accepted, because no worker had processed the \
                  timeout yet.",
        behaviour: "The engine compares the signal's timestamp with the end of the wait. The order in which a worker \
                    sees the two events does not matter.",
        tests: &[here![signal_after_timeout_is_late_even_without_a_worker]],
        needs: None,
    },
    Fault {
        number: 67,
        source: "Found while testing this engine",
        symptom: "A run finishes before its deadline, but ends as cancelled. Its last commit was delayed past the \
                  deadline, and an unrelated signal arrived in the meantime.",
        behaviour: "A signal that cannot affect the run's outcome does not make the engine decide that outcome again, \
                    so the run completes.",
        tests: &[here![unrelated_signal_does_not_cause_a_missed_deadline]],
        needs: None,
    },
    Fault {
        number: 68,
        source: "Found while testing this engine",
        symptom: "Two branches wait for the same signal type, and each consumes the signal that was meant for the \
                  other.",
        behaviour: "A wait can match on a field of the signal. Without such a match, the compiler warns.",
        tests: &[
            here![each_branch_gets_its_matching_signal],
            elsewhere!["tests/tests/compile.rs": invalid_programs_fail_with_the_expected_errors],
        ],
        needs: None,
    },
];

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Note(u32);

#[saga(version = 1, owner = "support")]
pub async fn reading(cx: &mut Saga, wanted: u32) -> Result<Vec<u32>, Failed> {
    book(cx, "a seat").await?;
    let mut seen = Vec::new();
    for _ in 0..wanted {
        if let Some(Note(number)) = signal::<Note>(cx).within(seconds(600)).await {
            seen.push(number);
        }
    }
    Ok(seen)
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<reading>()
}

/// mercury/hs-temporal-sdk PR #280. The worker is killed before the run reaches its first wait.
#[test]
pub(crate) fn early_signals_are_delivered_in_order_after_a_kill() {
    on_all_stores(|store, remote| async move {
        let store = store.short_leases();
        remote.script("book", &[Act::Hang]);
        let client = store.client();
        let run = client.start(reading(3)).await.unwrap();
        for number in 1..=3 {
            run.send(Note(number)).await.unwrap();
        }
        let first = store.worker(&remote, sagas).await;
        until_sent(&remote, "book", 1).await;
        first.kill();
        let _workers = store.workers(&remote, sagas).await;
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(vec![1, 2, 3]));
        assert_eq!(row(&client, run.id()).await.unconsumed_signals, 0);
    });
}

/// temporalio/sdk-dotnet#427.
#[test]
pub(crate) fn unconsumed_signals_are_counted_and_late_ones_are_rejected() {
    on_all_stores(|store, remote| async move {
        let client = store.client();
        let run = client.start(reading(1)).await.unwrap();
        for number in 1..=3 {
            run.send(Note(number)).await.unwrap();
        }
        let _workers = store.workers(&remote, sagas).await;
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(vec![1]));
        let status = run.status().await.unwrap();
        assert_eq!(status.unconsumed_signals, 2);
        assert!(status.to_string().ends_with("2 signals were never consumed"), "{status}");
        let late = run.send(Note(4)).await.unwrap_err();
        assert!(matches!(late, ClientError::Refused(Refused::AlreadyEnded { .. })), "{late}");
    });
}

/// Found while testing this engine. The first signal comes from another version of the program.
#[test]
pub(crate) fn malformed_signal_is_skipped() {
    on_all_stores(|mut store, remote| async move {
        store.settings.missing_after = saga_core::time::millis(300);
        let _workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let run = client.start(reading(1)).await.unwrap();
        until_state(&client, run.id(), "waiting").await;
        let malformed = Command::Signal { name: "Note".to_owned(), payload: Payload::of(&"three".to_owned()).unwrap() };
        let post = InboxPost {
            run: run.id(),
            kind: InboxKind::Signal { name: "Note".to_owned() },
            body: serde_json::to_vec(&malformed).unwrap(),
            by: "an old program".to_owned(),
            note: String::new(),
            once: None,
        };
        client.store().commit(vec![Write::Post(post)]).await.unwrap().remove(0).unwrap();
        run.send(Note(3)).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(vec![3]));
        assert_eq!(run.status().await.unwrap().unconsumed_signals, 1);
    });
}

/// The same saga in a client that was built from different code than the workers.
mod other_build {
    use super::*;

    #[derive(Debug, Clone, Serialize, Deserialize, Signal)]
    pub struct Note(pub String);

    #[derive(Debug, Clone, Serialize, Deserialize, Signal)]
    pub struct Closing(pub u32);

    #[saga(version = 2, owner = "support")]
    pub async fn reading(cx: &mut Saga) -> Result<(String, u32), Failed> {
        let Note(text) = signal::<Note>(cx).forever().await;
        let Closing(last) = signal::<Closing>(cx).forever().await;
        Ok((text, last))
    }
}

/// Found while testing this engine.
#[test]
pub(crate) fn sending_the_wrong_type_reports_the_expected_one() {
    on_all_stores(|store, remote| async move {
        let _workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let run = client.start(reading(1)).await.unwrap();
        let other = client.run::<other_build::reading>(run.id()).await.unwrap();
        let message = other.send(other_build::Note("three".to_owned())).await.unwrap_err().to_string();
        assert!(message.starts_with("the signal `Note` is not sent: it must be a whole number"), "{message}");
        let message = other.send(other_build::Closing(3)).await.unwrap_err().to_string();
        assert!(
            message.ends_with("the run uses `reading` version 1, which does not wait for this signal"),
            "{message}"
        );
        run.send(Note(3)).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(vec![3]));
        assert_eq!(run.status().await.unwrap().unconsumed_signals, 0);
    });
}

/// Found while testing this engine. No worker is running when the wait times out or when the signal arrives.
#[test]
pub(crate) fn signal_after_timeout_is_late_even_without_a_worker() {
    with_manual_clock(|store, remote| async move {
        let client = store.client();
        let (early, late) = (client.start(reading(1)).await.unwrap(), client.start(reading(1)).await.unwrap());
        let workers = store.workers(&remote, sagas).await;
        for run in [&early, &late] {
            until_state(&client, run.id(), "waiting").await;
        }
        stop_all(workers).await;
        early.send(Note(1)).await.unwrap();
        store.manual_clock().advance(seconds(601));
        late.send(Note(2)).await.unwrap();
        let _workers = store.workers(&remote, sagas).await;
        assert_eq!(early.outcome().await.unwrap(), RunOutcome::Completed(vec![1]), "the signal arrived in time");
        assert_eq!(late.outcome().await.unwrap(), RunOutcome::Completed(vec![]), "the signal arrived too late");
    });
}

#[saga(version = 1, owner = "support", deadline = "3s")]
pub async fn short_deadline(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(charge(cx, "a seat").await?.into_inner())
}

/// Delays a run's final commit past its deadline, and posts a signal in the meantime.
#[derive(Default)]
struct DelayFinalCommit(AtomicBool);

impl Interceptor for DelayFinalCommit {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        let ends = writes.iter().find_map(|write| match write {
            Write::Append(append) if append.head.state == State::Completed => Some(append.run),
            _ => None,
        });
        Box::pin(async move {
            if let Some(run) = ends.filter(|_| !self.0.swap(true, Ordering::SeqCst)) {
                let stray = Command::Signal { name: "Note".to_owned(), payload: Payload::of(&1).unwrap() };
                let post = InboxPost {
                    run,
                    kind: InboxKind::Signal { name: "Note".to_owned() },
                    body: serde_json::to_vec(&stray).unwrap(),
                    by: "somebody".to_owned(),
                    note: String::new(),
                    once: None,
                };
                store.commit(vec![Write::Post(post)]).await?.remove(0).unwrap();
                tokio::time::sleep(Duration::from_millis(3_300)).await;
            }
            store.commit(writes).await
        })
    }
}

/// Found while testing this engine.
#[test]
pub(crate) fn unrelated_signal_does_not_cause_a_missed_deadline() {
    with_one_worker(|store, _| async move {
        let (remote, delay) = (FakeRemote::default(), Arc::new(DelayFinalCommit::default()));
        let _worker =
            store.clone().intercepted_by(&delay).worker(&remote, |builder| builder.saga::<short_deadline>()).await;
        let run = store.client().start(short_deadline()).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert!(delay.0.load(Ordering::SeqCst) && remote.count("uncharge") == 0);
    });
}

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
#[signal(matching = voter)]
pub struct Vote {
    voter: String,
    yes: bool,
}

#[saga(version = 1, owner = "support")]
pub async fn voting(cx: &mut Saga, first: String, second: String) -> Result<(bool, bool), Failed> {
    book(cx, "a seat").await?;
    let (first, second) = join!(cx, { Ok(signal::<Vote>(cx).matching(&first).within(seconds(600)).await) }, {
        Ok(signal::<Vote>(cx).matching(&second).within(seconds(600)).await)
    },)
    .await?;
    Ok((first.is_some_and(|vote| vote.yes), second.is_some_and(|vote| vote.yes)))
}

/// Found while testing this engine.
#[test]
pub(crate) fn each_branch_gets_its_matching_signal() {
    on_all_stores(|store, remote| async move {
        let client = store.client();
        let run = client.start(voting("anna".to_owned(), "boris".to_owned())).await.unwrap();
        let vote = |voter: &str, yes| Vote { voter: voter.to_owned(), yes };
        run.send(vote("boris", false)).await.unwrap();
        run.send(vote("carla", false)).await.unwrap();
        let _workers = store.workers(&remote, |builder| builder.saga::<voting>()).await;
        until_state(&client, run.id(), "waiting").await;
        run.send(vote("anna", true)).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed((true, false)));
        assert_eq!(run.status().await.unwrap().unconsumed_signals, 1);
    });
}
