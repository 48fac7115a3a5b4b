//! Runs the tests of `tests/own-connection` on each adapter. They are one binary, so that the engine is linked once.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]
#![allow(clippy::duplicate_mod, reason = "each adapter compiles the suite with its own types")]

mod book;
mod on_diesel;
mod on_diesel_async;
mod on_sea_orm1;
mod on_sea_orm2;
mod on_sqlx08;
mod on_tokio_postgres;
