//! Which review "take over" opens, and when it does not stop a run.

use super::*;
use saga_core::journal::{Action, Reason, Review};
use saga_core::operator::OperatorAction::{PauseRun, ResumeRun, RetryNow, TakeOver};
use saga_core::time::{days, hours, minutes, seconds};
use saga_core::{Breaker, Defaults, Saga, StepCx, StepError, UndoCx, saga, step};
use saga_faults::{Act, Look, RemoteError};
use saga_operator::Stopped;

const BANK: Breaker = Breaker::named("bank");

#[step(compensable(undo = refund, expires_after = "6h"), idempotent(key), breaker = BANK)]
pub async fn charge(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("charge", cx.key(), 1).await
}

pub async fn refund(cx: &UndoCx<FakeRemote>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("refund", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "shop", deadline = "1h")]
pub async fn sold_out(cx: &mut Saga) -> Result<(), StepError<RemoteError>> {
    charge(cx).await?;
    Err(StepError::Failed(RemoteError::Refused))
}

impl Outage {
    async fn with_lasting_retries() -> Outage {
        let (store, bank) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), FakeRemote::default());
        let [anna, bert] =
            ["anna", "bert"].map(|name| OperatorClient::new(store.clone()).operator(person(name, Role::Admin)));
        let engine = Engine::builder(store, bank.clone()).defaults(Defaults::V1).saga::<sold_out>();
        Outage { engine: engine.start().await.unwrap(), bank, anna, bert }
    }

    async fn open_review(&self, run: RunId) -> Option<Review> {
        self.anna.client().client.inspect(run).await.unwrap().open_review().cloned()
    }

    async fn take_over(&self, run: RunId) -> Review {
        assert_eq!(self.perform(TakeOver { run }).await, "");
        let review = self.open_review(run).await.expect("a review is open");
        assert_eq!(self.stopped(run).await, Stopped::Yes { review: review.number });
        review
    }

    async fn stopped(&self, run: RunId) -> Stopped {
        self.anna.wait_until_stopped(run, Duration::ZERO).await.unwrap()
    }

    async fn settle(&self, run: RunId, decision: Decision) {
        let review = self.open_review(run).await.unwrap().number;
        assert_eq!(self.perform(OperatorAction::Decide { run, review, decision, seen: None }).await, "");
    }

    async fn history(&self, run: RunId) -> String {
        self.anna.readable_history(run).await.unwrap().into_iter().map(|entry| entry.words + "\n").collect()
    }
}

#[tokio::test(start_paused = true)]
async fn a_failing_undo_stops_until_it_is_handed_back() {
    let outage = Outage::with_lasting_retries().await;
    outage.bank.always("refund", Act::Busy);
    let run = outage.engine.start(sold_out()).await.unwrap().id();
    tokio::time::sleep(hours(2)).await;
    let review = outage.take_over(run).await;
    assert_eq!(review.reason, Reason::UndoFailed);
    assert!(review.last.message.starts_with("busy"), "{review:?}");
    assert_eq!(review.actions, [Action::Retry, Action::MarkUndone, Action::Escalate, Action::Abandon]);
    assert_has(&outage.perform(TakeOver { run }).await, "stopped already");

    let sent = outage.bank.count("refund");
    outage.bank.always("refund", Act::Apply);
    tokio::time::sleep(hours(2)).await;
    assert_eq!(outage.bank.count("refund"), sent);
    outage.settle(run, Decision::Retry).await;
    tokio::time::sleep(hours(1)).await;
    assert_eq!((outage.state(run).await, outage.bank.count("refund")), (State::Refused, sent + 1));
}

#[tokio::test(start_paused = true)]
async fn an_unanswered_undo_stops_only_once_it_can_no_longer_take_effect() {
    let outage = Outage::with_lasting_retries().await;
    outage.bank.always("refund", Act::LoseReply);
    let run = outage.engine.start(sold_out()).await.unwrap().id();
    tokio::time::sleep(seconds(5)).await;
    outage.anna.perform(&TakeOver { run }, "refunding by hand").await.unwrap().unwrap();
    let sent = outage.bank.count("refund");
    tokio::time::sleep(seconds(20)).await;
    assert_eq!(outage.stopped(run).await, Stopped::NotYet);
    tokio::time::sleep(seconds(20)).await;
    assert_eq!((outage.stopped(run).await, outage.bank.count("refund")), (Stopped::Yes { review: 1 }, sent));
}

#[tokio::test(start_paused = true)]
async fn the_review_warns_of_an_undo_window_that_has_closed() {
    let outage = Outage::with_lasting_retries().await;
    outage.bank.always("refund", Act::Busy);
    let run = outage.engine.start(sold_out()).await.unwrap().id();
    // A pause that begins after the deadline lasts until it is ended.
    tokio::time::sleep(hours(2)).await;
    outage.perform(PauseRun { run }).await;
    tokio::time::sleep(hours(7)).await;
    assert_eq!(outage.take_over(run).await.last.code.as_deref(), Some("undo_too_late"));
}

#[tokio::test(start_paused = true)]
async fn a_call_that_waits_at_a_breaker_is_not_sent_when_it_closes() {
    let outage = Outage::with_lasting_retries().await;
    outage.perform(OperatorAction::SetMaintenance { breaker: "bank".to_owned(), duration: Some(minutes(10)) }).await;
    let run = outage.engine.start(sold_out()).await.unwrap().id();
    let review = outage.take_over(run).await;
    assert_eq!((review.reason, review.last.code.as_deref()), (Reason::ForwardExhausted, Some("maintenance")));
    tokio::time::sleep(minutes(20)).await;
    assert_eq!(outage.bank.count("charge"), 0);
    outage.settle(run, Decision::Retry).await;
    tokio::time::sleep(minutes(10)).await;
    assert_eq!(outage.bank.count("charge"), 1);
}

