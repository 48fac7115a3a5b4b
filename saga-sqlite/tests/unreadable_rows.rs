//! Rows that were damaged directly in the file are quarantined, and do not block other runs.

use crate::common::{self, TestStore, append, claim, new_run};
use saga_core::journal::Reason;
use saga_core::store::{
    Append, InboxKind, InboxPost, ManualClock, Page, QuarantineDecision, QuarantineRequest, Quarantined, RunFilter,
    Store, Write,
};
use saga_core::{RunId, Timestamp};
use std::time::Duration;

const NOW: i64 = 1_773_285_073_000_000;

/// The name and SQL assignment of each kind of damage. The damaged rows still look due.
const DAMAGE: [(&str, &str); 8] = [
    ("run", "run = 'not-a-uuid'"),
    ("run in capitals", "run = upper(run)"),
    ("state", "state = 'runing'"),
    ("timestamp", "created = -5"),
    ("timestamp in another unit", "updated = 9223372036854775807"),
    ("counter", "fence = -1"),
    ("text", "key = CAST(x'ff00' AS TEXT)"),
    ("number", "claims = 4294967296"),
];

async fn damaged_store() -> (TestStore, ManualClock, Vec<RunId>) {
    let clock = ManualClock::at(Timestamp(NOW));
    let db = TestStore::open_with(|options| options.clock(clock.clone()));
    let mut damaged = Vec::new();
    for number in 0..100 {
        db.accepted(Write::Create(new_run(&format!("good-{number}")))).await;
        if let Some((name, change)) = DAMAGE.get(number / 10).filter(|_| number % 10 == 0) {
            let new = saga_core::store::NewRun { entries: Vec::new(), ..new_run(&format!("bad {name}")) };
            damaged.push(new.run);
            db.accepted(Write::Create(new)).await;
            let sql = format!("UPDATE saga_runs SET {change} WHERE key = 'bad {name}'");
            assert_eq!(db.sql().execute(&sql, []).unwrap(), 1, "{name}");
        }
    }
    (db, clock, damaged)
}

async fn quarantined(db: &TestStore) -> Vec<Quarantined> {
    db.store.quarantined(Page::first(100)).await.unwrap()
}

#[tokio::test]
async fn unreadable_rows_do_not_block_claims() {
    let (db, _, _) = damaged_store().await;
    let mut good = 0;
    loop {
        let claimed = claim(&db.store, "w1", 7).await;
        if claimed.is_empty() {
            break;
        }
        for one in claimed {
            assert!(one.row.key.starts_with("good-"), "{}", one.row.key);
            let more = Append { fence: one.row.fence, ..append(one.row.run, 1) };
            db.accepted(Write::Append(more)).await;
            good += 1;
        }
    }
    assert_eq!(good, 100);
    let rows = quarantined(&db).await;
    assert_eq!(rows.len(), DAMAGE.len());
    for row in &rows {
        assert_eq!(row.reason, Reason::JournalBroken);
        assert!(row.cause.contains("the column"), "{}", row.cause);
    }
    let health = db.store.health().await.unwrap();
    assert_eq!(health.quarantined, DAMAGE.len() as u64);
    // Each has a review, except the two with a damaged ID.
    assert_eq!(health.open_reviews, DAMAGE.len() as u64 - 2);
    assert_eq!(db.store.list(RunFilter::default(), Page::first(1_000)).await.unwrap().len(), 100);
}

#[tokio::test]
async fn unreadable_rows_without_a_worker_get_reviews_and_hide_no_other_run() {
    let (db, _, _) = damaged_store().await;
    // With a limit of one, a row that stayed first in line would hide all later ones.
    for _ in 0..100 + DAMAGE.len() {
        db.store.sweep(Duration::ZERO, 1).await.unwrap();
    }
    let rows = db.store.quarantined(Page::first(200)).await.unwrap();
    let broken = rows.iter().filter(|row| row.reason == Reason::JournalBroken).count();
    assert_eq!((rows.len(), broken), (100 + DAMAGE.len(), DAMAGE.len()));
    // The two with a damaged ID have no review.
    assert_eq!(db.store.health().await.unwrap().open_reviews, 100 + DAMAGE.len() as u64 - 2);
}

