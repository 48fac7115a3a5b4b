//! The frozen programs of release 43267cb6, in one test binary.
#![allow(dead_code, reason = "the helpers also served tests that are not here")]

// The programs import their helpers from two test crates of that commit.
extern crate self as saga_faults;
extern crate self as saga_tests;

#[path = "../tests/tests/harness.rs"]
pub mod harness;
#[path = "../tests/faults/src/people.rs"]
pub mod people;
#[path = "../tests/ui/support/prelude.rs"]
pub mod prelude;
#[path = "../tests/faults/src/remote.rs"]
pub mod remote;
#[path = "../tests/faults/src/wait.rs"]
pub mod wait;

pub use people::person;
pub use remote::{Act, FakeRemote, RemoteError};
pub use wait::poll_interval;

/// The part of `tests/tests/fixtures` that the programs use.
pub mod fixtures {
    use saga_core::Settings;
    use saga_core::store::{MemoryStore, VirtualClock};
    use saga_core::time::millis;
    use std::sync::Arc;

    pub use crate::{Act, FakeRemote, RemoteError};

    pub fn settings() -> Settings {
        let mut settings = Settings::default();
        settings.poll = millis(20);
        settings.lease = millis(600);
        settings.renew = millis(100);
        settings
    }

    pub fn virtual_store() -> Arc<MemoryStore> {
        Arc::new(MemoryStore::with_clock(VirtualClock::start()))
    }
}

#[test]
fn the_program_of_the_readme_books_one_trip_and_undoes_the_other() {
    let folder = tempfile::tempdir().unwrap();
    let program = env!("CARGO_BIN_EXE_trip-43267cb6");
    let output = std::process::Command::new(program).current_dir(&folder).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let printed = String::from_utf8(output.stdout).unwrap();
    let first_words = printed.lines().filter(|line| !line.is_empty()).filter_map(|line| line.split([' ', '(']).next());
    let expected = ["reserve", "charge", "confirm", "Completed", "reserve", "charge", "release", "Refused"];
    assert_eq!(Vec::from_iter(first_words), expected, "{printed}");
}

#[path = "../tests/tests/accepted/mod.rs"]
pub mod accepted;

// Libraries of steps.
#[path = "../saga-core/testing/tests/all/libraries.rs"]
pub mod libraries;
#[path = "../tests/tests/names/declared.rs"]
pub mod names;
#[path = "../tests/tests/workers/registration.rs"]
pub mod registration;

// Declarations, and generic parts.
#[path = "../tests/tests/intent"]
pub mod intent {
    pub mod containers;
    pub mod guards;
    pub mod once_lifetime;
    pub mod replaced;
    pub mod steps;
    pub mod unseen;
}
#[path = "../tests/tests/macros/generic_parts.rs"]
pub mod generic_parts;

// HTTP steps.
#[path = "../saga-core/http/tests"]
pub mod http {
    pub mod items;
    pub mod key_forms;
    pub mod presets;
}

// Circuit breakers, and notices by cause.
#[path = "../saga-core/engine/tests/operations/outages/mod.rs"]
pub mod outages;

pub mod additions;
pub mod replays;
