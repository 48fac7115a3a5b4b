//! An operator skips a refused `retriable` step whose result nothing needs.

use crate::fixtures::{Act, FakeRemote, RemoteError};
use crate::harness::{Failed, Harness, assert_done, assert_refused, let_workers_run, outcome, ship, to_refusal};
use crate::intent::steps::hold;
use saga_core::journal::Decision;
use saga_core::operator::{Answer, ReviewView, Role};
use saga_core::simulate::{End, World, explore};
use saga_core::time::minutes;
use saga_core::{Done, PlainFailure, RunOutcome, Saga, StepCx, again, all, child, part, saga, sleep, step};
use std::time::Duration;

#[step(irreversible, idempotent(key), retriable, retry(max_attempts = 2), timeout = "1s")]
pub async fn pay(cx: &StepCx<FakeRemote>, payee: &str) -> Result<u64, RemoteError> {
    cx.env().act(if payee == "closed" { "closed" } else { "pay" }, cx.key(), 1).await
}

#[saga(version = 1, owner = "hr")]
pub async fn salaries(cx: &mut Saga, payees: Vec<String>) -> Result<(), Failed> {
    all!(cx, payee in payees, at most 10 => {
        pay(cx, &payee).await?;
        Ok(())
    })
    .await?;
    Ok(())
}

#[saga(version = 1, owner = "hr")]
pub async fn onboarding(cx: &mut Saga) -> Result<(), Failed> {
    ship(cx).await?;
    pay(cx, "closed").await?;
    pay(cx, "next").await?;
    Ok(())
}

fn with_closed_account() -> Harness {
    let harness = Harness::new();
    harness.remote.always("closed", Act::Refuse);
    harness
}

impl Harness {
    async fn skip(&self, review: &ReviewView) -> Answer {
        self.anna().skip(review.run, review.review, "the account is closed", Some(review.length)).await.unwrap()
    }

    async fn offers_skip(&self, review: &ReviewView) -> bool {
        self.anna().offers_skip(review).await.unwrap()
    }

    /// Asserts that neither the operator tools nor a worker skip the step, and that both give this reason.
    async fn assert_no_skip(&self, review: &ReviewView, reason: &str) {
        assert!(!self.offers_skip(review).await, "{review:?}");
        assert_refused(self.skip(review).await, reason);
        let client = saga_core::Client::new(self.store.clone());
        client.skip(review.run, review.review, "anna", "unchecked").await.unwrap();
        let_workers_run().await;
        let progress = format!("{:?}", self.anna().carried_out(review.run, review.review, review.length).await);
        assert!(progress.contains(reason), "{progress}");
        assert_eq!(self.reviews(review.run).await[0].review, review.review);
    }
}

#[tokio::test(start_paused = true)]
async fn one_decision_gets_a_fan_out_past_a_refused_salary() {
    let harness = with_closed_account();
    let engine = harness.worker().saga::<salaries>().start().await.unwrap();
    let payees = (0..500).map(|number| if number == 100 { "closed".to_owned() } else { number.to_string() });
    let run = engine.start(salaries(payees.collect())).await.unwrap();
    let review = harness.review(run.id()).await;
    assert!(harness.remote.made("pay") < 150);
    assert!(harness.offers_skip(&review).await);
    assert_done(harness.skip(&review).await);
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!((harness.remote.count("pay"), harness.remote.made("pay")), (499, 499));
    assert_eq!(harness.remote.count("closed"), 1);
    assert_eq!(harness.audit_log().await, ["anna skip"]);
}