#[tokio::test(start_paused = true)]
async fn a_call_in_doubt_stops_at_its_quiet_time_and_is_offered_no_unsafe_retry() {
    let outage = Outage::new().await;
    outage.bank.script("book", &[Act::LoseReply]);
    outage.bank.looks("book", &[Look::Busy, Look::Truth]);
    let run = outage.engine.start(rental()).await.unwrap().id();
    assert_eq!(outage.perform(TakeOver { run }).await, "");
    // The booking can appear until its `settle` of 20 minutes has passed.
    tokio::time::sleep(minutes(18)).await;
    assert_eq!(outage.stopped(run).await, Stopped::NotYet);
    tokio::time::sleep(minutes(2)).await;
    let review = outage.open_review(run).await.expect("a review is open");
    assert_eq!((review.reason, review.last.message.as_str()), (Reason::UnknownOutcome, "busy"));
    assert!(!review.actions.contains(&Action::Retry), "{review:?}");
    outage.settle(run, Decision::Verify).await;
    assert_eq!((outage.state(run).await, outage.bank.count("book")), (State::Completed, 1));
}

#[tokio::test(start_paused = true)]
async fn an_attempt_in_flight_ends_first_and_may_make_the_request_too_late() {
    for (retry, expected) in [(Act::Hang, State::Review), (Act::Slow(minutes(5)), State::Completed)] {
        let outage = Outage::new().await;
        outage.bank.script("hold", &[Act::Busy, retry]);
        let run = outage.engine.start(deposit(1)).await.unwrap().id();
        outage.perform(RetryNow { run }).await;
        assert_eq!(outage.perform(TakeOver { run }).await, "");
        assert_eq!(outage.stopped(run).await, Stopped::NotYet);
        tokio::time::sleep(hours(3)).await;
        assert_eq!((outage.state(run).await, outage.bank.count("hold")), (expected, 2));
        let is_late = expected == State::Completed;
        assert_eq!(matches!(outage.stopped(run).await, Stopped::No { .. }), is_late);
        assert_eq!(outage.history(run).await.contains("no longer retrying that call"), is_late);
    }
}

#[tokio::test(start_paused = true)]
async fn a_request_about_an_earlier_call_does_not_stop_the_run() {
    let outage = Outage::new().await;
    outage.bank.always("book", Act::Busy);
    let run = outage.engine.start(rental()).await.unwrap().id();
    let_workers_run().await;
    let request = serde_json::from_str(r#"{"open_review":{"by":"bert","calls":[0]}}"#).unwrap();
    let client = &outage.bert.client().client;
    client.post(client.directive_item(run, &request, "bert").unwrap()).await.unwrap();
    let_workers_run().await;
    assert!(matches!(outage.stopped(run).await, Stopped::No { .. }));
    assert_has(&outage.history(run).await, "bert asked to take the run over, but it is no longer retrying");
}

#[tokio::test(start_paused = true)]
async fn a_pause_holds_the_other_branches_between_two_reviews() {
    let outage = Outage::new().await;
    outage.bank.always("hold", Act::Busy);
    let run = outage.engine.start(two_deposits()).await.unwrap().id();
    let first = outage.take_over(run).await;
    tokio::time::sleep(days(1)).await;
    outage.perform(PauseRun { run }).await;
    let by_hand = || serde_json::from_str(r#"{"mark_applied":{"output":"1"}}"#).unwrap();
    outage.settle(run, by_hand()).await;
    assert_ne!(outage.take_over(run).await.call, first.call);
    outage.settle(run, by_hand()).await;
    assert_eq!(outage.state(run).await, State::Waiting);
    outage.perform(ResumeRun { run }).await;
    assert_eq!((outage.state(run).await, outage.bank.count("hold")), (State::Completed, 2));
}

#[tokio::test(start_paused = true)]
async fn a_run_that_is_not_retrying_is_refused_and_names_its_retrying_child() {
    let outage = Outage::new().await;
    outage.bank.script("hold", &[Act::Hold, Act::Busy]);
    let run = outage.engine.start(deposit(1)).await.unwrap().id();
    assert_has(&outage.perform(TakeOver { run }).await, "not retrying");
    let run = outage.engine.start(rental()).await.unwrap().id();
    let refusal = outage.perform(TakeOver { run }).await;
    let child = refusal.rsplit(' ').next().unwrap().parse().unwrap();
    assert_eq!(outage.take_over(child).await.reason, Reason::ForwardExhausted);
}

#[tokio::test(start_paused = true)]
async fn a_batch_does_not_hand_back_a_run_that_was_taken_over() {
    let outage = Outage::new().await;
    outage.bank.always("hold", Act::Busy);
    let run = outage.engine.start(deposit(1)).await.unwrap().id();
    outage.take_over(run).await;
    assert_eq!(skipped(&preview(&outage.bert, BatchOperation::Retry).await, "taken it over"), 1);

    // The operator's own decision ends that protection.
    outage.settle(run, Decision::Retry).await;
    outage.bank.always("hold", Act::Apply);
    carry_out(&outage.bert, &preview(&outage.bert, BatchOperation::Retry).await).await;
    assert_eq!(outage.state(run).await, State::Completed);
}
