//! The SQL functions for programs in other languages.

use crate::inside::Shop;
use saga_core::RunOutcome;
use saga_core::time::days;
use saga_faults::shop::{Line, order};
use sqlx::{AssertSqlSafe, Executor};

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
    let journal = shop.engine.inspect(run.run()).await.unwrap();
    assert_eq!((journal.deadline, run.run().0.get_version_num()), (Some(journal.started.plus(days(7))), 7));
    web.execute(include_str!("queries/start.sql")).await.expect("it can be repeated after the run has ended");
    let late = web.execute(r#"SELECT saga.saga_signal('order-42', 'Paid', '"Cash"')"#).await.unwrap_err();
    assert!(late.to_string().contains("is already completed"), "{late}");

    web.execute(r#"SELECT saga.saga_start('order', 'later', '{"number": 1, "lines": []}', start_at => '2100-01-01Z')"#)
        .await
        .unwrap();
    let later = shop.engine.find::<order>("later").await.unwrap().unwrap();
    let until = "2100-01-01T00:00:00.000000Z".parse().ok();
    assert_eq!(
        (later.status().await.unwrap().until, shop.engine.inspect(later.run()).await.unwrap().delayed_until),
        (until, until)
    );

    let cancelled = r#"SELECT saga.saga_start('order', 'k', '{"number": 1, "lines": []}', 't'), saga.saga_cancel('k', 'anna', 'it''s "off"', 't')"#;
    web.execute(cancelled).await.unwrap();
    let run = shop.engine.find::<order>("k").tenant("t").await.unwrap().unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Cancelled("cancelled by anna: it's \"off\"".to_owned()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_that_the_saga_could_not_read_is_refused_with_the_reason() {
    let shop = Shop::open().await;
    shop.engine.start(order(1, vec![])).key("a").await.unwrap();
    for (call, words) in [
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
        assert!(error.to_string().contains(words), "{call}: {error}");
    }
}