#[tokio::test]
async fn an_unreadable_row_is_listed_before_any_claim() {
    let (db, _, _) = damaged_store().await;
    let rows = quarantined(&db).await;
    // Invalid UTF-8 is only detected when the row is decoded.
    assert_eq!(rows.len(), DAMAGE.len() - 1);
    let pages = db.store.quarantined(Page { skip: 2, limit: 3 }).await.unwrap();
    assert_eq!(pages, rows[2..5]);
}

#[tokio::test]
async fn a_repaired_row_is_claimed_after_the_retry_delay() {
    let (db, clock, damaged) = damaged_store().await;
    assert_eq!(claim(&db.store, "w1", 1_000).await.len(), 100);
    clock.advance(Duration::from_secs(59));
    assert_eq!(claim(&db.store, "w1", 1_000).await.len(), 0);
    db.sql().execute("UPDATE saga_runs SET state = 'running' WHERE key = 'bad state'", []).unwrap();
    db.store.renew(&saga_core::store::WorkerId("w1".to_owned()), Duration::from_secs(9_000)).await.unwrap();
    clock.advance(Duration::from_secs(250));
    let claimed = claim(&db.store, "w1", 1_000).await;
    assert_eq!(claimed.len(), 1);
    assert_eq!((claimed[0].row.key.as_str(), claimed[0].row.run), ("bad state", damaged[2]));
    assert!(claimed[0].row.quarantined.is_some());
    db.accepted(Write::Append(append(damaged[2], 0))).await;
    assert_eq!(quarantined(&db).await.len(), DAMAGE.len() - 1);
}

#[tokio::test]
async fn writes_to_an_unreadable_row_are_refused_with_the_cause() {
    let (db, _, damaged) = damaged_store().await;
    let writes = vec![Write::Post(common::signal(damaged[2])), Write::Create(new_run("bad state"))];
    for outcome in db.store.commit(writes).await.unwrap() {
        let refused = outcome.unwrap_err().to_string();
        assert!(refused.contains("cannot be read") && refused.contains("the column state"), "{refused}");
    }
    assert!(db.store.run(damaged[2]).await.unwrap().is_none());
}

#[tokio::test]
async fn a_timestamp_column_rejects_text() {
    let (db, _, _) = damaged_store().await;
    let sql = "UPDATE saga_runs SET due = '2026-03-12 03:11:13' WHERE key = 'good-1'";
    let refused = db.sql().execute(sql, []).unwrap_err().to_string();
    assert!(refused.contains("cannot store TEXT value in INTEGER column"), "{refused}");
}

#[tokio::test]
async fn a_damaged_journal_entry_is_returned_as_stored() {
    let db = TestStore::open();
    let run = db.leased("order-1").await;
    db.accepted(Write::Append(append(run, 1))).await;
    let sql =
        "UPDATE saga_journal SET at = -1, kind = CAST(x'ff' AS TEXT), call = -7, body = x'00ff7b' WHERE sequence = 1";
    assert_eq!(db.sql().execute(sql, []).unwrap(), 1);
    let journal = db.store.journal(run, 0, 10).await.unwrap();
    assert_eq!(journal.iter().map(|entry| entry.sequence).collect::<Vec<_>>(), [1, 2]);
    assert_eq!((journal[0].body.as_slice(), journal[0].call), (&[0x00, 0xff, 0x7b][..], None));
}

#[tokio::test]
async fn a_run_with_entries_beyond_its_length_can_be_abandoned() {
    let db = TestStore::open();
    let run = db.leased("order-1").await;
    db.accepted(Write::Append(append(run, 1))).await;
    assert_eq!(db.sql().execute("UPDATE saga_runs SET length = 1", []).unwrap(), 1);
    let request = QuarantineRequest { run, fence: None, reason: Reason::JournalBroken, cause: "a gap".to_owned() };
    db.store.quarantine(request, Duration::from_secs(9)).await.unwrap().unwrap();
    let head = saga_core::decide::RunSummary::abandoned("anna", 0, false);
    let entries = append(run, 1).entries;
    let decision = QuarantineDecision::Abandon { length: 1, inbox_last: 0, entries, head, relatives: Vec::new() };
    let post = InboxPost { kind: InboxKind::Aside(decision), note: "seen".to_owned(), ..common::signal(run) };
    db.accepted(Write::Post(post)).await;
    let row = db.store.run(run).await.unwrap().unwrap();
    assert_eq!((row.state.name(), row.length, row.due), ("abandoned", 3, None));
    assert_eq!(db.store.journal(run, 2, 9).await.unwrap().len(), 1);
}
