//! `or_duplicate` gives the body an answer in place of a review, but only when the holder's effect is there to stay.

use super::steps::{charge, offers, pay};
use crate::fixtures::{Act, FakeRemote, RemoteError};
use crate::harness::{Failed, Go, Harness, assert_done, let_workers_run, outcome, to_refusal};
use saga_core::journal::{Action, Decision};
use saga_core::operator::{ReviewView, Role};
use saga_core::simulate::explore;
use saga_core::testing::{BodyOutcome, body};
use saga_core::time::{minutes, seconds};
use saga_core::{
    Duplicate, Engine, PlainFailure, RunId, RunOutcome, Saga, Settings, StepCx, StepOutput, UndoCx, again, all, child,
    first, saga, signal, sleep, step, undo,
};
use tokio::time::Instant;

#[step(irreversible, retriable, idempotent(key), once(salary = person))]
pub async fn salary(cx: &StepCx<FakeRemote>, person: u32) -> Result<u64, RemoteError> {
    let _ = person;
    cx.env().act("salary", cx.key(), 1).await
}

#[step(wraps = salary)]
pub async fn salary_abroad(cx: &StepCx<FakeRemote>, person: u32) -> Result<u64, RemoteError>;

/// Returns how many it has paid.
#[saga(version = 1, owner = "hr")]
pub async fn payroll(cx: &mut Saga, people: u32) -> Result<u32, Failed> {
    let mut paid = 0;
    for person in 0..people {
        if salary(cx, person).or_duplicate().await?.is_ok() {
            paid += 1;
        }
    }
    Ok(paid)
}

/// Returns the run that has paid, if that is another one.
#[saga(version = 1, owner = "hr")]
pub async fn late_salary(cx: &mut Saga, person: u32) -> Result<Option<RunId>, Failed> {
    match salary_abroad(cx, person).or_duplicate().await? {
        Ok(_) => Ok(None),
        Err(Duplicate { run, .. }) => {
            // The run is parked here, so its answer is replayed.
            sleep(cx, minutes(5)).await;
            Ok(Some(run))
        }
    }
}

/// Returns whether it has charged.
#[saga(version = 1, owner = "billing")]
pub async fn bill(cx: &mut Saga, invoice: u32) -> Result<bool, Failed> {
    Ok(charge(cx, invoice).or_duplicate().await?.is_ok())
}

#[saga(version = 1, owner = "billing")]
pub async fn bills(cx: &mut Saga, invoices: Vec<u32>) -> Result<usize, Failed> {
    let charged = all!(cx, invoice in invoices => { child(cx, bill(invoice)).await.map_err(flatten) }).await?;
    Ok(charged.into_iter().filter(|charged| *charged).count())
}

fn flatten(error: saga_core::StepError<Failed>) -> Failed {
    match error {
        saga_core::StepError::Failed(error) => error,
        saga_core::StepError::Unanswered(why) => Failed::Unanswered(why),
    }
}

#[step(no_undo, idempotent(key), requires(charge))]
pub async fn receipt(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("receipt", cx.key(), 1).await
}

#[saga(version = 1, owner = "shop")]
pub async fn coupon(cx: &mut Saga, takes_seconds: u32) -> Result<(), PlainFailure> {
    let redeemed = charge(cx, 1).or_duplicate().await.map_err(to_refusal)?;
    if redeemed.is_err() {
        return Err(PlainFailure::refused("the coupon is spent"));
    }
    sleep(cx, seconds(takes_seconds)).await;
    receipt(cx).await.map_err(to_refusal)?;
    Ok(())
}

#[step(no_undo, idempotent(key), once(reminder = invoice), retry(max_attempts = 1), timeout = "1s")]
pub async fn remind(cx: &StepCx<FakeRemote>, invoice: u32) -> Result<u64, RemoteError> {
    let _ = invoice;
    cx.env().act("remind", cx.key(), 1).await
}

#[saga(version = 1, owner = "billing")]
pub async fn dunning(cx: &mut Saga) -> Result<(), Failed> {
    let _ = remind(cx, 1).await;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "billing")]
pub async fn reminder(cx: &mut Saga) -> Result<bool, Failed> {
    Ok(remind(cx, 1).or_duplicate().await?.is_ok())
}

#[saga(version = 1, owner = "billing")]
pub async fn race_after_pivot(cx: &mut Saga) -> Result<(), Failed> {
    salary(cx, 9).await?;
    first!(
        cx,
        {
            let _ = charge(cx, 1).await;
            signal::<Go>(cx).forever().await;
            Ok::<_, Failed>(())
        },
        {
            sleep(cx, minutes(3)).await;
            Ok(())
        }
    )
    .await?;
    Ok(())
}

