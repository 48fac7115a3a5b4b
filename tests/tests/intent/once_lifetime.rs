//! A claim covers adopted effects, and outlives the purge of its run.

use super::steps::{charge, pay, pay_by_wire};
use crate::fixtures::Act;
use crate::harness::{Harness, let_workers_run, outcome};
use saga_core::journal::{Decision, Reason};
use saga_core::operator::Role;
use saga_core::store::RegisterStore;
use saga_core::time::{minutes, seconds};
use saga_core::{Engine, RunOutcome};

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
    harness.violation(start("purged").await.run(), "once_conflict").await;

    tokio::time::sleep(minutes(8)).await;
    assert_eq!(claims(&harness).await, 1);
    assert_eq!(outcome!(start("purged").await), RunOutcome::Completed(7));
    harness.violation(start("stored").await.run(), "once_conflict").await;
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
    harness.violation(engine.start(pay(1)).await.unwrap().run(), "once_conflict").await;
    let review = harness.review(adopt("old-2").await).await;
    assert_eq!(review.reason, Reason::Discrepancy);
    assert!(review.last.message.contains(&first.to_string()), "{review:?}");

    // The operator refunds the first payment. The second one still stands.
    let third = engine.start(pay(1)).await.unwrap().run();
    harness.settle(&harness.violation(third, "once_conflict").await, Decision::MarkUndone).await;
    assert!(harness.violation(third, "once_conflict").await.last.message.contains(&review.run.to_string()));
}
