//! Kind 19: signals and events.

use crate::harness::{by_manual_clock, everywhere, row, stop_all, until_sent, until_state, with_one_worker};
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
        seen: "A signal that is sent together with the start, before the run waits for it, is lost.",
        right: "A signal is durable when it was sent, and is delivered in order, once, also over restarts.",
        tests: &[here![signals_that_come_before_the_wait_are_delivered_in_order_over_a_kill]],
        waits: None,
    },
    Fault {
        number: 38,
        source: "temporalio/sdk-dotnet#427; microsoft/durabletask-dotnet#387",
        seen: "Signals that arrive while the run finishes are dropped without a trace.",
        right: "What no wait took up is counted and shown, and the sender of a later one is told that the run is over.",
        tests: &[here![signals_that_no_wait_takes_up_are_counted_and_a_later_sender_is_told]],
        waits: None,
    },
    Fault {
        number: 65,
        source: "A trial on this engine",
        seen: "One signal in a wrong form sets the run aside for good, and its sender heard that all is well.",
        right: "The sender is told what the workers read. What got through nevertheless is skipped with a warning, and the next signal is taken.",
        tests: &[
            here![a_signal_that_cannot_be_read_stops_nothing],
            here![a_sender_with_another_type_hears_what_the_workers_read],
        ],
        waits: None,
    },
    Fault {
        number: 66,
        source: "A trial on this engine",
        seen: "An answer that came after the time of its wait is accepted, because no worker had looked at the time.",
        right: "Time stamps decide, and not who looks first.",
        tests: &[here![a_signal_after_the_time_of_its_wait_is_too_late_whoever_looks_first]],
        waits: None,
    },
    Fault {
        number: 67,
        source: "A trial on this engine",
        seen: "A run was done in time, and ends as cancelled: its last record was held up while a signal came for which it did not wait.",
        right: "What changes nothing about a decision does not have it made once more.",
        tests: &[here![a_stray_signal_does_not_make_a_run_late]],
        waits: None,
    },
    Fault {
        number: 68,
        source: "A trial on this engine",
        seen: "Two branches wait for the same type of signal, and each takes the answer that was meant for the other.",
        right: "A wait can choose by a field of the signal; without that the compiler warns.",
        tests: &[
            here![each_branch_gets_the_signal_that_it_chose],
            elsewhere!["tests/tests/compile.rs": what_is_wrong_does_not_compile_and_says_why],
        ],
        waits: None,
    },
];

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Note(u32);

#[saga(version = 1, owner = "desk")]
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
pub(crate) fn signals_that_come_before_the_wait_are_delivered_in_order_over_a_kill() {
    everywhere(|at, remote| async move {
        let at = at.short_leases();
        remote.script("book", &[Act::Hang]);
        let client = at.client();
        let run = client.start(reading(3)).await.unwrap();
        for number in 1..=3 {
            run.send(Note(number)).await.unwrap();
        }
        let first = at.worker(&remote, sagas).await;
        until_sent(&remote, "book", 1).await;
        first.kill();
        let _workers = at.workers(&remote, sagas).await;
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(vec![1, 2, 3]));
        assert_eq!(row(&client, run.run()).await.unconsumed_signals, 0);
    });
}

/// temporalio/sdk-dotnet#427.
#[test]
pub(crate) fn signals_that_no_wait_takes_up_are_counted_and_a_later_sender_is_told() {
    everywhere(|at, remote| async move {
        let client = at.client();
        let run = client.start(reading(1)).await.unwrap();
        for number in 1..=3 {
            run.send(Note(number)).await.unwrap();
        }
        let _workers = at.workers(&remote, sagas).await;
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(vec![1]));
        let status = run.status().await.unwrap();
        assert_eq!(status.unconsumed_signals, 2);
        assert!(status.to_string().ends_with("2 signals were never taken up"), "{status}");
        let late = run.send(Note(4)).await.unwrap_err();
        assert!(matches!(late, ClientError::Refused(Refused::AlreadyEnded { .. })), "{late}");
    });
}

