//! Deprecated names and methods.

mod checks;
mod names;
mod run_page;