#[tokio::test(start_paused = true)]
async fn a_skip_waits_for_a_worker_and_the_journal_says_who_and_why() {
    let harness = with_closed_account();
    let engine = harness.worker().saga::<onboarding>().start().await.unwrap();
    let run = engine.start(onboarding()).await.unwrap().id();
    let review = harness.review(run).await;
    engine.stop(Duration::from_secs(1)).await;
    assert_refused(harness.anna().skip(run, 1, " ", None).await.unwrap(), "reason");
    assert_refused(harness.person("vera", Role::Viewer).skip(run, 1, "why not", None).await.unwrap(), "may not");
    assert_done(harness.skip(&review).await);
    assert_refused(harness.anna().decide(run, 1, Decision::Retry, "again", None).await.unwrap(), "skipped the step");

    let engine = harness.worker().saga::<onboarding>().start().await.unwrap();
    let_workers_run().await;
    assert!(engine.inspect(run).await.unwrap().ended().is_some());
    assert_eq!(harness.remote.sent(), ["ship", "closed", "pay"]);
    let page = harness.anna().run(run, true).await.unwrap();
    assert!(matches!(&page.questions[0].decided, Some(Answer::Already { what, .. }) if what == "skip"), "{page:?}");
    let page = format!("{page:?}");
    assert!(page.contains("anna skipped the step") && page.contains("the account is closed"), "{page}");
}

#[saga(version = 1, owner = "hr", deadline = "1h", keeps(hold))]
pub async fn held_payment(cx: &mut Saga) -> Result<(), Failed> {
    hold(cx).await?;
    pay(cx, "closed").await?;
    pay(cx, "next").await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_run_continues_after_a_skip_of_its_pivot_although_its_deadline_has_passed() {
    let harness = with_closed_account();
    let engine = harness.worker().saga::<held_payment>().start().await.unwrap();
    let run = engine.start(held_payment()).await.unwrap();
    harness.review(run.id()).await;
    tokio::time::sleep(Duration::from_secs(7_200)).await;
    assert_done(harness.skip(&harness.review(run.id()).await).await);
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.sent(), ["hold", "closed", "pay"]);
}

#[step(irreversible, idempotent(key), retriable, once(payout = invoice), approval = "two")]
pub async fn pay_once(cx: &StepCx<FakeRemote>, invoice: u32) -> Result<u64, RemoteError> {
    let _ = invoice;
    cx.env().act("pay", cx.key(), 1).await
}

#[part]
pub async fn settle(cx: &mut Saga, invoice: u32) -> Result<(), PlainFailure> {
    let _ = pay_once(cx, invoice).await.map_err(to_refusal)?;
    Ok(())
}

#[saga(version = 1, owner = "hr", parts(settle))]
pub async fn payout(cx: &mut Saga) -> Result<(), PlainFailure> {
    settle(cx, 1).await
}

#[tokio::test(start_paused = true)]
async fn a_skip_in_a_part_needs_the_second_person_and_frees_the_claim() {
    let harness = Harness::new();
    harness.remote.script("pay", &[Act::Refuse]);
    let engine = harness.worker().saga::<payout>().start().await.unwrap();
    let run = engine.start(payout()).await.unwrap();
    let answer = harness.skip(&harness.review(run.id()).await).await;
    let Answer::Proposed { at } = answer else { panic!("{answer}") };
    let_workers_run().await;
    assert_eq!(harness.anna().proposal_name(&harness.review(run.id()).await).await.unwrap(), Some("skip"));
    assert_refused(harness.person("anna", Role::Admin).approve(run.id(), 1, at, "", None).await.unwrap(), "");
    assert_done(harness.person("ben", Role::Admin).approve(run.id(), 1, at, "agreed", None).await.unwrap());
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.made("pay"), 0);
    assert_eq!(harness.anna().run(run.id(), false).await.unwrap().questions[0].proposed, None);

    assert_eq!(outcome!(engine.start(payout()).await.unwrap()), RunOutcome::Completed(()));
    assert_eq!(harness.remote.made("pay"), 1);
}

#[part]
pub async fn receipt(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(*pay(cx, "other").await?)
}

#[saga(version = 1, owner = "hr", parts(receipt))]
pub async fn uses_result_in_a_part(cx: &mut Saga) -> Result<u64, Failed> {
    pay(cx, "closed").await?;
    receipt(cx).await
}

#[saga(version = 1, owner = "hr")]
pub async fn uses_result(cx: &mut Saga) -> Result<u64, Failed> {
    pay(cx, "first").await?;
    Ok(*pay(cx, "closed").await?)
}

#[step(irreversible, idempotent(key), retriable, requires(pay))]
pub async fn send_payslip(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("payslip", cx.key(), 1).await
}

