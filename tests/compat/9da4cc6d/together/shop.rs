//! The tests of the shop of release 9da4cc6d.

/// Redirects the tests to this package's programs, because the shop of release 43267cb6 has the same names.
macro_rules! env {
    ("CARGO_BIN_EXE_shop") => {
        std::env!("CARGO_BIN_EXE_shop-9da4cc6d")
    };
    ("CARGO_BIN_EXE_demo") => {
        std::env!("CARGO_BIN_EXE_demo-9da4cc6d")
    };
}

#[path = "../examples/shop/tests/contracts.rs"]
mod contracts;
#[path = "../examples/shop/tests/end_to_end.rs"]
mod end_to_end;
#[path = "../examples/shop/tests/mocks/mod.rs"]
mod mocks;
#[path = "../examples/shop/tests/process.rs"]
mod process;
#[path = "../examples/shop/tests/simulation.rs"]
mod simulation;
#[path = "../examples/shop/tests/unit.rs"]
mod unit;
