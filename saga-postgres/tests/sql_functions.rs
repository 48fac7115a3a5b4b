//! The SQL functions for programs in other languages.

use crate::caller_transaction::Shop;
use crate::common::{claim, commit_one, new_run, run_sql};
use saga_cluster::Cluster;
use saga_core::store::{NewRun, Write};
use saga_core::time::days;
use saga_core::{Engine, PlainFailure, Priority, RunOutcome, Saga, saga};
use saga_faults::shop::{Line, Paid, order};
use saga_postgres::PgStore;
use sqlx::{AssertSqlSafe, Executor};
use std::sync::Arc;

#[tokio::test(flavor = "multi_thread")]
async fn a_start_in_sql_is_the_same_as_one_in_rust() {
    let shop = Shop::open().await;
    let mut web = shop.pool.acquire().await.unwrap();
    for sql in [
        "CREATE ROLE web; GRANT ALL ON orders TO web",
        include_str!("queries/start_grants.sql"),
        "SET ROLE web",
        include_str!("queries/start.sql"),
    ] {
        web.execute(sql).await.unwrap();
    }
    let lines = vec![Line { name: "crème brûlée".to_owned(), count: Some(2) }];
    let run = shop.engine.start(order(42, lines)).key("order-42").await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed("42, 1 lines, Card { cents: 1250 }".to_owned()));
    let journal = shop.engine.inspect(run.id()).await.unwrap();
    assert_eq!((journal.deadline, run.id().0.get_version_num()), (Some(journal.started.plus(days(7))), 7));
    web.execute(include_str!("queries/start.sql")).await.expect("it can be repeated after the run has ended");
    let late = web.execute(r#"SELECT saga.saga_signal('order-42', 'Paid', '"Cash"')"#).await.unwrap_err();
    assert!(late.to_string().contains("is already completed"), "{late}");

    web.execute(r#"SELECT saga.saga_start('order', 'later', '{"number": 1, "lines": []}', start_at => '2100-01-01Z')"#)
        .await
        .unwrap();
    let later = shop.engine.find::<order>("later").await.unwrap().unwrap();
    let until = "2100-01-01T00:00:00.000000Z".parse().ok();
    assert_eq!(
        (later.status().await.unwrap().until, shop.engine.inspect(later.id()).await.unwrap().delayed_until),
        (until, until)
    );

    let cancelled = r#"SELECT saga.saga_start('order', 'k', '{"number": 1, "lines": []}', 't'), saga.saga_cancel('k', 'anna', 'it''s "off"', 't')"#;
    web.execute(cancelled).await.unwrap();
    let run = shop.engine.find::<order>("k").tenant("t").await.unwrap().unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Cancelled("cancelled by anna: it's \"off\"".to_owned()));
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_calls_are_refused_with_a_reason() {
    let shop = Shop::open().await;
    shop.engine.start(order(1, vec![])).key("a").await.unwrap();
    for (call, expected) in [
        ("start('oder', 'b')", "no worker has registered the saga 'oder'"),
        ("start('order', 'b', version => 2)", "in version 2"),
        ("start('order', NULL)", "a key must be"),
        (r"start('order', 'b', tenant => E'a\nb')", "a tenant must be"),
        ("start('order', 'b', NULL)", "input has to be an object"),
        (r#"start('order', 'b', '{"lines": []}')"#, "input.number is missing"),
        (r#"start('order', 'b', '{"number": "1", "lines": []}')"#, "input.number has to be a whole number"),
        (r#"start('order', 'b', '{"number": 1.0, "lines": []}')"#, "input.number has to be a whole number"),
        (
            r#"start('order', 'b', '{"number": 1, "lines": [{"name": "", "count": 256}]}')"#,
            "input.lines.0.count has to be a whole number from 0 to 255",
        ),
        ("start('order', 'b', to_jsonb(repeat('a', 1048576)))", "the limit is 1048576"),
        (r#"start('order', 'a', '{"number": 2, "lines": []}')"#, "which has another input"),
        ("signal('b', 'Paid')", "there is no run with the key 'b'"),
        ("signal('a', 'Payed')", "It waits for: Paid"),
        (r#"signal('a', 'Paid', '"Card"')"#, r#"message has to be one of {"Card": ..}, "Cash""#),
        (r#"signal('a', 'Paid', '{"Card": {}}')"#, "message.Card.cents is missing"),
        ("cancel('b', 'anna', '')", "there is no run"),
        ("cancel('a', '', '')", "who must be"),
    ] {
        let error = shop.pool.execute(AssertSqlSafe(format!("SELECT saga.saga_{call}"))).await.expect_err(call);
        assert!(error.to_string().contains(expected), "{call}: {error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn reusing_a_deduplication_id_for_another_message_fails() {
    let shop = Shop::open().await;
    let run = shop.engine.start(order(1, vec![])).key("a").after(days(1)).await.unwrap();
    let signal = |once: &str, cents: u32| {
        AssertSqlSafe(format!(
            r#"SELECT saga.saga_signal('a', 'Paid', '{{"Card": {{"cents": {cents}}}}}', once => '{once}')"#
        ))
    };
    run.send_once("first", Paid::Card { cents: 5 }).await.unwrap();
    shop.pool.execute(signal("first", 5)).await.unwrap();
    assert_eq!(sqlstate(shop.pool.execute(signal("first", 6)).await.unwrap_err()), "23505");

    for (once, cents, error) in [("same", 7, None), ("different", 8, Some("40001".to_owned()))] {
        let mut tx = shop.pool.begin().await.unwrap();
        tx.execute(signal(once, 7)).await.unwrap();
        run.send_once(once, Paid::Card { cents }).await.unwrap();
        assert_eq!(tx.commit().await.err().map(sqlstate), error);
    }
    assert_eq!(run.status().await.unwrap().unconsumed_signals, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_finds_its_run_of_another_version_and_cannot_move_a_cancelled_one() {
    let shop = Shop::open().await;
    let start = async |at: &str| {
        let sql = format!(
            r#"SELECT saga.saga_start('order', 'a', '{{"number": 1, "lines": []}}', version => 3, start_at => {at})"#
        );
        shop.pool.execute(AssertSqlSafe(sql)).await.err().map(sqlstate)
    };
    assert_eq!(start("'2100-01-01Z'").await, None);
    shop.pool.execute("UPDATE saga.saga_runs SET version = version + 1").await.unwrap();
    assert_eq!(start("'2101-01-01Z'").await, None);
    shop.pool.execute("SELECT saga.saga_cancel('a', 'anna', 'moved')").await.unwrap();
    assert_eq!(start("'2100-01-01Z'").await, None);
    for moved in ["'2101-01-01Z'", "NULL"] {
        assert_eq!(start(moved).await.as_deref(), Some("23505"), "{moved}");
    }
    let mut tx = shop.pool.begin().await.unwrap();
    let at: saga_core::Timestamp = "2100-01-01T00:00:00.000000Z".parse().unwrap();
    let found = shop.engine.start(order(1, vec![])).key("a").at(at).in_transaction(&shop.store, &mut tx).await.unwrap();
    assert!(found.was_cancelled() && !found.is_new());
}

#[tokio::test(flavor = "multi_thread")]
async fn security_definer_function_works_for_a_role_without_grants() {
    let shop = Shop::open().await;
    let mut web = shop.pool.acquire().await.unwrap();
    for sql in ["CREATE ROLE web", include_str!("queries/start_wrapper.sql"), "SET ROLE web", "SELECT place_order(42)"]
    {
        web.execute(sql).await.unwrap();
    }
    let run = shop.engine.find::<order>("order-42").await.unwrap().unwrap();
    assert_eq!(sqlstate(web.execute("SELECT FROM saga.saga_journal").await.unwrap_err()), "42501");

    let pay = r#"CREATE FUNCTION pay() RETURNS void LANGUAGE sql SECURITY DEFINER
                 AS $$ SELECT saga.saga_signal('order-42', 'Paid', '"Cash"') $$"#;
    shop.pool.execute(pay).await.unwrap();
    web.execute("SELECT pay()").await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed("42, 0 lines, Cash".to_owned()));

    // Otherwise any role could attach the trigger function to a table of its own.
    let is_public = "SELECT has_function_privilege('web', 'saga.saga_commit_pending()', 'EXECUTE')";
    assert!(!sqlx::query_scalar::<_, bool>(is_public).fetch_one(&shop.pool).await.unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn retried_start_finds_the_run_under_repeatable_read() {
    let shop = Shop::open().await;
    let begin = async || shop.pool.begin_with("BEGIN ISOLATION LEVEL REPEATABLE READ").await;
    let start = || shop.engine.start(order(1, vec![])).key("a");
    let (mut first, mut second) = (begin().await.unwrap(), begin().await.unwrap());
    second.execute("SELECT").await.unwrap();
    let run = start().in_transaction(&shop.store, &mut first).await.unwrap().id();
    first.commit().await.unwrap();
    assert_ne!(start().in_transaction(&shop.store, &mut second).await.unwrap().id(), run);
    assert_eq!(sqlstate(second.commit().await.unwrap_err()), "40001");
    let mut repeated = begin().await.unwrap();
    assert_eq!(start().in_transaction(&shop.store, &mut repeated).await.unwrap().id(), run);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_sees_a_cancel_of_the_same_transaction() {
    let shop = Shop::open().await;
    let start = |key: &str, year: u32| {
        let input = r#"{"number": 1, "lines": []}"#;
        AssertSqlSafe(format!("SELECT saga.saga_start('order', '{key}', '{input}', start_at => '{year}-01-01Z')"))
    };
    shop.pool.execute(start("stored", 2100)).await.unwrap();
    shop.pool.execute(start("other", 2100)).await.unwrap();
    for key in ["stored", "staged"] {
        let mut tx = shop.pool.begin().await.unwrap();
        tx.execute(start(key, 2100)).await.unwrap();
        tx.execute(AssertSqlSafe(format!("SELECT saga.saga_cancel('{key}', 'anna', 'moved')"))).await.unwrap();
        tx.execute(start("other", 2101)).await.expect("this run is not cancelled");
        tx.execute(start(key, 2100)).await.expect("a repeated start only warns");
        assert_eq!(sqlstate(tx.execute(start(key, 2101)).await.expect_err(key)), "23505");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signal_or_cancel_does_not_move_a_due_run_back_in_the_queue() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    for key in ["a", "b", "c"] {
        commit_one(&store, Write::Create(NewRun { claim: None, ..new_run(key) })).await;
    }
    run_sql(&cluster.url(), "SELECT saga.saga_cancel('b', 'anna', ''), saga.saga_signal('a', 'Go')").await;
    let claimed = claim(&store, "w1", 9).await.unwrap();
    assert_eq!(Vec::from_iter(claimed.iter().map(|claimed| claimed.row.key.as_str())), ["a", "b", "c"]);
}

fn sqlstate(error: sqlx::Error) -> String {
    error.as_database_error().unwrap().code().unwrap().into_owned()
}

/// Two releases of a part, and a saga that returns the release with which its run started.
mod releases {
    use saga_core::{Saga, part, saga, since};

    #[part]
    async fn quote(_cx: &mut Saga) -> Result<u32, String> {
        Ok(1)
    }

    #[part(version = 2, name = "quote")]
    async fn new_quote(cx: &mut Saga) -> Result<u32, String> {
        Ok(if since(cx, 2).await { 2 } else { 1 })
    }

    #[saga(version = 1, owner = "shop", name = "shop.offer", parts(quote))]
    pub(super) async fn old(cx: &mut Saga) -> Result<u32, String> {
        quote(cx).await
    }

    #[saga(version = 1, owner = "shop", name = "shop.offer", parts(new_quote))]
    pub(super) async fn new(cx: &mut Saga) -> Result<u32, String> {
        new_quote(cx).await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_uses_the_latest_release_of_a_part() {
    let shop = Shop::open().await;
    let worker = || Engine::builder(Arc::new(PgStore::clone(&shop.store)), ());
    let _old = worker().saga::<releases::old>().start().await.unwrap();
    let new = worker().saga::<releases::new>().start().await.unwrap();
    let _restarted = worker().saga::<releases::old>().start().await.unwrap();
    shop.pool.execute("SELECT saga.saga_start('shop.offer', 'a')").await.unwrap();
    let run = new.find::<releases::new>("a").await.unwrap().unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(2));
}

#[saga(version = 1, owner = "ops", priority = low)]
pub async fn digest(_cx: &mut Saga) -> Result<(), PlainFailure> {
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn starts_in_a_transaction_have_their_priority() {
    let server = Cluster::start().unwrap();
    let store = PgStore::open(&server.url()).await.unwrap();
    let engine = Engine::builder(Arc::new(store.clone()), ()).saga::<digest>().start().await.unwrap();
    let mut tx = store.pool().await.unwrap().begin().await.unwrap();
    let starts =
        "SELECT saga.saga_start('digest', 'now'), saga.saga_start('digest', 'later', start_at => '2100-01-01Z')";
    tx.execute(starts).await.unwrap();
    let urgent = engine.start(digest()).key("urgent").priority(Priority::High);
    urgent.in_transaction(&store, &mut tx).await.unwrap().commit(tx).await.unwrap();
    for (key, priority) in [("now", Priority::Low), ("later", Priority::Low), ("urgent", Priority::High)] {
        let run = engine.find::<digest>(key).await.unwrap().unwrap().id();
        assert_eq!(engine.inspect(run).await.unwrap().priority(), Some(priority), "{key}");
        let column = sqlx::query_scalar::<_, String>("SELECT priority FROM saga.saga_runs WHERE key = $1").bind(key);
        assert_eq!(column.fetch_one(&store.pool().await.unwrap()).await.unwrap(), priority.name(), "{key}");
    }
}
