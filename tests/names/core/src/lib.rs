//! A crate that depends only on `saga-core`.

#[path = "../../program.rs"]
pub mod program;

use saga_core as sagas;
