//! Repeated, late, concurrent and abandoned attempts of one call.

use super::adapter;
use super::fixture::{App, Call, Ended, Then};
use saga_cluster::Bouncer;
use saga_core::contract::Class;
use saga_faults::wait_until;
use std::time::Duration;

const HANGING: &str = "pg_stat_activity WHERE state = 'idle in transaction' AND query = 'SELECT ''hanging'''";

async fn repeat_everything(app: &App, call: Call) {
    assert_eq!(call.check().await, Ended::NotApplied);
    let id = call.step().await.output();
    assert_eq!((call.step().await.output(), call.check().await.output()), (id.clone(), id.clone()));
    // The engine has never received the output.
    assert_eq!((call.undo(None).await, call.undo(Some(&id)).await), (Ended::Undone, Ended::Undone));
    assert_eq!(call.check().await, Ended::NotApplied);
    call.step().await.assert_failed(Class::Refused, "its undo has already committed");
    assert_eq!(app.ledger(call.run).await, [format!("+{id}"), format!("-{id}")]);
    assert_eq!(app.count("saga_barriers WHERE output IS NOT NULL").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_step_and_its_undo_each_run_once() {
    let app = App::start().await;
    repeat_everything(&app, app.call(Then::Return)).await;

    let late = app.call(Then::Return);
    assert_eq!(late.undo(None).await, Ended::Undone);
    late.step().await.assert_failed(Class::Refused, "its undo has already committed");
    assert!(app.ledger(late.run).await.is_empty());

    // Reporting success could leave the effect behind, and running the undo could remove one that does not exist.
    let missing = app.call(Then::Return);
    missing.undo(Some("an ID")).await.assert_failed(Class::Refused, "no barrier row");
    assert!(app.ledger(missing.run).await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_can_share_the_sessions_of_a_pooler() {
    let app = App::start().await;
    let mode = format!("pool_mode = {}", adapter::POOL_MODE);
    let settings = [&*mode, "default_pool_size = 1", "ignore_startup_parameters = extra_float_digits"];
    let bouncer = Bouncer::before(&app.cluster, &settings).unwrap();
    for _ in 0..2 {
        repeat_everything(&app, Call { database: adapter::connect(&bouncer.url(), 1), ..app.call(Then::Return) }).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_check_waits_for_an_open_transaction_and_bars_older_leases() {
    for isolation in ["read committed", "serializable"] {
        let app = App::with(&[&format!("default_transaction_isolation={isolation}")], 4).await;
        let mut gate = app.admin.begin().await.unwrap();
        sqlx::raw_sql("SELECT pg_advisory_xact_lock(1)").execute(&mut *gate).await.unwrap();
        let call = app.call(Then::Run("SELECT pg_advisory_xact_lock(1)".to_owned()));
        let waiting = async |count| wait_until!(app.count("pg_locks WHERE NOT granted").await == count);
        let check = async {
            waiting(1).await;
            call.check().await
        };
        let (step, mut found, ()) = tokio::join!(call.step(), check, async {
            waiting(2).await;
            gate.commit().await.unwrap();
        });
        if isolation == "serializable" {
            found.assert_failed(Class::Transient, "40001");
            found = call.check().await;
        }
        assert_eq!(found.output(), step.output());

        // A worker was suspended before it began its transaction, and wakes after another one has checked.
        let suspended = app.call(Then::Return);
        let successor = Call { epoch: 2, ..suspended.clone() };
        assert_eq!(successor.check().await, Ended::NotApplied);
        suspended.step().await.assert_failed(Class::Transient, "another worker has taken over");
        assert!(app.ledger(suspended.run).await.is_empty());
        successor.step().await.output();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_abandoned_attempt_releases_its_locks_and_its_connection() {
    let app = App::with(&[], 1).await;
    let dropped = app.call(Then::Hang);
    tokio::select! {
        ended = dropped.step() => panic!("{ended:?}"),
        () = async { wait_until!(app.count(HANGING).await == 1) } => {}
    }
    // Nothing uses the pool meanwhile.
    wait_until!(app.count("pg_stat_activity WHERE state LIKE 'idle in transaction%'").await == 0);
    let id = dropped.then(Then::Return).step().await.output();
    assert_eq!(app.ledger(dropped.run).await, [format!("+{id}")]);

    // The server cannot tell a future that nobody polls from a suspended process.
    let frozen = Call { time_left: Duration::from_secs(2), ..app.call(Then::Hang) };
    let mut attempt = Box::pin(frozen.step());
    tokio::select! {
        ended = &mut attempt => panic!("{ended:?}"),
        () = async { wait_until!(app.count(HANGING).await == 1) } => {}
    }
    let successor = Call { database: adapter::connect(&app.cluster.url(), 1), ..app.call(Then::Return) };
    let successor = Call { run: frozen.run, epoch: 2, ..successor };
    assert_eq!(tokio::time::timeout(Duration::from_secs(60), successor.check()).await.unwrap(), Ended::NotApplied);
    assert!(app.ledger(frozen.run).await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn commits_are_durable_and_stricter_limits_stay() {
    let app = App::with(&["synchronous_commit=off", "statement_timeout=20s"], 1).await;
    let record = "INSERT INTO ledger VALUES (gen_random_uuid(), current_setting('synchronous_commit') || ' ' \
         || current_setting('statement_timeout'))";
    app.call(Then::Run(record.to_owned())).step().await.output();
    assert_eq!(app.count("ledger WHERE entry = 'on 20s'").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_adopted_effect_is_not_missing_before_its_undo() {
    let app = App::start().await;
    let adopted = Call { adopted_key: Some("order 7".to_owned()), ..app.call(Then::Return) };
    assert_eq!(adopted.check().await, Ended::CannotTell);
    assert_eq!(adopted.undo(Some("old")).await, Ended::Undone);
    assert_eq!(adopted.check().await, Ended::NotApplied);
}
