//! The review of a wait at a breaker closes when the service is back, and that allows nothing which needs a person.

use super::breakers::{PROVIDER, Provider, Site, payment, submission};
use super::service::pass;
use saga_core::decide::State;
use saga_core::journal::Decision;
use saga_core::operator::OperatorAction;
use saga_core::simulate::{End, World, explore};
use saga_core::store::{Page, ReviewRow, Store};
use saga_core::time::{hours, minutes, seconds};
use saga_core::{
    Breaker, Defaults, Engine, PlainFailure, Saga, StepCx, StepOutput, UndoCx, child, continue_as_new, saga, sleep,
    step,
};

#[step(compensable(undo = release, expires_after = "40m"), idempotent, breaker = PROVIDER)]
pub async fn authorize(cx: &StepCx<Provider>) -> Result<(), PlainFailure> {
    cx.env().call("authorization").await
}

pub async fn release(cx: &UndoCx<Provider>, _: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().call("release").await
}

#[saga(version = 1, owner = "shop", deadline = "5m")]
pub async fn withdrawn_order(cx: &mut Saga) -> Result<(), PlainFailure> {
    authorize(cx).await?;
    sleep(cx, seconds(10)).await;
    Err(PlainFailure::refused("withdrawn"))
}

#[step(no_undo, idempotent, breaker = PROVIDER, total_timeout = "30m")]
pub async fn send_offer(cx: &StepCx<Provider>) -> Result<(), PlainFailure> {
    cx.env().call("offer").await
}

#[saga(version = 1, owner = "shop")]
pub async fn offer(cx: &mut Saga) -> Result<(), PlainFailure> {
    send_offer(cx).await?;
    Ok(())
}

#[step(compensable(undo = return_credit), idempotent, once(payment = order))]
pub async fn use_credit(_cx: &StepCx<Provider>, order: &str) -> Result<(), PlainFailure> {
    std::hint::black_box(order);
    Ok(())
}

