//! Compares the shop's orders with the ledgers of the provider and the carrier.

use crate::process::Surroundings;
use sqlx::PgPool;

pub(crate) struct Order {
    pub(crate) id: String,
    pub(crate) status: String,
    /// Whether its run, or a run that it started, has an open review.
    pub(crate) has_review: bool,
    /// The name and price of each item.
    items: Vec<(String, i64)>,
}

pub(crate) async fn orders(pool: &PgPool) -> Vec<Order> {
    // The key of an order's run is the order's ID. The key of a run that it starts begins with its run ID.
    let select = sqlx::query_as(
        "SELECT id, status, items,
             ARRAY(SELECT (SELECT cents::bigint FROM products WHERE name = item) FROM unnest(items) item),
             id IN (SELECT coalesce(parent.key, r.key) FROM saga.saga_reviews v JOIN saga.saga_runs r USING (run)
                    LEFT JOIN saga.saga_runs parent ON parent.run::text = left(r.key, 36) WHERE v.settled_at IS NULL)
         FROM orders",
    );
    let order = |(id, status, items, prices, has_review): (_, _, Vec<String>, Vec<i64>, _)| Order {
        id,
        status,
        has_review,
        items: items.into_iter().zip(prices).collect(),
    };
    select.fetch_all(pool).await.unwrap().into_iter().map(order).collect()
}

/// Counts the open reviews by step, reason and last HTTP status.
pub(crate) async fn reviews(pool: &PgPool) -> Vec<(String, i64)> {
    let select = sqlx::query_as(
        "SELECT concat_ws(' ', step, reason, substring(last::text from 'returned [0-9]+')), count(*)
         FROM saga.saga_reviews WHERE settled_at IS NULL GROUP BY 1 ORDER BY 1",
    );
    select.fetch_all(pool).await.unwrap()
}

impl Order {
    /// Describes how the ledgers contradict the order's status, if they do.
    pub(crate) fn difference(&self, outside: &Surroundings) -> Option<&'static str> {
        let (provider, carrier) = (outside.provider.ledger(), outside.depot.ledger());
        let payments = provider.payments.iter().filter(|payment| payment.order_id == self.id);
        let payments = Vec::from_iter(payments.filter(|payment| payment.state != "voided"));
        let labels = carrier.labels.iter().filter(|label| label.order_id == self.id);
        let labels = Vec::from_iter(labels.filter(|label| label.state != "cancelled"));
        let shipped =
            Vec::from_iter(self.items.iter().filter(|(item, _)| labels.iter().any(|label| label.item == *item)));
        let (captures, parcels) = match self.status.as_str() {
            "open" => return Some("the order has not ended"),
            "shipped" => (1, self.items.len()..=self.items.len()),
            "partly_shipped" => (1, 1..=self.items.len() - 1),
            "refunded" => (1, 0..=0),
            _ => (0, 0..=0),
        };
        let refunds = provider.refunds.iter().filter(|refund| payments.iter().any(|paid| paid.id == refund.payment_id));
        let paid: i64 = payments.iter().map(|payment| payment.cents).chain(refunds.map(|refund| -refund.cents)).sum();
        let differences = [
            (payments.iter().any(|payment| payment.state == "held"), "a hold is left"),
            (payments.len() != captures, "the number of captures is wrong"),
            (labels.iter().any(|label| label.state == "bought"), "a label is left"),
            (labels.len() != shipped.len() || !parcels.contains(&labels.len()), "the number of parcels is wrong"),
            (paid != shipped.iter().map(|(_, cents)| cents).sum::<i64>(), "the amount paid is wrong"),
        ];
        differences.into_iter().find_map(|(differs, difference)| differs.then_some(difference))
    }
}
