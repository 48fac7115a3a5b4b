//! Two releases of one program share a PostgreSQL store under load, through an upgrade and a rollback. Each row of the
//! table of type changes in "Changing a saga" in the book has its own saga.

mod checkout;
mod new;
mod old;
mod process;
mod provider;
mod rows;
mod shop;

use self::process::{stop_gracefully, was_paged};
use self::provider::Provider;
use self::rows::Release::{New, Old};
use self::rows::{ROWS, Value};
use self::shop::{Order, Shop};
use crate::support::Server;
use saga_core::Client;
use saga_crash::store::Address;
use saga_faults::{skip_unless, wait_until};

/// The number of orders per row that stay open while a release goes away. One of them is returned.
const HELD: usize = 3;

#[tokio::test]
async fn upgrade_and_rollback_move_the_right_amounts() {
    skip_unless!(Postgres);
    let is_short = std::env::var_os("SAGA_SHORT_TESTS").is_some();
    let (server, temporary) = (Server::postgres(), tempfile::tempdir().unwrap());
    let (url, folder) = (server.url(), temporary.path());
    let client = Client::new(Address::new(url.as_str()).open().await.unwrap());
    let start = async |release| process::start(release, &client, &url, folder).await;
    let mut shop = Shop::new(client.clone(), Provider::open(folder), if is_short { 1 } else { 6 });

    // Only the old release runs.
    let old_worker = start(Old).await;
    let mut old_orders = shop.place(Old, HELD).await;
    shop.serve(&[Old]).await;
    shop.wait_until_idle(&old_orders).await;

    // The upgrade begins. New clients are up before the new worker, so the old one gets their orders first.
    let early = shop.place(New, 1).await;
    shop.tip(&early).await;
    // Only a worker writes an output. That row has its certain handover in the rollback.
    for order in early.iter().filter(|order| order.needs_own_release() && order.row.changed != Value::Output) {
        wait_until!(shop.was_handed_over(order).await, seconds = 60, "the old worker has not left {order}");
    }
    let mut new_worker = start(New).await;
    shop.close(&early).await;
    let overlap = shop.serve(&[Old, New]).await;
    shop.check_ends(&early).await;
    check_both_releases_worked(&client, &overlap).await;
    shop.check_reviews(&[]).await;
    for row in ROWS {
        assert!(!was_paged(folder, row.saga), "row `{}` sent a notice while both releases ran", row.saga);
    }

    // The old worker stops amid new orders. Its open runs continue, unless the change is incompatible.
    old_orders.extend(shop.place(Old, 1).await);
    stop_gracefully(old_worker).await;
    shop.tip(&old_orders).await;
    let (old_stranded, continued) = split_stranded(&old_orders);
    shop.close(&continued).await;
    let new_orders = shop.place(New, HELD).await;
    let mut opened = shop.serve_until_quarantined(New, &old_stranded).await;
    shop.check_ends(&continued).await;
    shop.wait_until_idle(&new_orders).await;
    shop.check_reviews(&old_stranded).await;
    for row in ROWS.iter().filter(|row| !row.needs_workers_of(Old)) {
        assert!(!was_paged(folder, row.saga), "row `{}` sent a notice in the upgrade", row.saga);
    }

    // The rollback: the old worker returns, and the new one is killed amid new orders.
    let old_worker = start(Old).await;
    shop.serve(&[Old, New]).await;
    let interrupted = shop.place(New, 1).await;
    new_worker.kill();
    shop.tip(&new_orders).await;
    shop.tip(&interrupted).await;
    let (new_stranded, continued) = split_stranded(&new_orders);
    let finishable = [old_stranded.as_slice(), continued.as_slice()].concat();
    shop.close(&finishable).await;
    opened.extend(shop.serve_until_quarantined(Old, &new_stranded).await);
    shop.check_ends(&finishable).await;

    // The new release returns. A quarantined run is retried when it gets a signal, or else after 30 seconds. The long
    // test waits for that, which also leaves time for the notices.
    if !is_short {
        shop.close(&new_stranded).await;
    }
    let _new_worker = start(New).await;
    stop_gracefully(old_worker).await;
    shop.close(&interrupted).await;
    if is_short {
        shop.close(&new_stranded).await;
    } else {
        for row in ROWS.iter().filter(|row| row.needs_workers_of(New) && !row.needs_workers_of(Old)) {
            wait_until!(was_paged(folder, row.saga), seconds = 60, "row `{}` sent no notice in the rollback", row.saga);
        }
    }
    shop.serve(&[New]).await;
    shop.check_all_ends().await;

    // An interrupted order may have waited for the killed worker's lease, and so escaped its quarantine.
    let stranded = [old_stranded, new_stranded, split_stranded(&interrupted).0].concat();
    for review in shop.check_reviews(&stranded).await {
        let order = shop.order(review.run);
        assert!(review.settled.is_some(), "{order} has ended with an open {review:?}");
        let first = opened.iter().find(|first| first.run == review.run);
        assert!(first.is_none_or(|first| first.opened == review.opened), "{order} had a second review");
    }
}

/// Separates the orders that need a worker of their own release from those that any worker can finish.
fn split_stranded(orders: &[Order]) -> (Vec<Order>, Vec<Order>) {
    orders.iter().copied().partition(Order::needs_own_release)
}

/// Checks that each release has sent a step of these orders. A journal names the workers that send its steps.
async fn check_both_releases_worked(client: &Client, orders: &[Order]) {
    let mut workers = Vec::new();
    for order in orders {
        workers.extend(client.inspect(order.run).await.unwrap().worker.clone());
    }
    for release in [Old, New] {
        let name = format!("{release:?}");
        assert!(workers.iter().any(|worker| worker.starts_with(&name)), "no {name} worker among {workers:?}");
    }
}
