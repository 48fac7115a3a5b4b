//! The notices of reviews: damaged runs, backoff of damaged reviews, and late reports of a delivery.

use crate::common::{claim, commit_one, leased_run, new_run, query_number, run_sql};
use saga_cluster::Cluster;
use saga_core::journal::Reason;
use saga_core::store::{Clock, ManualClock, NewRun, Page, QuarantineRequest, Store, Write};
use saga_core::{RunId, Timestamp};
use saga_postgres::{PgOptions, PgStore};
use std::time::Duration;

const BACKOFF: Duration = Duration::from_secs(10);
const HOUR: Duration = Duration::from_secs(3_600);

async fn open(cluster: &Cluster) -> (PgStore, ManualClock) {
    let clock = ManualClock::at(Timestamp(1_773_285_073_000_000));
    (PgOptions::url(&cluster.url()).clock(clock.clone()).open().await.unwrap(), clock)
}

async fn run_in_review(store: &PgStore, key: &str) -> RunId {
    let run = leased_run(store, key).await;
    let request = QuarantineRequest { run, fence: None, reason: Reason::JournalBroken, cause: "a gap".to_owned() };
    store.quarantine(request, HOUR).await.unwrap().unwrap();
    run
}

#[tokio::test(flavor = "multi_thread")]
async fn claim_of_an_undecodable_run_opens_one_review() {
    let cluster = Cluster::start().unwrap();
    let (url, (store, clock)) = (cluster.url(), open(&cluster).await);
    let damaged = NewRun { claim: None, ..new_run("damaged") };
    let run = damaged.run;
    commit_one(&store, Write::Create(damaged)).await;
    let row = store.run(run).await.unwrap().unwrap();
    run_sql(&url, "ALTER TABLE saga.saga_runs DROP CONSTRAINT saga_runs_check").await;
    run_sql(&url, "UPDATE saga.saga_runs SET created = 'infinity'").await;
    // Advances the clock, checks that a healthy run is still claimed, and returns the only review.
    let claim_and_review = async |key: &str| {
        clock.advance(HOUR);
        commit_one(&store, Write::Create(NewRun { claim: None, ..new_run(key) })).await;
        let claimed = claim(&store, "w1", 9).await.unwrap();
        assert_eq!(Vec::from_iter(claimed.iter().map(|claimed| claimed.row.key.as_str())), [key]);
        let mut reviews = store.reviews(false, Page::first(9)).await.unwrap();
        assert_eq!(reviews.len(), 1, "{reviews:?}");
        reviews.remove(0)
    };

    let first = claim_and_review("order-1").await;
    assert_eq!((first.run, first.review, first.reason), (run, 0, Reason::JournalBroken));
    assert_eq!((&first.saga, &first.owner, first.opened), (&row.definition.saga, &row.owner, clock.now()));
    assert!(
        first.actions.is_empty() && format!("{:?}", first.last).contains("the column created is not valid"),
        "{first:?}"
    );
    let notices = store.notices(BACKOFF, 9).await.unwrap();
    assert_eq!(Vec::from_iter(notices.iter().map(|notice| notice.run)), [run]);
    store.notified(&notices[0]).await.unwrap();

    // An open review gets the current cause, but keeps its age and sends no second notice.
    run_sql(&url, r#"UPDATE saga.saga_reviews SET reason = 'crash_loop', last = 'old', actions = '["retry"]'"#).await;
    assert_eq!(claim_and_review("order-2").await, first);
    assert_eq!(store.notices(BACKOFF, 9).await.unwrap(), []);

    // A settled review is opened again.
    run_sql(&url, "UPDATE saga.saga_reviews SET decision = 'repaired', settled_by = 'anna', settled_at = opened").await;
    let reopened = claim_and_review("order-3").await;
    assert_eq!((reopened.opened, reopened.settled), (clock.now(), None));
    assert_eq!(store.notices(BACKOFF, 9).await.unwrap().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn undecodable_review_backs_off_like_any_other() {
    let cluster = Cluster::start().unwrap();
    let (url, (store, clock)) = (cluster.url(), open(&cluster).await);
    run_sql(&url, "ALTER TABLE saga.saga_reviews DROP CONSTRAINT saga_reviews_review_check").await;
    for damage in ["review = -1", "reason = 'unheard of'"] {
        let run = run_in_review(&store, damage).await;
        run_sql(&url, &format!("UPDATE saga.saga_reviews SET {damage} WHERE run = '{run}'")).await;
    }
    let good = run_in_review(&store, "good").await;
    for attempt in [1, 2] {
        let notices = store.notices(BACKOFF, 9).await.unwrap();
        assert_eq!(Vec::from_iter(notices.iter().map(|notice| notice.run)), [good]);
        let due = clock.now().plus(BACKOFF * attempt);
        let postponed = format!(
            "SELECT count(*) FROM saga.saga_reviews WHERE notify_at = to_timestamp({}) AND notify_tries = {attempt}",
            due.0 / 1_000_000
        );
        assert_eq!(query_number(&url, &postponed).await, 3, "attempt {attempt}");
        clock.set(due);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn late_remind_after_notified_schedules_the_reminder() {
    let cluster = Cluster::start().unwrap();
    let (store, clock) = open(&cluster).await;
    run_in_review(&store, "order-1").await;
    let notice = store.notices(BACKOFF, 9).await.unwrap().remove(0);
    store.notified(&notice).await.unwrap();
    store.remind(&notice, clock.now().plus(HOUR)).await.unwrap();
    clock.advance(HOUR - BACKOFF);
    assert_eq!(store.notices(BACKOFF, 9).await.unwrap(), []);
    clock.advance(BACKOFF);
    assert_eq!(store.notices(BACKOFF, 9).await.unwrap(), [notice]);
}
