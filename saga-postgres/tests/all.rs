//! All integration tests of the PostgreSQL store. They are one binary, so that the shared code is compiled once.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod blobs;
mod broken_schema;
mod caller_transaction;
mod clock_changes;
mod common;
#[path = "../../tests/databases/concurrent_steps.rs"]
mod concurrent_steps;
mod conformance;
mod connections;
mod credentials;
mod database;
#[path = "../../tests/databases/mod.rs"]
mod databases;
mod encrypted;
mod exhausted_pool;
mod failover;
mod failures;
mod fast_path;
mod incident_queries;
mod isolation;
mod killed_import;
mod notices;
mod notifications;
mod opening;
mod operator_races;
mod own_connection;
mod own_connection_deploys;
mod participant;
mod poison;
mod pooler;
#[cfg(feature = "tls")]
mod psql_parity;
mod purge;
mod real_checkout;
#[path = "../../tests/databases/real_environment/mod.rs"]
mod real_environment;
mod real_long_steps;
mod real_own_connection;
mod replicated;
mod restore;
#[path = "../../tests/databases/run_due.rs"]
mod run_due;
mod server_statistics;
mod sql_functions;
#[path = "../../tests/databases/sql_purge.rs"]
mod sql_purge;
mod start_keys;
mod statement_costs;
mod step_errors;
mod transactional;
mod unresponsive_server;
mod upgrade;
