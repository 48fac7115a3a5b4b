//! A second call with the same business key is not sent.

use super::steps::{charge, hold, mark_applied, offers, pay, pay_by_wire};
use crate::fixtures::{Act, FakeRemote, RemoteError, settings};
use crate::harness::{Failed, Harness, assert_done, let_workers_run, outcome, to_refusal};
use saga_core::journal::{Action, Decision};
use saga_core::operator::{Answer, Role};
use saga_core::store::{Page, RegisterStore, ReviewFilter, Store, StoreError, StoreFuture, Write};
use saga_core::time::{minutes, seconds};
use saga_core::{
    Engine, PlainFailure, RunOutcome, Saga, StepCx, all, child, continue_as_new, first, saga, sleep, step, undo,
};
use saga_faults::intercept::{CommitFuture, FallbackCommits, InterceptedStore, Interceptor};
use serde::{Deserialize, Serialize};
use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

const CONFLICT: &str = "once_conflict";

#[tokio::test(start_paused = true)]
async fn a_second_run_opens_a_review_that_names_the_holder_on_both_commit_paths() {
    for has_extras in [true, false] {
        let harness = Harness::new();
        let fallback = InterceptedStore::new(harness.store.clone(), Arc::new(FallbackCommits));
        let store: Arc<dyn Store> = if has_extras { harness.store.clone() } else { Arc::new(fallback) };
        let engine =
            Engine::builder(store, harness.remote.clone()).settings(settings()).saga::<pay>().start().await.unwrap();
        let first = engine.start(pay(1)).await.unwrap();
        assert_eq!(outcome!(first), RunOutcome::Completed(7));
        let second = engine.start(pay(1)).await.unwrap();
        let review = harness.violation(second.id(), CONFLICT).await;
        assert!(review.last.message.contains(&first.id().to_string()), "{review:?}");
        assert!(!offers(&review).contains(&Action::MarkApplied), "an unwind would refund the holder's payment");

        harness.settle(&review, Decision::Retry).await;
        harness.settle(&harness.violation(second.id(), CONFLICT).await, Decision::MarkNotApplied).await;
        assert!(matches!(outcome!(second), RunOutcome::Refused(_)));
        harness.violation(engine.start(pay(1)).await.unwrap().id(), CONFLICT).await;
        assert_eq!(harness.remote.sent(), ["charge"]);

        assert_eq!(outcome!(engine.start(pay(2)).await.unwrap()), RunOutcome::Completed(7));
        assert_eq!(outcome!(engine.start(pay(1)).tenant("north").await.unwrap()), RunOutcome::Completed(7));
    }
}

