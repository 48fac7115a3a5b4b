//! The demo's tables. The shop, the kitchen and the payment service each have their own schema.

use sqlx::{Connection, Executor, PgConnection};
use typed_sagas::postgres::Participant;

/// The initial stock. It is too small for all of the demo's orders.
pub const STOCK: i64 = 1_100;

/// The schema in which the kitchen records the messages that it has processed.
pub const KITCHEN: &str = "kitchen";
/// The schema in which the payment service records its idempotency keys.
pub const PAYMENTS: &str = "payments";

/// Creates all schemas and tables.
///
/// # Errors
/// Returns the database's error.
pub async fn install(url: &str) -> Result<(), Box<dyn std::error::Error>> {
    install_on(&mut PgConnection::connect(url).await?).await
}

pub(crate) async fn install_on(connection: &mut PgConnection) -> Result<(), Box<dyn std::error::Error>> {
    for schema in [KITCHEN, PAYMENTS] {
        Participant::in_schema(schema)?.install(connection).await?;
    }
    connection
        .execute(
            "CREATE SCHEMA shop;
             CREATE TABLE shop.stock (article text PRIMARY KEY, amount int NOT NULL CHECK (amount >= 0));
             CREATE TABLE shop.orders (run uuid PRIMARY KEY, number bigint NOT NULL, cents bigint NOT NULL);
             CREATE TABLE kitchen.tickets (number bigint NOT NULL, run text NOT NULL);
             CREATE TABLE payments.charges (key text NOT NULL, cents bigint NOT NULL, refunded boolean NOT NULL DEFAULT false)",
        )
        .await?;
    sqlx::query("INSERT INTO shop.stock VALUES ('pizza', $1)").bind(i32::try_from(STOCK)?).execute(connection).await?;
    Ok(())
}
