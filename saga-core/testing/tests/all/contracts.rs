//! Contract tests against a fake service, with one flaw at a time.

use crate::gateway::*;
use saga_core::testing::Experiment::{self, *};
use saga_core::testing::Verdict::{self, *};
use saga_core::testing::{ContractReport, contract, contract_with};
use saga_core::time::seconds;
use saga_core::{PlainFailure, StepCx, step};
use tokio::time::Instant;

async fn count(cx: &StepCx<Gateway>) -> Result<i64, Box<dyn std::error::Error>> {
    Ok(cx.env().charges_minus_refunds().await?)
}

async fn counted(flaws: &[Flaw]) -> ContractReport {
    contract(Gateway::with(flaws), |cx| charge(cx, 500)).effects(count).run().await
}

async fn uncounted(flaws: &[Flaw]) -> ContractReport {
    contract(Gateway::with(flaws), |cx| charge(cx, 500)).run().await
}

pub fn rows(report: &ContractReport, verdict: Verdict) -> Vec<Experiment> {
    report.findings.iter().filter(|row| row.verdict == verdict).map(|row| row.experiment).collect()
}

#[tokio::test(start_paused = true)]
async fn a_correct_service_passes_and_is_left_clean() {
    let sandbox = Gateway::default();
    contract(sandbox.clone(), |cx| charge(cx, 500))
        .effects(async |cx| Ok(cx.env().charges_minus_refunds().await?))
        .prove()
        .await;
    assert_eq!(sandbox.charges_minus_refunds().await, Ok(0));
    for report in [counted(&[]).await, counted(&[Flaw::LookupFindsRefunded]).await] {
        assert_eq!((rows(&report, Holds).len(), report.left_behind.len()), (8, 0), "{report}");
    }
}

#[tokio::test(start_paused = true)]
async fn each_flaw_violates_its_experiments_and_gets_advice() {
    let cases: [(Flaw, &[Experiment], &str); 13] = [
        (Flaw::IgnoresKeys, &[SentTwice, DuplicateAfterUndo], "declare `not_idempotent`"),
        (Flaw::LookupLags, &[CheckSeesEffect], "settle = \"6s\""),
        (Flaw::LookupFindsNothing, &[CheckSeesEffect], "`cx.effect_key()`"),
        (Flaw::LookupFindsAnyCharge, &[CheckSeesNothing], "`cx.effect_key()`"),
        (Flaw::LookupReturnsAnotherId, &[CheckSeesEffect], "return the step's output"),
        (Flaw::RefundsTwice, &[UndoTwice], "`cx.undo_key()`"),
        (Flaw::RefusesSecondRefund, &[UndoTwice], "already undone"),
        (Flaw::RefundDoesNothing, &[UndoTwice, UndoAfterLostReply], "`irreversible`"),
        (Flaw::RefundNeedsId, &[UndoAfterLostReply], "needs = output"),
        (Flaw::RefusesUnknownRefund, &[UndoOfNothing], "needs = output"),
        (Flaw::RefundsAnyCharge, &[UndoOfNothing], "undo only the effect"),
        (Flaw::AcceptsLateRequest, &[RequestAfterUndo], "settle = .."),
        (Flaw::ForgetsRefundedKeys, &[DuplicateAfterUndo], "remember a key"),
    ];
    for (flaw, violated, advice) in cases {
        let report = counted(&[flaw]).await;
        assert_eq!(rows(&report, Violated), violated, "{flaw:?}: {report}");
        assert!(!report.is_ok() && report.to_string().contains(advice), "{flaw:?}: {report}");
    }
}

#[tokio::test(start_paused = true)]
async fn without_a_count_only_observations_hold() {
    let report = uncounted(&[]).await;
    assert_eq!(rows(&report, NotObserved), [SentTwice, UndoTwice, UndoOfNothing], "{report}");
    assert!(!report.is_ok() && report.to_string().contains("add `.effects(..)`"), "{report}");
    contract(Gateway::default(), |cx| charge(cx, 500)).allow_unobserved().prove().await;

    let report = uncounted(&[Flaw::LookupFindsRefunded]).await;
    assert_eq!((report.verdict(UndoAfterLostReply), rows(&report, Violated)), (NotObserved, vec![]), "{report}");
}

