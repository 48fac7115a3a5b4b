//! A wait for an exclusive key tells a person when it lasts too long, and continues by itself when the key is free.

use crate::fixtures::{Act, FakeRemote};
use crate::harness::{Go, Harness, assert_done, charge, let_workers_run, outcome, to_refusal};
use saga_core::journal::Decision;
use saga_core::store::{Page, ReviewRow, Store};
use saga_core::time::{hours, minutes};
use saga_core::{Engine, PlainFailure, RunOutcome, Saga, Settings, child, continue_as_new, saga, signal, sleep};

#[saga(version = 1, owner = "payments", exclusive(account))]
pub async fn credit(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
    charge(cx, 1).await.map_err(to_refusal)?;
    Ok(account)
}

#[saga(version = 1, owner = "payments", exclusive(account))]
pub async fn move_money(cx: &mut Saga, account: u32, to: u32) -> Result<u32, PlainFailure> {
    charge(cx, 1).await.map_err(to_refusal)?;
    sleep(cx, minutes(1)).await;
    child(cx, credit(to)).await.map_err(to_refusal)?;
    Ok(account)
}

#[saga(version = 1, owner = "payments", exclusive(account))]
pub async fn freeze(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
    signal::<Go>(cx).forever().await;
    Ok(account)
}

#[saga(version = 1, owner = "payments", exclusive(account))]
pub async fn audit(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
    sleep(cx, minutes(20)).await;
    Ok(account)
}

#[saga(version = 1, owner = "payments", exclusive(account))]
pub async fn membership(cx: &mut Saga, account: u32) -> Result<(), PlainFailure> {
    sleep(cx, minutes(10)).await;
    continue_as_new(cx, membership(account)).await
}

#[saga(version = 1, owner = "payments", exclusive(account), deadline = "3h")]
pub async fn urgent_credit(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
    charge(cx, 1).await.map_err(to_refusal)?;
    Ok(account)
}

impl Harness {
    /// Returns settings with which a worker is cheap to run for hours.
    pub(crate) fn relaxed_settings() -> Settings {
        let mut settings = Settings::default();
        settings.poll = saga_core::time::seconds(10);
        settings
    }

    /// Returns all reviews of the store, open or settled.
    pub(crate) async fn all_reviews(&self) -> Vec<ReviewRow> {
        self.store.reviews(false, Page::first(500)).await.unwrap()
    }
}

async fn bank(harness: &Harness) -> Engine<FakeRemote> {
    let worker = harness.worker().settings(Harness::relaxed_settings());
    let worker = worker.saga::<credit>().saga::<move_money>().saga::<freeze>().saga::<audit>();
    worker.saga::<membership>().saga::<urgent_credit>().start().await.unwrap()
}

/// A queued run first checks its queue after one to two hours.
async fn wait_too_long() {
    tokio::time::sleep(minutes(125)).await;
}

#[tokio::test(start_paused = true)]
async fn a_review_shows_the_cycle_of_transfers_and_one_decision_resolves_it() {
    for size in [2, 3] {
        let harness = Harness::new();
        let engine = bank(&harness).await;
        let mut transfers = Vec::new();
        for account in 0..size {
            transfers.push(engine.start(move_money(account, (account + 1) % size)).await.unwrap());
        }
        // These are ahead of the children that form the cycle, and no decision about them would resolve it.
        for account in 0..size {
            engine.start(audit(account)).await.unwrap();
        }
        wait_too_long().await;

        let mut reviews = harness.all_reviews().await;
        reviews.retain(|review| review.saga == "credit");
        assert_eq!(reviews.len(), size as usize);
        let ReviewRow { run, review, last, .. } = &reviews[0];
        assert!(last.message.starts_with("deadlock"), "{}", last.message);
        assert!(last.message.contains("Compensate only one waiting run"), "{}", last.message);
        for named in transfers.iter().map(|run| run.id()).chain(reviews.iter().map(|review| review.run)) {
            assert!(last.message.contains(&named.to_string()), "{}", last.message);
        }

        assert_done(harness.anna().decide(*run, *review, Decision::Compensate, "a deadlock", None).await.unwrap());
        tokio::time::sleep(hours(1)).await;
        let mut completed = 0;
        for transfer in transfers {
            completed += usize::from(matches!(outcome!(transfer), RunOutcome::Completed(_)));
        }
        assert_eq!(completed, size as usize - 1);
        assert_eq!(harness.remote.count("refund"), 1);
        assert!(harness.all_reviews().await.iter().all(|review| review.settled.is_some()));
    }
}