async fn worker(harness: &Harness) -> Engine<FakeRemote> {
    let builder = harness.worker().settings(Harness::relaxed_settings());
    let builder = builder.saga::<payroll>().saga::<late_salary>().saga::<pay>().saga::<bill>().saga::<bills>();
    builder.saga::<coupon>().saga::<dunning>().saga::<reminder>().saga::<race_after_pivot>().start().await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_payroll_that_is_uploaded_again_pays_only_the_missed_person() {
    let harness = Harness::new();
    let engine = worker(&harness).await;
    assert_eq!(outcome!(engine.start(payroll(199)).await.unwrap()), RunOutcome::Completed(199));
    assert_eq!(outcome!(engine.start(payroll(200)).await.unwrap()), RunOutcome::Completed(1));
    assert_eq!(harness.remote.count("salary"), 200);
    assert_eq!(harness.all_reviews().await, []);
}

/// Starts a payroll of five whose third salary is refused, and returns its review.
async fn refused_salary(harness: &Harness, engine: &Engine<FakeRemote>) -> ReviewView {
    harness.remote.script("salary", &[Act::Apply, Act::Apply, Act::Refuse]);
    harness.review(engine.start(payroll(5)).await.unwrap().id()).await
}

#[tokio::test(start_paused = true)]
async fn a_payroll_that_handles_duplicates_can_skip_a_salary_and_pay_it_later() {
    let harness = Harness::new();
    let engine = worker(&harness).await;
    let review = refused_salary(&harness, &engine).await;
    assert_done(harness.anna().skip(review.run, review.review, "closed", None).await.unwrap());
    let_workers_run().await;
    let again = engine.start(payroll(5)).await.unwrap();
    assert_eq!(outcome!(again), RunOutcome::Completed(1));
    assert_eq!((harness.remote.made("salary"), harness.all_reviews().await.len()), (5, 1));

    let state = async |run, call: usize| harness.anna().run(run, true).await.unwrap().steps[call].view.state;
    assert_eq!(state(review.run, 2).await, "not applied, skipped");
    assert_eq!(state(again.id(), 0).await, "not applied, duplicate");
}

#[tokio::test(start_paused = true)]
async fn salaries_that_an_abandoned_payroll_has_paid_need_no_decision() {
    let harness = Harness::new();
    let engine = worker(&harness).await;
    let review = refused_salary(&harness, &engine).await;
    let root = harness.person("root", Role::Admin);
    assert_done(root.decide(review.run, review.review, Decision::Abandon, "a wrong list", None).await.unwrap());
    let_workers_run().await;
    assert_eq!(outcome!(engine.start(payroll(2)).await.unwrap()), RunOutcome::Completed(0));
    assert_eq!((harness.remote.made("salary"), harness.all_reviews().await.len()), (2, 1));
}

/// Pays one person in each turn, and returns how many it has paid.
#[saga(version = 1, owner = "hr")]
pub async fn payroll_in_turns(cx: &mut Saga, people: Vec<u32>, paid: u32) -> Result<u32, Failed> {
    let Some(person) = people.first().copied() else { return Ok(paid) };
    let is_new = salary(cx, person).or_duplicate().await?.is_ok();
    sleep(cx, seconds(10)).await;
    again(cx, payroll_in_turns(people[1..].to_vec(), paid + u32::from(is_new))).await
}

#[tokio::test(start_paused = true)]
async fn a_later_turn_passes_the_salaries_of_another_run_and_of_an_earlier_turn() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<payroll>().saga::<payroll_in_turns>().start().await.unwrap();
    assert_eq!(outcome!(engine.start(payroll(1)).await.unwrap()), RunOutcome::Completed(1));
    let run = engine.start(payroll_in_turns(vec![1, 0, 1, 2], 0)).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(2));
    assert_eq!(harness.remote.count("salary"), 3);
    assert_eq!(harness.all_reviews().await, []);
}

#[saga(version = 1, owner = "hr")]
pub async fn delegated_payroll(cx: &mut Saga, people: u32) -> Result<u32, Failed> {
    child(cx, payroll(people)).await.map_err(flatten)
}

#[tokio::test(start_paused = true)]
async fn salaries_that_an_abandoned_child_has_paid_need_no_decision_in_a_later_turn() {
    let harness = Harness::new();
    harness.remote.script("salary", &[Act::Apply, Act::Apply, Act::Refuse]);
    let builder = harness.worker().saga::<payroll>().saga::<delegated_payroll>().saga::<payroll_in_turns>();
    let engine = builder.start().await.unwrap();
    engine.start(delegated_payroll(5)).await.unwrap();
    let_workers_run().await;
    let review = harness.all_reviews().await.remove(0);
    let root = harness.person("root", Role::Admin);
    assert_done(root.decide(review.run, review.review, Decision::Abandon, "a wrong list", None).await.unwrap());
    let_workers_run().await;

    let reviews = harness.all_reviews().await.len();
    assert_eq!(outcome!(engine.start(payroll_in_turns(vec![0, 1, 3], 0)).await.unwrap()), RunOutcome::Completed(1));
    assert_eq!((harness.remote.made("salary"), harness.all_reviews().await.len()), (3, reviews));
}

