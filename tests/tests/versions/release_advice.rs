//! Follows the advice that the book and the error messages give to the authors and users of a library.

use super::library::{first, forgets_the_version, replaces_a_step, screen};
use super::library_releases::{finish, open};
use crate::fixtures::{FakeRemote, RemoteError};
use crate::harness::{Failed, Go, Harness, charge, let_workers_run, outcome, ship};
use saga_core::store::Store;
use saga_core::time::seconds;
use saga_core::{RunOutcome, Saga, StepCx, part, saga, signal, since, step};
use serde::{Deserialize, Serialize};

/// Follows `forgets_the_version`, whose `since` refers to the saga's version.
#[part(parts(collect_fee))]
async fn secure(cx: &mut Saga, total: u64) -> Result<(), Failed> {
    if since(cx, 2).await {
        screen(cx).await?;
    }
    first::hold(cx, total).await?;
    signal::<Go>(cx).forever().await;
    collect_fee(cx).await
}

#[part(version = 2)]
async fn collect_fee(cx: &mut Saga) -> Result<(), Failed> {
    if since(cx, 2).await {
        charge(cx, 5).await?;
    }
    Ok(())
}

macro_rules! order_with {
    ($name:ident, $($part:tt)*) => {
        #[saga(version = 2, owner = "shop", name = "order", parts($($part)*))]
        pub async fn $name(cx: &mut Saga) -> Result<(), Failed> {
            $($part)*(cx, 500).await?;
            ship(cx).await?;
            Ok(())
        }
    };
}
order_with!(unversioned, forgets_the_version::secure);
order_with!(rescoped, replaces_a_step::secure);
order_with!(nested, secure);

#[tokio::test(start_paused = true)]
async fn a_nested_part_takes_the_version_that_would_rescope_a_since() {
    let harness = Harness::new();
    let old = open(&harness, unversioned()).await;
    let refused = harness.worker().saga::<rescoped>().start().await.unwrap_err().to_string();
    assert!(refused.contains("put the new calls in a nested part that has one"), "{refused}");
    let engine = harness.worker().saga::<nested>().start().await.unwrap();
    finish(&old).await;
    finish(&engine.start(nested()).await.unwrap()).await;
    assert_eq!(harness.remote.sent(), ["screen", "hold", "ship", "screen", "hold", "charge", "ship"]);
}

macro_rules! priced {
    ($name:ident, $version:tt, $old:literal, $new:literal) => {
        pub mod $name {
            use super::*;

            #[part(version = $version)]
            async fn price(cx: &mut Saga) -> Result<u64, Failed> {
                signal::<Go>(cx).forever().await;
                Ok(if since(cx, $version).await { $new } else { $old })
            }

            #[saga(version = 1, owner = "shop", parts(price))]
            pub async fn order(cx: &mut Saga) -> Result<u64, Failed> {
                price(cx).await
            }
        }
    };
}
priced!(second_price, 2, 5, 6);
priced!(third_price, 3, 6, 7);

#[tokio::test(start_paused = true)]
async fn a_run_keeps_its_part_version_if_a_release_has_the_same_graph() {
    let harness = Harness::new();
    let old = open(&harness, second_price::order()).await;
    let engine = harness.worker().saga::<third_price::order>().start().await.unwrap();
    let new = engine.start(third_price::order()).await.unwrap();
    old.send(Go).await.unwrap();
    new.send(Go).await.unwrap();
    assert_eq!((outcome!(old), outcome!(new)), (RunOutcome::Completed(6), RunOutcome::Completed(7)));
}

#[tokio::test(start_paused = true)]
async fn the_engine_of_a_second_account_needs_its_own_store() {
    for (is_shared, by_sales, by_fees) in [(false, 1, 1), (true, 0, 2)] {
        let (sales, mut fees) = (Harness::new(), Harness::new());
        if is_shared {
            fees.store = sales.store.clone();
        }
        let sale = open(&sales, first::order()).await;
        let second = fees.worker().saga::<first::order>().start().await.unwrap();
        finish(&second.start(first::order()).await.unwrap()).await;
        sale.send(Go).await.unwrap();
        let_workers_run().await;
        let _first = sales.worker().saga::<first::order>().start().await.unwrap();
        assert_eq!(outcome!(sale), RunOutcome::Completed(()));
        assert_eq!((sales.remote.count("ship"), fees.remote.count("ship")), (by_sales, by_fees));
    }
}

macro_rules! release {
    ($name:ident, $(#[$of_field:meta])? $field:ident, $(#[$of_variant:meta])? $variant:ident) => {
        pub mod $name {
            use super::*;

            #[derive(Clone, Serialize, Deserialize)]
            pub enum Method { $(#[$of_variant])? $variant }

            #[derive(Clone, Serialize, Deserialize)]
            pub struct Payment { $(#[$of_field])? $field: u64, method: Method }

            #[step(no_undo, idempotent(key))]
            pub async fn book(cx: &StepCx<FakeRemote>, payment: &Payment) -> Result<Payment, RemoteError> {
                cx.env().act("book", cx.key(), 0).await.map(|_| payment.clone())
            }

            #[saga(version = 1, owner = "shop")]
            pub async fn booking(cx: &mut Saga) -> Result<u64, Failed> {
                let booked = book(cx, &Payment { $field: 500, method: Method::$variant }).await?.into_inner();
                signal::<Go>(cx).forever().await;
                Ok(book(cx, &booked).await?.$field)
            }
        }
    };
}
release!(original, cents, Card);
release!(
    prepared,
    #[serde(alias = "total")]
    cents,
    #[serde(alias = "Credit")]
    Card
);
release!(
    renamed,
    #[serde(alias = "cents")]
    total,
    #[serde(alias = "Card")]
    Credit
);

#[tokio::test(start_paused = true)]
async fn a_rename_can_be_rolled_back_only_to_a_release_with_the_alias() {
    let harness = Harness::new();
    let (old, new) = (open(&harness, prepared::booking()).await, open(&harness, renamed::booking()).await);
    let upgraded = harness.worker().saga::<renamed::booking>().start().await.unwrap();
    old.send(Go).await.unwrap();
    assert_eq!(outcome!(old), RunOutcome::Completed(500));
    assert!(upgraded.stop(seconds(1)).await);

    let too_old = harness.worker().saga::<original::booking>().start().await.unwrap();
    new.send(Go).await.unwrap();
    tokio::time::sleep(seconds(120)).await;
    assert!(harness.store.run(new.id()).await.unwrap().unwrap().quarantined.is_some());
    assert!(too_old.stop(seconds(1)).await);

    let _rolled_back = harness.worker().saga::<prepared::booking>().start().await.unwrap();
    assert_eq!(outcome!(new), RunOutcome::Completed(500));
    assert_eq!(harness.remote.count("book"), 4);
}
