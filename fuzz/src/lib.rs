//! The fuzz targets, independent of the fuzzer that drives them.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a target reports a violated invariant by panicking")]

mod bodies;
mod bytes;
mod decisions;
mod decoding;
mod definitions;
mod entries;
mod graphs;
mod internals;
mod paths;
mod policy;

// The parser of `#[step(..)]` and `#[saga(..)]` is included as source, so that the real code is fuzzed.
#[path = "../../saga-macros/src/constant.rs"]
#[allow(dead_code, reason = "the parser uses only some of these items")]
mod constant;
#[path = "../../saga-macros/src/errors.rs"]
#[allow(dead_code, reason = "the parser uses only some of these items")]
mod errors;
#[path = "../../saga-macros/src/lint.rs"]
#[allow(dead_code, reason = "the parser uses only some of these items")]
mod lint;
#[path = "../../saga-macros/src/messages/mod.rs"]
#[allow(dead_code, unused_imports, reason = "the parser uses only some of these items")]
mod messages;
#[path = "../../saga-macros/src/parse/mod.rs"]
#[allow(dead_code, unused_imports, reason = "only attribute parsing is fuzzed")]
mod parse;
#[path = "../../saga-macros/src/syntax/mod.rs"]
#[allow(dead_code, unused_imports, reason = "the parser uses only some of these items")]
mod syntax;
#[path = "../../saga-macros/src/table.rs"]
#[allow(dead_code, reason = "the parser uses only some of these items")]
mod table;

pub use decisions::decide;
pub use decoding::journal_decode;
pub use definitions::definition;
pub use policy::policy;

use std::path::PathBuf;
use std::process::ExitCode;

/// A fuzz target.
#[derive(Debug, Clone, Copy)]
pub struct Target {
    /// The name of its binary and of its corpus folder.
    pub name: &'static str,
    /// Accepts any input, and panics if an invariant is violated.
    pub run: fn(&[u8]),
}

/// All fuzz targets.
pub const TARGETS: &[Target] = &[
    Target { name: "journal_decode", run: journal_decode },
    Target { name: "decide", run: decide },
    Target { name: "definition", run: definition },
    Target { name: "policy", run: policy },
];

/// Runs a target on the files named on the command line, to reproduce a finding in an ordinary build.
pub fn replay(run: fn(&[u8])) -> ExitCode {
    for path in std::env::args_os().skip(1).map(PathBuf::from) {
        match std::fs::read(&path) {
            Ok(data) => run(&data),
            Err(_) => return ExitCode::FAILURE,
        }
    }
    ExitCode::SUCCESS
}
