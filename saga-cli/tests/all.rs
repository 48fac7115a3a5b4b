//! All tests of the `saga` command in one binary, so that the shared code is compiled and linked only once.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod access;
mod api;
mod browser_company;
mod browser_login;
mod causes;
#[allow(dead_code, reason = "shared with the console's tests")]
#[path = "../../saga-console/tests/chromium/mod.rs"]
mod chromium;
mod command;
mod company;
mod copies;
mod new;
mod outbox;
#[allow(dead_code, reason = "shared with the console's tests")]
#[path = "../../saga-console/tests/provider/mod.rs"]
mod provider;
mod reconcile;
mod recovery;
mod restores;
mod reviews;
