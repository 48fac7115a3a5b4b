//! Six typical steps: a charge, a hold, an email, a `PUT`, a row and a lookup.

use book_snippets::{ApiError, Mock, PaymentId, ReservationId, Shop, TrackingNumber};
// ANCHOR: imports
use typed_sagas::{CheckResult, SqliteTransaction, prelude::*};
// ANCHOR_END: imports

// ANCHOR: charge
#[step(
    compensable(undo = refund, needs = output),
    verifiable(check = find_payment),
    idempotent(key),
    once(payment = order),
    amount(value = cents, currency = "EUR"),
    link = "https://pay.example/payments?key={key}"
)]
async fn charge(cx: &StepCx<Shop>, order: &str, cents: u64) -> Result<PaymentId, ApiError> {
    cx.env().payments.charge(cx.key(), order, cents).await
}
// ANCHOR_END: charge

async fn refund(cx: &UndoCx<Shop>, payment: &PaymentId) -> Result<(), ApiError> {
    cx.env().payments.refund(cx.undo_key(), payment).await
}

async fn find_payment(cx: &StepCx<Shop>) -> Result<CheckResult<PaymentId>, ApiError> {
    let payment = cx.env().payments.find_payment(cx.effect_key()).await?;
    Ok(payment.map_or(CheckResult::NotApplied, CheckResult::Applied))
}

// ANCHOR: hold
#[step(compensable(undo = release, expires_after = "7d"), idempotent(key), provisional)]
async fn reserve(cx: &StepCx<Shop>, item: &str) -> Result<ReservationId, ApiError> {
    cx.env().warehouse.reserve(cx.key(), item).await
}
// ANCHOR_END: hold

async fn release(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().warehouse.release(cx.effect_key()).await
}

// ANCHOR: email
#[step(no_undo, not_idempotent)]
async fn send_receipt(cx: &StepCx<Shop>, to: &str) -> Result<(), ApiError> {
    cx.env().mail.send(to, "Thank you for your order.").await
}
// ANCHOR_END: email

/// A partner's portal, which stores each order under the order's own ID.
#[derive(Debug, Clone)]
struct Portal(Mock);

impl Portal {
    async fn put_order(&self, order: &str, item: &str) -> Result<(), ApiError> {
        self.0.post("put_order", order, item).await.map(drop)
    }

    async fn delete_order(&self, order: &str) -> Result<(), ApiError> {
        self.0.revert("delete_order", order).await
    }
}

// ANCHOR: put
#[step(compensable(undo = unlist(order)), idempotent)]
async fn list(cx: &StepCx<Portal>, order: &str, item: &str) -> Result<(), ApiError> {
    cx.env().put_order(order, item).await
}

async fn unlist(cx: &UndoCx<Portal>, order: &str) -> Result<(), ApiError> {
    cx.env().delete_order(order).await
}
// ANCHOR_END: put

// ANCHOR: row
#[step(compensable(undo = remove(order)), transactional)]
async fn record(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, order: &str) -> Result<(), PlainFailure> {
    tx.execute("INSERT INTO orders (id) VALUES (?1)", [order]).or_transient()?;
    Ok(())
}
// ANCHOR_END: row

async fn remove(_cx: &UndoCx<SqliteStore>, tx: &mut SqliteTransaction, order: &str) -> Result<(), PlainFailure> {
    tx.execute("DELETE FROM orders WHERE id = ?1", [order]).or_transient()?;
    Ok(())
}

// ANCHOR: lookup
#[step(read_only, idempotent)]
async fn price(cx: &StepCx<Shop>, item: &str) -> Result<u64, ApiError> {
    cx.env().warehouse.price(item).await
}
// ANCHOR_END: lookup

#[step(irreversible, idempotent(key))]
async fn ship(cx: &StepCx<Shop>, order: &str, _stock: Done<reserve>) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.ship(cx.key(), order).await
}

#[saga(version = 1, owner = "shop", deadline = "6d")]
async fn checkout(cx: &mut Saga, order: String, item: String) -> Result<(), PlainFailure> {
    let cents = price(cx, &item).await?;
    record(cx, &order).await?;
    list(cx, &order, &item).await?;
    let stock = reserve(cx, &item).await?;
    charge(cx, &order, *cents).await?;
    ship(cx, &order, stock).await?;
    send_receipt(cx, "anna@example.com").await.ok();
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::{Act, settings};
    use std::{error::Error, sync::Arc};
    use typed_sagas::Defaults;

    #[derive(Environment)]
    struct Services {
        shop: Shop,
        portal: Portal,
        store: SqliteStore,
    }

    #[tokio::test]
    async fn each_step_behaves_as_declared() -> Result<(), Box<dyn Error>> {
        let folder = tempfile::tempdir()?;
        let path = folder.path().join("shop.db");
        let (store, shop) = (SqliteStore::open(&path)?, Shop::default());
        let database = rusqlite::Connection::open(&path)?;
        database.execute("CREATE TABLE orders (id TEXT)", [])?;
        let rows = || database.query_row("SELECT count(*) FROM orders", [], |row| row.get::<_, u32>(0));
        let services = Services { shop: shop.clone(), portal: Portal(shop.mock.clone()), store: store.clone() };
        let engine = Engine::builder(Arc::new(store), services).defaults(Defaults::V1).settings(settings());
        let engine = engine.saga::<checkout>().start().await?;
        let order = || checkout("order-1".to_owned(), "book".to_owned());

        shop.mock.script("ship", &[Act::Refuse]);
        assert!(matches!(engine.start(order()).await?.outcome().await?, RunOutcome::Refused(_)));
        assert_eq!(shop.mock.sent()[5..], ["refund", "release", "delete_order"]);
        assert_eq!(rows()?, 0);

        // The refund has freed the `once` key. An email whose reply is lost is not sent again.
        shop.mock.script("send", &[Act::LoseReply]);
        assert_eq!(engine.start(order()).await?.outcome().await?, RunOutcome::Completed(()));
        assert_eq!(shop.mock.sent()[8..], ["price", "put_order", "reserve", "charge", "ship", "send"]);
        assert_eq!(rows()?, 1);

        assert!(matches!(engine.start(order()).await?.outcome_or_review().await?, OutcomeOrReview::Review(_)));
        assert!(!shop.mock.sent()[14..].contains(&"charge"));
        Ok(())
    }
}
