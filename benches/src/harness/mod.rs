//! The parts that all benchmarks share: temporary databases, load generators, probes and statistics.

pub(crate) mod closed_loop;
pub(crate) mod comparison;
pub(crate) mod copies;
pub(crate) mod counted_postgres;
mod cpu;
pub(crate) mod database;
mod disk;
pub(crate) mod driver;
pub(crate) mod memory;
pub(crate) mod proxy;
pub(crate) mod report;
pub(crate) mod selection;
pub(crate) mod sqlite_counts;
