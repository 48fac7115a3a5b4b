//! Measures side by side: `cargo xtask bench speed`, `cargo xtask bench scale`, `cargo xtask bench lists`.
//!
//! Decides what can be measured and how often. Ratios of one run count; times alone say how busy the machine was.

#![allow(clippy::print_stdout, clippy::print_stderr, reason = "a report is printed")]

mod bare;
mod closed_loop;
mod cluster;
mod compared;
mod disk;
mod lists;
mod ours;
mod peers;
mod plot;
mod processes;
mod profile;
mod report;
mod scale;
mod speed;

use lexopt::{Arg, Parser, ValueExt};
use std::error::Error;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

/// What went wrong, in words.
pub(crate) type Outcome<T> = Result<T, Box<dyn Error + Send + Sync>>;

const USAGE: &str = "\
speed   sagas per second beside the bare databases
lists   lists, filters and counts with many runs in the store
scale   long sagas, many runs, many workers, memory, a restart
cluster what a synchronous standby costs, and two shards beside one
profile so many sagas on one store and nothing else, for a profiler
    --rounds N     how often each is measured, in turn (default 5)
    --seconds S    how long each time (default 3)
    --runs N       lists, scale, profile: how many runs (default 100000)
    --at-once N    profile: how many sagas at a time (default 16)
    --only WORD    only what has this word in its name
    --json FILE    writes the figures there, too
    --plot FILE    speed: draws the ratios there, as SVG
    --peers        speed: beside DBOS and Restate, too, which it installs into the target folder; needs Node.js with npm
    --assert       exits with 1 if a goal is missed";

/// What is measured, and how.
#[derive(Debug, Clone)]
pub(crate) struct Options {
    pub(crate) rounds: usize,
    pub(crate) length: Duration,
    pub(crate) runs: u32,
    pub(crate) at_once: u32,
    pub(crate) only: Option<String>,
    pub(crate) json: Option<PathBuf>,
    pub(crate) plot: Option<PathBuf>,
    pub(crate) assert: bool,
    /// Whether other libraries are measured, too.
    pub(crate) peers: bool,
    /// What `hold` works on.
    pub(crate) store: Option<String>,
}

impl Options {
    pub(crate) fn wants(&self, name: &str) -> bool {
        self.only.as_ref().is_none_or(|only| name.contains(only.as_str()))
    }
}

fn read(mut parser: Parser) -> Result<(String, Options), lexopt::Error> {
    let mut options = Options {
        rounds: 5,
        length: Duration::from_secs(3),
        runs: 100_000,
        at_once: 16,
        only: None,
        json: None,
        plot: None,
        assert: false,
        peers: false,
        store: None,
    };
    let mut what = None;
    while let Some(argument) = parser.next()? {
        match argument {
            Arg::Value(word) if what.is_none() => what = Some(word.string()?),
            Arg::Long("rounds") => options.rounds = parser.value()?.parse()?,
            Arg::Long("seconds") => {
                options.length = Duration::from_secs_f64(parser.value()?.parse::<f64>()?.clamp(0.1, 600.0))
            }
            Arg::Long("runs") => options.runs = parser.value()?.parse()?,
            Arg::Long("at-once") => options.at_once = parser.value()?.parse::<u32>()?.max(1),
            Arg::Long("only") => options.only = Some(parser.value()?.string()?),
            Arg::Long("json") => options.json = Some(parser.value()?.into()),
            Arg::Long("plot") => options.plot = Some(parser.value()?.into()),
            Arg::Long("assert") => options.assert = true,
            Arg::Long("peers") => options.peers = true,
            Arg::Long("store") => options.store = Some(parser.value()?.string()?),
            other => return Err(other.unexpected()),
        }
    }
    if options.rounds == 0 {
        return Err("at least one round is needed".into());
    }
    Ok((what.ok_or("say what is to be measured")?, options))
}

#[tokio::main]
async fn main() -> ExitCode {
    let (what, options) = match read(Parser::from_env()) {
        Ok(read) => read,
        Err(error) => {
            eprintln!("{error}\n\n{USAGE}");
            return ExitCode::from(2);
        }
    };
    let measured = match what.as_str() {
        "speed" => speed::measure(&options).await,
        "lists" => lists::measure(&options).await,
        "scale" => scale::measure(&options).await,
        "cluster" => cluster::measure(&options).await,
        "profile" => profile::run(&options).await,
        // What `scale` measures from outside, and the worker that it kills.
        "memory" => scale::memory::print(&options).await,
        "hold" => scale::restart::hold(&options).await,
        other => Err(format!("`{other}` cannot be measured\n\n{USAGE}").into()),
    };
    match measured {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) if !options.assert => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}
