//! The integration tests of the MySQL store. They start MariaDB, or the server that `SAGA_MYSQL` names.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod caller_transaction;
mod claims;
mod common;
#[path = "../../tests/databases/concurrent_steps.rs"]
mod concurrent_steps;
mod conformance;
mod database;
#[path = "../../tests/databases/mod.rs"]
mod databases;
mod demotion;
mod failures;
mod isolation;
mod locked_runs;
mod opening;
mod replication;
mod step_errors;
mod swaps;
mod token_login;
mod transactional;
