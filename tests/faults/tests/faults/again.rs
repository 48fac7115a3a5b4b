//! Kinds 14, 15 and 16: execution after a crash, idempotency keys, and counters of attempts.

use crate::harness::{asked, by_manual_clock, ended, entries, everywhere, inspect, until, until_sent, with_one_worker};
use crate::registry::{Fault, elsewhere, here};
use crate::steps::*;
use saga_core::journal::{Action, Decision};
use saga_core::store::{Page, Refused, RunFilter};
use saga_core::{
    CallNumber, ClientError, EngineBuilder, Found, RunOutcome, Saga, StepCx, StepError, UndoCx, saga, step,
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 27,
        source: "oxidecomputer/omicron#6069",
        seen: "After a restart a create runs again, the remote says it exists, and a healthy saga is unwound.",
        right: "What may have run is repeated under the same key; `exists, with my key` is success, with another's it is a refusal.",
        tests: &[here![what_exists_under_the_same_key_was_made_by_the_first_attempt]],
        waits: None,
    },
    Fault {
        number: 28,
        source: "threefoldtech/ledger_chain PR #1096",
        seen: "A crash between submitting a payment and confirming it could pay twice.",
        right: "The intent is durable before the call; an intent without an outcome is looked up before anything is sent.",
        tests: &[elsewhere![
            "tests/crash/tests/boundaries/mod.rs": a_kill_around_a_step_leaves_what_its_class_promises,
            "tests/crash/tests/boundaries/mod.rs": a_kill_in_a_check_leaves_the_effect_once,
        ]],
        waits: None,
    },
    Fault {
        number: 29,
        source: "tempoxyz/pympp PR #155; woocommerce/woocommerce-gateway-stripe#2339",
        seen: "A buyer is charged twice: the key held a short-lived credential, so that each try looked new.",
        right: "The key is a function of run, call and step: the same over attempts, kills, workers and a person's retry; an undo \
                has its own.",
        tests: &[here![the_key_of_a_step_stays_the_same_and_its_undo_has_its_own]],
        waits: None,
    },
    Fault {
        number: 30,
        source: "josipmusa/idempotency4j#12; ietf-wg-httpapi/idempotency",
        seen: "A key is used again with another payload, and the caller silently gets the first answer.",
        right: "The same key with another input is a conflict that names the run, in every version of the saga.",
        tests: &[here![a_known_key_with_another_input_is_a_conflict_that_names_the_run]],
        waits: None,
    },
    Fault {
        number: 61,
        source: "docs.stripe.com/api/idempotent_requests",
        seen: "A request whose reply was lost is sent again days later under the same key, which the other side has forgotten: it charges twice.",
        right: "A step says how long its key is remembered. After that nothing is sent on a guess, also when a person had asked for it: the effect is \
                looked up, or a person looks.",
        tests: &[
            here![a_key_that_may_be_forgotten_is_asked_about_and_not_sent],
            elsewhere!["saga-model/src/decide/tests.rs": a_key_that_may_be_forgotten_is_not_sent_again],
        ],
        waits: None,
    },
    Fault {
        number: 31,
        source: "stepflow-ai/stepflow#637",
        seen: "After a crash in the middle of retries counting begins again at 1.",
        right: "An attempt is durable before its call; limits hold over restarts and workers.",
        tests: &[
            here![attempts_are_counted_over_a_kill],
            elsewhere![
                "tests/crash/tests/boundaries/mod.rs": a_worker_that_is_lost_again_and_again_is_brought_before_a_person
            ],
        ],
        waits: None,
    },
    Fault {
        number: 32,
        source: "productdevbook/tezgah#167",
        seen: "A step with three tries loops for ever: its counter was rolled back together with its transaction.",
        right: "Counter and delay are committed on their own.",
        tests: &[
            here![attempts_grow_apart_and_end],
            elsewhere![
                "saga-postgres/tests/transactional.rs": attempts_are_counted_although_their_transactions_are_rolled_back
            ],
        ],
        waits: None,
    },
    Fault {
        number: 97,
        source: "A trial on this engine",
        seen: "An effect can be undone for a week. No worker is there for longer, and then its undo finds nothing, and says that all is well.",
        right: "After that time a person is asked, who looks at the other side. Before it, each review says until when.",
        tests: &[here![an_effect_whose_time_for_an_undo_is_over_is_asked_about]],
        waits: None,
    },
];