#[tokio::test(start_paused = true)]
async fn steps_share_a_key_and_an_approval_covers_the_decisions() {
    for (decision, wires) in [(Decision::MarkUndone, 1), (mark_applied("7"), 0)] {
        let harness = Harness::new();
        let engine = harness.worker().saga::<pay>().saga::<pay_by_wire>().start().await.unwrap();
        assert!(matches!(outcome!(engine.start(pay(1)).await.unwrap()), RunOutcome::Completed(_)));
        let run = engine.start(pay_by_wire("1".to_owned())).await.unwrap();
        let review = harness.violation(run.id(), CONFLICT).await.review;
        let answer = harness.anna().decide(run.id(), review, decision, "see the statement", None).await.unwrap();
        let Answer::Proposed { at } = answer else { panic!("{answer}") };
        assert_done(harness.person("ben", Role::Admin).approve(run.id(), review, at, "agreed", None).await.unwrap());
        assert_eq!(outcome!(run), RunOutcome::Completed(7));
        assert_eq!(harness.remote.count("wire"), wires);
        assert_eq!(harness.audit_log().await, ["anna propose", "ben approve"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_cancel_settles_a_conflict_and_undoes_the_earlier_steps() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<instalments>().start().await.unwrap();
    let run = engine.start(instalments(1, 1)).await.unwrap();
    let review = harness.violation(run.id(), CONFLICT).await;
    assert!(!offers(&review).contains(&Action::MarkUndone), "the holder could still refund, or ship unpaid");
    assert_done(harness.anna().cancel(run.id(), "a duplicate").await.unwrap());
    assert!(matches!(outcome!(run), RunOutcome::Cancelled { .. }));
    assert_eq!(harness.remote.sent(), ["charge", "hold", "void", "refund"]);
    assert_eq!(harness.reviews(run.id()).await, []);
}

#[tokio::test(start_paused = true)]
async fn releasing_one_claim_twice_sends_one_call() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<pay>().start().await.unwrap();
    assert!(matches!(outcome!(engine.start(pay(1)).await.unwrap()), RunOutcome::Completed(_)));
    let mut reviews = Vec::new();
    for _ in 0..2 {
        reviews.push(harness.violation(engine.start(pay(1)).await.unwrap().id(), CONFLICT).await);
    }
    for review in &reviews {
        harness.settle(review, Decision::MarkUndone).await;
    }
    assert!(harness.violation(reviews[1].run, CONFLICT).await.last.message.contains(&reviews[0].run.to_string()));
    assert_eq!(harness.remote.count("charge"), 2);
}

#[tokio::test(start_paused = true)]
async fn a_holder_in_doubt_keeps_its_claim_until_its_outcome_is_known() {
    let harness = Harness::new();
    harness.remote.script("charge", &[Act::LoseRequest]);
    let engine = harness.worker().saga::<pay>().start().await.unwrap();
    let doubt = harness.review(engine.start(pay(1)).await.unwrap().id()).await;
    let second = engine.start(pay(1)).await.unwrap();
    let conflict = harness.violation(second.id(), CONFLICT).await;
    assert!(!offers(&conflict).contains(&Action::MarkUndone), "the holder could still be retried");
    harness.settle(&doubt, Decision::MarkNotApplied).await;
    harness.settle(&conflict, Decision::Retry).await;
    assert_eq!(outcome!(second), RunOutcome::Completed(7));
    assert_eq!(harness.remote.standing("charge"), 1);
}

#[tokio::test(start_paused = true)]
async fn a_call_waits_for_a_holder_in_flight_but_not_forever() {
    let harness = Harness::new();
    harness.remote.script("charge", &[Act::Hold]);
    let engine = Engine::builder(harness.store.clone(), harness.remote.clone()).saga::<pay>().start().await.unwrap();
    engine.start(pay(1)).await.unwrap();
    let (second, third) = (engine.start(pay(1)).await.unwrap(), engine.start(pay(1)).await.unwrap());
    tokio::time::sleep(minutes(50)).await;
    assert_eq!(
        harness.store.run(second.id()).await.unwrap().unwrap().why.unwrap(),
        "waits for another call with the same `payment`"
    );
    assert_eq!(third.cancel("anna", "a duplicate").await.unwrap(), typed_sagas::CancelResult::Accepted);
    assert!(matches!(outcome!(third), RunOutcome::Cancelled { .. }));
    tokio::time::sleep(minutes(20)).await;
    harness.violation(second.id(), CONFLICT).await;
    assert_eq!(harness.remote.sent(), ["charge"]);
}

#[saga(version = 1, owner = "billing")]
pub async fn batch(cx: &mut Saga, invoices: Vec<u32>) -> Result<usize, Failed> {
    let paid = all!(cx, invoice in invoices => { Ok(charge(cx, invoice).await.is_ok()) }).await?;
    Ok(paid.into_iter().filter(|is_paid| *is_paid).count())
}

#[tokio::test(start_paused = true)]
async fn a_branch_gets_the_claim_of_a_refused_branch_but_not_of_a_paid_one() {
    let harness = Harness::new();
    harness.remote.script("charge", &[Act::Refuse]);
    let engine = harness.worker().saga::<batch>().start().await.unwrap();
    assert_eq!(outcome!(engine.start(batch(vec![0, 0])).await.unwrap()), RunOutcome::Completed(1));

    let run = engine.start(batch((1..=150).chain([5]).collect())).await.unwrap();
    harness.settle(&harness.violation(run.id(), CONFLICT).await, Decision::MarkNotApplied).await;
    assert_eq!(outcome!(run), RunOutcome::Completed(150));
    assert_eq!(harness.remote.standing("charge"), 151);
}

#[saga(version = 1, owner = "billing")]
pub async fn race_and_correct(cx: &mut Saga) -> Result<u64, Failed> {
    let paid = first!(
        cx,
        {
            let paid = charge(cx, 1).await?;
            sleep(cx, minutes(1)).await;
            Ok::<_, Failed>(paid)
        },
        { charge(cx, 1).await }
    )
    .await?;
    undo(cx, paid).await?;
    Ok(*charge(cx, 1).await?)
}

#[tokio::test(start_paused = true)]
async fn neither_the_loser_of_a_race_nor_an_undone_call_conflicts() {
    let harness = Harness::new();
    harness.remote.script("charge", &[Act::Slow(seconds(3))]);
    let engine = harness.worker().saga::<race_and_correct>().start().await.unwrap();
    assert_eq!(outcome!(engine.start(race_and_correct()).await.unwrap()), RunOutcome::Completed(7));
    assert_eq!(harness.remote.sent(), ["charge", "refund", "charge"]);
}

#[saga(version = 1, owner = "billing", keeps(pay))]
pub async fn monthly(cx: &mut Saga, months: Vec<u32>) -> Result<(), PlainFailure> {
    let Some((month, later)) = months.split_first() else { return Ok(()) };
    child(cx, pay(*month)).await.map_err(to_refusal)?;
    continue_as_new(cx, monthly(later.to_vec())).await
}

#[tokio::test(start_paused = true)]
async fn the_child_of_a_later_turn_conflicts_with_that_of_an_earlier_one() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<monthly>().saga::<pay>().start().await.unwrap();
    engine.start(monthly(vec![1, 2, 1])).await.unwrap();
    let_workers_run().await;
    let reviews = harness.anna().reviews(ReviewFilter::default(), Page::first(9)).await.unwrap();
    assert_eq!(Vec::from_iter(reviews.iter().map(|review| review.last.code.as_deref())), [Some(CONFLICT)]);
    assert_eq!(harness.remote.count("charge"), 2);
}

#[step(no_undo, not_idempotent, once(reminder = invoices[0]))]
pub async fn remind(cx: &StepCx<FakeRemote>, invoices: &[u32]) -> Result<u64, RemoteError> {
    let _ = invoices;
    cx.env().act("remind", cx.key(), 1).await
}

#[saga(version = 1, owner = "billing")]
pub async fn dunning(cx: &mut Saga, invoices: Vec<u32>) -> Result<u64, Failed> {
    Ok(*remind(cx, &invoices).await?)
}

#[tokio::test(start_paused = true)]
async fn an_error_with_an_unknown_outcome_keeps_the_claim() {
    let harness = Harness::new();
    harness.remote.script("remind", &[Act::Refuse, Act::LoseReply]);
    let engine = harness.worker().saga::<dunning>().start().await.unwrap();
    for _ in 0..2 {
        assert!(matches!(outcome!(engine.start(dunning(vec![1])).await.unwrap()), RunOutcome::Refused(_)));
    }
    harness.violation(engine.start(dunning(vec![1])).await.unwrap().id(), CONFLICT).await;
}

#[tokio::test(start_paused = true)]
async fn a_call_whose_key_panics_is_not_sent() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<dunning>().start().await.unwrap();
    let review = harness.violation(engine.start(dunning(Vec::new())).await.unwrap().id(), "body_stuck").await;
    assert_eq!(review.last.message, "cannot compute the `once` key of `remind`: the expression panicked");
    assert_eq!(harness.remote.count("remind"), 0);

    let adoption = engine.adopt(dunning(Vec::new())).applied::<remind>(&7, "old-1", "the old system");
    let run = adoption.by(&harness.person("root", Role::Admin), "moving").await.unwrap().unwrap();
    assert_eq!(outcome!(engine.run::<dunning>(run).await.unwrap()), RunOutcome::Completed(7));
    assert!(harness.review(run).await.last.message.contains("Nothing keeps another call from repeating"));
}

