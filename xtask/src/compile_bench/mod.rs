//! The compile-time benchmark of the macros.
//!
//! The goals compare measurements from the same run on the same machine, so a slow machine can still meet them.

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
    /// Whether a missed goal is a failure.
    pub(crate) assert: bool,
}

impl Default for Options {
    fn default() -> Options {
        Options { rounds: 5, sagas: 100, kinds: Kind::ALL.to_vec(), assert: false }
    }
}

/// The style in which a generated crate is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// Fixed code without our macros. Its check time shows how fast this machine is, and scales the goal accordingly.
    Reference,
    /// Plain async fns, with only the macros of serde and thiserror.
    Plain,
    /// `#[step]` on every step; bodies are plain async fns.
    Steps,
    /// `#[step]` and `#[saga]`.
    Sagas,
}

impl Kind {
    /// All kinds. `Steps` and `Sagas` each use one more of our macros than the kind before them.
    pub(crate) const ALL: [Kind; 4] = [Kind::Reference, Kind::Plain, Kind::Steps, Kind::Sagas];
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Kind::Reference => "reference",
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
        known.ok_or_else(|| format!("`{text}` is not one of reference, plain, steps, sagas"))
    }
}

/// Generates the crates, measures them and prints the report.
pub(crate) fn run(workspace: &Workspace, options: &Options) -> Result<()> {
    let folder = workspace.target.join("bench-compile");
    let crates = generate::write(workspace, &folder, options)?;
    let medians = measure::medians(workspace, &folder, &crates, options.rounds)?;
    let report = report::Report::new(&medians, options.sagas);
    println!("\n{report}");
    let missed = report.missed();
    for goal in &missed {
        println!("goal missed: {goal}");
    }
    if options.assert && !missed.is_empty() {
        Err("a goal of the compile-time benchmark was missed".into())
    } else {
        Ok(())
    }
}