#[tokio::test(start_paused = true)]
async fn a_queue_that_stands_still_opens_one_review_and_continues_by_itself() {
    let harness = Harness::new();
    let engine = bank(&harness).await;
    let holder = engine.start(freeze(1)).await.unwrap();
    let mut queue = Vec::new();
    for _ in 0..30 {
        queue.push(engine.start(credit(1)).await.unwrap());
    }
    wait_too_long().await;
    let review = harness.violation(queue[0].id(), "key_held").await;
    assert!(review.last.message.contains(&holder.id().to_string()), "{review:?}");

    holder.send(Go).await.unwrap();
    for run in queue {
        assert_eq!(outcome!(run), RunOutcome::Completed(1));
    }
    assert_eq!(harness.all_reviews().await.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_queue_that_moves_opens_no_review() {
    let harness = Harness::new();
    let engine = bank(&harness).await;
    for _ in 0..11 {
        engine.start(audit(1)).await.unwrap();
    }
    let last = engine.start(credit(1)).await.unwrap();
    tokio::time::sleep(minutes(220)).await;
    assert_eq!(outcome!(last), RunOutcome::Completed(1));
    assert_eq!(harness.all_reviews().await, []);
}

#[tokio::test(start_paused = true)]
async fn a_holder_in_review_causes_no_second_review() {
    let harness = Harness::new();
    harness.remote.script("charge", &[Act::LoseRequest]);
    let engine = bank(&harness).await;
    for _ in 0..2 {
        engine.start(credit(1)).await.unwrap();
    }
    wait_too_long().await;
    assert_eq!(harness.all_reviews().await.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_cancel_or_the_deadline_ends_a_reviewed_wait() {
    let harness = Harness::new();
    let engine = bank(&harness).await;
    for account in [1, 2] {
        engine.start(membership(account)).await.unwrap();
    }
    let cancelled = engine.start(credit(1)).await.unwrap();
    let late = engine.start(urgent_credit(2)).await.unwrap();
    wait_too_long().await;
    harness.violation(cancelled.id(), "key_held").await;
    harness.violation(late.id(), "key_held").await;

    assert_done(harness.anna().cancel(cancelled.id(), "not needed").await.unwrap());
    assert!(matches!(outcome!(cancelled), RunOutcome::Cancelled(_)));
    tokio::time::sleep(minutes(50)).await;
    assert!(matches!(outcome!(late), RunOutcome::Cancelled(_)));
    assert_eq!(harness.remote.count("charge"), 0);
}

#[tokio::test(start_paused = true)]
async fn a_run_stays_still_while_its_review_is_assigned() {
    let harness = Harness::new();
    let engine = bank(&harness).await;
    let holder = engine.start(freeze(1)).await.unwrap();
    let run = engine.start(credit(1)).await.unwrap();
    wait_too_long().await;
    let review = harness.violation(run.id(), "key_held").await.review;
    assert_done(harness.anna().assign(run.id(), review, Some("anna")).await.unwrap());
    holder.send(Go).await.unwrap();
    let_workers_run().await;
    tokio::time::sleep(minutes(5)).await;
    assert_eq!(harness.remote.count("charge"), 0);

    assert_done(harness.anna().assign(run.id(), review, None).await.unwrap());
    tokio::time::sleep(hours(1)).await;
    assert_eq!(outcome!(run), RunOutcome::Completed(1));
}
