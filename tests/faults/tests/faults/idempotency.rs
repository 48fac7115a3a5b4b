//! Re-execution after a crash, idempotency keys, and attempt counters.

use crate::harness::{
    count_entries, inspect, on_all_stores, until, until_ended, until_review, until_sent, with_manual_clock,
    with_one_worker,
};
use crate::registry::{Fault, elsewhere, here};
use crate::steps::*;
use saga_core::journal::{Action, Decision};
use saga_core::store::{Page, Refused, RunFilter};
use saga_core::{
    CallNumber, CheckResult, ClientError, EngineBuilder, RunOutcome, Saga, StepCx, StepError, UndoCx, saga, step,
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 27,
        source: "oxidecomputer/omicron#6069",
        symptom: "After a restart a create request runs again. The remote service reports that the resource exists, \
                  and a healthy saga is unwound.",
        behaviour: "A request that may have run is retried with the same key. The step can then treat an existing \
                    resource as a success if it was created with that key, and as a refusal otherwise.",
        tests: &[here![retry_accepts_resource_that_exists_with_its_own_key]],
        needs: None,
    },
    Fault {
        number: 28,
        source: "threefoldtech/ledger_chain PR #1096",
        symptom: "A crash between submitting a payment and confirming it could pay twice.",
        behaviour: "The engine records its intent in the journal before it calls a step. If the journal has an intent \
                    without an outcome, the step's check runs before anything is sent.",
        tests: &[elsewhere![
            "tests/crash/tests/boundaries/mod.rs": kill_around_step_keeps_class_guarantees,
            "tests/crash/tests/boundaries/mod.rs": kill_during_check_applies_effect_once,
        ]],
        needs: None,
    },
    Fault {
        number: 29,
        source: "tempoxyz/pympp PR #155; woocommerce/woocommerce-gateway-stripe#2339",
        symptom: "A buyer is charged twice: the idempotency key contained a short-lived credential, so each attempt \
                  looked new.",
        behaviour: "The key depends only on the run, the call and the step. It is stable across attempts, kills, \
                    workers and operator retries. An undo has its own key.",
        tests: &[here![step_key_is_stable_and_undo_has_its_own]],
        needs: None,
    },
    Fault {
        number: 30,
        source: "josipmusa/idempotency4j#12; ietf-wg-httpapi/idempotency",
        symptom: "A key is reused with a different payload, and the caller silently gets the first response.",
        behaviour: "Starting a run with a known key but a different input fails with a conflict error that names the \
                    existing run. This holds across versions of the saga.",
        tests: &[here![reused_key_with_different_input_is_a_conflict]],
        needs: None,
    },
    Fault {
        number: 61,
        source: "docs.stripe.com/api/idempotent_requests",
        symptom: "A request whose response was lost is retried days later with the same key. The remote service has \
                  forgotten the key, and charges twice.",
        behaviour: "A step declares how long the remote service remembers its key. After that time the engine runs the \
                    step's check or opens a review. It never retries blindly, even at an operator's request.",
        tests: &[
            here![expired_key_is_checked_or_reviewed_but_not_retried],
            elsewhere!["saga-core/model/src/decide/tests.rs": a_key_that_may_be_forgotten_is_not_sent_again],
        ],
        needs: None,
    },
    Fault {
        number: 31,
        source: "stepflow-ai/stepflow#637",
        symptom: "After a crash between retries, the attempt count restarts at 1.",
        behaviour: "Each attempt is recorded before it is sent, so attempt limits hold across restarts and workers.",
        tests: &[
            here![attempt_count_survives_a_kill],
            elsewhere![
                "tests/crash/tests/boundaries/mod.rs": crash_loop_opens_review
            ],
        ],
        needs: None,
    },
    Fault {
        number: 32,
        source: "productdevbook/tezgah#167",
        symptom: "A step with three attempts loops forever, because its counter is rolled back with its transaction.",
        behaviour: "The attempt count and the backoff are committed separately from the step's transaction.",
        tests: &[
            here![retries_back_off_and_stop_at_the_limit],
            elsewhere![
                "tests/databases/steps.rs": attempts_are_counted_although_their_transactions_are_rolled_back
            ],
        ],
        needs: None,
    },
    Fault {
        number: 97,
        source: "Found while testing this engine",
        symptom: "An effect can be undone only within one week, and all workers are down for longer than that. The \
                  late undo then finds nothing, and reports success.",
        behaviour: "After the undo deadline, the engine opens a review instead of calling the undo, so that an \
                    operator inspects the remote service. Reviews that open earlier show the deadline.",
        tests: &[here![undo_past_its_deadline_opens_a_review]],
        needs: None,
    },
];