pub async fn return_credit(_cx: &UndoCx<Provider>, _: &str, _: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn payment_on_credit(cx: &mut Saga, order: String) -> Result<(), PlainFailure> {
    use_credit(cx, &order).await?;
    sleep(cx, minutes(125)).await;
    Err(PlainFailure::refused("no credit"))
}

impl Site {
    /// Starts a worker whose calls wait ten minutes at the breaker.
    async fn impatient_worker(&self, defaults: Defaults) -> Engine<Provider> {
        let builder = self.builder().saga::<withdrawn_order>().saga::<offer>().saga::<payment_on_credit>();
        builder.defaults(defaults).breaker(PROVIDER.max_wait(minutes(10))).start().await.unwrap()
    }

    async fn reviews(&self, only_open: bool) -> Vec<ReviewRow> {
        self.store.reviews(only_open, Page::first(100)).await.unwrap()
    }

    async fn open_codes(&self) -> Vec<String> {
        self.reviews(true).await.into_iter().filter_map(|review| review.last.code).collect()
    }

    /// Ends the outage, and lets a new call find that out.
    async fn recover(&self, engine: &Engine<Provider>) {
        self.requests().capacity = None;
        self.requests().log.clear();
        engine.start(submission("new".into())).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn reviews_close_when_the_service_is_back_unless_they_are_taken() {
    for (defaults, completed) in [(Defaults::V0, 0), (Defaults::V1, 9)] {
        let site = Site::new();
        let engine = site.impatient_worker(defaults).await;
        site.requests().capacity = Some(0);
        for number in 0..10 {
            engine.start(submission(number.to_string())).await.unwrap();
        }
        pass(1_200).await;
        let ReviewRow { run, review, .. } = site.reviews(true).await[0];
        site.perform(OperatorAction::Assign { run, review, to: Some("anna".into()), seen_assignee: None }).await;
        site.recover(&engine).await;
        pass(900).await;
        assert_eq!(site.count(State::Completed).await, completed + 1);
        assert_eq!(site.reviews(false).await.len(), 10);
        assert!(site.reviews(true).await.iter().any(|open| open.run == run));
    }
}

#[tokio::test(start_paused = true)]
async fn one_run_leaves_its_review_to_probe_if_no_other_call_does() {
    let site = Site::new();
    let engine = site.impatient_worker(Defaults::V1).await;
    site.requests().capacity = Some(0);
    for number in 0..20 {
        engine.start(submission(number.to_string())).await.unwrap();
    }
    for _ in 0..9 {
        pass(660).await;
        assert!(site.reviews(true).await.len() >= 19);
    }
    assert_eq!(site.reviews(false).await.len(), 21);
    site.requests().capacity = None;
    pass(3 * 3_600).await;
    assert_eq!(site.count(State::Completed).await, 20);
}

#[tokio::test(start_paused = true)]
async fn lone_run_continues_after_an_outage_and_a_lone_bad_order_stays_in_review() {
    for (name, states, reviews) in [("good", (1, 0), 1), ("bad", (0, 1), 2)] {
        let site = Site::new();
        let engine = site.impatient_worker(Defaults::V1).await;
        site.requests().capacity = Some(0);
        engine.start(submission(name.into())).await.unwrap();
        pass(1_200).await;
        site.requests().capacity = None;
        pass(5 * 3_600).await;
        assert_eq!((site.count(State::Completed).await, site.count(State::Review).await), states);
        assert_eq!(site.reviews(false).await.len(), reviews);
    }
}

#[tokio::test(start_paused = true)]
async fn undo_that_expires_in_review_is_not_sent() {
    for was_asked_for_in_time in [false, true] {
        let site = Site::new();
        let engine = site.impatient_worker(Defaults::V1).await;
        let run = engine.start(withdrawn_order()).await.unwrap().id();
        pass(1).await;
        site.requests().capacity = Some(0);
        pass(900).await;
        if was_asked_for_in_time {
            // A person retries the undo in time, but the breaker keeps it from being sent.
            site.maintain(minutes(5)).await;
            for decision in [Decision::Escalate { owner: "finance".into() }, Decision::Retry] {
                site.perform(OperatorAction::Decide { run, review: 1, decision, seen: None }).await;
                pass(70).await;
            }
        }
        pass(1_800).await;
        assert_eq!(site.open_codes().await, ["breaker_open"]);
        site.recover(&engine).await;
        pass(3_000).await;
        assert_eq!(site.open_codes().await, ["undo_too_late"]);
        assert_eq!(site.requests().log.len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn retry_of_an_escalated_review_sends_no_expired_undo() {
    let site = Site::new();
    let engine = site.impatient_worker(Defaults::V1).await;
    let run = engine.start(withdrawn_order()).await.unwrap().id();
    pass(1).await;
    site.requests().capacity = Some(0);
    pass(900).await;
    let decide = |decision| OperatorAction::Decide { run, review: 1, decision, seen: None };
    site.perform(decide(Decision::Escalate { owner: "finance".into() })).await;
    pass(1_800).await;
    site.recover(&engine).await;
    pass(3_000).await;
    site.perform(decide(Decision::Retry)).await;
    pass(70).await;
    assert_eq!(site.open_codes().await, ["undo_too_late"]);
    assert_eq!(site.requests().log.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn step_whose_total_timeout_ends_in_review_is_not_sent() {
    let site = Site::new();
    let engine = site.impatient_worker(Defaults::V1).await;
    site.requests().capacity = Some(0);
    // The first calls fail, and the last ones are never sent.
    for _ in 0..30 {
        engine.start(offer()).await.unwrap();
        pass(1).await;
    }
    pass(1_900).await;
    assert_eq!(site.reviews(true).await.len(), 30);
    site.recover(&engine).await;
    pass(1_800).await;
    assert_eq!((site.count(State::Refused).await, site.requests().log.len()), (30, 1));
}

#[tokio::test(start_paused = true)]
async fn run_that_a_person_has_taken_over_at_a_breaker_stays_in_review() {
    let site = Site::new();
    let engine = site.impatient_worker(Defaults::V1).await;
    site.requests().capacity = Some(0);
    let mut runs = Vec::new();
    for number in 0..20 {
        runs.push(engine.start(submission(number.to_string())).await.unwrap().id());
        pass(1).await;
    }
    site.perform(OperatorAction::TakeOver { run: runs[19] }).await;
    site.recover(&engine).await;
    pass(600).await;
    assert_eq!(site.open_codes().await, ["breaker_open"]);
    assert_eq!(site.count(State::Completed).await, 20);
}

#[tokio::test(start_paused = true)]
async fn call_that_has_closed_the_review_of_its_claim_keeps_its_total_timeout() {
    let site = Site::new();
    let engine = site.impatient_worker(Defaults::V1).await;
    site.maintain(hours(5)).await;
    engine.start(payment_on_credit("1".into())).await.unwrap();
    pass(1).await;
    engine.start(payment("1".into())).await.unwrap();
    pass(200 * 60).await;
    assert_eq!((site.reviews(false).await.len(), site.count(State::Completed).await), (1, 1));
}

const COURIER: Breaker = Breaker::named("courier").failure_threshold(1).max_wait(hours(1));

#[step(compensable(undo = cancel_courier), idempotent(key), breaker = COURIER)]
pub async fn book_courier(cx: &StepCx) -> Result<u64, PlainFailure> {
    std::hint::black_box(cx.key());
    Ok(1)
}

pub async fn cancel_courier(_cx: &UndoCx, _: StepOutput<'_, u64>) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "logistics")]
pub async fn pickup(cx: &mut Saga) -> Result<(), PlainFailure> {
    book_courier(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "logistics")]
pub async fn pickups(cx: &mut Saga, is_due: bool) -> Result<(), PlainFailure> {
    if !is_due {
        sleep(cx, minutes(1)).await;
        return continue_as_new(cx, pickups(true)).await;
    }
    child(cx, pickup()).await?;
    sleep(cx, minutes(1)).await;
    Err(PlainFailure::refused("withdrawn"))
}

#[test]
fn simulated_child_of_a_later_turn_closes_the_reviews_of_its_step_and_its_undo() {
    let (sender, receiver) = std::sync::mpsc::channel();
    let observe = move |end: &End| {
        for review in end.children.iter().flat_map(|child| &child.run.reviews) {
            if review.last.code.as_deref() == Some("breaker_open") && !review.open {
                sender.send(review.reason.name()).unwrap();
            }
        }
        true
    };
    let simulation = explore(|| pickups(false)).environment(World::clone).child::<pickup>().defaults(Defaults::V1);
    let summary = simulation.everything().faults(0).check("the end is observed", observe).prove();
    let closed = std::collections::BTreeSet::from_iter(receiver.try_iter());
    assert_eq!(closed, ["forward_exhausted", "undo_failed"].into(), "{summary}");
}
