//! The tests of the SQLite store, in one binary so that their shared code is compiled once.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod backup;
mod caller_transaction;
mod common;
mod conformance;
mod database;
#[path = "../../tests/databases/mod.rs"]
mod databases;
mod durability;
mod effect_keys;
mod notices;
mod opening;
mod processes;
#[path = "../../tests/databases/real_environment/mod.rs"]
mod real_environment;
mod real_environment_rules;
mod replaced_file;
mod restored_keys;
#[path = "../../tests/databases/run_due.rs"]
mod run_due;
mod schema_doc;
#[path = "../../tests/databases/sql_purge.rs"]
mod sql_purge;
mod takeover;
mod transactional;
mod unreadable_rows;
