//! The shop's tables. The engine keeps its own in the schema `saga` of the same database.

use serde::{Deserialize, Serialize};
use sqlx::{PgConnection, PgPool};
use typed_sagas::postgres::PgTransaction;
use typed_sagas::prelude::*;

/// How an order ended. Until then, its row has the status `open`.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum OrderStatus {
    /// All parcels were shipped.
    Shipped,
    /// Some parcels were shipped, and the others refunded.
    PartlyShipped,
    /// No parcel could be shipped, and all were refunded.
    Refunded,
    /// The payment was refused, or failed the fraud check.
    Declined,
    /// The customer or an operator stopped the order.
    Cancelled,
    /// The order was undone because of a technical problem.
    Failed,
}

impl OrderStatus {
    fn name(self) -> &'static str {
        match self {
            OrderStatus::Shipped => "shipped",
            OrderStatus::PartlyShipped => "partly_shipped",
            OrderStatus::Refunded => "refunded",
            OrderStatus::Declined => "declined",
            OrderStatus::Cancelled => "cancelled",
            OrderStatus::Failed => "failed",
        }
    }
}

// ANCHOR: set_status
/// Updates the order's row, in the transaction that also records this step in the journal.
#[step(transactional, irreversible, retriable)]
pub async fn set_status(
    _cx: &StepCx<PgStore>,
    tx: &mut PgTransaction,
    id: &str,
    status: OrderStatus,
) -> Result<(), PlainFailure> {
    sqlx::query("UPDATE orders SET status = $2 WHERE id = $1").bind(id).bind(status.name()).execute(&mut **tx).await?;
    Ok(())
}
// ANCHOR_END: set_status

pub(crate) struct OrderRow {
    pub(crate) card: String,
    pub(crate) items: Vec<String>,
    pub(crate) status: String,
}

pub(crate) async fn create_tables(pool: &PgPool) -> sqlx::Result<()> {
    sqlx::raw_sql(include_str!("schema.sql")).execute(pool).await?;
    Ok(())
}

pub(crate) async fn price(pool: &PgPool, item: &str) -> sqlx::Result<Option<i64>> {
    sqlx::query_scalar("SELECT cents::bigint FROM products WHERE name = $1").bind(item).fetch_optional(pool).await
}

/// Returns `false` if the ID is taken.
pub(crate) async fn insert_order(tx: &mut PgConnection, id: &str, card: &str, items: &[String]) -> sqlx::Result<bool> {
    let insert = sqlx::query("INSERT INTO orders (id, card, items) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING");
    Ok(insert.bind(id).bind(card).bind(items).execute(tx).await?.rows_affected() == 1)
}

pub(crate) async fn find_order(pool: &PgPool, id: &str) -> sqlx::Result<Option<OrderRow>> {
    let select = sqlx::query_as("SELECT card, items, status FROM orders WHERE id = $1");
    let row = select.bind(id).fetch_optional(pool).await?;
    Ok(row.map(|(card, items, status)| OrderRow { card, items, status }))
}
