//! Labels: finding orders by customer and amount.

use book_snippets::{ApiError, PaymentId, Shop};
use serde::{Deserialize, Serialize};
use typed_sagas::{Saga, StepCx, StepError, saga, step};

#[derive(Debug, Serialize, Deserialize)]
pub struct Cart {
    customer: String,
    cents: u64,
    coupon: Option<String>,
}

// ANCHOR: saga
#[saga(version = 1, owner = "shop", labels(customer: String = cart.customer, cents: u64 = cart.cents))]
pub async fn order(cx: &mut Saga, cart: Cart) -> Result<PaymentId, StepError<ApiError>> {
    Ok(charge(cx, &cart.customer, cart.cents).await?.into_inner())
}
// ANCHOR_END: saga

/// A run without a coupon does not get the optional label.
#[saga(
    version = 1,
    owner = "shop",
    labels(customer: String = cart.customer, cents: u64 = cart.cents, coupon: Option<String> = cart.coupon)
)]
pub async fn promotion(cx: &mut Saga, cart: Cart) -> Result<PaymentId, StepError<ApiError>> {
    Ok(charge(cx, &cart.customer, cart.cents).await?.into_inner())
}

#[step(irreversible, idempotent(key))]
pub async fn charge(cx: &StepCx<Shop>, order: &str, cents: u64) -> Result<PaymentId, ApiError> {
    cx.env().payments.charge(cx.key(), order, cents).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;
    use typed_sagas::store::{Page, RunQuery};
    use typed_sagas::{Client, MemoryStore, schedule::Overlap, simulate::explore};

    fn cart(customer: &str, cents: u64) -> Cart {
        Cart { customer: customer.to_owned(), cents, coupon: None }
    }

    #[tokio::test]
    async fn a_search_matches_all_label_conditions() -> Result<(), Box<dyn std::error::Error>> {
        let client = Client::new(Arc::new(MemoryStore::new()));
        for (key, cart) in
            [("small", cart("C-17", 900)), ("large", cart("C-17", 250_000)), ("other", cart("C-18", 250_000))]
        {
            client.start(order(cart)).key(key).await?;
        }
        // ANCHOR: search
        let query = RunQuery::default().label(order::customer().is("C-17")).label(order::cents().within(100_000..));
        let found = client.query_runs(query, Page::first(50)).await?;
        // ANCHOR_END: search
        assert_eq!(found.iter().map(|run| run.key.as_str()).collect::<Vec<_>>(), ["large"]);
        Ok(())
    }

    #[test]
    fn every_kind_of_start_stores_each_label_once() {
        let order = || {
            explore(|| promotion(cart("C-17", 900)))
                .environment(|_| Shop::default())
                .check("it has two labels", |end| {
                    std::iter::once(end).chain(&end.children).all(|end| end.run.labels.len() == 2)
                })
        };
        for started in [order(), order().in_a_transaction(), order().on_a_schedule(Overlap::SideBySide).faults(1)] {
            assert!(started.prove().schedules > 10);
        }
    }
}
