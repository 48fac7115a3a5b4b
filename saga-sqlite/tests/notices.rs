//! The notices of reviews: backoff of damaged rows, and late reports of a delivery.

use crate::common::TestStore;
use saga_core::journal::Reason;
use saga_core::store::{Clock, ManualClock, QuarantineRequest, Store};
use saga_core::{RunId, Timestamp};
use std::time::Duration;

const BACKOFF: Duration = Duration::from_secs(10);
const HOUR: Duration = Duration::from_secs(3_600);

fn open() -> (TestStore, ManualClock) {
    let clock = ManualClock::at(Timestamp(1_773_285_073_000_000));
    (TestStore::open_with(|options| options.clock(clock.clone())), clock)
}

async fn run_in_review(db: &TestStore, key: &str) -> RunId {
    let run = db.leased(key).await;
    let request = QuarantineRequest { run, fence: None, reason: Reason::JournalBroken, cause: "a gap".to_owned() };
    db.store.quarantine(request, HOUR).await.unwrap().unwrap();
    run
}

#[tokio::test]
async fn an_undecodable_review_backs_off_like_any_other() {
    for damage in ["run = 'not-a-uuid'", "run = CAST(x'ff' AS TEXT)", "review = -1", "reason = 'unheard of'"] {
        let (db, clock) = open();
        let (damaged, good) = (run_in_review(&db, "damaged").await, run_in_review(&db, "good").await);
        let update = format!("PRAGMA foreign_keys = OFF; UPDATE saga_reviews SET {damage} WHERE run = '{damaged}'");
        db.sql().execute_batch(&update).unwrap();
        for attempt in [1, 2] {
            let notices = db.store.notices(BACKOFF, 9).await.unwrap();
            assert_eq!(Vec::from_iter(notices.iter().map(|notice| notice.run)), [good], "{damage}");
            let sql = "SELECT count(*) FROM saga_reviews WHERE notify_at = ?1 AND notify_tries = ?2";
            let due = clock.now().plus(BACKOFF * attempt);
            let postponed: i64 = db.sql().query_row(sql, (due.0, attempt), |row| row.get(0)).unwrap();
            assert_eq!(postponed, 2, "{damage}, attempt {attempt}");
            clock.set(due);
        }
    }
}

#[tokio::test]
async fn a_late_remind_after_notified_schedules_the_reminder() {
    let (db, clock) = open();
    run_in_review(&db, "order-1").await;
    let notice = db.store.notices(BACKOFF, 9).await.unwrap().remove(0);
    db.store.notified(&notice).await.unwrap();
    db.store.remind(&notice, clock.now().plus(HOUR)).await.unwrap();
    clock.advance(HOUR - BACKOFF);
    assert_eq!(db.store.notices(BACKOFF, 9).await.unwrap(), []);
    clock.advance(BACKOFF);
    assert_eq!(db.store.notices(BACKOFF, 9).await.unwrap(), [notice]);
}