#[saga(version = 1, owner = "hr")]
pub async fn requires_effect(cx: &mut Saga) -> Result<(), Failed> {
    pay(cx, "closed").await?;
    send_payslip(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "hr", keeps(hold if pay))]
pub async fn keeps_on_condition(cx: &mut Saga) -> Result<(), Failed> {
    hold(cx).await?;
    pay(cx, "closed").await?;
    Ok(())
}

#[step(irreversible, idempotent(key), retriable)]
pub async fn capture(cx: &StepCx<FakeRemote>, _held: Done<hold>) -> Result<u64, RemoteError> {
    cx.env().act("closed", cx.key(), 1).await
}

#[saga(version = 1, owner = "hr")]
pub async fn consumes_effect(cx: &mut Saga) -> Result<(), Failed> {
    let held = hold(cx).await?;
    capture(cx, held).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_step_that_the_saga_relies_on_is_not_skipped() {
    let harness = with_closed_account();
    let worker = harness.worker().saga::<uses_result>().saga::<uses_result_in_a_part>().saga::<requires_effect>();
    let engine = worker.saga::<keeps_on_condition>().saga::<consumes_effect>().start().await.unwrap();
    for (run, reason) in [
        (engine.start(uses_result()).await.unwrap().id(), "never uses its result"),
        (engine.start(uses_result_in_a_part()).await.unwrap().id(), "never uses its result"),
        (engine.start(requires_effect()).await.unwrap().id(), "names it"),
        (engine.start(keeps_on_condition()).await.unwrap().id(), "names it"),
        (engine.start(consumes_effect()).await.unwrap().id(), "consumes"),
    ] {
        harness.assert_no_skip(&harness.review(run).await, reason).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_that_may_have_an_effect_or_was_not_refused_is_not_skipped() {
    for (acts, reason) in [
        ([Act::LoseReply, Act::Busy], "may exist"),
        ([Act::LoseRequest, Act::Refuse], "may exist"),
        ([Act::Busy, Act::Busy], "was refused"),
    ] {
        let harness = Harness::new();
        harness.remote.script("closed", &acts);
        let engine = harness.worker().saga::<onboarding>().start().await.unwrap();
        let run = engine.start(onboarding()).await.unwrap();
        harness.assert_no_skip(&harness.review(run.id()).await, reason).await;
    }
}

#[saga(version = 1, owner = "hr")]
pub async fn monthly_salary(cx: &mut Saga, month: u32) -> Result<(), Failed> {
    let payee = if month == 2 { "closed" } else { "open" };
    pay(cx, payee).await?;
    if month == 3 {
        return Ok(());
    }
    sleep(cx, minutes(1)).await;
    again(cx, monthly_salary(month + 1)).await
}

#[tokio::test(start_paused = true)]
async fn a_later_turn_continues_after_a_skip() {
    let harness = with_closed_account();
    let engine = harness.worker().saga::<monthly_salary>().start().await.unwrap();
    let run = engine.start(monthly_salary(1)).await.unwrap();
    tokio::time::sleep(minutes(2)).await;
    let turn = harness.all_reviews().await[0].run;
    assert_ne!(turn, run.id());
    assert_done(harness.skip(&harness.review(turn).await).await);
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.sent(), ["pay", "closed", "pay"]);
}

impl Harness {
    /// Starts the recovery from a restore that has lost the next minute, and gives the workers time to notice it.
    async fn recover_a_minute(&self) {
        let admin = self.person("ada", Role::Admin);
        let since = admin.client().now().await.unwrap();
        tokio::time::sleep(minutes(1)).await;
        assert_done(admin.start_recovery(since, "restored").await.unwrap());
        tokio::time::sleep(minutes(1)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_is_not_skipped_during_a_recovery() {
    let harness = with_closed_account();
    let engine = harness.worker().saga::<onboarding>().start().await.unwrap();
    let run = engine.start(onboarding()).await.unwrap().id();
    let review = harness.review(run).await;
    harness.recover_a_minute().await;
    // This also wakes the run, which records its recovery before it reads its inbox.
    let client = saga_core::Client::new(harness.store.clone());
    client.skip(run, review.review, "anna", "unchecked").await.unwrap();
    let_workers_run().await;
    harness.assert_no_skip(&harness.review(run).await, "a restore may have lost its effect").await;
    assert_eq!(harness.remote.sent(), ["ship", "closed"]);
}

#[step(read_only, idempotent, retriable)]
pub async fn has_earned_bonus(_cx: &StepCx<FakeRemote>) -> Result<bool, RemoteError> {
    Ok(false)
}

#[step(irreversible, idempotent(key), retriable)]
pub async fn pay_bonus(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("bonus", cx.key(), 1).await
}

#[saga(version = 1, owner = "hr")]
pub async fn salary_and_bonus(cx: &mut Saga) -> Result<(), Failed> {
    pay(cx, "closed").await?;
    if *has_earned_bonus(cx).await? {
        pay_bonus(cx).await?;
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_recovery_asks_about_the_effects_that_follow_a_skipped_step() {
    let harness = with_closed_account();
    let engine = harness.worker().saga::<salary_and_bonus>().start().await.unwrap();
    let run = engine.start(salary_and_bonus()).await.unwrap().id();
    let review = harness.review(run).await;
    // The pause makes the skipped step the last call before the lost period.
    assert_done(harness.anna().pause_run(run, "a backup").await.unwrap());
    let_workers_run().await;
    assert_done(harness.anna().skip(run, review.review, "closed", None).await.unwrap());
    let_workers_run().await;
    harness.recover_a_minute().await;
    assert_done(harness.anna().resume_run(run, "").await.unwrap());
    let review = harness.review(run).await;
    assert_eq!(review.last.code.as_deref(), Some("restored_path"));
    assert!(review.last.message.contains("pay_bonus"), "{review:?}");
}

mod later_release {
    use super::*;

    #[saga(version = 1, owner = "hr")]
    pub async fn onboarding(cx: &mut Saga) -> Result<(), Failed> {
        ship(cx).await?;
        let paid = pay(cx, "closed").await?;
        pay(cx, &paid.to_string()).await?;
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn code_that_uses_the_output_does_not_continue_a_run_that_has_skipped_the_step() {
    let harness = with_closed_account();
    let engine = harness.worker().saga::<onboarding>().start().await.unwrap();
    let run = engine.start(onboarding()).await.unwrap().id();
    let review = harness.review(run).await;
    assert_done(harness.anna().pause_run(run, "a deploy").await.unwrap());
    let_workers_run().await;
    assert_done(harness.anna().skip(run, review.review, "closed", None).await.unwrap());
    let_workers_run().await;
    engine.stop(Duration::from_secs(1)).await;

    let worker = harness.worker().saga::<later_release::onboarding>();
    let _engine = worker.start().await.unwrap();
    assert_done(harness.anna().resume_run(run, "").await.unwrap());
    tokio::time::sleep(Duration::from_secs(3600)).await;
    let review = harness.review(run).await;
    assert!(review.last.message.contains("this code uses the output of `pay`"), "{review:?}");
    assert_eq!(harness.remote.sent(), ["ship", "closed"]);
}

#[step(irreversible, idempotent(key), retriable)]
pub async fn grant(cx: &StepCx<World>) -> Result<u64, PlainFailure> {
    cx.env().apply(cx.key());
    Ok(1)
}

#[saga(version = 1, owner = "hr")]
pub async fn access(cx: &mut Saga) -> Result<(), PlainFailure> {
    grant(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "hr")]
pub async fn team(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, access()).await?;
    Ok(())
}

#[test]
fn the_simulator_excuses_a_check_that_expects_the_effect_of_a_skipped_step() {
    let has_no_skip = |end: &End| end.run.steps().all(|(call, _)| !end.run.is_skipped(call));
    let access = explore(access).environment(World::clone).check("nothing is skipped", has_no_skip);
    let summary = access.everything().faults(1).prove();
    let schedule = summary.excused.get("nothing is skipped");
    assert!(schedule.is_some_and(|schedule| schedule.contains("=skip-0")), "{summary}");
}

#[test]
fn a_skip_keeps_the_invariants_in_a_child() {
    let team = explore(team).environment(World::clone).child::<access>();
    let summary = team.everything().faults(1).prove();
    assert!(summary.events.contains_key("skip"), "{summary}");
}
