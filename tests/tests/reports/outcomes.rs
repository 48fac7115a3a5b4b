//! The outcomes of a provider's report: it agrees with the journal, settles an unknown outcome, or contradicts the
//! journal.

use crate::fixtures::{Act, FakeRemote, reserve};
use crate::harness::{Failed, Go, Harness, assert_done, assert_refused, charge, let_workers_run, outcome, ship};
use saga_core::journal::{Decision, Reason};
use saga_core::operator::{Report, Reported, Role};
use saga_core::store::Store;
use saga_core::time::seconds;
use saga_core::{Engine, Handle, RunOutcome, Saga, saga, signal};
use saga_faults::wait_for;
use std::time::Duration;

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, cents: u64) -> Result<u64, Failed> {
    reserve(cx, "a").await?;
    let paid = charge(cx, cents).await?.into_inner();
    signal::<Go>(cx).forever().await;
    ship(cx).await?;
    Ok(paid)
}

/// Starts an order whose charge behaves as `act`. Also returns the key of the charge.
async fn start_charged_order(harness: &Harness, act: Act) -> (Engine<FakeRemote>, Handle<order>, String) {
    harness.remote.script("charge", &[act]);
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    let run = engine.start(order(50_000)).await.unwrap();
    let key = wait_for!(harness.remote.keys("charge").pop());
    let_workers_run().await;
    (engine, run, key)
}

async fn report(harness: &Harness, report: Report) -> Reported {
    harness.program(Role::Operator).report(report).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_report_settles_an_unknown_outcome_idempotently() {
    let harness = Harness::new();
    let (_engine, run, key) = start_charged_order(&harness, Act::LoseReply).await;
    assert_eq!(harness.review(run.id()).await.reason, Reason::UnknownOutcome);
    for _ in 0..2 {
        assert_eq!(report(&harness, Report::applied::<charge>(&key, &41)).await, Reported::Settles { run: run.id() });
    }
    let_workers_run().await;
    assert_eq!(harness.reviews(run.id()).await, []);
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(41));
    assert_eq!(report(&harness, Report::applied::<charge>(&key, &41)).await, Reported::Agrees);
    assert_eq!(harness.remote.sent(), ["reserve", "charge", "ship"]);
}

#[tokio::test(start_paused = true)]
async fn a_report_that_nothing_was_applied_undoes_the_earlier_steps() {
    let harness = Harness::new();
    let (_engine, run, key) = start_charged_order(&harness, Act::LoseRequest).await;
    report(&harness, Report::not_applied::<charge>(&key)).await;
    assert!(matches!(outcome!(run), RunOutcome::Refused(_)));
    assert_eq!(harness.remote.sent(), ["reserve", "charge", "unreserve"]);

    // The provider retracts its earlier report.
    assert!(matches!(report(&harness, Report::applied::<charge>(&key, &1)).await, Reported::Contradicts { .. }));
}

