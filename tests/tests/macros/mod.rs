//! Checks of the macros that need no compile-fail run: goldens, shared constants and derives.

pub mod constants;
pub mod derive_failure;
pub mod goldens;
