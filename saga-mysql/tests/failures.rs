//! Lost connections, crashes, deadlocks, rejected writes and damaged rows.

use crate::common::{claim, column, connect, count, create, execute, leased, start, until_blocked, worker, write};
use saga_cluster::{Cut, MySqlServer, Proxy};
use saga_core::store::conformance::requests::{append, new_run, signal};
use saga_core::store::{Page, Refused, RunFilter, Store, Write, Written};
use saga_mysql::MySqlOptions;
use sqlx::{AssertSqlSafe, Executor};
use std::time::Duration;

#[tokio::test]
async fn a_write_happens_once_however_its_commit_is_interrupted() {
    let server = MySqlServer::start().unwrap();
    let proxy = Proxy::to(server.port()).unwrap();
    let options = MySqlOptions::url(&MySqlServer::url_at(proxy.port(), "shop"));
    let store = options.request_timeout(Duration::from_secs(3)).open().await.unwrap();
    let run = leased(&store).await;
    // After a silent cut, the server must end the abandoned transaction to release the run.
    for (expected, cut) in (1..).zip([Cut::Answer, Cut::Message, Cut::Silence]) {
        proxy.cut_at("COMMIT;", cut);
        let posted = write(&store, Write::Post(signal(run))).await;
        assert!(matches!(posted, Ok(Written::Posted { number, .. }) if number == expected), "{cut:?}: {posted:?}");
        assert_eq!((u64::from(proxy.cuts()), count(&server.url(), "saga_inbox").await), (expected, expected));
    }

    proxy.cut_at("COMMIT;", Cut::Answer);
    assert!(store.registers().unwrap().swap_register("name", None, Some("value".to_owned())).await.unwrap());
    let due = create(&store, new_run("due")).await;
    proxy.cut_at("COMMIT;", Cut::Answer);
    let claimed = store.claim(claim(9)).await.unwrap();
    assert_eq!(Vec::from_iter(claimed.iter().map(|claimed| (claimed.row.run, claimed.row.fence))), [(due, 1)]);
    assert_eq!(proxy.cuts(), 5);
}

#[tokio::test]
async fn acknowledged_writes_survive_a_crash_of_the_server() {
    let (mut server, store) = start().await;
    let run = leased(&store).await;
    for length in 1..=2 {
        write(&store, Write::Append(append(run, length))).await.unwrap();
        server.crash().unwrap();
        assert_eq!(store.journal(run, 0, 9).await.unwrap().len() as u64, length + 1);
    }
}

#[tokio::test]
async fn a_commit_that_loses_a_deadlock_is_retried() {
    let (server, store) = start().await;
    let (url, first, second) = (server.url(), leased(&store).await, leased(&store).await);
    let lock = |run: saga_core::RunId| format!("SELECT 1 FROM saga_runs WHERE run = x'{}' FOR UPDATE", run.0.simple());
    let mut other = connect(&url).await;
    // The server rolls back the smaller transaction, so make this one larger.
    let rows = Vec::from_iter((0..200).map(|name| format!("('{name}', '')"))).join(",");
    let begin = format!("BEGIN; INSERT INTO saga_registers VALUES {rows}; {}", lock(second));
    other.execute(AssertSqlSafe(begin)).await.unwrap();
    let commit = store.commit([first, second].map(|run| Write::Append(append(run, 1))).to_vec());
    let (results, ()) = tokio::join!(commit, async {
        until_blocked(&url).await;
        other.execute(AssertSqlSafe(lock(first) + "; ROLLBACK")).await.unwrap();
    });
    assert!(results.unwrap().iter().all(Result::is_ok));
    assert_eq!(count(&url, "saga_journal").await, 4);
}

#[tokio::test]
async fn a_rejected_write_leaves_no_trace_and_spares_the_others() {
    let (server, store) = start().await;
    let trigger = "CREATE TRIGGER picky BEFORE INSERT ON saga_journal FOR EACH ROW
        IF NEW.body = 'poison' THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'not this one', MYSQL_ERRNO = 30001; END IF";
    execute(&server.url(), trigger).await;
    let mut runs = ["a", "b", "c"].map(new_run);
    runs[1].entries[0].body = b"poison".to_vec();
    let results = store.commit(runs.map(Write::Create).to_vec()).await.unwrap();
    assert!(matches!(&results[..], [Ok(_), Err(Refused::Rejected(reason)), Ok(_)] if reason.contains("not this one")));
    assert_eq!(column(&server.url(), "SELECT run_key FROM saga_runs ORDER BY 1").await, ["a", "c"]);
}

#[tokio::test]
async fn a_missing_table_refuses_no_write_and_is_reported() {
    let (server, store) = start().await;
    let run = leased(&store).await;
    for (damage, repair, named) in [
        ("RENAME TABLE saga_journal TO moved", "RENAME TABLE moved TO saga_journal", "saga_journal"),
        ("ALTER TABLE saga_runs RENAME COLUMN why TO w", "ALTER TABLE saga_runs RENAME COLUMN w TO why", "why"),
    ] {
        execute(&server.url(), damage).await;
        store.commit(vec![Write::Append(append(run, 1))]).await.unwrap_err();
        assert!(store.trouble().await.unwrap().unwrap().contains(named));
        execute(&server.url(), repair).await;
    }
    write(&store, Write::Append(append(run, 1))).await.unwrap();
    assert_eq!(store.trouble().await.unwrap(), None);
}

#[tokio::test]
async fn a_damaged_row_is_quarantined_and_hides_no_other_run() {
    let (server, store) = start().await;
    let damages = ["state = 'lost'", "created = -1", "tenant = x'ff'", "due = -5", "step = x'c328'"];
    for (key, damage) in damages.iter().enumerate() {
        create(&store, new_run(&key.to_string())).await;
        execute(&server.url(), &format!("UPDATE saga_runs SET {damage} WHERE run_key = '{key}'")).await;
    }
    let healthy = create(&store, new_run("healthy")).await;
    let claimed = store.claim(claim(9)).await.unwrap();
    assert_eq!(Vec::from_iter(claimed.iter().map(|claimed| claimed.row.run)), [healthy]);
    assert_eq!(store.renew(&worker(), Duration::ZERO).await.unwrap().len(), 1);
    assert!(store.list(RunFilter::default(), Page::first(9)).await.unwrap().iter().any(|row| row.run == healthy));

    let quarantined = store.quarantined(Page::first(9)).await.unwrap();
    assert!(quarantined.iter().all(|run| run.cause.contains("is not valid") && run.owner == "editors"));
    let notices = store.notices(Duration::ZERO, 9).await.unwrap();
    assert_eq!((quarantined.len(), notices.len()), (damages.len(), damages.len()));
}

#[tokio::test]
async fn a_damaged_row_whose_saga_no_worker_has_gets_a_review() {
    let (server, store) = start().await;
    create(&store, new_run("damaged")).await;
    execute(&server.url(), "UPDATE saga_runs SET state = 'lost'").await;
    store.sweep(Duration::ZERO, 9).await.unwrap();
    let notices = store.notices(Duration::ZERO, 9).await.unwrap();
    assert!(
        matches!(&notices[..], [notice] if notice.reason == saga_core::journal::Reason::JournalBroken),
        "{notices:?}"
    );
}
