//! The external programs that tests start. The tests and `cargo xtask` find them with the same rules.
//!
//! A test that needs a program starts with [`skip_without!`].

mod program;
mod search;
mod skip;

pub use program::Program;
pub use search::{DISABLED, Missing, on_path};
pub use skip::{SKIP_LOG, Skipped, skips};