/// Creates a named resource, which already exists if an earlier attempt created it.
#[step(compensable(undo = uncreate), idempotent(key), timeout = "20s")]
pub async fn create(cx: &StepCx<FakeRemote>, name: &str) -> Result<u64, RemoteError> {
    if cx.env().change(name, None, cx.key()).is_err() && cx.env().value(name).as_deref() != Some(cx.key()) {
        return Err(RemoteError::Conflict);
    }
    cx.env().act("create", cx.key(), 1).await
}
pub async fn uncreate(cx: &UndoCx<FakeRemote>, _name: &str, _output: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("uncreate", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "support")]
pub async fn creating(cx: &mut Saga, name: String) -> Result<u64, Failed> {
    book(cx, &name).await?;
    Ok(create(cx, &name).await?.into_inner())
}

/// oxidecomputer/omicron#6069. The worker is killed after the resource is created, before that is recorded.
#[test]
pub(crate) fn retry_accepts_resource_that_exists_with_its_own_key() {
    on_all_stores(|store, remote| async move {
        let store = store.short_leases();
        remote.script("create", &[Act::Hang]);
        let first = store.worker(&remote, sagas).await;
        let client = store.client();
        let run = client.start(creating("mine".to_owned())).await.unwrap();
        until_sent(&remote, "create", 1).await;
        first.kill();
        remote.change("theirs", None, "somebody else's key").unwrap();
        let _workers = store.workers(&remote, sagas).await;
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!((remote.made("create"), remote.count("create"), remote.count("uncreate")), (1, 2, 0));

        let run = client.start(creating("theirs".to_owned())).await.unwrap();
        let refused = RunOutcome::Refused(StepError::Failed(RemoteError::Conflict));
        assert_eq!(run.outcome().await.unwrap(), refused);
        assert_eq!(remote.value("theirs").as_deref(), Some("somebody else's key"), "the other resource is unchanged");
        assert_eq!((remote.count("uncreate"), remote.count("unbook")), (0, 1));
    });
}

step_with_undo! { buy(), compensable(undo = unbuy), idempotent(key), retry(max_attempts = 5, initial_interval = "20ms"), timeout = "20s" }

#[saga(version = 1, owner = "support")]
pub async fn buying(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    buy(cx).await?;
    Ok(close(cx, &item).await?.into_inner())
}

/// tempoxyz/pympp PR #155. Credentials belong to the environment, and are never part of a key.
#[test]
pub(crate) fn step_key_is_stable_and_undo_has_its_own() {
    on_all_stores(|store, remote| async move {
        let store = store.short_leases();
        remote.script("buy", &[Act::LoseReply, Act::LoseReply, Act::Hang]);
        remote.always("close", Act::Refuse);
        let first = store.worker(&remote, sagas).await;
        let client = store.client();
        let run = client.start(buying(item())).await.unwrap();
        until_sent(&remote, "buy", 3).await;
        first.kill();
        let _workers = store.workers(&remote, sagas).await;
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        let key = format!("{}:0:buy", run.id());
        assert_eq!(remote.keys("buy"), vec![key.clone(); 4]);
        assert_eq!(remote.keys("unbuy"), [format!("{key}:undo")]);
        assert_eq!((remote.made("buy"), remote.standing("buy")), (1, 0));

        remote.always("publish", Act::LoseReply);
        let run = client.start(published(item())).await.unwrap();
        let review = until_review(&client, run.id()).await;
        remote.always("publish", Act::Apply);
        client.decide(run.id(), review.review, Decision::Retry, "anna", "").await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        let keys: BTreeSet<_> = remote.keys("publish").into_iter().collect();
        assert_eq!((remote.count("publish"), keys.len(), remote.made("publish")), (4, 1, 1));
    });
}

/// An input with no stable order. The sagas only sum it, so the order does not affect them.
#[derive(Serialize, Deserialize)]
pub struct Amounts(HashMap<String, u32>);

#[saga(version = 1, owner = "support")]
pub async fn ordering(cx: &mut Saga, amounts: Amounts) -> Result<u64, Failed> {
    let total: u32 = amounts.0.values().sum();
    Ok(book(cx, &total.to_string()).await?.into_inner())
}

