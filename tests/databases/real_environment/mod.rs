//! Simulations that run a checkout's real steps on this database, and through an SDK against a mock on loopback.

pub(crate) mod provider;
pub(crate) mod shop;

use self::provider::{Provider, Sdk};
use self::shop::{Bug, Cart, ORDER, Services, checkout, prepaid_checkout, register};
use crate::database::Database;
use saga_core::RunOutcome;
use saga_core::decide::State as RunState;
use saga_core::simulate::{Counterexample, End, Explore, Network, explore};
use std::sync::Arc;

pub(crate) const GOODS: Cart = Cart { has_goods: true, has_price: false };
pub(crate) const DOWNLOAD: Cart = Cart { has_goods: false, has_price: true };

pub(crate) const RESET: &str =
    "UPDATE stock SET amount = 10; DELETE FROM orders; DELETE FROM points; DELETE FROM saga_outbox";

pub(crate) async fn database() -> Arc<Database> {
    let db = Database::open().await;
    db.change("CREATE TABLE points (amount int)").await;
    Arc::new(db)
}

pub(crate) async fn services(db: &Arc<Database>, network: &Network) -> (Services, Arc<Provider>) {
    db.change(RESET).await;
    let provider = Arc::new(Provider::default());
    let payments = Sdk::new(network.proxy(provider.serve(network).await));
    (Services { store: db.store.clone(), db: db.clone(), payments }, provider)
}

pub(crate) async fn check_books(cart: Cart, db: &Database, provider: &Provider, end: &End) {
    if end.needs_person() {
        return;
    }
    let orders = i64::from(end.state == RunState::Completed);
    let (paid, shipped) = (orders * i64::from(cart.has_price), orders * i64::from(cart.has_goods));
    assert_eq!(provider.charges(), paid, "charges");
    assert_eq!(db.count("orders").await, orders, "orders");
    assert_eq!(db.count("saga_outbox").await, orders, "messages");
    assert_eq!(db.count("points").await, shipped, "points");
    assert_eq!(db.count(&format!("stock WHERE amount = {}", 10 - 2 * shipped)).await, 1, "stock");
}

pub(crate) fn simulation(db: &Arc<Database>, cart: Cart, bug: Bug) -> Explore<checkout, Services> {
    let db = db.clone();
    explore(move || checkout(cart, bug))
        .real_environment(
            async move |network| services(&db, &network).await,
            async move |services, provider, end| check_books(cart, &services.db, provider, end).await,
        )
        .configure(register)
}

/// Asserts that the search finds the bug, that its schedule replays it, and that the correct saga passes that schedule.
async fn find(cart: Cart, bug: Bug, wrong_books: &str) -> Box<Counterexample> {
    let db = database().await;
    let found = simulation(&db, cart, bug).run_async().await.unwrap_err();
    assert!(found.fault.contains(&format!("failed: {wrong_books}")), "{found}");
    let again = simulation(&db, cart, bug).replay_async(&found.schedule).await.unwrap_err();
    assert_eq!((&again.fault, &again.schedule), (&found.fault, &found.schedule));
    simulation(&db, cart, Bug::None).replay_async(&found.schedule).await.unwrap();
    found
}

/// Returns the line of the trace that has the last fault.
fn last_fault(found: &Counterexample) -> String {
    let trace = found.to_string();
    trace.lines().rfind(|line| line.starts_with('>')).unwrap().split_whitespace().skip(2).collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn branches_that_lock_one_row_commit_exactly_with_the_journal() {
    let summary = simulation(&database().await, GOODS, Bug::None).prove_async().await;
    assert_eq!(summary.untested, ["charge", "the undo of charge"]);
    assert!(summary.skipped.contains(&"faults in single requests"), "{summary}");
}

#[tokio::test]
async fn a_transaction_is_rolled_back_if_its_append_is_not_accepted() {
    let db = database().await;
    let cart = Cart { has_goods: true, has_price: true };
    // The outcome of the first branch is committed at this choice point, while the second waits for its row.
    let wrong = simulation(&db, cart, Bug::None).replay_async("v3 3=reply-lost").await.unwrap_err();
    assert!(wrong.fault.contains("commits step_done of take_item"), "{wrong}");
    for fault in ["freeze", "store-fails", "die-before", "die-after"] {
        simulation(&db, cart, Bug::None).replay_async(&format!("v3 3={fault}")).await.unwrap();
    }
    simulation(&db, cart, Bug::None).faults(0).walks(8, 1).prove_async().await;
}

#[tokio::test]
async fn a_payment_from_before_the_run_is_no_false_alarm() {
    let db = database().await;
    let summary = explore(prepaid_checkout)
        .real_environment(
            async move |network| {
                let (services, provider) = services(&db, &network).await;
                let payment = provider.charge(ORDER, None);
                (services, (provider, payment))
            },
            async |services, (provider, payment), end| {
                check_books(DOWNLOAD, &services.db, provider, end).await;
                if end.state == RunState::Completed {
                    assert_eq!(end.outcome::<prepaid_checkout>(), Some(RunOutcome::Completed(payment.clone())));
                }
            },
        )
        .configure(register)
        .prove_async()
        .await;
    assert!(summary.untested.is_empty(), "{summary}");
}

#[tokio::test]
async fn a_key_that_is_not_sent_is_found() {
    let found = find(DOWNLOAD, Bug::KeyNotSent, "charges").await;
    // After the retry, only the mock differs from the happy path. The search must not take the two for equal.
    assert_eq!(last_fault(&found), "worker 1 runs charge (0), attempt 1 die-after");
}

#[tokio::test]
async fn a_lost_reply_that_is_classed_as_refused_is_found() {
    let found = find(DOWNLOAD, Bug::LostReplyIsRefused, "charges").await;
    assert_eq!(last_fault(&found), "charge (0) sends POST /v1/orders/order-1/charge reply-lost");
}

#[tokio::test]
async fn an_undo_that_swallows_its_error_is_found() {
    let fault = last_fault(&*find(DOWNLOAD, Bug::UndoSwallowsItsError, "charges").await);
    assert!(fault.starts_with("the undo of charge (0) sends POST") && fault.ends_with("request-lost"), "{fault}");
}

#[tokio::test]
async fn an_undo_that_does_nothing_without_the_output_is_found() {
    find(DOWNLOAD, Bug::UndoNeedsTheOutput, "charges").await;
}

#[tokio::test]
async fn sql_that_is_wrongly_declared_idempotent_is_found() {
    find(GOODS, Bug::SqlIsNotIdempotent, "points").await;
}

#[tokio::test]
async fn a_wrong_transactional_undo_is_found() {
    find(GOODS, Bug::UndoRestocksTwice, "stock").await;
}
