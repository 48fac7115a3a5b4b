//! Skips a test whose programs are missing. Rust's test runners cannot skip a test at run time, so the test passes and
//! reports itself.

use crate::{Missing, Program};
use std::fs::OpenOptions;
use std::io::Write as _;

/// The variable that names a file, to which each skipped test appends a line with its name. `cargo xtask` counts them.
pub const SKIP_LOG: &str = "SAGA_SKIP_LOG";

/// Returns from a test, and reports it as skipped, if one of these [`Program`](crate::Program)s is missing.
#[macro_export]
macro_rules! skip_without {
    ($($program:ident),+) => {
        if $crate::skips(&[$($crate::Program::$program),+]) {
            return $crate::Skipped::skipped();
        }
    };
}

/// The return type of a test.
pub trait Skipped {
    /// Returns the value of a skipped test.
    fn skipped() -> Self;
}

impl Skipped for () {
    fn skipped() {}
}

impl<E> Skipped for Result<(), E> {
    fn skipped() -> Self {
        Ok(())
    }
}

/// Returns whether one of the programs is missing. If so, it reports that the current test, or a part of it, is skipped.
///
/// # Panics
/// Panics if a program's variable is wrong, or if the skip cannot be logged.
#[allow(clippy::panic, reason = "fails the current test")]
pub fn skips(programs: &[Program]) -> bool {
    let missing = programs.iter().flat_map(|program| program.with_companion()).find_map(|program| program.find().err());
    let thread = std::thread::current();
    let test = thread.name().unwrap_or("a test");
    match missing {
        None => return false,
        Some(Missing::Disabled(_)) => {}
        // `eprintln!` would be captured, and discarded because the test passes.
        Some(missing @ Missing::NotInstalled(_)) => drop(writeln!(std::io::stderr(), "SKIPPED {test}: {missing}")),
        Some(wrong) => panic!("{wrong}"),
    }
    if let Some(log) = std::env::var_os(SKIP_LOG) {
        let executable = std::env::current_exe().unwrap_or_default();
        // One write, so that the lines of concurrent tests do not mix.
        let line = format!("{} {test}\n", executable.display());
        let file = OpenOptions::new().create(true).append(true).open(&log);
        if let Err(error) = file.and_then(|mut file| file.write_all(line.as_bytes())) {
            panic!("{SKIP_LOG}: cannot write {}: {error}", log.display());
        }
    }
    true
}
