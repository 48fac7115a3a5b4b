//! The shop's database and its account at Stripe, and their books.

use crate::localstripe::{Localstripe, VALID};
use checkout::schema::{self, Pool, articles, orders};
use diesel::QueryDsl;
use diesel_async::{RunQueryDsl, SimpleAsyncConnection};
use saga_cluster::Cluster;
use serde_json::json;

const TABLES: &str = include_str!("../../migrations/0001_shop/up.sql");
const BARRIERS: &str = include_str!("../../migrations/0002_saga_barriers/up.sql");

pub(crate) struct Shop {
    pub(crate) pool: Pool,
    pub(crate) stripe: Localstripe,
    pub(crate) cluster: Cluster,
}

/// Anna's cart. It has 2 units of an article with the same ID, which costs 350 cents and has a stock of 10.
#[derive(Clone)]
pub(crate) struct Cart {
    pub(crate) id: i64,
    pub(crate) customer: String,
    pub(crate) card: String,
}

#[derive(Debug, PartialEq)]
pub(crate) struct Books {
    pub(crate) stock: i32,
    /// The payment of each order.
    pub(crate) orders: Vec<Option<String>>,
    /// The ID and the amount of each payment that is not refunded.
    pub(crate) payments: Vec<(String, i64)>,
}

impl Books {
    pub(crate) const UNTOUCHED: Books = Books { stock: 10, orders: Vec::new(), payments: Vec::new() };

    pub(crate) fn paid_with(payment: &str) -> Books {
        Books { stock: 8, orders: vec![Some(payment.to_owned())], payments: vec![(payment.to_owned(), 700)] }
    }
}

impl Shop {
    pub(crate) async fn open() -> Shop {
        let cluster = Cluster::start().unwrap();
        let shop = Shop { pool: schema::pool(&cluster.url()).unwrap(), stripe: Localstripe::start(), cluster };
        shop.sql(&format!("{TABLES} {BARRIERS}")).await;
        shop
    }

    pub(crate) async fn sql(&self, statements: &str) {
        self.pool.get().await.unwrap().batch_execute(statements).await.unwrap();
    }

    pub(crate) async fn count(&self, rows: &str) -> i64 {
        let count = diesel::dsl::sql::<diesel::sql_types::BigInt>(&format!("count(*) FROM {rows}"));
        diesel::select(count).get_result(&mut self.pool.get().await.unwrap()).await.unwrap()
    }

    /// Deletes the shop's rows, and everything at Stripe.
    pub(crate) async fn clear(&self) {
        self.sql("DELETE FROM orders; DELETE FROM carts; DELETE FROM articles").await;
        self.stripe.call("POST", "_config/reset", json!({})).await;
    }

    pub(crate) async fn cart(&self, id: i64) -> Cart {
        let customer = self.stripe.create("customers", json!({})).await;
        self.sql(&format!("INSERT INTO articles VALUES ({id}, 350, 10)")).await;
        self.sql(&format!("INSERT INTO carts VALUES ({id}, 'anna', '{customer}', {id}, 2)")).await;
        Cart { id, customer, card: self.stripe.card(VALID).await }
    }

    /// Makes the last step of this cart's checkouts fail, so that the others are undone.
    pub(crate) async fn forbid_confirmation(&self, cart: &Cart) {
        self.sql(&format!("ALTER TABLE orders ADD CHECK (cart <> {} OR payment IS NULL)", cart.id)).await;
    }

    pub(crate) async fn books(&self, cart: &Cart) -> Books {
        let mut connection = self.pool.get().await.unwrap();
        let stock = articles::table.find(cart.id).select(articles::stock).get_result(&mut connection).await.unwrap();
        let orders = orders::table.find(cart.id).select(orders::payment).load(&mut connection).await.unwrap();
        let mut payments = Vec::new();
        for charge in self.stripe.charges(&cart.customer).await {
            let cents = charge["amount"].as_i64().unwrap() - charge["amount_refunded"].as_i64().unwrap();
            if cents != 0 {
                payments.push((charge["payment_intent"].as_str().unwrap().to_owned(), cents));
            }
        }
        Books { stock, orders, payments }
    }
}

#[test]
fn the_migration_is_that_of_the_adapter() {
    assert_eq!(BARRIERS, saga_diesel_async::MIGRATION);
}
