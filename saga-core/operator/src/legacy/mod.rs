//! Deprecated names and methods.

mod checks;
mod consequences;
mod names;
mod run_page;