fn unordered(count: u32) -> Vec<u32> {
    HashSet::<u32>::from_iter(0..count).into_iter().collect()
}

#[step(no_undo, idempotent, once(statement = unordered(count)))]
pub async fn send_statement(_cx: &StepCx<FakeRemote>, count: u32) -> Result<u32, RemoteError> {
    Ok(count)
}

#[saga(version = 1, owner = "billing")]
pub async fn statement(cx: &mut Saga) -> Result<u32, Failed> {
    Ok(*send_statement(cx, 9).await?)
}

#[tokio::test(start_paused = true)]
async fn a_call_whose_key_varies_is_not_sent() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<statement>().start().await.unwrap();
    let review = harness.violation(engine.start(statement()).await.unwrap().id(), "body_stuck").await;
    assert!(review.last.message.contains("it varies for the same inputs"), "{review:?}");
}

#[derive(Serialize, Deserialize)]
pub struct Seats(HashSet<u32>);

#[step(irreversible, idempotent, once(booking = seats))]
pub async fn book_seats(_cx: &StepCx<FakeRemote>, seats: &Seats) -> Result<usize, RemoteError> {
    Ok(seats.0.len())
}

#[saga(version = 1, owner = "billing")]
pub async fn booking(cx: &mut Saga, seats: Seats) -> Result<usize, Failed> {
    Ok(*book_seats(cx, &seats).await?)
}

