//! The service's tables, and its pool.

use diesel_async::AsyncPgConnection;
use diesel_async::pooled_connection::{AsyncDieselConnectionManager, deadpool};

pub type Pool = deadpool::Pool<AsyncPgConnection>;

pub fn pool(url: &str) -> anyhow::Result<Pool> {
    Ok(Pool::builder(AsyncDieselConnectionManager::new(url)).build()?)
}

diesel::table! {
    articles {
        id -> BigInt,
        cents -> BigInt,
        stock -> Integer,
    }
}

diesel::table! {
    carts {
        id -> BigInt,
        owner -> Text,
        stripe_customer -> Text,
        article -> BigInt,
        quantity -> Integer,
    }
}

diesel::table! {
    orders (cart) {
        cart -> BigInt,
        placed_by -> Nullable<Text>,
        payment -> Nullable<Text>,
    }
}

diesel::joinable!(carts -> articles (article));
diesel::allow_tables_to_appear_in_same_query!(articles, carts);
