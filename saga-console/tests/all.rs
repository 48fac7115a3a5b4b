//! The console's integration tests, built as one binary so that the shared fixtures are compiled only once.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod browser;
mod chromium;
mod duplicate_forms;
mod entered_values;
mod events;
mod filters;
mod generated_forms;
mod labels;
mod lists;
mod login;
mod mounting;
mod pause_and_rewind;
mod reviews;
mod safety;
mod scene;
mod schedules;
mod search;
mod shop;
