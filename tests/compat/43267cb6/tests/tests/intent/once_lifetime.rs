//! A claim covers adopted effects, and outlives the purge of its run.

use super::steps::{charge, pay, pay_by_wire};
use crate::fixtures::{Act, FakeRemote, RemoteError};
use crate::harness::{Failed, Harness, let_workers_run, outcome};
use saga_core::journal::{Decision, Reason};
use saga_core::operator::Role;
use saga_core::store::RegisterStore;
use saga_core::time::{minutes, seconds};
use saga_core::{Engine, RunOutcome, Saga, StepCx, saga, step};

async fn purge(harness: &Harness) {
    let_workers_run().await;
    assert!(!harness.person("root", Role::Admin).purge(seconds(1), "old").await.unwrap().unwrap().is_empty());
}

async fn claims(harness: &Harness) -> usize {
    harness
        .store
        .registers_from("once ", 99)
        .await
        .unwrap()
        .iter()
        .filter(|(name, _)| name.starts_with("once "))
        .count()
}

#[tokio::test(start_paused = true)]
async fn a_claim_ends_only_when_its_time_has_passed_and_its_run_is_purged() {
    let harness = Harness::new();
    let engine =
        Engine::builder(harness.store.clone(), harness.remote.clone()).saga::<pay_by_wire>().start().await.unwrap();
    let start = async |invoice: &str| engine.start(pay_by_wire(invoice.to_owned())).await.unwrap();
    assert!(matches!(outcome!(start("purged").await), RunOutcome::Completed(_)));
    purge(&harness).await;
    assert!(matches!(outcome!(start("stored").await), RunOutcome::Completed(_)));
    tokio::time::sleep(minutes(8)).await;
    harness.violation(start("purged").await.id(), "once_conflict").await;

    tokio::time::sleep(minutes(8)).await;
    assert_eq!(claims(&harness).await, 1);
    assert_eq!(outcome!(start("purged").await), RunOutcome::Completed(7));
    harness.violation(start("stored").await.id(), "once_conflict").await;
}

#[tokio::test(start_paused = true)]
async fn a_refused_call_leaves_no_claim_after_a_purge() {
    let harness = Harness::new();
    harness.remote.script("charge", &[Act::Refuse]);
    let engine = harness.worker().saga::<pay>().start().await.unwrap();
    assert!(matches!(outcome!(engine.start(pay(1)).await.unwrap()), RunOutcome::Refused(_)));
    purge(&harness).await;
    assert_eq!(outcome!(engine.start(pay(1)).await.unwrap()), RunOutcome::Completed(7));
}

#[tokio::test(start_paused = true)]
async fn an_adopted_effect_takes_its_claim_and_a_second_one_is_reported() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<pay>().start().await.unwrap();
    let adopt = async |key: &str| {
        let adoption = engine.adopt(pay(1)).applied::<charge>(&7, key, "the old system");
        let run = adoption.by(&harness.person("root", Role::Admin), "moving").await.unwrap().unwrap();
        assert_eq!(outcome!(engine.run::<pay>(run).await.unwrap()), RunOutcome::Completed(7));
        run
    };
    let first = adopt("old-1").await;
    harness.violation(engine.start(pay(1)).await.unwrap().id(), "once_conflict").await;
    let review = harness.review(adopt("old-2").await).await;
    assert_eq!(review.reason, Reason::Discrepancy);
    assert!(review.last.message.contains(&first.to_string()), "{review:?}");

    // The operator refunds the first payment. The second one still stands.
    let third = engine.start(pay(1)).await.unwrap().id();
    harness.settle(&harness.violation(third, "once_conflict").await, Decision::MarkUndone).await;
    assert!(harness.violation(third, "once_conflict").await.last.message.contains(&review.run.to_string()));
}

pub mod padded {
    use crate::fixtures::{FakeRemote, RemoteError};
    use crate::harness::Failed;
    use saga_core::{Saga, StepCx, saga, step};

    #[step(irreversible, idempotent(key), once(payment = format!("{invoice:0>8}")))]
    pub async fn wire(cx: &StepCx<FakeRemote>, invoice: &str) -> Result<u64, RemoteError> {
        let _ = invoice;
        cx.env().act("wire", cx.key(), 1).await
    }

    #[saga(version = 2, owner = "billing")]
    pub async fn pay_by_wire(cx: &mut Saga, invoice: String) -> Result<u64, Failed> {
        Ok(*wire(cx, &invoice).await?)
    }
}

pub mod with_a_memo {
    use crate::fixtures::{FakeRemote, RemoteError};
    use crate::harness::Failed;
    use saga_core::{Saga, StepCx, saga, step};

    #[step(irreversible, idempotent(key), once(payment = invoice))]
    pub async fn wire(cx: &StepCx<FakeRemote>, invoice: &str, memo: &str) -> Result<u64, RemoteError> {
        let _ = (invoice, memo);
        cx.env().act("wire", cx.key(), 1).await
    }

    #[saga(version = 3, owner = "billing")]
    pub async fn pay_by_wire(cx: &mut Saga, invoice: String) -> Result<u64, Failed> {
        Ok(*wire(cx, &invoice, "thanks").await?)
    }
}

