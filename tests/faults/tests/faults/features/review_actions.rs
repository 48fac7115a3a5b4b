//! A truthful decision, or the action that a message advises, must move the run on.

use crate::harness::{
    count_entries, row, until, until_ended, until_review, until_state, with_jumping_clock, with_manual_clock,
    with_one_worker,
};
use crate::steps::*;
use saga_core::journal::{Action, Decision, Reason};
use saga_core::operator::{OperatorClient, Principal, Report, Role};
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::store::{MemoryStore, ReviewRow};
use saga_core::time::{hours, minutes};
use saga_core::{CheckResult, Client, Engine, RunId, Saga, StepCx, all, join, saga, sleep, step};

/// Waits for the run's review with this number, and decides it.
async fn decide(client: &Client, run: RunId, number: u32, decision: Decision) -> ReviewRow {
    let numbered = async || Some(until_review(client, run).await).filter(|review| review.review == number);
    let review = until("the next review", numbered).await;
    client.decide(run, number, decision, "anna", "asked the bank").await.unwrap();
    review
}

#[step(irreversible, idempotent(key), retriable, retry(max_attempts = 1))]
pub async fn pay_out(cx: &StepCx<FakeRemote>, _supplier: u32) -> Result<u64, RemoteError> {
    cx.env().act("pay_out", cx.key(), 1).await
}

#[saga(version = 1, owner = "support")]
pub async fn payouts(cx: &mut Saga, suppliers: Vec<u32>, at_once: usize) -> Result<(), Failed> {
    all!(cx, supplier in suppliers, at most at_once => { Ok(pay_out(cx, supplier).await?.into_inner()) }).await?;
    Ok(())
}

#[test]
fn a_payout_that_is_marked_as_not_applied_is_sent_again_beside_other_payouts() {
    with_one_worker(|store, remote| async move {
        remote.script("pay_out", &[Act::LoseRequest; 2]);
        let (_worker, client) = (store.worker(&remote, |builder| builder.saga::<payouts>()).await, store.client());
        let run = client.start(payouts(vec![1, 2, 3], 2)).await.unwrap().id();
        decide(&client, run, 1, Decision::MarkNotApplied).await;
        decide(&client, run, 2, Decision::MarkNotApplied).await;
        assert_eq!((until_ended(&client, run).await, remote.made("pay_out")), ("completed", 3));
        let keys = remote.keys("pay_out");
        assert_eq!(keys[..2], keys[2..4], "the old key still protects against a wrong mark");
    });
}

step_with_undo! {
    file(), compensable(undo = unfile), idempotent(key), retriable, retry(max_attempts = 1)
}

#[saga(version = 1, owner = "support")]
pub async fn filed_payout(cx: &mut Saga) -> Result<(), Failed> {
    join!(cx, { Ok(file(cx).await?.into_inner()) }, {
        sleep(cx, hours(1)).await;
        Ok(pay_out(cx, 1).await?.into_inner())
    })
    .await?;
    Ok(())
}

#[test]
fn a_step_that_must_succeed_can_be_cancelled_but_not_compensated() {
    with_one_worker(|store, remote| async move {
        remote.script("file", &[Act::LoseRequest]);
        let (_worker, client) = (store.worker(&remote, |builder| builder.saga::<filed_payout>()).await, store.client());
        let run = client.start(filed_payout()).await.unwrap();
        assert!(!until_review(&client, run.id()).await.actions.contains(&Action::Compensate));
        let _ = run.cancel("anna", "wrong supplier").await.unwrap();
        decide(&client, run.id(), 1, Decision::MarkNotApplied).await;
        assert_eq!(until_ended(&client, run.id()).await, "cancelled");
        assert_eq!(remote.sent(), ["file"]);
    });
}

#[test]
fn a_refused_payout_gets_a_new_key_only_when_it_is_marked_as_not_applied() {
    with_one_worker(|store, remote| async move {
        remote.script("pay_out", &[Act::Apply, Act::Refuse, Act::Refuse, Act::Busy]);
        let (_worker, client) = (store.worker(&remote, |builder| builder.saga::<payouts>()).await, store.client());
        let run = client.start(payouts(vec![1, 2], 1)).await.unwrap().id();
        for (number, decision) in (1..).zip([Decision::Retry, Decision::MarkNotApplied, Decision::MarkNotApplied]) {
            decide(&client, run, number, decision).await;
        }
        assert_eq!(until_ended(&client, run).await, "completed");
        let expected = ["", "", ":retry1", ":retry2"].map(|suffix| format!("{run}:1:pay_out{suffix}"));
        assert_eq!(remote.keys("pay_out")[1..], expected);
    });
}

#[tokio::test]
async fn a_report_that_follows_a_pending_mark_completes_the_step_under_its_old_key() {
    let (store, remote) = (std::sync::Arc::new(MemoryStore::new()), FakeRemote::default());
    let start = async || Engine::builder(store.clone(), remote.clone()).saga::<payouts>().start().await.unwrap();
    remote.script("pay_out", &[Act::Apply, Act::Refuse]);
    let (worker, client) = (start().await, Client::new(store.clone()));
    let run = client.start(payouts(vec![1, 2], 1)).await.unwrap().id();
    until_review(&client, run).await;
    worker.stop(hours(1)).await;
    decide(&client, run, 1, Decision::MarkNotApplied).await;
    let actor = Actor { id: "bank".into(), name: "bank".into(), kind: ActorKind::Key };
    let principal = Principal { actor, role: Role::Admin, payloads: true, origin: "test".into() };
    let (bank, key) = (OperatorClient::new(store.clone()).operator(principal), format!("{run}:1:pay_out"));
    bank.report(Report::applied::<pay_out>(&key, &1)).await.unwrap();
    let _worker = start().await;
    assert_eq!((until_ended(&client, run).await, remote.sent().len()), ("completed", 2));
    assert!(bank.effect(&key).await.unwrap().is_some());
}

