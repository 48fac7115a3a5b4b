//! A crate that renames its `typed-sagas` dependency.

#[path = "../../program.rs"]
pub mod program;

use workflows as sagas;
