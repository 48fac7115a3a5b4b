//! Starts, signals and cancels in the caller's transaction.

use crate::database::{CallerTransaction, Database, Store, answer, connection, insert_order};
use saga_core::blobs::{Blobs, MemoryBlobs};
use saga_core::decide::State;
use saga_core::store::Refused;
use saga_core::time::days;
use saga_core::{CancelResult, Client, ClientError, Engine, Handle, RunOutcome, Uncommitted};
use saga_faults::shop::{Line, Paid, order, worker};
use saga_faults::{Act, FakeRemote, wait_until};
use std::sync::Arc;

struct Shop {
    engine: Engine<FakeRemote>,
    remote: FakeRemote,
    db: Database,
}

impl Shop {
    async fn open() -> Shop {
        let (db, remote) = (Database::open().await, FakeRemote::default());
        Shop { engine: worker(db.store.clone(), &remote).await.unwrap(), remote, db }
    }

    async fn start(
        &self,
        tx: &mut CallerTransaction,
        key: &str,
        number: u32,
    ) -> Result<Uncommitted<order, Store>, ClientError> {
        answer!(self.engine.start(order(number, vec![])).key(key).in_transaction(&self.db.store, connection(tx)))
    }

    async fn waiting(&self, key: &str) -> Handle<order> {
        let run = self.engine.start(order(1, vec![])).tenant("t").key(key).await.unwrap();
        wait_until!(run.status().await.unwrap().state == State::Waiting);
        run
    }

    async fn cancel(&self, key: &str) -> CancelResult {
        let (mut tx, store) = (self.db.begin().await, &self.db.store);
        let find = || self.engine.find::<order>(key);
        assert!(answer!(find().in_transaction(store, connection(&mut tx))).unwrap().is_none(), "it has a tenant");
        let run = answer!(find().tenant("t").in_transaction(store, connection(&mut tx))).unwrap().unwrap();
        let result = answer!(run.cancel(connection(&mut tx), "anna", "no\0more")).unwrap();
        answer!(tx.commit()).unwrap();
        result
    }

    async fn counts(&self) -> [i64; 3] {
        [self.db.count("orders").await, self.db.count("saga_runs").await, self.db.count("saga_inbox").await]
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn row_run_and_signal_commit_atomically() {
    let shop = Shop::open().await;
    for commits in [false, true] {
        let mut tx = shop.db.begin().await;
        insert_order(&mut tx).await;
        let run = shop.start(&mut tx, "a", 1).await.unwrap();
        for _ in 0..2 {
            answer!(run.send_once(connection(&mut tx), "payment 1", Paid::Card { cents: 5 })).unwrap();
        }
        let other = answer!(run.send_once(connection(&mut tx), "payment 1", Paid::Card { cents: 6 }));
        assert!(matches!(other, Err(ClientError::Refused(Refused::DeduplicationIdTaken { .. }))), "{other:?}");
        let again = shop.start(&mut tx, "a", 1).await.unwrap();
        assert_eq!((again.id(), run.is_new(), again.is_new()), (run.id(), true, false));
        let other = shop.start(&mut tx, "a", 2).await;
        assert!(matches!(other, Err(ClientError::Refused(Refused::KeyTaken { other: "input", .. }))), "{other:?}");
        assert_eq!(shop.counts().await, [0; 3]);
        if commits {
            let outcome = answer!(run.commit(tx)).unwrap().outcome().await.unwrap();
            assert_eq!(outcome, RunOutcome::Completed("1, 0 lines, Card { cents: 5 }".to_owned()));
        } else {
            answer!(tx.rollback()).unwrap();
        }
        assert_eq!(shop.counts().await, [i64::from(commits); 3]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn cancel_has_the_same_results_as_outside_a_transaction() {
    let shop = Shop::open().await;
    shop.remote.always("ship", Act::Hold);
    shop.waiting("sent").await.send(Paid::Cash).await.unwrap();
    wait_until!(shop.remote.count("ship") == 1);
    assert_eq!(shop.cancel("sent").await, CancelResult::PastPivot);
    for (key, state, again) in [
        ("undone", State::Cancelled, CancelResult::AlreadyEnded(State::Cancelled)),
        ("stuck", State::Review, CancelResult::AlreadyUnwinding),
    ] {
        let run = shop.waiting(key).await;
        assert_eq!(shop.cancel(key).await, CancelResult::Accepted);
        wait_until!(run.status().await.unwrap().state == state);
        assert!(!run.status().await.unwrap().cancellable, "{key}");
        assert_eq!((shop.cancel(key).await, run.cancel("anna", "").await.unwrap()), (again, again));
        shop.remote.always("unbook", Act::Refuse);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_sees_a_cancel_in_its_own_transaction() {
    let shop = Shop::open().await;
    let committed = shop.engine.start(order(1, vec![])).key("committed").await.unwrap();
    wait_until!(committed.status().await.unwrap().state == State::Waiting);
    let mut tx = shop.db.begin().await;
    for key in ["committed", "new"] {
        let run = shop.start(&mut tx, key, 1).await.unwrap();
        assert!(!run.was_cancelled(), "{key}");
        assert_eq!(answer!(run.cancel(connection(&mut tx), "anna", "moved")).unwrap(), CancelResult::Accepted);
        assert!(shop.start(&mut tx, key, 1).await.unwrap().was_cancelled(), "{key}");
        let later = shop.engine.start(order(1, vec![])).key(key).after(days(1));
        let moved = answer!(later.in_transaction(&shop.db.store, connection(&mut tx)));
        assert!(matches!(moved, Err(ClientError::Refused(Refused::KeyTaken { .. }))), "{key}: {moved:?}");
    }
    answer!(tx.rollback()).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn or_existing_reports_another_input_and_keeps_the_transaction_usable() {
    let db = Database::open().await;
    let client = Client::new(Arc::new(db.store.clone())).with_blobs(Blobs::new(MemoryBlobs::default()).above(100));
    let start = |key, number, lines| client.start(order(number, lines)).key(key).or_existing();
    start("small", 1, vec![]).await.unwrap();
    start("in a blob", 1, vec![Line { name: "x".repeat(200), count: None }]).await.unwrap();
    let mut tx = db.begin().await;
    for (key, number, expected) in [
        ("new", 1, (true, false)),
        ("new", 2, (false, true)),
        ("small", 1, (false, false)),
        ("small", 2, (false, true)),
        ("in a blob", 1, (false, true)),
    ] {
        let run = answer!(start(key, number, vec![]).in_transaction(&db.store, connection(&mut tx))).unwrap();
        assert_eq!((run.is_new(), run.input_differs()), expected, "{key}, {number}");
    }
    let keyless = answer!(client.start(order(1, vec![])).or_existing().in_transaction(&db.store, connection(&mut tx)));
    assert!(matches!(keyless, Err(ClientError::KeyRequired)), "{keyless:?}");
    insert_order(&mut tx).await;
    answer!(tx.commit()).unwrap();
    assert_eq!((db.count("orders").await, db.count("saga_runs").await), (1, 3));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_in_a_transaction_stores_its_first_context() {
    let shop = Shop::open().await;
    let mut tx = shop.db.begin().await;
    for request in ["first", "retry"] {
        let start = shop.engine.start(order(1, vec![])).key("a").context("request", request);
        answer!(start.in_transaction(&shop.db.store, connection(&mut tx))).unwrap();
    }
    answer!(tx.commit()).unwrap();
    let run = shop.engine.find::<order>("a").await.unwrap().unwrap();
    assert_eq!(shop.engine.inspect(run.id()).await.unwrap().context().get("request"), Some("first"));
}
