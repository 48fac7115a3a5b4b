//! The page handlers, and the sections that several pages share.

pub(crate) mod amounts;
pub(crate) mod audit;
pub(crate) mod batches;
mod decision_forms;
mod diagram;
pub(crate) mod download;
pub(crate) mod failures;
mod filter;
mod graph_layout;
pub(crate) mod health;
pub(crate) mod messages;
pub(crate) mod restart;
pub(crate) mod review;
pub(crate) mod review_actions;
pub(crate) mod reviews;
pub(crate) mod rewind;
pub(crate) mod rights;
pub(crate) mod run;
pub(crate) mod run_actions;
pub(crate) mod runs;
pub(crate) mod sagas;
pub(crate) mod schedules;
pub(crate) mod search;
pub(crate) mod signal;
pub(crate) mod start;
mod steps;
mod timeline;
