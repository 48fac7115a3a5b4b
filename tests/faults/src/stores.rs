//! The kinds of store that the fault tests and the crash tests run on, and their selection by `SAGA_TEST_STORES`.
#![allow(clippy::panic, reason = "test code")]

use saga_programs::{Program, skips};
use std::env::VarError;
use std::fmt;
use std::io::Write as _;

const VARIABLE: &str = "SAGA_TEST_STORES";

/// A kind of store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoreKind {
    /// The memory store.
    Memory,
    /// SQLite.
    Sqlite,
    /// PostgreSQL.
    Postgres,
    /// MariaDB, or the server that `SAGA_MYSQL` names.
    MySql,
}

impl StoreKind {
    /// All kinds.
    pub const ALL: [StoreKind; 4] = [StoreKind::Memory, StoreKind::Sqlite, StoreKind::Postgres, StoreKind::MySql];

    fn programs(self) -> &'static [Program] {
        match self {
            StoreKind::Memory | StoreKind::Sqlite => &[],
            StoreKind::Postgres => &[Program::Postgres],
            StoreKind::MySql => &[Program::MySql],
        }
    }

    /// Parses a comma-separated list of names.
    ///
    /// # Errors
    /// Returns an error if a name is unknown or empty.
    pub fn parse_list(text: &str) -> Result<Vec<StoreKind>, String> {
        let parse = |name: &str| {
            StoreKind::ALL.into_iter().find(|kind| kind.to_string() == name).ok_or_else(|| {
                let names = join(&StoreKind::ALL);
                format!("{VARIABLE}: unknown store `{name}`; expected a comma-separated list of {names}")
            })
        };
        text.split(',').map(str::trim).map(parse).collect()
    }
}

impl fmt::Display for StoreKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            StoreKind::Memory => "memory",
            StoreKind::Sqlite => "sqlite",
            StoreKind::Postgres => "postgres",
            StoreKind::MySql => "mysql",
        })
    }
}

fn join(kinds: &[StoreKind]) -> String {
    Vec::from_iter(kinds.iter().map(StoreKind::to_string)).join(", ")
}

/// Returns the kinds in `supported` that `SAGA_TEST_STORES` selects, or all of them if it is not set. It leaves out
/// those whose server is not installed. It reports that on standard error, and also if the variable selects none.
/// Panics if the variable is not valid.
pub fn select(supported: &[StoreKind]) -> Vec<StoreKind> {
    let selected = match std::env::var(VARIABLE) {
        Ok(text) => StoreKind::parse_list(&text).unwrap_or_else(|error| panic!("{error}")),
        Err(VarError::NotPresent) => StoreKind::ALL.to_vec(),
        Err(error) => panic!("{VARIABLE}: {error}"),
    };
    let kinds = Vec::from_iter(supported.iter().copied().filter(|kind| selected.contains(kind)));
    if kinds.is_empty() {
        let (thread, supported, selected) = (std::thread::current(), join(supported), join(&selected));
        let test = thread.name().unwrap_or("the test");
        // `eprintln!` would be captured, and discarded because the test passes.
        drop(writeln!(std::io::stderr(), "SKIPPED {test}: it runs on {supported}, but {VARIABLE} selects {selected}"));
    }
    kinds.into_iter().filter(|kind| !skips(kind.programs())).collect()
}

/// Returns from a test, and reports it as skipped, unless [`select`](crate::stores::select) keeps this [`StoreKind`].
#[macro_export]
macro_rules! skip_unless {
    ($kind:ident) => {
        if $crate::stores::select(&[$crate::stores::StoreKind::$kind]).is_empty() {
            return;
        }
    };
}