mod v2 {
    use super::*;
    #[saga(version = 2, owner = "support")]
    pub async fn ordering(cx: &mut Saga, amounts: Amounts) -> Result<u64, Failed> {
        let total: u32 = amounts.0.values().sum();
        Ok(pay(cx, &total.to_string()).await?.into_inner())
    }
}

/// Builds a map that most likely serializes in a different order each time.
fn amounts(last: u32) -> Amounts {
    let amount = |number: u32| (format!("item {number}"), number);
    Amounts((0..20).map(amount).chain([("last".to_owned(), last)]).collect())
}

/// josipmusa/idempotency4j#12. Numbers in inputs are compared as text, so `10` and `10.0` differ. That causes no false
/// conflict, because a given input type always serializes a number in the same way.
#[test]
pub(crate) fn reused_key_with_different_input_is_a_conflict() {
    with_one_worker(|store, remote| async move {
        let client = store.client();
        let first = client.start(ordering(amounts(10))).key("K").await.unwrap();
        for _ in 0..5 {
            assert_eq!(client.start(ordering(amounts(10))).key("K").await.unwrap().id(), first.id());
        }
        let conflict = |error: ClientError| match error {
            ClientError::Refused(Refused::KeyTaken { key, run, other }) => (key, run, other),
            other => panic!("{other}"),
        };
        let error = client.start(ordering(amounts(11))).key("K").await.unwrap_err();
        assert!(error.to_string().contains(&first.id().to_string()), "{error}");
        assert_eq!(conflict(error), ("K".to_owned(), first.id(), "input"));
        let error = client.start(v2::ordering(amounts(11))).key("K").await.unwrap_err();
        assert_eq!(conflict(error).2, "input");
        assert_eq!(client.start(v2::ordering(amounts(10))).key("K").await.unwrap().id(), first.id());
        assert_eq!(client.store().list(RunFilter::default(), Page::first(9)).await.unwrap().len(), 1);
        let _worker = store.worker(&remote, sagas).await;
        assert_eq!(first.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!(
            client.start(ordering(amounts(10))).key("K").await.unwrap().id(),
            first.id(),
            "the key also finds a run that has ended"
        );
        assert_eq!(remote.count("book"), 1);
    });
}

#[step(compensable(undo = untry), idempotent(key), retry(max_attempts = 3, initial_interval = "800ms"), timeout = "20s")]
pub async fn tried(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().note(format!("attempt {}", cx.attempt()));
    cx.env().act("tried", cx.key(), 1).await
}
pub async fn untry(cx: &UndoCx<FakeRemote>, _output: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("untried", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "support")]
pub async fn trying(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    Ok(tried(cx).await?.into_inner())
}

step_with_undo! {
    wire(), compensable(undo = unwire),
    verifiable(check = find_wire),
    idempotent(key, ttl = "30m"), timeout = "20s"
}
pub async fn find_wire(cx: &UndoCx<FakeRemote>) -> Result<CheckResult<u64>, RemoteError> {
    cx.env().look("wire", cx.effect_key()).await
}

step_with_undo! { remit(), compensable(undo = unremit), idempotent(key, ttl = "24h"), timeout = "20s" }

#[saga(version = 1, owner = "support")]
pub async fn remitted(cx: &mut Saga, _item: String) -> Result<u64, Failed> {
    Ok(remit(cx).await?.into_inner())
}

#[saga(version = 1, owner = "support")]
pub async fn wired(cx: &mut Saga, _item: String) -> Result<u64, Failed> {
    Ok(wire(cx).await?.into_inner())
}

/// docs.stripe.com/api/idempotent_requests. The remote service applies every request, as if the key had expired.
#[test]
pub(crate) fn expired_key_is_checked_or_reviewed_but_not_retried() {
    with_manual_clock(|store, remote| async move {
        for step in ["remit", "wire"] {
            remote.counts_every_send(step);
            remote.always(step, Act::Hang);
        }
        let sagas = |builder: EngineBuilder<FakeRemote>| builder.saga::<remitted>().saga::<wired>();
        let workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let unverifiable = client.start(remitted(item())).await.unwrap().id();
        let verifiable = client.start(wired(item())).await.unwrap().id();
        until_sent(&remote, "remit", 1).await;
        until_sent(&remote, "wire", 1).await;
        workers.into_iter().for_each(crate::harness::Worker::kill);
        store.manual_clock().advance(Duration::from_secs(25 * 3_600));
        // A renewal or claim from a killed worker may reach the store after the clock has jumped. Keep the clock
        // running, so that the resulting lease expires too.
        store.let_time_pass();
        for step in ["remit", "wire"] {
            remote.always(step, Act::Apply);
        }
        let _workers = store.workers(&remote, sagas).await;
        let review = until_review(&client, unverifiable).await;
        assert!(!review.actions.contains(&Action::Retry), "{:?}", review.actions);
        assert_eq!(until_ended(&client, verifiable).await, "completed");
        assert_eq!((remote.count("remit"), remote.count("wire")), (1, 1));
    });
}

/// stepflow-ai/stepflow#637. The worker is killed after the second failed attempt is recorded.
#[test]
pub(crate) fn attempt_count_survives_a_kill() {
    on_all_stores(|store, remote| async move {
        let store = store.short_leases();
        remote.always("tried", Act::Busy);
        let first = store.worker(&remote, sagas).await;
        let client = store.client();
        let run = client.start(trying(item())).await.unwrap();
        until("the second failure recorded", async || {
            (count_entries(&client, run.id(), "attempt_failed").await == 2).then_some(())
        })
        .await;
        first.kill();
        let _workers = store.workers(&remote, sagas).await;
        let refused = RunOutcome::Refused(StepError::Failed(RemoteError::Busy));
        assert_eq!(run.outcome().await.unwrap(), refused);
        assert_eq!(remote.notes(), ["attempt 1", "attempt 2", "attempt 3"]);
        assert_eq!((remote.count("untried"), remote.count("unbook")), (0, 1));
    });
}

step_with_undo! {
    pace(), compensable(undo = unpace),
    idempotent(key), retry(max_attempts = 3, initial_interval = "100ms", factor = 2.0, jitter = false), timeout = "20s"
}

#[saga(version = 1, owner = "support")]
pub async fn pacing(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    Ok(pace(cx).await?.into_inner())
}

/// productdevbook/tezgah#167.
#[test]
pub(crate) fn retries_back_off_and_stop_at_the_limit() {
    on_all_stores(|store, remote| async move {
        remote.always("pace", Act::Busy);
        let _workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let run = client.start(pacing(item())).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        let began: Vec<_> =
            remote.requests().iter().filter(|sent| sent.step == "pace").map(|sent| sent.began).collect();
        assert_eq!(began.len(), 3);
        let (first, second) = (began[1] - began[0], began[2] - began[1]);
        assert!(first >= Duration::from_millis(100) && second >= Duration::from_millis(200), "{first:?} {second:?}");
        let pace = inspect(&client, run.id()).await;
        assert_eq!(pace.step(CallNumber(1)).unwrap().forward.failed, 3);
    });
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<creating>().saga::<buying>().saga::<published>().saga::<ordering>().saga::<trying>().saga::<pacing>()
}

step_with_undo! { authorise(), compensable(undo = release, expires_after = "7d"), idempotent(key), timeout = "20s" }

#[saga(version = 1, owner = "support", deadline = "6d")]
pub async fn authorised(cx: &mut Saga) -> Result<(), Failed> {
    authorise(cx).await?;
    saga_core::sleep(cx, Duration::from_secs(90 * 86_400)).await;
    Ok(())
}

/// Found while testing this engine.
#[test]
pub(crate) fn undo_past_its_deadline_opens_a_review() {
    with_manual_clock(|store, remote| async move {
        let sagas = |builder: EngineBuilder<FakeRemote>| builder.saga::<authorised>();
        let client = store.client();
        let (early, late) = (client.start(authorised()).await.unwrap(), client.start(authorised()).await.unwrap());
        let workers = store.workers(&remote, sagas).await;
        until_sent(&remote, "authorise", 2).await;
        for run in [&early, &late] {
            crate::harness::until_state(&client, run.id(), "waiting").await;
        }
        let _ = early.cancel("anna", "not needed").await.unwrap();
        assert_eq!(until_ended(&client, early.id()).await, "cancelled");
        crate::harness::stop_all(workers).await;
        store.manual_clock().advance(Duration::from_secs(8 * 86_400));
        let _workers = store.workers(&remote, sagas).await;
        let review = until_review(&client, late.id()).await;
        assert_eq!(review.last.code.as_deref(), Some("undo_too_late"), "{review:?}");
        assert!(review.actions.contains(&Action::Retry) && review.actions.contains(&Action::MarkUndone));
        assert_eq!(remote.count("release"), 1);
    });
}
