//! Runs the real steps under the simulator's faults, on PostgreSQL and through Stripe's SDK.

use crate::localstripe::SECRET_KEY;
use crate::shop::{Books, Shop};
use checkout::saga::{Services, place_order, register};
use saga_diesel_async::Database;
use saga_programs::skip_without;
use std::sync::Arc;
use typed_sagas::RunOutcome;
use typed_sagas::simulate::explore;

#[tokio::test]
async fn no_fault_breaks_the_books() {
    skip_without!(Postgres, Localstripe);
    // ANCHOR: test
    let shop = Arc::new(Shop::open().await); // starts PostgreSQL and localstripe
    let summary = explore(|| place_order(1, "pm_card_visa".to_owned()))
        .real_environment(
            async move |network| {
                shop.clear().await;
                let cart = shop.cart(1).await;
                let stripe = stripe::ClientBuilder::new(SECRET_KEY).url(network.proxy(&shop.stripe.url));
                let services = Services { database: Database::new(shop.pool.clone()), stripe: stripe.build().unwrap() };
                (services, (shop.clone(), cart))
            },
            async |_services, (shop, cart), end| {
                let expected = match end.outcome::<place_order>() {
                    Some(RunOutcome::Completed(payment)) => Books::paid_with(&payment),
                    _ if end.needs_person() => return, // for example, an undo was refused
                    _ => Books::UNTOUCHED,
                };
                assert_eq!(shop.books(cart).await, expected);
            },
        )
        .configure(register)
        .prove_async()
        .await;
    assert!(summary.modelled.is_empty() && summary.untested.is_empty(), "{summary}");
    // ANCHOR_END: test
    eprintln!("{summary}");
}