/// Replaces `wire` with a step of another name, as the book advises for a change of its parameters.
macro_rules! replaced {
    ($module:ident, $invoice:ident, $key:expr) => {
        pub mod $module {
            use crate::fixtures::{FakeRemote, RemoteError};
            use crate::harness::Failed;
            use saga_core::{Saga, StepCx, part, saga, since, step};

            #[step(irreversible, idempotent(key), once(payment = $key))]
            pub async fn transfer(cx: &StepCx<FakeRemote>, $invoice: &str) -> Result<u64, RemoteError> {
                let _ = $invoice;
                cx.env().act("wire", cx.key(), 1).await
            }

            #[part(version = 2)]
            async fn settle(cx: &mut Saga, invoice: &str) -> Result<u64, Failed> {
                if since(cx, 2).await {
                    Ok(*transfer(cx, invoice).await?)
                } else {
                    Ok(*super::padded::wire(cx, invoice).await?)
                }
            }

            #[saga(name = "pay_by_wire", version = 2, owner = "billing", parts(settle))]
            pub async fn in_a_part(cx: &mut Saga, invoice: String) -> Result<u64, Failed> {
                settle(cx, &invoice).await
            }

            #[saga(name = "pay_by_wire", version = 3, owner = "billing")]
            pub async fn in_a_version(cx: &mut Saga, invoice: String) -> Result<u64, Failed> {
                Ok(*transfer(cx, &invoice).await?)
            }
        }
    };
}
replaced!(same_value, invoice, format!("{invoice:0>8}"));
replaced!(other_value, invoice, (invoice, "EUR"));

#[step(irreversible, idempotent(key), once(payment = (invoice, "fee")))]
async fn charge_fee(cx: &StepCx<FakeRemote>, invoice: &str) -> Result<u64, RemoteError> {
    let _ = invoice;
    cx.env().act("fee", cx.key(), 1).await
}

#[saga(name = "pay_by_wire", version = 1, owner = "billing")]
pub async fn wire_or_fee(cx: &mut Saga, invoice: String) -> Result<u64, Failed> {
    Ok(if invoice == "0" { *charge_fee(cx, &invoice).await? } else { *padded::wire(cx, &invoice).await? })
}

/// Starts a worker, and returns the failure code of the review that each payment opens, or `""`.
macro_rules! deploy_and_pay {
    ($harness:ident, $saga:path, $invoices:expr) => {{
        let (engine, mut codes) = ($harness.worker().saga::<$saga>().start().await.unwrap(), Vec::new());
        for invoice in $invoices {
            let run = engine.start($saga(invoice.to_owned())).await.unwrap().id();
            let_workers_run().await;
            codes.push($harness.reviews(run).await.pop().and_then(|review| review.last.code).unwrap_or_default());
        }
        engine.stop(seconds(1)).await;
        codes
    }};
}

#[tokio::test(start_paused = true)]
async fn a_deploy_that_changes_a_key_opens_one_review() {
    let harness = Harness::new();
    assert_eq!(deploy_and_pay!(harness, pay_by_wire, ["1", "2"]), ["", ""]);
    assert_eq!(deploy_and_pay!(harness, padded::pay_by_wire, ["1", "3"]), ["once_key_changed", ""]);
    assert_eq!(deploy_and_pay!(harness, padded::pay_by_wire, ["4"]), [""]);
    // The restored key has its claims again, but not those of the other key.
    assert_eq!(deploy_and_pay!(harness, pay_by_wire, ["5", "2"]), ["once_key_changed", "once_conflict"]);
}

#[tokio::test(start_paused = true)]
async fn a_step_that_replaces_another_must_reproduce_its_keys() {
    macro_rules! check {
        ($($saga:ident),*) => {$(
            let harness = Harness::new();
            assert_eq!(deploy_and_pay!(harness, padded::pay_by_wire, ["1"]), [""]);
            assert_eq!(deploy_and_pay!(harness, same_value::$saga, ["2", "1"]), ["", "once_conflict"]);

            let harness = Harness::new();
            assert_eq!(deploy_and_pay!(harness, padded::pay_by_wire, ["1"]), [""]);
            assert_eq!(deploy_and_pay!(harness, other_value::$saga, ["1", "2"]), ["once_key_changed", ""]);
            assert_eq!(deploy_and_pay!(harness, other_value::$saga, ["3"]), [""]);
        )*};
    }
    check!(in_a_part, in_a_version);
}

#[tokio::test(start_paused = true)]
async fn removing_a_step_does_not_blame_another_with_the_same_key_name() {
    let harness = Harness::new();
    assert_eq!(deploy_and_pay!(harness, wire_or_fee, ["0"]), [""]);
    assert_eq!(deploy_and_pay!(harness, padded::pay_by_wire, ["1"]), [""]);
}

#[tokio::test(start_paused = true)]
async fn a_new_input_that_the_key_does_not_use_changes_nothing() {
    let harness = Harness::new();
    assert_eq!(deploy_and_pay!(harness, pay_by_wire, ["1"]), [""]);
    assert_eq!(deploy_and_pay!(harness, with_a_memo::pay_by_wire, ["2", "1"]), ["", "once_conflict"]);
}

#[tokio::test(start_paused = true)]
async fn neither_an_unchanged_value_nor_a_refused_call_hides_a_changed_key() {
    let harness = Harness::new();
    assert_eq!(deploy_and_pay!(harness, pay_by_wire, ["1", "12345678"]), ["", ""]);
    harness.remote.script("wire", &[Act::Refuse]);
    assert_eq!(deploy_and_pay!(harness, padded::pay_by_wire, ["2"]), [""]);
    assert_eq!(deploy_and_pay!(harness, padded::pay_by_wire, ["1"]), ["once_key_changed"]);
}
