//! The notices of reviews: backoff of damaged rows, and late reports of a delivery.

use crate::common::{leased_run, query_number, run_sql};
use saga_cluster::Cluster;
use saga_core::journal::Reason;
use saga_core::store::{Clock, ManualClock, QuarantineRequest, Store};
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
