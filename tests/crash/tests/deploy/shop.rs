//! Places orders with the client code of either release, and checks what becomes of them.

use super::checkout::{Cart, Close};
use super::provider::Provider;
use super::rows::{ROWS, Release, Row};
use crate::support::{Journal, journal};
use saga_core::decide::State;
use saga_core::journal::{QUARANTINE_REVIEW, Reason};
use saga_core::store::{Page, ReviewRow, RunRow};
use saga_core::{Client, RunId};
use saga_faults::wait_until;
use std::fmt;

#[derive(Clone, Copy)]
pub struct Order {
    pub row: &'static Row,
    /// The release whose client code starts the run and sends its signals.
    pub release: Release,
    pub run: RunId,
    number: i64,
}

impl Order {
    fn total(number: i64) -> i64 {
        10_000 + number
    }

    fn tip(&self) -> i64 {
        100 + self.number
    }

    fn is_returned(&self) -> bool {
        self.number % 3 == 0
    }

    /// Returns whether the other release cannot read the order's changed value.
    pub fn needs_own_release(&self) -> bool {
        self.row.needs_workers_of(self.release)
    }
}

impl fmt::Display for Order {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "row `{}`, order {} of the {:?} release (run {})", self.row.saga, self.number, self.release, self.run)
    }
}

pub struct Shop {
    client: Client,
    provider: Provider,
    /// The number of orders per row in one round of load.
    batch: usize,
    orders: Vec<Order>,
}

impl Shop {
    pub fn new(client: Client, provider: Provider, batch: usize) -> Shop {
        Shop { client, provider, batch, orders: Vec::new() }
    }

    /// Starts `count` orders for each row. Every third order is returned.
    pub async fn place(&mut self, release: Release, count: usize) -> Vec<Order> {
        let first = self.orders.len();
        for row in ROWS {
            for _ in 0..count {
                let number = i64::try_from(self.orders.len()).unwrap();
                let cart = Cart { total: Order::total(number) };
                let started = (row.checkout(release).start)(self.client.clone(), cart).await;
                let run = started.unwrap_or_else(|error| panic!("row `{}`, order {number}: {error}", row.saga));
                self.orders.push(Order { row, release, run, number });
            }
        }
        self.orders[first..].to_vec()
    }

    pub async fn tip(&self, orders: &[Order]) {
        for order in orders {
            let sent = (order.row.checkout(order.release).tip)(self.client.clone(), order.run, order.tip()).await;
            sent.unwrap_or_else(|error| panic!("{order}: {error}"));
        }
    }

    pub async fn close(&self, orders: &[Order]) {
        for order in orders {
            let close = Close { is_returned: order.is_returned() };
            let sent = (order.row.checkout(order.release).close)(self.client.clone(), order.run, close).await;
            sent.unwrap_or_else(|error| panic!("{order}: {error}"));
        }
    }

    /// Takes one round of orders from each release from start to end.
    pub async fn serve(&mut self, releases: &[Release]) -> Vec<Order> {
        let mut orders = Vec::new();
        for release in releases {
            orders.extend(self.place(*release, self.batch).await);
        }
        self.tip(&orders).await;
        self.close(&orders).await;
        self.check_ends(&orders).await;
        orders
    }

    /// Serves the orders of `release` until each of `stranded` is quarantined. Returns their reviews.
    pub async fn serve_until_quarantined(&mut self, release: Release, stranded: &[Order]) -> Vec<ReviewRow> {
        for order in stranded {
            wait_until!(
                self.is_quarantined_or_serve(order, release).await,
                seconds = 90,
                "{order} is not quarantined\n{}",
                self.journal(order).await
            );
        }
        let (mut reviews, all) = (Vec::new(), self.reviews().await);
        for order in stranded {
            assert!(self.was_handed_over(order).await, "{order} was offered to no other worker");
            let own = Vec::from_iter(all.iter().filter(|review| review.run == order.run));
            let [review] = own[..] else { panic!("{order} must have one review: {own:?}") };
            assert!(review.settled.is_none(), "{order}: {review:?}");
            reviews.push(review.clone());
        }
        reviews
    }

    async fn is_quarantined_or_serve(&mut self, order: &Order, release: Release) -> bool {
        let is_quarantined = self.summary(order).await.quarantined.is_some();
        if !is_quarantined {
            self.serve(&[release]).await;
        }
        is_quarantined
    }

    /// Waits until each order has been charged, and waits for a signal.
    pub async fn wait_until_idle(&self, orders: &[Order]) {
        for order in orders {
            wait_until!(
                self.summary(order).await.due.is_none(),
                seconds = 90,
                "{order} does not wait for its signal\n{}",
                self.journal(order).await
            );
        }
    }

    /// Waits until each order has ended, and checks its outcome and its amounts at the provider.
    pub async fn check_ends(&self, orders: &[Order]) {
        for order in orders {
            wait_until!(
                self.summary(order).await.state.is_terminal(),
                seconds = 90,
                "{order} has not ended: {:?}\n{}",
                self.summary(order).await,
                self.journal(order).await
            );
            let (total, tip) = (Order::total(order.number), order.tip());
            let expected = if order.is_returned() {
                (State::Refused, vec![-total, -tip, tip, total])
            } else {
                (State::Completed, vec![tip, total])
            };
            let found = (self.summary(order).await.state, self.provider.amounts(order.run));
            assert_eq!(found, expected, "{order}\n{}", self.journal(order).await);
        }
    }

    /// Checks all orders again, because a late request may have reached the provider.
    pub async fn check_all_ends(&self) {
        self.check_ends(&self.orders).await;
    }

    /// Checks that the store has no review, open or settled, but for the quarantines of `stranded`. Returns those.
    pub async fn check_reviews(&self, stranded: &[Order]) -> Vec<ReviewRow> {
        let reviews = self.reviews().await;
        for review in &reviews {
            let order = self.order(review.run);
            let is_stranded = stranded.iter().any(|other| other.run == order.run);
            let is_quarantine = review.review == QUARANTINE_REVIEW && review.reason == Reason::JournalBroken;
            assert!(is_stranded && is_quarantine, "{order} has a needless {review:?}\n{}", self.journal(order).await);
        }
        reviews
    }

    pub fn order(&self, run: RunId) -> &Order {
        self.orders.iter().find(|order| order.run == run).unwrap()
    }

    pub async fn was_handed_over(&self, order: &Order) -> bool {
        self.journal(order).await.count("handover") > 0
    }

    async fn journal(&self, order: &Order) -> Journal {
        journal(&self.client, order.run).await
    }

    async fn summary(&self, order: &Order) -> RunRow {
        self.client.store().run(order.run).await.unwrap().unwrap()
    }

    async fn reviews(&self) -> Vec<ReviewRow> {
        self.client.store().reviews(false, Page::first(1_000)).await.unwrap()
    }
}
