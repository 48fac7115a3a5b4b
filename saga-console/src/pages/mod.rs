//! The pages, and what several of them show alike.

pub(crate) mod again;
pub(crate) mod amounts;
pub(crate) mod batches;
mod choices;
pub(crate) mod decide;
pub(crate) mod download;
mod drawing;
pub(crate) mod failures;
mod filter;
mod graph;
pub(crate) mod health;
pub(crate) mod messages;
pub(crate) mod record;
pub(crate) mod review;
pub(crate) mod reviews;
pub(crate) mod rights;
pub(crate) mod run;
pub(crate) mod run_acts;
pub(crate) mod runs;
pub(crate) mod sagas;
pub(crate) mod schedules;
pub(crate) mod search;
pub(crate) mod signal;
pub(crate) mod start;
mod steps;
mod timeline;
pub(crate) mod way_back;
