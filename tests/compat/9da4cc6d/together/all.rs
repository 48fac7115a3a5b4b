//! The frozen programs of release 9da4cc6d, in one test binary.
#![allow(dead_code, reason = "the helpers also served tests that are not here")]

// The programs import their helpers from two test crates of that commit.
extern crate self as saga_faults;
extern crate self as saga_tests;

/// Redirects the programs to this package's command, because release 3d57176 already has a binary named `saga`.
macro_rules! env {
    ("CARGO_BIN_EXE_saga") => {
        std::env!("CARGO_BIN_EXE_saga-9da4cc6d")
    };
    ($name:literal) => {
        std::env!($name)
    };
}

#[path = "../tests/faults/src/people.rs"]
pub mod people;
#[path = "../tests/ui/support/prelude.rs"]
pub mod prelude;
#[path = "../tests/faults/src/remote.rs"]
pub mod remote;
#[path = "../tests/faults/src/shop.rs"]
pub mod shop;
#[path = "../tests/faults/src/wait.rs"]
pub mod wait;

pub use people::person;
pub use remote::{Act, FakeRemote, RemoteError};
pub use wait::poll_interval;

// The HTTP API.
#[path = "../saga-cli/tests/api/mod.rs"]
pub mod api;
#[path = "../saga-cli/tests/company/mod.rs"]
pub mod company;

// MySQL.
#[path = "../saga-mysql/tests/common.rs"]
pub mod common;
#[path = "../saga-mysql/tests/caller_transaction.rs"]
pub mod mysql_caller_transaction;
#[path = "../saga-mysql/tests/transactional.rs"]
pub mod mysql_transactional;

// HTTP steps.
#[path = "../saga-http/tests/bank.rs"]
pub mod bank;
#[path = "../saga-http/tests/client.rs"]
pub mod http_client;
#[path = "../saga-http/tests/simulation.rs"]
pub mod http_simulation;
#[path = "../saga-http/tests/server.rs"]
pub mod server;

// The testing tools.
#[path = "../saga-testing/tests/all/bodies.rs"]
pub mod bodies;
#[path = "../saga-testing/tests/all/contracts.rs"]
pub mod contracts;
#[path = "../saga-testing/tests/all/gateway.rs"]
pub mod gateway;
pub mod replays;
#[path = "../saga-testing/tests/all/steps.rs"]
pub mod steps;

#[path = "../tests/tests/accepted/mod.rs"]
pub mod accepted;

// Other additions since 61b135a.
#[path = "../typed-sagas/tests/policies.rs"]
pub mod policies;
#[path = "../typed-sagas/tests/prelude.rs"]
pub mod with_prelude;
