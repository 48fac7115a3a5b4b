//! The harness of the fault tests: stores, clocks and workers.

mod clock;
mod runner;
mod runs;
mod stores;
mod worker;

pub(crate) use clock::*;
pub(crate) use runner::*;
pub(crate) use runs::*;
pub(crate) use stores::*;
pub(crate) use worker::*;
