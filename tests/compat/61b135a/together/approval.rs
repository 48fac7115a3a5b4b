//! The tests of the main example of release 61b135a.

// The tests import their helpers from a test crate of that commit.
extern crate self as saga_faults;

/// Redirects the tests to this package's programs, because the example of release 3d57176 has the same names.
macro_rules! env {
    ("CARGO_BIN_EXE_approval") => {
        std::env!("CARGO_BIN_EXE_approval-61b135a")
    };
    ("CARGO_BIN_EXE_gateway") => {
        std::env!("CARGO_BIN_EXE_gateway-61b135a")
    };
    ($name:literal) => {
        std::env!($name)
    };
}

#[path = "../tests/faults/src/wait.rs"]
mod wait;

#[path = "../examples/approval/tests/editors.rs"]
mod editors;
#[path = "../examples/approval/tests/gateway_process/mod.rs"]
mod gateway_process;
#[path = "../examples/approval/tests/faults.rs"]
mod faults;
#[path = "../examples/approval/tests/keys_and_slots.rs"]
mod keys_and_slots;
#[path = "../examples/approval/tests/process.rs"]
mod process;