#[tokio::test(start_paused = true)]
async fn equal_sets_are_one_key() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<booking>().start().await.unwrap();
    let book = async |seats| engine.start(booking(Seats((0..seats).collect()))).await.unwrap();
    assert_eq!([outcome!(book(9).await), outcome!(book(8).await)], [9, 8].map(RunOutcome::Completed));
    harness.violation(book(9).await.id(), "once_conflict").await;
}

#[derive(Default)]
struct CountWrites(AtomicUsize);

impl Interceptor for CountWrites {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        self.0.fetch_add(1, Ordering::Relaxed);
        store.commit(writes)
    }

    fn swap<'a>(
        &'a self,
        registers: &'a dyn RegisterStore,
        name: &str,
        expected: Option<String>,
        value: Option<String>,
    ) -> StoreFuture<'a, bool> {
        self.0.fetch_add(name.starts_with("once").into(), Ordering::Relaxed);
        registers.swap_register(name, expected, value)
    }
}

#[saga(version = 1, owner = "billing", keeps(hold))]
pub async fn instalments(cx: &mut Saga, first: u32, second: u32) -> Result<u64, Failed> {
    charge(cx, first).await?;
    hold(cx).await?;
    Ok(*charge(cx, second).await?)
}

#[tokio::test(start_paused = true)]
async fn a_free_claim_shares_the_commit_of_its_intent() {
    let (harness, writes) = (Harness::new(), Arc::new(CountWrites::default()));
    let store = Arc::new(InterceptedStore::new(harness.store.clone(), writes.clone()));
    let engine = Engine::builder(store, harness.remote.clone()).saga::<instalments>().start().await.unwrap();
    assert!(matches!(outcome!(engine.start(instalments(1, 2)).await.unwrap()), RunOutcome::Completed(_)));
    assert_eq!(writes.0.load(Ordering::Relaxed), 4, "one for each step, and one for the end");

    // The refused commit also had the outcome of `hold`, which must not be lost.
    harness.violation(engine.start(instalments(3, 2)).await.unwrap().id(), CONFLICT).await;
    assert_eq!(harness.remote.sent(), ["charge", "hold", "charge", "charge", "hold"]);
}

#[saga(version = 1, owner = "billing", exclusive(account))]
pub async fn pay_exclusively(cx: &mut Saga, account: u32, invoice: u32) -> Result<u32, Failed> {
    charge(cx, invoice).await?;
    Ok(account)
}

#[tokio::test(start_paused = true)]
async fn a_run_that_is_created_with_its_exclusive_key_takes_its_claim_too() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<pay_exclusively>().start().await.unwrap();
    for invoice in [1, 2] {
        assert_eq!(outcome!(engine.start(pay_exclusively(1, invoice)).await.unwrap()), RunOutcome::Completed(1));
    }
    harness.violation(engine.start(pay_exclusively(2, 2)).await.unwrap().id(), CONFLICT).await;
}

/// Fails the first release of a claim.
#[derive(Default)]
struct FailsOneRelease(AtomicUsize);

impl Interceptor for FailsOneRelease {
    fn swap<'a>(
        &'a self,
        registers: &'a dyn RegisterStore,
        name: &str,
        expected: Option<String>,
        value: Option<String>,
    ) -> StoreFuture<'a, bool> {
        if name.starts_with("once") && value.is_none() && self.0.fetch_add(1, Ordering::Relaxed) == 0 {
            return Box::pin(std::future::ready(Err(StoreError::Unavailable("a failover".to_owned()))));
        }
        registers.swap_register(name, expected, value)
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_release_does_not_interrupt_the_attempts_of_other_branches() {
    let (harness, releases) = (Harness::new(), Arc::new(FailsOneRelease::default()));
    harness.remote.script("charge", &[Act::Refuse, Act::Slow(seconds(5))]);
    let store = Arc::new(InterceptedStore::new(harness.store.clone(), releases.clone()));
    let engine = Engine::builder(store, harness.remote.clone()).saga::<batch>().start().await.unwrap();
    assert_eq!(outcome!(engine.start(batch(vec![1, 2])).await.unwrap()), RunOutcome::Completed(1));
    assert_eq!(releases.0.load(Ordering::Relaxed), 2);
}
