//! The sagas that the benchmarks run, and the workers and clients that run them.

pub(crate) mod client;
pub(crate) mod deployment;
pub(crate) mod items;
pub(crate) mod sagas;
pub(crate) mod shapes;