/// Makes a thing under a name; it is there already if an earlier attempt made it.
#[step(compensable(undo = uncreate), idempotent(key), timeout = "20s")]
pub async fn create(cx: &StepCx<FakeRemote>, name: &str) -> Result<u64, RemoteError> {
    if cx.env().change(name, None, cx.key()).is_err() && cx.env().value(name).as_deref() != Some(cx.key()) {
        return Err(RemoteError::Conflict);
    }
    cx.env().act("create", cx.key(), 1).await
}
pub async fn uncreate(cx: &UndoCx<FakeRemote>, _name: &str, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("uncreate", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "desk")]
pub async fn creating(cx: &mut Saga, name: String) -> Result<u64, Failed> {
    book(cx, &name).await?;
    Ok(create(cx, &name).await?.into_inner())
}

/// oxidecomputer/omicron#6069. The worker is killed when the thing is made and nothing is recorded.
#[test]
pub(crate) fn what_exists_under_the_same_key_was_made_by_the_first_attempt() {
    everywhere(|at, remote| async move {
        let at = at.short_leases();
        remote.script("create", &[Act::Hang]);
        let first = at.worker(&remote, sagas).await;
        let client = at.client();
        let run = client.start(creating("mine".to_owned())).await.unwrap();
        until_sent(&remote, "create", 1).await;
        first.kill();
        remote.change("theirs", None, "somebody else's key").unwrap();
        let _workers = at.workers(&remote, sagas).await;
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!((remote.made("create"), remote.count("create"), remote.count("uncreate")), (1, 2, 0));

        let run = client.start(creating("theirs".to_owned())).await.unwrap();
        let refused = RunOutcome::Refused(StepError::Failed(RemoteError::Conflict));
        assert_eq!(run.outcome().await.unwrap(), refused);
        assert_eq!(remote.value("theirs").as_deref(), Some("somebody else's key"), "theirs is left alone");
        assert_eq!((remote.count("uncreate"), remote.count("unbook")), (0, 1));
    });
}

step_with_undo! { buy(), compensable(undo = unbuy), idempotent(key), retry(times = 5, base = "20ms"), timeout = "20s" }

#[saga(version = 1, owner = "desk")]
pub async fn buying(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    buy(cx).await?;
    Ok(close(cx, &what).await?.into_inner())
}

/// tempoxyz/pympp PR #155. Credentials are the environment's; no key is made of them.
#[test]
pub(crate) fn the_key_of_a_step_stays_the_same_and_its_undo_has_its_own() {
    everywhere(|at, remote| async move {
        let at = at.short_leases();
        remote.script("buy", &[Act::LoseReply, Act::LoseReply, Act::Hang]);
        remote.always("close", Act::Refuse);
        let first = at.worker(&remote, sagas).await;
        let client = at.client();
        let run = client.start(buying(what())).await.unwrap();
        until_sent(&remote, "buy", 3).await;
        first.kill();
        let _workers = at.workers(&remote, sagas).await;
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        let key = format!("{}:0:buy", run.run());
        assert_eq!(remote.keys("buy"), vec![key.clone(); 4]);
        assert_eq!(remote.keys("unbuy"), [format!("{key}:undo")]);
        assert_eq!((remote.made("buy"), remote.standing("buy")), (1, 0));

        remote.always("publish", Act::LoseReply);
        let run = client.start(published(what())).await.unwrap();
        let review = asked(&client, run.run()).await;
        remote.always("publish", Act::Apply);
        client.decide(run.run(), review.review, Decision::Retry, "anna", "").await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        let keys: BTreeSet<_> = remote.keys("publish").into_iter().collect();
        assert_eq!((remote.count("publish"), keys.len(), remote.made("publish")), (4, 1, 1));
    });
}

/// What callers hand in may have no order: nobody goes through it here in a way that depends on one.
#[derive(Serialize, Deserialize)]
pub struct Amounts(HashMap<String, u32>);

#[saga(version = 1, owner = "desk")]
pub async fn ordering(cx: &mut Saga, amounts: Amounts) -> Result<u64, Failed> {
    let total: u32 = amounts.0.values().sum();
    Ok(book(cx, &total.to_string()).await?.into_inner())
}

mod later {
    use super::*;
    #[saga(version = 2, owner = "desk")]
    pub async fn ordering(cx: &mut Saga, amounts: Amounts) -> Result<u64, Failed> {
        let total: u32 = amounts.0.values().sum();
        Ok(pay(cx, &total.to_string()).await?.into_inner())
    }
}

