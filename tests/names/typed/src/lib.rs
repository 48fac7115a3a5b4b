//! A crate that depends only on `typed-sagas`.

#[path = "../../program.rs"]
pub mod program;

use typed_sagas as sagas;
