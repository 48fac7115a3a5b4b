//! The classes of errors in a step, its undo and its commit.

use super::adapter;
use super::fixture::{App, Call, Ended, Then};
use saga_cluster::{Cut, Proxy};
use saga_core::contract::Class;

#[tokio::test(flavor = "multi_thread")]
async fn an_error_rolls_back_and_is_never_unknown() {
    let app = App::with(&[], 1).await;
    app.sql("CREATE TABLE seats (seat int CHECK (seat > 0) UNIQUE DEFERRABLE INITIALLY DEFERRED)").await;
    let raise = |sqlstate| format!("DO $$ BEGIN RAISE SQLSTATE '{sqlstate}'; END $$");
    let invalid = || "INSERT INTO seats VALUES (0)".to_owned();
    let cases = [
        (Then::Run(invalid()), Class::Refused, "23514"),
        (Then::Classify(invalid()), Class::Refused, "23514"),
        (Then::Run(raise("P0001")), Class::Refused, "P0001"),
        (Then::Run(raise("40P01")), Class::Transient, "40P01"),
        (Then::Run(raise("XX000")), Class::Transient, "XX000"),
        (Then::Run("SELECT FROM missing".to_owned()), Class::Transient, "42P01"),
        (Then::Ignore(invalid()), Class::Refused, "the function returned `Ok`"),
        // Only the commit fails.
        (Then::Run("INSERT INTO seats VALUES (1), (1)".to_owned()), Class::Refused, "23505"),
        (Then::Publish, Class::Transient, "call `with_store`"),
        (Then::Run("SELECT pg_terminate_backend(pg_backend_pid())".to_owned()), Class::Transient, ""),
    ];
    for (then, class, text) in cases {
        app.call(then).step().await.assert_failed(class, text);
        assert_eq!((app.count("ledger").await, app.count("saga_barriers").await), (0, 0));
    }

    let call = Call { database: adapter::connect(&app.cluster.url(), 1), ..app.call(Then::FailUndo(invalid())) };
    let id = call.step().await.output();
    call.undo(Some(&id)).await.assert_failed(Class::Refused, "23514");
    assert_eq!(call.then(Then::Return).undo(Some(&id)).await, Ended::Undone);
    assert_eq!(app.ledger(call.run).await, [format!("+{id}"), format!("-{id}")]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_commit_is_unknown_until_the_check() {
    let app = App::start().await;
    let proxy = Proxy::to(app.cluster.port()).unwrap();
    for (cut, entries) in [(Cut::Message, 0), (Cut::Answer, 1)] {
        let call = app.call(Then::Return);
        proxy.cut_at("COMMIT", cut);
        Call { database: adapter::connect(&proxy.url(), 1), ..call.clone() }
            .step()
            .await
            .assert_failed(Class::Unknown, "");
        assert_eq!(call.check().await == Ended::NotApplied, entries == 0);
        assert_eq!(app.ledger(call.run).await.len(), entries);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_table_names_its_remedy() {
    let app = App::start().await;
    app.sql("DROP TABLE saga_barriers").await;
    let call = app.call(Then::Return);
    call.step().await.assert_failed(Class::Transient, "call `Database::install`");
    tokio::try_join!(app.database.install(), app.database.install(), app.database.install()).unwrap();
    call.step().await.output();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_function_that_ends_its_transaction_is_unknown_and_never_runs_again() {
    const ENDED: &str = "has ended its own transaction";
    let app = App::with(&[], 1).await;
    let assert_stays_in_doubt = async |call: &Call, journaled: Option<&str>| {
        let (call, ledger) = (call.then(Then::Return), app.ledger(call.run).await);
        call.step().await.assert_failed(Class::Unknown, ENDED);
        call.check().await.assert_failed(Class::Refused, ENDED);
        call.undo(journaled).await.assert_failed(Class::Refused, ENDED);
        assert_eq!(app.ledger(call.run).await, ledger);
    };
    for end in ["COMMIT", "ROLLBACK"] {
        for rest in ["", "SELECT 1 / 0", "BEGIN", "BEGIN; SELECT 1 / 0"] {
            let sql = format!("{end}; {rest}");
            let call = app.call(Then::Run(sql.clone()));
            call.step().await.assert_failed(Class::Unknown, ENDED);
            assert_stays_in_doubt(&call, None).await;

            let call = app.call(Then::FailUndo(sql));
            let id = call.step().await.output();
            call.undo(Some(&id)).await.assert_failed(Class::Unknown, ENDED);
            assert_stays_in_doubt(&call, Some(&id)).await;
        }
    }

    // The attempt never gets to look at its transaction, as after a crash.
    let lost = app.call(Then::Run("COMMIT; SELECT pg_terminate_backend(pg_backend_pid())".to_owned()));
    Call { database: adapter::connect(&app.cluster.url(), 1), ..lost.clone() }.step().await;
    assert_stays_in_doubt(&lost, None).await;

    let savepoint = "SAVEPOINT mine; ROLLBACK TO mine; RELEASE mine";
    app.call(Then::Run(savepoint.to_owned())).step().await.output();
}