/// A map that is written in another order each time, most likely.
fn amounts(last: u32) -> Amounts {
    let amount = |number: u32| (format!("item {number}"), number);
    Amounts((0..20).map(amount).chain([("last".to_owned(), last)]).collect())
}

/// josipmusa/idempotency4j#12. The recipe also asks about 10 and 10.0: those differ, by their digits; one type of input writes
/// only one of them.
#[test]
pub(crate) fn a_known_key_with_another_input_is_a_conflict_that_names_the_run() {
    with_one_worker(|at, remote| async move {
        let client = at.client();
        let first = client.start(ordering(amounts(10))).key("K").await.unwrap();
        for _ in 0..5 {
            assert_eq!(client.start(ordering(amounts(10))).key("K").await.unwrap().run(), first.run());
        }
        let taken = |error: ClientError| match error {
            ClientError::Refused(Refused::KeyTaken { key, run, other }) => (key, run, other),
            other => panic!("{other}"),
        };
        let error = client.start(ordering(amounts(11))).key("K").await.unwrap_err();
        assert!(error.to_string().contains(&first.run().to_string()), "{error}");
        assert_eq!(taken(error), ("K".to_owned(), first.run(), "input"));
        let error = client.start(later::ordering(amounts(11))).key("K").await.unwrap_err();
        assert_eq!(taken(error).2, "input");
        assert_eq!(client.start(later::ordering(amounts(10))).key("K").await.unwrap().run(), first.run());
        assert_eq!(client.store().list(RunFilter::default(), Page::first(9)).await.unwrap().len(), 1);
        let _worker = at.worker(&remote, sagas).await;
        assert_eq!(first.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!(
            client.start(ordering(amounts(10))).key("K").await.unwrap().run(),
            first.run(),
            "also when it is over"
        );
        assert_eq!(remote.count("book"), 1);
    });
}

#[step(compensable(undo = untry), idempotent(key), retry(times = 3, base = "800ms"), timeout = "20s")]
pub async fn tried(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().note(format!("attempt {}", cx.attempt()));
    cx.env().act("tried", cx.key(), 1).await
}
pub async fn untry(cx: &UndoCx<FakeRemote>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("untried", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "desk")]
pub async fn trying(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    book(cx, &what).await?;
    Ok(tried(cx).await?.into_inner())
}

step_with_undo! {
    wire(), compensable(undo = unwire),
    verifiable(check = find_wire),
    idempotent(key, remembered = "30m"), timeout = "20s"
}
pub async fn find_wire(cx: &UndoCx<FakeRemote>) -> Result<Found<u64>, RemoteError> {
    cx.env().look("wire", cx.effect_key()).await
}

step_with_undo! { remit(), compensable(undo = unremit), idempotent(key, remembered = "24h"), timeout = "20s" }

#[saga(version = 1, owner = "desk")]
pub async fn remitted(cx: &mut Saga, _what: String) -> Result<u64, Failed> {
    Ok(remit(cx).await?.into_inner())
}

#[saga(version = 1, owner = "desk")]
pub async fn wired(cx: &mut Saga, _what: String) -> Result<u64, Failed> {
    Ok(wire(cx).await?.into_inner())
}

/// docs.stripe.com/api/idempotent_requests. The remote counts every request, as if it had forgotten the key.
#[test]
pub(crate) fn a_key_that_may_be_forgotten_is_asked_about_and_not_sent() {
    by_manual_clock(|at, remote| async move {
        for step in ["remit", "wire"] {
            remote.counts_every_send(step);
            remote.always(step, Act::Hang);
        }
        let sagas = |builder: EngineBuilder<FakeRemote>| builder.saga::<remitted>().saga::<wired>();
        let workers = at.workers(&remote, sagas).await;
        let client = at.client();
        let asks = client.start(remitted(what())).await.unwrap().run();
        let looks = client.start(wired(what())).await.unwrap().run();
        until_sent(&remote, "remit", 1).await;
        until_sent(&remote, "wire", 1).await;
        workers.into_iter().for_each(crate::harness::Worker::kill);
        at.manual().advance(Duration::from_secs(25 * 3_600));
        // A renewal or a claim of a killed worker may reach the store only now. That lease must end too.
        at.let_time_pass();
        for step in ["remit", "wire"] {
            remote.always(step, Act::Apply);
        }
        let _workers = at.workers(&remote, sagas).await;
        let review = asked(&client, asks).await;
        assert!(!review.actions.contains(&Action::Retry), "{:?}", review.actions);
        assert_eq!(ended(&client, looks).await, "completed");
        assert_eq!((remote.count("remit"), remote.count("wire")), (1, 1));
    });
}

/// stepflow-ai/stepflow#637. The worker is killed after the second failed attempt is recorded.
#[test]
pub(crate) fn attempts_are_counted_over_a_kill() {
    everywhere(|at, remote| async move {
        let at = at.short_leases();
        remote.always("tried", Act::Busy);
        let first = at.worker(&remote, sagas).await;
        let client = at.client();
        let run = client.start(trying(what())).await.unwrap();
        until("the second failure recorded", async || {
            (entries(&client, run.run(), "attempt_failed").await == 2).then_some(())
        })
        .await;
        first.kill();
        let _workers = at.workers(&remote, sagas).await;
        let refused = RunOutcome::Refused(StepError::Failed(RemoteError::Busy));
        assert_eq!(run.outcome().await.unwrap(), refused);
        assert_eq!(remote.notes(), ["attempt 1", "attempt 2", "attempt 3"]);
        assert_eq!((remote.count("untried"), remote.count("unbook")), (0, 1));
    });
}

step_with_undo! {
    pace(), compensable(undo = unpace),
    idempotent(key), retry(times = 3, base = "100ms", factor = 2.0, jitter = false), timeout = "20s"
}

#[saga(version = 1, owner = "desk")]
pub async fn pacing(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    book(cx, &what).await?;
    Ok(pace(cx).await?.into_inner())
}

/// productdevbook/tezgah#167.
#[test]
pub(crate) fn attempts_grow_apart_and_end() {
    everywhere(|at, remote| async move {
        remote.always("pace", Act::Busy);
        let _workers = at.workers(&remote, sagas).await;
        let client = at.client();
        let run = client.start(pacing(what())).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        let began: Vec<_> =
            remote.requests().iter().filter(|sent| sent.step == "pace").map(|sent| sent.began).collect();
        assert_eq!(began.len(), 3);
        let (first, second) = (began[1] - began[0], began[2] - began[1]);
        assert!(first >= Duration::from_millis(100) && second >= Duration::from_millis(200), "{first:?} {second:?}");
        let pace = inspect(&client, run.run()).await;
        assert_eq!(pace.step(CallNumber(1)).unwrap().forward.failed, 3);
    });
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<creating>().saga::<buying>().saga::<published>().saga::<ordering>().saga::<trying>().saga::<pacing>()
}

step_with_undo! { authorise(), compensable(undo = release, until = "7d"), idempotent(key), timeout = "20s" }

#[saga(version = 1, owner = "desk", deadline = "6d")]
pub async fn authorised(cx: &mut Saga) -> Result<(), Failed> {
    authorise(cx).await?;
    saga_core::sleep(cx, Duration::from_secs(90 * 86_400)).await;
    Ok(())
}

/// A trial on this engine.
#[test]
pub(crate) fn an_effect_whose_time_for_an_undo_is_over_is_asked_about() {
    by_manual_clock(|at, remote| async move {
        let sagas = |builder: EngineBuilder<FakeRemote>| builder.saga::<authorised>();
        let client = at.client();
        let (early, late) = (client.start(authorised()).await.unwrap(), client.start(authorised()).await.unwrap());
        let workers = at.workers(&remote, sagas).await;
        until_sent(&remote, "authorise", 2).await;
        for run in [&early, &late] {
            crate::harness::until_state(&client, run.run(), "waiting").await;
        }
        let _ = early.cancel("anna", "not needed").await.unwrap();
        assert_eq!(ended(&client, early.run()).await, "cancelled");
        crate::harness::stop_all(workers).await;
        at.manual().advance(Duration::from_secs(8 * 86_400));
        let _workers = at.workers(&remote, sagas).await;
        let review = asked(&client, late.run()).await;
        assert_eq!(review.last.code.as_deref(), Some("undo_too_late"), "{review:?}");
        assert!(review.actions.contains(&Action::Retry) && review.actions.contains(&Action::MarkUndone));
        assert_eq!(remote.count("release"), 1);
    });
}
