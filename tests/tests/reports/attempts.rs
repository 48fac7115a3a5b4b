//! Reports about steps with several attempts, in turns and in children. A report covers only the attempts that started
//! before its timestamp.

use crate::fixtures::{Act, FakeRemote, RemoteError};
use crate::harness::{Failed, Go, Harness, assert_done, assert_refused, let_workers_run, outcome, ship};
use saga_core::journal::{Decision, Discrepancy, Reason};
use saga_core::operator::{Report, Reported, Role};
use saga_core::store::Store;
use saga_core::time::seconds;
use saga_core::{
    Engine, Handle, RunOutcome, Saga, StepCx, StepOutput, Timestamp, UndoCx, continue_as_new, saga, signal, step,
};
use saga_faults::wait_for;

#[step(compensable(undo = credit), not_idempotent, unknown = review, retry(max_attempts = 3, initial_interval = "1m", max_interval = "1m", jitter = false))]
pub async fn debit(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("debit", cx.key(), 1).await
}

pub async fn credit(cx: &UndoCx<FakeRemote>, _made: StepOutput<'_, u64>) -> Result<(), RemoteError> {
    cx.env().act("credit", cx.undo_key(), -1).await.map(drop)
}

#[step(irreversible, not_idempotent, unknown = review, retriable)]
pub async fn remit(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("remit", cx.key(), 1).await
}

#[saga(version = 1, owner = "shop")]
pub async fn sale(cx: &mut Saga, turns: u32) -> Result<(), Failed> {
    debit(cx).await?;
    signal::<Go>(cx).forever().await;
    ship(cx).await?;
    if turns == 1 {
        return Ok(());
    }
    continue_as_new(cx, sale(turns - 1)).await
}

#[saga(version = 1, owner = "shop")]
pub async fn remittance(cx: &mut Saga) -> Result<(), Failed> {
    remit(cx).await?;
    Ok(())
}

async fn report(harness: &Harness, report: Report) -> Reported {
    let reported = harness.program(Role::Operator).report(report).await.unwrap();
    let_workers_run().await;
    reported
}

/// Starts a sale whose first debit fails transiently and whose second behaves as `second`. Also returns the debit's key
/// and a time between the two attempts.
async fn start_retried_sale(harness: &Harness, second: Act) -> (Engine<FakeRemote>, Handle<sale>, String, Timestamp) {
    harness.remote.script("debit", &[Act::Busy, second]);
    let engine = harness.worker().saga::<sale>().start().await.unwrap();
    let run = engine.start(sale(1)).await.unwrap();
    let_workers_run().await;
    let between = harness.store.now().await.unwrap();
    tokio::time::sleep(seconds(120)).await;
    assert_eq!(harness.remote.count("debit"), 2);
    (engine, run, harness.remote.keys("debit").remove(0), between)
}

#[tokio::test(start_paused = true)]
async fn the_failure_of_an_earlier_attempt_does_not_settle_a_later_one() {
    let harness = Harness::new();
    let (_engine, run, key, between) = start_retried_sale(&harness, Act::LoseReply).await;
    assert_eq!(report(&harness, Report::not_applied::<debit>(&key).at(between)).await, Reported::Agrees);
    assert_eq!(harness.review(run.id()).await.reason, Reason::UnknownOutcome);

    let now = harness.store.now().await.unwrap();
    assert_eq!(report(&harness, Report::not_applied::<debit>(&key).at(now)).await, Reported::Settles { run: run.id() });
    assert!(matches!(outcome!(run), RunOutcome::Refused(_)));
}

#[tokio::test(start_paused = true)]
async fn a_failure_that_matches_several_attempts_leaves_the_review_open() {
    let harness = Harness::new();
    let (_engine, run, key, _) = start_retried_sale(&harness, Act::LoseReply).await;
    let failed = || Report::not_applied::<debit>(&key);
    for unclear in [failed(), failed().at(Timestamp(1))] {
        let reported = report(&harness, unclear).await;
        assert!(format!("{reported:?}").starts_with("Inconclusive"), "{reported:?}");
        assert_eq!(harness.review(run.id()).await.reason, Reason::UnknownOutcome);
    }
    let history = harness.anna().run(run.id(), false).await.unwrap().moments;
    assert!(history.last().unwrap().words.contains("one of its 2 attempts"), "{history:?}");
}

