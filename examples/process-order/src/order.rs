//! The order saga and its steps.
//!
//! `DbStore` and `DbTransaction` stand for `PgStore` and `PgTransaction`, or for `MySqlStore` and `MySqlTransaction`.

use super::db::{DbStore, DbTransaction, query};
use super::payments::{Charge, PaymentError, Payments};
use serde::{Deserialize, Serialize};
use typed_sagas::{Environment, Failure, Saga, StepCx, StepError, StepOutput, UndoCx, saga, step};

/// The environment of the steps.
#[derive(Debug, Clone, Environment)]
pub struct Shop {
    /// The engine's own store, for the transactional steps.
    pub store: DbStore,
    /// The client of the payment service.
    pub payments: Payments,
}

/// A customer's order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// The order number.
    pub number: u32,
    /// The name of the article.
    pub article: String,
    /// The quantity ordered.
    pub count: i32,
    /// The total price, in cents.
    pub cents: i64,
}

/// The error of a transactional step.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum LocalError {
    /// There is not enough stock.
    #[failure(refused)]
    #[error("sold out")]
    SoldOut,
    /// A database operation failed. The step's transaction is rolled back.
    #[failure(transient)]
    #[error("database error: {0}")]
    Database(String),
}

impl From<sqlx::Error> for LocalError {
    fn from(error: sqlx::Error) -> LocalError {
        LocalError::Database(error.to_string())
    }
}

/// The reason that an order was refused.
#[derive(Debug, Clone, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum OrderError {
    /// A transactional step failed.
    #[error(transparent)]
    Local(#[from] StepError<LocalError>),
    /// The payment failed.
    #[error(transparent)]
    Payment(#[from] StepError<PaymentError>),
}

/// Deducts the ordered quantity from the stock.
#[step(transactional, compensable(undo = restock))]
pub async fn deduct(
    _cx: &StepCx<DbStore>,
    tx: &mut DbTransaction,
    article: &str,
    count: i32,
) -> Result<(), LocalError> {
    let deducted = query("UPDATE shop.stock SET amount = amount - $1 WHERE article = $2 AND amount >= $3")
        .bind(count)
        .bind(article)
        .bind(count)
        .execute(&mut **tx)
        .await?;
    if deducted.rows_affected() == 0 { Err(LocalError::SoldOut) } else { Ok(()) }
}

/// Returns the quantity to the stock.
pub async fn restock(
    _cx: &UndoCx<DbStore>,
    tx: &mut DbTransaction,
    article: &str,
    count: i32,
    _made: StepOutput<'_, ()>,
) -> Result<(), LocalError> {
    let restock = query("UPDATE shop.stock SET amount = amount + $1 WHERE article = $2").bind(count).bind(article);
    restock.execute(&mut **tx).await?;
    Ok(())
}

/// Inserts the order's row.
#[step(transactional, compensable(undo = strike))]
pub async fn record(cx: &StepCx<DbStore>, tx: &mut DbTransaction, order: &Order) -> Result<(), LocalError> {
    query("INSERT INTO shop.orders (run, number, cents) VALUES ($1, $2, $3)")
        .bind(cx.run().0)
        .bind(i64::from(order.number))
        .bind(order.cents)
        .execute(&mut **tx)
        .await?;
    Ok(())
}

/// Deletes the order's row.
pub async fn strike(
    cx: &UndoCx<DbStore>,
    tx: &mut DbTransaction,
    _order: &Order,
    _made: StepOutput<'_, ()>,
) -> Result<(), LocalError> {
    query("DELETE FROM shop.orders WHERE run = $1").bind(cx.run().0).execute(&mut **tx).await?;
    Ok(())
}

/// Charges the customer, once for each order. The service deduplicates requests by their `Idempotency-Key`.
#[step(
    compensable(undo = refund),
    idempotent(key),
    once(payment = order.number),
    timeout = "2s",
    retry(max_attempts = 8, initial_interval = "50ms", max_interval = "1s")
)]
pub async fn charge(cx: &StepCx<Payments>, order: &Order) -> Result<Charge, PaymentError> {
    cx.env().charge(cx.key(), order.cents).await
}

/// Refunds the charge. This is safe even if the charge's outcome is unknown.
pub async fn refund(cx: &UndoCx<Payments>, _order: &Order, _made: StepOutput<'_, Charge>) -> Result<(), PaymentError> {
    cx.env().refund(cx.effect_key()).await
}

/// Notifies the kitchen through the outbox. This is the pivot: nothing is undone after it.
#[step(transactional, irreversible, retriable, requires(charge))]
pub async fn notify(cx: &StepCx<DbStore>, tx: &mut DbTransaction, number: u32) -> Result<(), LocalError> {
    tx.publish("kitchen", &cx.run().to_string(), number.to_string()).await?;
    Ok(())
}

// ANCHOR: saga
/// Deducts the stock, records the order, charges the customer, and notifies the kitchen.
#[saga(version = 1, owner = "shop", deadline = "1h", keeps(charge if notify))]
pub async fn process_order(cx: &mut Saga, order: Order) -> Result<u32, OrderError> {
    deduct(cx, &order.article, order.count).await?;
    record(cx, &order).await?;
    charge(cx, &order).await?;
    notify(cx, order.number).await?;
    Ok(order.number)
}
// ANCHOR_END: saga
