//! The frozen programs of release 61b135a, in one test binary.
#![allow(missing_docs, unreachable_pub, reason = "as in the release")]

// The programs import their helpers from two test crates of that commit.
extern crate self as saga_faults;
extern crate self as saga_tests;

#[path = "../tests/faults/src/people.rs"]
mod faults_people;
#[path = "../tests/faults/src/wait.rs"]
mod faults_wait;
#[path = "../tests/ui/support/prelude.rs"]
pub mod prelude;

pub use faults_people::person;

#[path = "../saga-webhook/tests/formats.rs"]
mod webhook_formats;
#[path = "../saga-webhook/tests/receiving.rs"]
mod webhook_receiving;

#[path = "../tests/tests/accepted/mod.rs"]
pub mod accepted;