step_with_undo! {
    rent(), compensable(undo = unrent, expires_after = "2h"), idempotent(key), retry(max_attempts = 2, initial_interval = "1h", max_interval = "1h")
}

#[saga(version = 1, owner = "support", deadline = "1h")]
pub async fn rental(cx: &mut Saga) -> Result<(), Failed> {
    rent(cx).await?;
    sleep(cx, minutes(10)).await;
    Ok(())
}

#[test]
fn a_retry_sends_an_undo_whose_window_has_closed() {
    with_manual_clock(|store, remote| async move {
        let client = store.client();
        for (act, entry) in [(Act::Apply, "wait_started"), (Act::LoseReply, "attempt_failed")] {
            remote.script("rent", &[act]);
            let worker = store.worker(&remote, |builder| builder.saga::<rental>()).await;
            let run = client.start(rental()).await.unwrap().id();
            until(entry, async || (count_entries(&client, run, entry).await == 1).then_some(())).await;
            worker.stop(hours(1)).await;
            store.manual_clock().advance(hours(3));
            let worker = store.worker(&remote, |builder| builder.saga::<rental>()).await;
            assert_eq!(decide(&client, run, 1, Decision::Retry).await.last.code.as_deref(), Some("undo_too_late"));
            assert_eq!((until_ended(&client, run).await, remote.left(run)), ("cancelled", 0));
            worker.stop(hours(1)).await;
        }
    });
}

#[step(irreversible, not_idempotent, verifiable(check = find, settle = "0s"), retry(max_attempts = 2, initial_interval = "1h", max_interval = "1h"))]
pub async fn wire(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("wire", cx.key(), 1).await
}

pub async fn find(cx: &StepCx<FakeRemote>) -> Result<CheckResult<u64>, RemoteError> {
    cx.env().look("wire", cx.effect_key()).await
}

#[saga(version = 1, owner = "support")]
pub async fn wiring(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(wire(cx).await?.into_inner())
}

#[test]
fn a_resend_after_a_check_waits_for_its_backoff() {
    with_jumping_clock(|store, remote| async move {
        remote.script("wire", &[Act::LoseRequest]);
        let (_worker, client) = (store.worker(&remote, |builder| builder.saga::<wiring>()).await, store.client());
        let run = client.start(wiring()).await.unwrap().id();
        until("the check", async || (count_entries(&client, run, "looked").await > 0).then_some(())).await;
        until("the backoff", async || row(&client, run).await.why.filter(|why| why.starts_with("will retry wire")))
            .await;
        assert_eq!(remote.count("wire"), 1);
        store.jump(7_200);
        assert_eq!((until_ended(&client, run).await, remote.count("wire")), ("completed", 2));
    });
}

/// Defines one release of a saga whose first step returns `$output`.
macro_rules! release {
    ($name:ident, $output:ty) => {
        #[allow(dead_code, reason = "the new release starts no run")]
        pub mod $name {
            use super::*;

            #[step(compensable(undo = unsell), idempotent(key))]
            pub async fn sell(cx: &StepCx<FakeRemote>) -> Result<$output, RemoteError> {
                cx.env().act("sell", cx.key(), 1).await.map(|_| Default::default())
            }

            pub async fn unsell(cx: &saga_core::UndoCx<FakeRemote>, _: Option<&$output>) -> Result<(), RemoteError> {
                cx.env().act("unsell", cx.effect_key(), -1).await.map(drop)
            }

            #[saga(version = 1, owner = "support")]
            pub async fn sale(cx: &mut Saga) -> Result<(), Failed> {
                sell(cx).await?;
                ship(cx, "parcel").await?;
                sleep(cx, hours(1)).await;
                Ok(())
            }
        }
    };
}
release!(old, u64);
release!(new, String);

#[test]
fn an_undo_that_cannot_read_its_output_uses_no_attempt_and_runs_after_the_rollback() {
    with_jumping_clock(|store, remote| async move {
        let mut store = store.short_leases();
        store.settings.missing_after = saga_core::time::millis(300);
        let (worker, client) = (store.worker(&remote, |builder| builder.saga::<old::sale>()).await, store.client());
        let run = client.start(old::sale()).await.unwrap();
        until_state(&client, run.id(), "waiting").await;
        worker.stop(hours(1)).await;
        let _ = run.cancel("anna", "withdrawn").await.unwrap();
        let worker = store.worker(&remote, |builder| builder.saga::<new::sale>()).await;
        assert_eq!(until_review(&client, run.id()).await.reason, Reason::JournalBroken);
        assert_eq!(count_entries(&client, run.id(), "attempt_started").await, remote.count("unship"));
        worker.stop(hours(1)).await;
        // A quarantined run is tried again after 30 seconds.
        store.jump(30);
        let _worker = store.worker(&remote, |builder| builder.saga::<old::sale>()).await;
        assert_eq!(until_ended(&client, run.id()).await, "cancelled");
        assert_eq!(remote.sent(), ["sell", "ship", "unship", "unsell"]);
    });
}
