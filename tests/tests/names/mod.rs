//! The names by which a store knows sagas, steps and signals.

pub mod clashes;
pub mod declared;
pub mod operators;
pub mod workers;