#[tokio::test(start_paused = true)]
async fn children_that_are_started_again_charge_only_the_missed_invoice() {
    let harness = Harness::new();
    let engine = worker(&harness).await;
    assert_eq!(outcome!(engine.start(bills((0..30).collect())).await.unwrap()), RunOutcome::Completed(30));
    assert_eq!(outcome!(engine.start(bills((0..31).collect())).await.unwrap()), RunOutcome::Completed(1));
    assert_eq!(harness.remote.count("charge"), 31);
    assert_eq!(harness.all_reviews().await, []);
}

#[tokio::test(start_paused = true)]
async fn nine_of_ten_who_race_for_a_coupon_get_their_answer_soon_after_the_winner() {
    for takes in [3, 70] {
        let harness = Harness::new();
        let engine = harness.worker().settings(Settings::default()).saga::<coupon>().start().await.unwrap();
        let started = Instant::now();
        let mut runs = Vec::new();
        for _ in 0..10 {
            runs.push(engine.start(coupon(takes)).await.unwrap());
        }
        let mut refused = 0;
        for run in runs {
            refused += usize::from(matches!(outcome!(run), RunOutcome::Refused(_)));
        }
        assert_eq!(refused, 9);
        assert!(started.elapsed() < seconds(takes + takes / 4 + 2), "{:?}", started.elapsed());
        assert_eq!(harness.remote.sent(), ["charge", "receipt"]);
        assert_eq!(harness.all_reviews().await, []);
    }
}

#[tokio::test(start_paused = true)]
async fn a_duplicate_names_the_holder_is_no_pivot_and_needs_a_person_after_a_purge() {
    let harness = Harness::new();
    let engine = worker(&harness).await;
    let first = engine.start(payroll(1)).await.unwrap();
    assert_eq!(outcome!(first), RunOutcome::Completed(1));
    let cancelled = engine.start(late_salary(0)).await.unwrap();
    let_workers_run().await;
    let view = harness.anna().run_view(cancelled.id(), true).await.unwrap();
    assert_eq!(view.timeline[0].periods[0].text, "already done");
    assert_done(harness.anna().cancel(cancelled.id(), "a mistake").await.unwrap());
    assert!(matches!(outcome!(cancelled), RunOutcome::Cancelled { .. }));

    assert_eq!(outcome!(engine.start(late_salary(0)).await.unwrap()), RunOutcome::Completed(Some(first.id())));

    assert!(!harness.person("root", Role::Admin).purge(seconds(1), "old").await.unwrap().unwrap().is_empty());
    let after_purge = engine.start(late_salary(0)).await.unwrap().id();
    let review = format!("{:?}", harness.review(after_purge).await);
    assert!(review.contains("once_conflict"), "{review}");
    assert_eq!(harness.remote.sent(), ["salary"]);
}

#[tokio::test(start_paused = true)]
async fn a_call_is_sent_if_the_holder_unwinds_or_loses_a_race_after_its_pivot() {
    for unwinds in [true, false] {
        let harness = Harness::new();
        let engine = worker(&harness).await;
        let first = if unwinds {
            harness.remote.script("receipt", &[Act::Refuse]);
            engine.start(coupon(180)).await.unwrap().id()
        } else {
            engine.start(race_after_pivot()).await.unwrap().id()
        };
        let_workers_run().await;
        let second = engine.start(bill(1)).await.unwrap();
        assert_eq!(outcome!(second), RunOutcome::Completed(true), "after {first}");
        let view = harness.anna().run_view(second.id(), true).await.unwrap();
        assert_eq!(view.timeline[0].periods[0].text, "waited for its claim");
        assert_eq!((harness.remote.count("charge"), harness.remote.count("refund")), (2, 1));
        assert_eq!(harness.all_reviews().await, []);
    }
}