/// A trial on this engine. The first signal is of another version of the program.
#[test]
pub(crate) fn a_signal_that_cannot_be_read_stops_nothing() {
    everywhere(|at, remote| async move {
        let _workers = at.workers(&remote, sagas).await;
        let client = at.client();
        let run = client.start(reading(1)).await.unwrap();
        until_state(&client, run.run(), "waiting").await;
        let mistaken = Command::Signal { name: "Note".to_owned(), payload: Payload::of(&"three".to_owned()).unwrap() };
        let post = InboxPost {
            run: run.run(),
            kind: InboxKind::Signal { name: "Note".to_owned() },
            body: serde_json::to_vec(&mistaken).unwrap(),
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

/// The same saga in a program that was built from other code than the workers.
mod elsewhere {
    use super::*;

    #[derive(Debug, Clone, Serialize, Deserialize, Signal)]
    pub struct Note(pub String);

    #[derive(Debug, Clone, Serialize, Deserialize, Signal)]
    pub struct Closing(pub u32);

    #[saga(version = 2, owner = "desk")]
    pub async fn reading(cx: &mut Saga) -> Result<(String, u32), Failed> {
        let Note(text) = signal::<Note>(cx).forever().await;
        let Closing(last) = signal::<Closing>(cx).forever().await;
        Ok((text, last))
    }
}

/// A trial on this engine.
#[test]
pub(crate) fn a_sender_with_another_type_hears_what_the_workers_read() {
    everywhere(|at, remote| async move {
        let _workers = at.workers(&remote, sagas).await;
        let client = at.client();
        let run = client.start(reading(1)).await.unwrap();
        let other = client.run::<elsewhere::reading>(run.run()).await.unwrap();
        let words = other.send(elsewhere::Note("three".to_owned())).await.unwrap_err().to_string();
        assert!(words.starts_with("the signal `Note` is not sent: it has to be a whole number"), "{words}");
        let words = other.send(elsewhere::Closing(3)).await.unwrap_err().to_string();
        assert!(words.ends_with("the run is of `reading` version 1, which does not wait for it"), "{words}");
        run.send(Note(3)).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(vec![3]));
        assert_eq!(run.status().await.unwrap().unconsumed_signals, 0);
    });
}

/// A trial on this engine. No worker is there when the time of the wait ends, and when the signal comes.
#[test]
pub(crate) fn a_signal_after_the_time_of_its_wait_is_too_late_whoever_looks_first() {
    by_manual_clock(|at, remote| async move {
        let client = at.client();
        let (early, late) = (client.start(reading(1)).await.unwrap(), client.start(reading(1)).await.unwrap());
        let workers = at.workers(&remote, sagas).await;
        for run in [&early, &late] {
            until_state(&client, run.run(), "waiting").await;
        }
        stop_all(workers).await;
        early.send(Note(1)).await.unwrap();
        at.manual().advance(seconds(601));
        late.send(Note(2)).await.unwrap();
        let _workers = at.workers(&remote, sagas).await;
        assert_eq!(early.outcome().await.unwrap(), RunOutcome::Completed(vec![1]), "it came in time");
        assert_eq!(late.outcome().await.unwrap(), RunOutcome::Completed(vec![]), "it did not");
    });
}

#[saga(version = 1, owner = "desk", deadline = "3s")]
pub async fn brief(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(charge(cx, "a seat").await?.into_inner())
}

/// Holds up the record of an end beyond the deadline, while a signal arrives.
#[derive(Default)]
struct HeldUp(AtomicBool);

impl Interceptor for HeldUp {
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

/// A trial on this engine.
#[test]
pub(crate) fn a_stray_signal_does_not_make_a_run_late() {
    with_one_worker(|at, _| async move {
        let (remote, held_up) = (FakeRemote::default(), Arc::new(HeldUp::default()));
        let _worker = at.clone().intercepted_by(&held_up).worker(&remote, |builder| builder.saga::<brief>()).await;
        let run = at.client().start(brief()).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert!(held_up.0.load(Ordering::SeqCst) && remote.count("uncharge") == 0);
    });
}

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
#[signal(matching = voter)]
pub struct Vote {
    voter: String,
    yes: bool,
}

#[saga(version = 1, owner = "desk")]
pub async fn voting(cx: &mut Saga, first: String, second: String) -> Result<(bool, bool), Failed> {
    book(cx, "a seat").await?;
    let (first, second) = join!(cx, { Ok(signal::<Vote>(cx).matching(&first).within(seconds(600)).await) }, {
        Ok(signal::<Vote>(cx).matching(&second).within(seconds(600)).await)
    },)
    .await?;
    Ok((first.is_some_and(|vote| vote.yes), second.is_some_and(|vote| vote.yes)))
}

/// A trial on this engine.
#[test]
pub(crate) fn each_branch_gets_the_signal_that_it_chose() {
    everywhere(|at, remote| async move {
        let client = at.client();
        let run = client.start(voting("anna".to_owned(), "boris".to_owned())).await.unwrap();
        let vote = |voter: &str, yes| Vote { voter: voter.to_owned(), yes };
        run.send(vote("boris", false)).await.unwrap();
        run.send(vote("carla", false)).await.unwrap();
        let _workers = at.workers(&remote, |builder| builder.saga::<voting>()).await;
        until_state(&client, run.run(), "waiting").await;
        run.send(vote("anna", true)).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed((true, false)));
        assert_eq!(run.status().await.unwrap().unconsumed_signals, 1);
    });
}
