//! What the tests of faults are played with: stores, clocks and workers. Knows no fault.

mod clock;
mod play;
mod runs;
mod stores;
mod worker;

pub(crate) use clock::*;
pub(crate) use play::*;
pub(crate) use runs::*;
pub(crate) use stores::*;
pub(crate) use worker::*;