#[tokio::test(start_paused = true)]
async fn outputs_and_the_check_reveal_flaws_without_a_count() {
    for (flaw, experiment) in [
        (Flaw::IgnoresKeys, SentTwice),
        (Flaw::RefundNeedsId, UndoAfterLostReply),
        (Flaw::RefundsAnyCharge, UndoOfNothing),
        (Flaw::AcceptsLateRequest, RequestAfterUndo),
        (Flaw::ForgetsRefundedKeys, DuplicateAfterUndo),
    ] {
        let report = uncounted(&[flaw]).await;
        assert_eq!(report.verdict(experiment), Violated, "{flaw:?}: {report}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_count_that_never_rises_proves_nothing() {
    let report = contract(Gateway::default(), |cx| charge(cx, 500)).effects(async |_| Ok(0)).run().await;
    assert_eq!(rows(&report, NotObserved), [SentTwice, UndoTwice, UndoOfNothing], "{report}");
    assert!(report.to_string().contains("the count did not rise"), "{report}");
}

#[tokio::test(start_paused = true)]
async fn settle_covers_a_lagging_check() {
    let flaws = [Flaw::LookupLags, Flaw::IgnoresKeys, Flaw::RefundNeedsId, Flaw::AcceptsLateRequest];
    let report = contract(Gateway::with(&flaws), |cx| authorize(cx, 5)).effects(count).run().await;
    assert_eq!(rows(&report, Holds), [CheckSeesEffect, CheckSeesNothing, UndoTwice, UndoAfterLostReply], "{report}");
    assert!(report.is_ok(), "{report}");
}

#[tokio::test(start_paused = true)]
async fn earlier_steps_run_for_each_experiment_and_are_undone() {
    let sandbox = Gateway::default();
    let test = contract_with(sandbox.clone(), async |test| {
        let authorization = test.call(|cx| authorize(cx, 500)).run().await?;
        Ok(test.call(|cx| add_fee(cx, &authorization)))
    });
    test.effects(count).prove().await;
    assert_eq!(sandbox.charges_minus_refunds().await, Ok(0));
}

#[tokio::test(start_paused = true)]
async fn equal_outputs_hide_a_double_effect_that_the_count_shows() {
    let test = || {
        contract_with(Gateway::with(&[Flaw::IgnoresKeys]), async |test| {
            let authorization = test.call(|cx| authorize(cx, 500)).run().await?;
            Ok(test.call(|cx| capture(cx, authorization)))
        })
    };
    assert_eq!(test().run().await.verdict(SentTwice), NotObserved);
    let report = test().effects(count).run().await;
    assert_eq!(report.verdict(SentTwice), Violated);
    let [capture_line, authorize_line] = &report.left_behind[..] else { panic!("{report}") };
    assert!(capture_line.ends_with(":capture: the step has no undo") && authorize_line.contains("permanent"));
}

#[tokio::test(start_paused = true)]
async fn an_effect_that_its_undo_misses_is_listed() {
    let report = counted(&[Flaw::RefundDoesNothing]).await;
    assert_eq!(report.left_behind.len(), 7, "{report}");
}

#[tokio::test(start_paused = true)]
async fn an_unreachable_service_fails_even_if_allowed() {
    let test = contract(Gateway::with(&[Flaw::Down]), |cx| charge(cx, 500));
    let report = test.allow_unobserved().allow(SentTwice).run().await;
    assert_eq!(rows(&report, Failed).len(), 8, "{report}");
    assert!(!report.findings[0].is_allowed && report.to_string().contains("connection refused"), "{report}");
}

#[tokio::test(start_paused = true)]
async fn a_short_outage_and_an_allowed_violation_pass() {
    let sandbox = Gateway::with(&[Flaw::AcceptsLateRequest]);
    sandbox.state().outages = 3;
    contract(sandbox, |cx| charge(cx, 500)).effects(count).allow(RequestAfterUndo).prove().await;
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "request after its undo    VIOLATED")]
async fn prove_fails_with_the_table() {
    contract(Gateway::with(&[Flaw::AcceptsLateRequest]), |cx| charge(cx, 500)).effects(count).prove().await;
}

#[step(read_only, idempotent)]
async fn quote(cx: &StepCx<Gateway>, not_before: u32) -> Result<(), PlainFailure> {
    if cx.attempt() == 1 {
        return Err(PlainFailure::transient("too many requests").not_before(seconds(not_before)));
    }
    cx.env().charge(cx.key(), 1).map(drop).map_err(|error| PlainFailure::refused(error.to_string()))
}

#[tokio::test(start_paused = true)]
async fn retry_after_is_honoured_and_a_false_read_only_is_found() {
    let started = Instant::now();
    let report = contract(Gateway::default(), |cx| quote(cx, 40)).effects(count).run().await;
    assert_eq!((report.verdict(SentTwice), started.elapsed()), (Violated, seconds(40)), "{report}");
    assert_eq!(contract(Gateway::default(), |cx| quote(cx, 600)).run().await.verdict(SentTwice), Failed);
}

#[step(no_undo, idempotent)]
async fn grant_roles(_cx: &StepCx) -> Result<std::collections::HashSet<u8>, PlainFailure> {
    Ok((0..20).collect())
}

#[tokio::test(start_paused = true)]
async fn outputs_that_list_a_set_in_another_order_are_equal() {
    let report = contract((), grant_roles).run().await;
    assert!(report.to_string().contains("the outputs are equal"), "{report}");
}
