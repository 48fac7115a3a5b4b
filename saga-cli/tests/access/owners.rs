//! Access by owner. The shop owns orders, payments owns their charges, and support answers their questions.

use crate::company::sagas::{Proceed, trip};
use crate::company::{ADMIN, Company};
use saga_core::CallNumber;
use saga_core::journal::Decision;
use saga_core::operator::{Answer, BatchAction};
use saga_core::store::{Page, ReviewFilter, RunFilter};
use saga_faults::wait_until;
use std::time::Duration;

#[track_caller]
fn assert_refused(answer: Answer, fragment: &str) {
    assert!(matches!(&answer, Answer::Refused { why } if why.contains(fragment)), "{answer}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_owner_decides_its_own_reviews_and_steers_its_own_runs() {
    let company = Company::open().await;
    let (doubtful, asking) = (company.in_doubt("", "a", 100).await, company.asking("", "b", 100).await);
    let (payments, shop) = (company.operator("paula/admin//payments"), company.operator("sean/admin//shop"));
    let runs = payments.runs(RunFilter::default(), Page::first(9)).await.unwrap();
    assert_eq!(Vec::from_iter(runs.iter().map(|run| run.run)), [doubtful.run]);
    assert_eq!(payments.reviews(ReviewFilter::default(), Page::first(9)).await.unwrap().len(), 1);
    assert_eq!(shop.reviews(ReviewFilter::default(), Page::first(9)).await.unwrap(), []);

    assert_refused(payments.cancel(doubtful.run, "r").await.unwrap(), "a run that belongs to shop");
    assert_refused(payments.cancel(asking.run, "r").await.unwrap(), "there is no run");
    assert_refused(shop.decide(doubtful.run, 1, Decision::Retry, "", None).await.unwrap(), "belongs to payments");
    assert_refused(shop.send(asking.run, "Verdict", "\"Ship\"", "r").await.unwrap(), "belongs to support");
    let offers = shop.run(doubtful.run, false).await.unwrap().questions.remove(0).offers;
    assert!(offers.iter().all(|offer| offer.refused.is_some()), "{offers:?}");
    let start = company.call("paula/admin//payments", r#"POST /v1/sagas/tab/runs {"input":{}}"#).await;
    assert_eq!(start.status, 403, "{start:?}");

    assert!(payments.decide(doubtful.run, 1, Decision::Retry, "", None).await.unwrap().is_accepted());
    assert!(shop.cancel(asking.run, "r").await.unwrap().is_accepted());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hidden_child_is_still_paused_and_still_needs_two_people() {
    let company = Company::open().await;
    let (travel, admin) = (company.operator("tom/admin//travel"), company.operator(ADMIN));
    let children = async || {
        admin
            .runs(RunFilter { saga: Some("payment".to_owned()), ..RunFilter::default() }, Page::first(9))
            .await
            .unwrap()
    };
    let paid = company.engine.start(trip(500_000)).await.unwrap();
    paid.send(Proceed { note: String::new() }).await.unwrap();
    wait_until!(travel.effect_tree(paid.id()).await.unwrap().iter().any(|effect| effect.amount.is_some()));
    assert!(travel.run(children().await[0].run, false).await.is_err());
    let preview = travel.preview_rewind(paid.id(), CallNumber(1)).await.unwrap();
    assert_eq!((preview.two_people, preview.amounts.len()), (true, 1));

    company.bank.script("charge", &[saga_faults::Act::LoseReply]);
    let stuck = company.engine.start(trip(100)).await.unwrap();
    stuck.send(Proceed { note: String::new() }).await.unwrap();
    wait_until!(children().await.len() == 2);
    let child = company.review(children().await[0].run).await.run;
    assert!(travel.pause_run(stuck.id(), "r").await.unwrap().is_accepted());
    assert!(admin.is_paused(child).await.unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn escalating_reviews_out_of_the_access_succeeds() {
    let (company, paula) = (Company::open().await, "paula/admin//payments");
    let mut reviews = Vec::new();
    for key in ["a", "b", "c", "d"] {
        reviews.push((company.in_doubt("", key, 100).await.run, Some(1)));
    }
    let page = company.page(paula, "POST /runs/a/reviews/1/decide action=escalate&owner=bank").await;
    assert_eq!(page.headers["location"], "/reviews");
    assert_eq!(company.command(paula, "review escalate b --to bank").text, "done\n");
    let (payments, escalate) = (company.operator(paula), BatchAction::Escalate { owner: "bank".to_owned() });
    let batch = payments.create_batch(reviews.split_off(2), &escalate, "r").await.unwrap().unwrap();
    assert_eq!(payments.run_batch(batch, Duration::from_millis(200), drop).await.unwrap().done, 2);
    wait_until!(payments.runs(RunFilter::default(), Page::first(9)).await.unwrap().is_empty());
    assert!(payments.batch(batch).await.unwrap().is_some());
}

#[tokio::test(flavor = "multi_thread")]
async fn another_team_can_neither_stop_a_batch_nor_use_it_up() {
    let company = Company::open().await;
    let run = company.in_doubt("", "a", 100).await.run;
    let (admin, payments) = (company.operator(ADMIN), company.operator("paula/admin//payments"));
    assert_eq!(payments.chosen(&[run], &BatchAction::Cancel).await.unwrap(), []);
    let batch = admin.create_batch(vec![(run, None)], &BatchAction::Cancel, "r").await.unwrap().unwrap();
    assert!(payments.run_batch(batch, Duration::ZERO, drop).await.is_err());
    assert_refused(payments.stop_batch(batch, "r").await.unwrap(), "belongs to shop");
    assert_eq!(admin.run_batch(batch, Duration::ZERO, drop).await.unwrap().done, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_taken_key_does_not_reveal_the_run_of_another_owner() {
    let company = Company::open().await;
    let run = company.asking("", "a", 100).await.run;
    let taken = company.call("tom/admin//travel", r#"POST /v1/sagas/trip/runs {"input":{"cents":1},"key":"a"}"#).await;
    assert!(taken.text.contains("run-key-taken") && !taken.text.contains(&run.to_string()), "{taken:?}");
}
