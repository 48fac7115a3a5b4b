//! Simulations with a real environment that run only on PostgreSQL, including that of the book.

use crate::real_environment::provider::{Provider, Sdk};
use crate::real_environment::shop::{Bug, Services, checkout, register};
use crate::real_environment::{DOWNLOAD, RESET, database, services};
use saga_core::Start;
use saga_core::decide::State as RunState;
use saga_core::simulate::explore;
use std::sync::Arc;

fn buy_a_download() -> Start<checkout> {
    checkout(DOWNLOAD, Bug::None)
}

#[tokio::test]
async fn no_fault_breaks_the_books() {
    // ANCHOR: test
    let db = database().await;
    let summary = explore(buy_a_download)
        .real_environment(
            async move |network| {
                db.change(RESET).await;
                let provider = Arc::new(Provider::default());
                let payments = Sdk::new(network.proxy(provider.serve(&network).await));
                (Services { store: db.store.clone(), db: db.clone(), payments }, provider)
            },
            async |services, provider, end| {
                if !end.needs_person() {
                    let expected = i64::from(end.state == RunState::Completed);
                    assert_eq!(services.db.count("orders").await, expected, "orders");
                    assert_eq!(provider.charges(), expected, "charges");
                }
            },
        )
        .configure(register)
        .prove_async()
        .await;
    // ANCHOR_END: test
    assert_eq!(summary.untested, ["award_points", "take_item", "the undo of take_item"]);
    assert!(summary.modelled.is_empty() && !summary.skipped.contains(&"faults in single requests"), "{summary}");
}

#[tokio::test]
async fn a_commit_that_the_database_rejects_is_a_refusal() {
    let db = database().await;
    db.change("ALTER TABLE orders ADD UNIQUE (number) DEFERRABLE INITIALLY DEFERRED").await;
    let simulation = explore(buy_a_download).real_environment(
        async move |network| {
            let created = services(&db, &network).await;
            db.change("INSERT INTO orders VALUES (1)").await;
            created
        },
        async |services, provider, _| assert_eq!((provider.charges(), services.db.count("saga_outbox").await), (0, 0)),
    );
    let summary = simulation.replay_async("").await.unwrap();
    assert!(summary.ends.contains_key("refused, there: nothing"), "{summary}");
}