#[tokio::test(start_paused = true)]
async fn a_report_may_overtake_the_reply() {
    let harness = Harness::new();
    let (_engine, run, key) = start_charged_order(&harness, Act::Hold).await;
    report(&harness, Report::applied::<charge>(&key, &7)).await;
    let_workers_run().await;
    harness.remote.release("charge");
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(7));
    assert_eq!((harness.remote.count("charge"), harness.reviews(run.id()).await.len()), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn a_payment_after_its_undo_opens_one_review_that_outlives_the_run() {
    let harness = Harness::new();
    let (_engine, run, key) = start_charged_order(&harness, Act::LoseRequest).await;
    let (doubt, anna) = (harness.review(run.id()).await, harness.anna());
    let carl = harness.person("carl", Role::Approver);
    let decide_together = async |review: u32, decision: Decision| {
        anna.decide(run.id(), review, decision, "asked the bank", None).await.unwrap();
        let at = harness.review(run.id()).await.proposed.expect("a large amount needs two people").at;
        assert_done(carl.approve(run.id(), review, at, "", None).await.unwrap());
    };
    decide_together(doubt.review, Decision::Compensate).await;
    // The undo waits for the charge's timeout.
    tokio::time::sleep(seconds(3_600)).await;
    assert!(matches!(outcome!(run), RunOutcome::Refused(_)));

    let first = report(&harness, Report::applied::<charge>(&key, &7)).await;
    assert_eq!(report(&harness, Report::applied::<charge>(&key, &7)).await, first);
    let [review] = &harness.reviews(run.id()).await[..] else { panic!("expected one review") };
    assert_eq!(first, Reported::Contradicts { run: run.id(), review: review.review });
    assert_eq!((review.reason, review.owner.as_str()), (Reason::Discrepancy, "payments"));

    let ada = harness.person("ada", Role::Admin);
    let_workers_run().await;
    assert_eq!(ada.purge(seconds(1), "old").await.unwrap().unwrap(), [], "its review is open");
    decide_together(review.review, Decision::MarkUndone).await;
    assert_eq!(harness.reviews(run.id()).await, []);
    let_workers_run().await;
    assert_eq!(ada.purge(seconds(1), "old").await.unwrap().unwrap(), [run.id()]);
}

#[tokio::test(start_paused = true)]
async fn a_late_report_agrees_unless_the_effect_is_newer_than_its_undo() {
    let harness = Harness::new();
    let (_engine, run, key) = start_charged_order(&harness, Act::Apply).await;
    let before = harness.store.run(run.id()).await.unwrap().unwrap().updated;
    assert_done(harness.anna().cancel(run.id(), "x").await.unwrap());
    drop(outcome!(run));
    let applied = || Report::applied::<charge>(&key, &7);
    assert_eq!(report(&harness, applied()).await, Reported::Agrees);
    assert_eq!(report(&harness, applied().at(before)).await, Reported::Agrees);
    assert!(matches!(report(&harness, applied().at(before.plus(seconds(60)))).await, Reported::Contradicts { .. }));
}

/// The provider applies the charge between two refund attempts. The retry has the same key, so the provider only
/// repeats its first response and refunds nothing.
#[tokio::test(start_paused = true)]
async fn a_payment_between_two_undo_attempts_opens_a_review() {
    for (first_attempt, is_delivered_late, reviews) in
        [(Act::LoseReply, false, 1), (Act::LoseReply, true, 1), (Act::Busy, false, 0), (Act::Busy, true, 0)]
    {
        let harness = Harness::new();
        harness.remote.script("refund", &[first_attempt]);
        let (_engine, run, key) = start_charged_order(&harness, Act::Apply).await;
        assert_done(harness.anna().cancel(run.id(), "x").await.unwrap());
        wait_for!(harness.remote.keys("refund").pop());
        tokio::time::sleep(Duration::from_millis(1)).await;
        assert_eq!(harness.remote.keys("refund").len(), 1);
        let event = Report::applied::<charge>(&key, &7).at(harness.store.now().await.unwrap());
        if is_delivered_late {
            drop(outcome!(run));
        }
        report(&harness, event).await;
        drop(outcome!(run));
        assert_eq!(harness.reviews(run.id()).await.len(), reviews, "{first_attempt:?}, late: {is_delivered_late}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_run_does_not_ship_if_the_provider_denies_the_payment() {
    let harness = Harness::new();
    let (_engine, run, key) = start_charged_order(&harness, Act::Apply).await;
    assert!(matches!(report(&harness, Report::not_applied::<charge>(&key)).await, Reported::Contradicts { .. }));
    run.send(Go).await.unwrap();
    let_workers_run().await;
    assert_eq!(harness.remote.count("ship"), 0);
    let (anna, review) = (harness.anna(), harness.review(run.id()).await.review);
    assert_refused(anna.resume_run(run.id(), "").await.unwrap(), "settle the review about it first");
    anna.decide(run.id(), review, Decision::MarkUndone, "paid by transfer", None).await.unwrap();
    let at = harness.review(run.id()).await.proposed.unwrap().at;
    assert_done(harness.person("carl", Role::Approver).approve(run.id(), review, at, "", None).await.unwrap());
    assert_done(anna.resume_run(run.id(), "").await.unwrap());
    assert_eq!(outcome!(run), RunOutcome::Completed(7));
}

#[tokio::test(start_paused = true)]
async fn a_report_received_while_no_worker_runs_is_consumed_later() {
    let harness = Harness::new();
    let (engine, run, key) = start_charged_order(&harness, Act::LoseReply).await;
    engine.stop(seconds(1)).await;
    report(&harness, Report::applied::<charge>(&key, &9)).await;
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    let run = engine.run::<order>(run.id()).await.unwrap();
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(9));
}

#[tokio::test(start_paused = true)]
async fn unauthorized_and_unmatched_reports_are_audited_and_change_nothing() {
    let harness = Harness::new();
    let (_engine, run, key) = start_charged_order(&harness, Act::LoseReply).await;
    for sender in [harness.person("ada", Role::Admin), harness.program(Role::Viewer)] {
        assert!(matches!(sender.report(Report::applied::<charge>(&key, &7)).await.unwrap(), Reported::Refused { .. }));
    }
    for unmatched in [Report::applied::<charge>("ch_1", &7), Report::applied::<ship>(&key, &7)] {
        assert_eq!(report(&harness, unmatched).await, Reported::UnknownKey);
    }
    let_workers_run().await;
    assert_eq!(harness.review(run.id()).await.reason, Reason::UnknownOutcome);
    assert_eq!(
        harness.audit_log().await,
        ["ada", "bank", "bank", "bank"].map(|sender| format!("{sender} report refused"))
    );
}
