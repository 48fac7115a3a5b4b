//! The console's integration tests, built as one binary so that the shared fixtures are compiled only once.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod breakers;
mod browser;
#[cfg(feature = "oidc")]
mod browser_oidc;
mod browser_proxy;
mod chromium;
mod diagrams;
mod duplicate_forms;
mod entered_values;
mod events;
mod failing_runs;
mod filters;
mod generated_forms;
mod labels;
mod lists;
mod login;
mod mounting;
#[cfg(feature = "oidc")]
mod oidc_vendors;
mod orders;
mod overview;
mod pause_and_rewind;
mod people_file;
mod positions;
#[cfg(feature = "oidc")]
mod provider;
mod redaction;
mod reviews;
mod run_page;
mod runbooks;
mod safety;
mod scene;
mod schedules;
mod search;
mod shapes;
mod shop;
mod violations;
