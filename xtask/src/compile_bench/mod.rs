//! The compile-time benchmark of the macros.
//!
//! It only reports. Its figures vary more from one run to the next than a typical change to the macros moves them, so a
//! threshold would fail at random.

mod generate;
mod measure;
mod report;

use crate::Result;
use crate::workspace::Workspace;
use std::fmt;
use std::str::FromStr;

/// The options of `cargo xtask bench compile`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Options {
    /// The number of times that each crate is checked.
    pub(crate) rounds: usize,
    /// The number of sagas in each large crate.
    pub(crate) sagas: usize,
    /// The kinds of crate to measure.
    pub(crate) kinds: Vec<Kind>,
}

impl Default for Options {
    fn default() -> Options {
        Options { rounds: 5, sagas: 100, kinds: Kind::ALL.to_vec() }
    }
}

/// The style in which a generated crate is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// Plain async fns, with only the macros of serde and thiserror.
    Plain,
    /// `#[step]` on every step; bodies are plain async fns.
    Steps,
    /// `#[step]` and `#[saga]`.
    Sagas,
}

impl Kind {
    /// All kinds. `Steps` and `Sagas` each use one more of our macros than the kind before them.
    pub(crate) const ALL: [Kind; 3] = [Kind::Plain, Kind::Steps, Kind::Sagas];
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Kind::Plain => "plain",
            Kind::Steps => "steps",
            Kind::Sagas => "sagas",
        })
    }
}

impl FromStr for Kind {
    type Err = String;
    fn from_str(text: &str) -> Result<Kind, String> {
        let known = Kind::ALL.into_iter().find(|kind| kind.to_string() == text);
        known.ok_or_else(|| format!("`{text}` is not one of plain, steps, sagas"))
    }
}

/// Generates the crates, measures them and prints the report.
pub(crate) fn run(workspace: &Workspace, options: &Options) -> Result<()> {
    let folder = workspace.target.join("bench-compile");
    let crates = generate::write(workspace, &folder, options)?;
    let medians = measure::medians(workspace, &folder, &crates, options.rounds)?;
    let report = report::Report::new(&medians, options.sagas);
    println!("\n{report}");
    Ok(())
}