#[tokio::test(start_paused = true)]
async fn a_late_failure_of_an_earlier_attempt_does_not_stop_the_run() {
    let harness = Harness::new();
    let (_engine, run, key, between) = start_retried_sale(&harness, Act::Apply).await;
    assert_eq!(report(&harness, Report::not_applied::<debit>(&key).at(between)).await, Reported::Agrees);
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_duplicate_failure_report_causes_no_retry_despite_clock_skew() {
    let harness = Harness::new();
    harness.remote.script("remit", &[Act::LoseRequest, Act::LoseReply]);
    let engine = harness.worker().saga::<remittance>().start().await.unwrap();
    let run = engine.start(remittance()).await.unwrap();
    let key = wait_for!(harness.remote.keys("remit").pop());
    let_workers_run().await;
    let ahead = harness.store.now().await.unwrap().plus(seconds(600));
    for _ in 0..3 {
        report(&harness, Report::not_applied::<remit>(&key).at(ahead).evidence("evt_1")).await;
        assert_eq!(harness.remote.count("remit"), 2);
    }
    assert_eq!(harness.review(run.id()).await.reason, Reason::UnknownOutcome);
}

#[tokio::test(start_paused = true)]
async fn an_effect_of_a_failed_attempt_is_reviewed_as_doubled() {
    for second in [Act::Apply, Act::LoseReply] {
        let harness = Harness::new();
        let (_engine, run, key, between) = start_retried_sale(&harness, second).await;
        report(&harness, Report::applied::<debit>(&key, &7).at(between)).await;
        let [review] = &harness.reviews(run.id()).await[..] else { panic!("expected one review after {second:?}") };
        assert_eq!(review.last.code.as_deref(), Some(Discrepancy::AmountDiffers.name()));
    }
}

#[tokio::test(start_paused = true)]
async fn conflicting_outputs_open_a_review_even_if_both_reports_are_pending() {
    let harness = Harness::new();
    let (engine, run, key, _) = start_retried_sale(&harness, Act::LoseReply).await;
    engine.stop(seconds(1)).await;
    for output in [1, 2] {
        report(&harness, Report::applied::<debit>(&key, &output)).await;
    }
    let _engine = harness.worker().saga::<sale>().start().await.unwrap();
    let_workers_run().await;
    let [review] = &harness.reviews(run.id()).await[..] else { panic!("expected one review") };
    assert!(review.last.message.contains("may have been applied twice"), "{review:?}");
    assert_eq!(report(&harness, Report::applied::<debit>(&key, &1)).await, Reported::Agrees);
}

#[tokio::test(start_paused = true)]
async fn each_turn_consumes_its_own_reports() {
    let harness = Harness::new();
    harness.remote.always("debit", Act::LoseReply);
    let engine = harness.worker().saga::<sale>().start().await.unwrap();
    let run = engine.start(sale(2)).await.unwrap();
    for _ in 0..2 {
        let_workers_run().await;
        report(&harness, Report::applied::<debit>(harness.remote.keys("debit").pop().unwrap(), &7)).await;
        run.send(Go).await.unwrap();
    }
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_missing_payment_of_an_earlier_turn_pauses_the_current_one() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<sale>().start().await.unwrap();
    let run = engine.start(sale(2)).await.unwrap();
    run.send(Go).await.unwrap();
    let_workers_run().await;
    report(&harness, Report::not_applied::<debit>(harness.remote.keys("debit").remove(0))).await;
    run.send(Go).await.unwrap();
    let_workers_run().await;
    assert_eq!(harness.remote.count("ship"), 1);

    let (anna, review) = (harness.anna(), harness.review(run.id()).await.review);
    assert_done(anna.decide(run.id(), review, Decision::MarkUndone, "paid", None).await.unwrap());
    assert_done(anna.resume_run(run.status().await.unwrap().run, "").await.unwrap());
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_corrected_payment_that_goes_missing_again_is_reviewed_again() {
    let harness = Harness::new();
    let (engine, anna) = (harness.worker().saga::<sale>().start().await.unwrap(), harness.anna());
    let run = engine.start(sale(1)).await.unwrap();
    let mut bounces = Vec::new();
    for (event, is_dated) in [("evt_1", true), ("", true), ("evt_3", false)] {
        let_workers_run().await;
        let bounce = Report::not_applied::<debit>(harness.remote.keys("debit").remove(0)).evidence(event);
        bounces.push(if is_dated { bounce.at(harness.store.now().await.unwrap()) } else { bounce });
        report(&harness, bounces.last().unwrap().clone()).await;
        assert!(anna.is_paused(run.id()).await.unwrap(), "bounce {}", bounces.len());
        let review = harness.review(run.id()).await.review;
        assert_done(anna.decide(run.id(), review, Decision::MarkUndone, "collected again", None).await.unwrap());
        assert_done(anna.resume_run(run.id(), "").await.unwrap());
    }
    for repeated in bounces {
        report(&harness, repeated).await;
    }
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.reviews(run.id()).await, []);
}

#[saga(version = 1, owner = "shop")]
pub async fn collection(cx: &mut Saga) -> Result<(), Failed> {
    debit(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn delegated(cx: &mut Saga) -> Result<bool, Failed> {
    let is_paid = saga_core::child(cx, collection()).await.is_ok();
    signal::<Go>(cx).forever().await;
    Ok(is_paid)
}

#[tokio::test(start_paused = true)]
async fn a_report_that_contradicts_the_decision_on_an_abandoned_child_opens_a_review() {
    for (is_marked_applied, is_applied) in [(false, false), (false, true), (true, false), (true, true)] {
        let harness = Harness::new();
        harness.remote.script("debit", &[Act::LoseReply]);
        let engine = harness.worker().saga::<delegated>().saga::<collection>().start().await.unwrap();
        let parent = engine.start(delegated()).await.unwrap();
        let_workers_run().await;
        let key = harness.remote.keys("debit").remove(0);
        let child = key.split(':').next().unwrap().parse().unwrap();
        let output = saga_core::Payload::of(&()).unwrap();
        let mark = if is_marked_applied { Decision::MarkApplied { output } } else { Decision::MarkNotApplied };
        for (run, decision) in [(child, Decision::Abandon), (parent.id(), mark)] {
            let (ada, review) = (harness.person("ada", Role::Admin), harness.review(run).await.review);
            assert_done(ada.decide(run, review, decision, "checked", None).await.unwrap());
            let_workers_run().await;
        }

        let event = if is_applied { Report::applied::<debit>(&key, &1) } else { Report::not_applied::<debit>(&key) };
        assert_eq!(report(&harness, event).await == Reported::Agrees, is_applied == is_marked_applied);
        assert_eq!(harness.reviews(child).await.len(), usize::from(is_applied != is_marked_applied));
        parent.send(Go).await.unwrap();
        let_workers_run().await;
        let is_paused = is_marked_applied && !is_applied;
        assert_eq!(parent.status().await.unwrap().state.is_terminal(), !is_paused);
    }
}

#[tokio::test(start_paused = true)]
async fn start_again_is_refused_for_the_child_of_an_open_run() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<delegated>().saga::<collection>().start().await.unwrap();
    let parent = engine.start(delegated()).await.unwrap();
    let_workers_run().await;
    let child = harness.remote.keys("debit")[0].split(':').next().unwrap().parse().unwrap();
    let answer = harness.anna().start_again(child, "{}", None, "once more").await.unwrap();
    assert_refused(answer.unwrap_err(), &format!("it is a child of run {}", parent.id()));
}
