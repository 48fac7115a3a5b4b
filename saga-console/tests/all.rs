//! The tests of the console that need no browser, as one program: each further program would compile the shared code again.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod answers;
mod browser;
mod checks;
mod daily;
mod events;
mod filters;
mod known;
mod labels;
mod login;
mod once;
mod scene;
mod schedules;
mod search;
mod shop;
mod steering;
