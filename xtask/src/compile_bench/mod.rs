//! The compile-time benchmarks: what the macros add to `cargo check`, and whole builds.
//!
//! They only report. Their figures vary more from one run to the next than a typical change to the macros moves them, so a
//! threshold would fail at random.

mod builds;
mod generate;
mod measure;
mod projects;
mod report;

use crate::Result;
use crate::workspace::Workspace;
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

/// The default size of the application that `--builds` measures.
pub(crate) const APPLICATION_SAGAS: usize = 30;

/// The options of `cargo xtask bench compile`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Options {
    /// The number of times that each crate is checked, or each program is rebuilt.
    pub(crate) rounds: usize,
    /// The number of sagas in each large crate.
    pub(crate) sagas: usize,
    /// The kinds of crate to measure.
    pub(crate) kinds: Vec<Kind>,
    /// Whether to measure whole builds instead of the macros.
    pub(crate) builds: bool,
    /// Other checkouts whose builds are measured too.
    pub(crate) libraries: Vec<PathBuf>,
    /// Whether the builds of durare are measured too.
    pub(crate) peers: bool,
}

impl Default for Options {
    fn default() -> Options {
        Options { rounds: 5, sagas: 100, kinds: Kind::ALL.to_vec(), builds: false, libraries: Vec::new(), peers: false }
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
    /// `#[step]` and `#[saga(state = ..)]`.
    States,
}

impl Kind {
    /// All kinds. Each generates more code than the kind before it.
    pub(crate) const ALL: [Kind; 4] = [Kind::Plain, Kind::Steps, Kind::Sagas, Kind::States];
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Kind::Plain => "plain",
            Kind::Steps => "steps",
            Kind::Sagas => "sagas",
            Kind::States => "states",
        })
    }
}

impl FromStr for Kind {
    type Err = String;
    fn from_str(text: &str) -> Result<Kind, String> {
        let known = Kind::ALL.into_iter().find(|kind| kind.to_string() == text);
        known.ok_or_else(|| format!("`{text}` is not one of plain, steps, sagas, states"))
    }
}

/// Generates the crates, measures them and prints the report.
pub(crate) fn run(workspace: &Workspace, options: &Options) -> Result<()> {
    if options.builds {
        return builds::run(workspace, options);
    }
    let folder = workspace.target.join("bench-compile");
    let crates = generate::write(workspace, &folder, options)?;
    let medians = measure::medians(workspace, &folder, &crates, options.rounds)?;
    let report = report::Report::new(&medians, options.sagas);
    println!("\n{report}");
    Ok(())
}
