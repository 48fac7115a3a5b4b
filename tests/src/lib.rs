//! The prelude shared by the compile-fail cases in `ui` and the programs in `tests/accepted`.

#[path = "../ui/support/prelude.rs"]
pub mod prelude;