#[tokio::test(start_paused = true)]
async fn a_holder_in_doubt_gives_no_answer_until_its_review_is_decided() {
    for (delay, reviews) in [(minutes(5), 1), (minutes(70), 2)] {
        for was_applied in [true, false] {
            let harness = Harness::new();
            harness.remote.script("charge", &[Act::LoseRequest]);
            let engine = worker(&harness).await;
            let doubt = harness.review(engine.start(pay(1)).await.unwrap().id()).await;
            let second = engine.start(bill(1)).await.unwrap();
            tokio::time::sleep(delay).await;
            let decision = if was_applied { super::steps::mark_applied("7") } else { Decision::MarkNotApplied };
            harness.settle(&doubt, decision).await;
            tokio::time::sleep(minutes(15)).await;
            assert_eq!(outcome!(second), RunOutcome::Completed(!was_applied));
            assert_eq!(harness.all_reviews().await.len(), reviews);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_person_decides_if_the_effect_is_unconfirmed_or_a_sibling_may_be_undone() {
    let harness = Harness::new();
    harness.remote.script("charge", &[Act::LoseRequest]);
    harness.remote.script("remind", &[Act::LoseRequest]);
    let engine = worker(&harness).await;
    let doubt = harness.review(engine.start(pay(1)).await.unwrap().id()).await;
    let root = harness.person("root", Role::Admin);
    assert_done(root.decide(doubt.run, doubt.review, Decision::Abandon, "unknown", None).await.unwrap());
    let_workers_run().await;
    harness.violation(engine.start(bill(1)).await.unwrap().id(), "once_conflict").await;

    engine.start(dunning()).await.unwrap();
    let_workers_run().await;
    harness.violation(engine.start(reminder()).await.unwrap().id(), "once_conflict").await;

    engine.start(bills(vec![2, 2])).await.unwrap();
    let_workers_run().await;
    assert_eq!(harness.all_reviews().await.len(), 4);
    assert_eq!(harness.remote.sent(), ["charge", "remind", "charge"]);
}

#[tokio::test(start_paused = true)]
async fn nobody_waits_for_a_holder_whose_step_has_no_undo() {
    let harness = Harness::new();
    let engine = worker(&harness).await;
    engine.start(dunning()).await.unwrap();
    let_workers_run().await;
    assert_eq!(outcome!(engine.start(reminder()).await.unwrap()), RunOutcome::Completed(false));
    let second = engine.start(dunning()).await.unwrap().id();
    let_workers_run().await;
    let reviews = harness.reviews(second).await;
    assert!(offers(&reviews[0]).contains(&Action::MarkApplied));
}

#[test]
fn a_body_test_selects_its_duplicates() {
    let run = body(payroll(2)).duplicate(salary, |person| person == 0).stub(salary, |_| Ok(7)).run();
    assert_eq!(run.calls(), ["duplicate salary(0)", "salary(1)"]);
    assert!(matches!(run.outcome, BodyOutcome::Completed(1)));
    assert!(matches!(body(pay(1)).duplicate(charge, |_| true).run().outcome, BodyOutcome::InReview(_)));
}

mod simulated {
    use super::*;

    #[step(compensable(undo = release), idempotent, provisional, once(seat = seat))]
    pub async fn hold(_cx: &StepCx, seat: u32) -> Result<u32, PlainFailure> {
        Ok(seat)
    }

    pub async fn release(_cx: &UndoCx, _seat: u32, _made: StepOutput<'_, u32>) -> Result<(), PlainFailure> {
        Ok(())
    }

    #[step(irreversible, retriable, idempotent, once(payment = invoice))]
    pub async fn wire(_cx: &StepCx, invoice: u32) -> Result<u32, PlainFailure> {
        Ok(invoice)
    }

    /// The compiler accepts the error, because a duplicate is no pivot.
    #[saga(version = 1, owner = "billing")]
    pub async fn payout(cx: &mut Saga, invoice: u32) -> Result<u32, PlainFailure> {
        let Ok(wired) = wire(cx, invoice).or_duplicate().await? else {
            return Err(PlainFailure::refused("paid already"));
        };
        Ok(*wired)
    }

    #[saga(version = 1, owner = "billing")]
    pub async fn payouts(cx: &mut Saga) -> Result<(), PlainFailure> {
        let _ = child(cx, payout(7)).await;
        let _ = child(cx, payout(7)).await;
        Ok(())
    }

    #[saga(version = 1, owner = "billing")]
    pub async fn twice(cx: &mut Saga) -> Result<(), PlainFailure> {
        let _ = all!(cx, invoice in [7, 7] => { wire(cx, invoice).or_duplicate().await }).await?;
        Ok(())
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn try_seat(cx: &mut Saga) -> Result<(), PlainFailure> {
        if let Ok(held) = hold(cx, 1).or_duplicate().await? {
            undo(cx, held).await?;
        }
        Ok(())
    }

    #[test]
    fn a_competing_run_gets_an_answer_whatever_fails() {
        let summary = explore(|| payout(7)).everything().faults(1).prove();
        assert!(summary.events.contains_key("compete"), "{summary}");
        assert!(summary.ends.contains_key("refused, there: nothing"), "{summary}");
    }

    #[test]
    fn a_competitor_whose_effect_is_undone_is_never_the_answer() {
        explore(try_seat).everything().faults(0).prove();
    }

    #[test]
    fn children_and_branches_can_share_a_key() {
        explore(payouts).child::<payout>().events(0).faults(1).prove();
        explore(payouts).child::<payout>().faults(0).prove();
        explore(twice).events(0).faults(1).prove();
    }
}
