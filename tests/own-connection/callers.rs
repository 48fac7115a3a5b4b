//! Starts, signals, cancels and messages in the application's transactions, with the store in the same database.

use super::adapter::{self, answer, borrow};
use super::fixture::{App, Call, Then};
use saga_connection::Error;
use saga_core::contract::Class;
use saga_core::decide::State;
use saga_core::store::Refused;
use saga_core::{CancelResult, ClientError, RunOutcome};
use saga_faults::shop::{Paid, order, worker};
use saga_faults::{FakeRemote, wait_until};
use saga_postgres::PgStore;

#[tokio::test(flavor = "multi_thread")]
async fn starts_signals_and_cancels_take_effect_with_the_commit() {
    let app = App::start().await;
    let store = PgStore::open(&app.cluster.url()).await.unwrap();
    let engine = worker(store.clone(), &FakeRemote::default()).await.unwrap();
    let database = app.database.clone().with_store(store);
    let mut connection = adapter::acquire(&database).await;
    let key = "a \"key\" with \\ and ', ü";
    let start = |number| engine.start(order(number, vec![])).key(key);

    for commits in [false, true] {
        let mut tx = adapter::begin(&mut connection).await;
        let run = answer(start(1).in_transaction(&database, borrow(&mut tx))).await.unwrap();
        let again = answer(start(1).in_transaction(&database, borrow(&mut tx))).await.unwrap();
        assert_eq!((run.is_new(), again.is_new(), again.id()), (true, false, run.id()));
        answer(run.send_once(borrow(&mut tx), "payment", Paid::Card { cents: 5 })).await.unwrap();
        answer(run.send_once(borrow(&mut tx), "payment", Paid::Cash)).await.unwrap_err();
        adapter::end(tx, commits).await;
        assert_eq!(app.count("saga.saga_runs").await, i64::from(commits));
        if commits {
            let outcome = database.committed(run).outcome().await.unwrap();
            assert_eq!(outcome, RunOutcome::Completed("1, 0 lines, Card { cents: 5 }".to_owned()));
        }
    }

    let waiting = engine.start(order(2, vec![])).key("waiting").await.unwrap();
    wait_until!(waiting.status().await.unwrap().state == State::Waiting);
    for commits in [false, true] {
        let mut tx = adapter::begin(&mut connection).await;
        let taken = answer(start(2).in_transaction(&database, borrow(&mut tx))).await;
        assert!(matches!(taken, Err(ClientError::Refused(Refused::KeyTaken { .. }))), "{taken:?}");
        let found = answer(engine.find::<order>("waiting").in_transaction(&database, borrow(&mut tx))).await;
        let run = found.unwrap().unwrap();
        assert!(!run.was_cancelled());
        assert_eq!(answer(run.cancel(borrow(&mut tx), "anna", "")).await.unwrap(), CancelResult::Accepted);
        adapter::end(tx, commits).await;
        database.committed(run);
    }
    assert!(matches!(waiting.outcome().await.unwrap(), RunOutcome::Cancelled(_)));

    let mut tx = adapter::begin(&mut connection).await;
    let without_store = answer(start(1).in_transaction(&app.database, borrow(&mut tx))).await.unwrap_err();
    assert!(without_store.to_string().contains("call `with_store`"), "{without_store}");
    adapter::end(tx, false).await;
    if let Some(connection) = adapter::without_transaction(&mut connection) {
        let error = answer(start(1).in_transaction(&database, connection)).await.unwrap_err();
        assert!(error.to_string().contains("no open transaction"), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_are_published_with_the_commit() {
    let app = App::start().await;
    let database = app.database.clone().with_store(PgStore::open(&app.cluster.url()).await.unwrap());
    let mut connection = adapter::acquire(&database).await;
    for commits in [false, true] {
        let mut tx = adapter::begin(&mut connection).await;
        let id = answer(database.publish(borrow(&mut tx), "stock", "a\0key", "from the application")).await.unwrap();
        adapter::end(tx, commits).await;
        let message = format!("saga.saga_outbox WHERE id = '{id}' AND number = 1 AND body = 'from the application'");
        assert_eq!(app.count(&message).await, i64::from(commits));
    }
    if let Some(connection) = adapter::without_transaction(&mut connection) {
        assert!(matches!(answer(database.publish(connection, "stock", "key", "")).await, Err(Error::NoTransaction)));
    }

    let call = Call { database, ..app.call(Then::Publish) };
    call.then(Then::PublishAndFail).step().await.assert_failed(Class::Refused, "sold out");
    assert_eq!(call.step().await.output(), call.step().await.output());
    let message = format!("saga.saga_outbox WHERE run = '{}' AND number = 2 AND body = '\\x00ff'", call.run);
    assert_eq!((app.count(&message).await, app.count("saga.saga_outbox").await), (1, 2));
}
