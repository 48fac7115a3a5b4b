//! The benchmarks behind `cargo xtask bench speed`, `scale`, `cluster` and `lists`.
//!
//! Compare ratios within one run. Absolute times mostly show how busy the machine was.

#![allow(clippy::print_stdout, clippy::print_stderr, reason = "the benchmarks print their reports")]

mod bare;
mod closed_loop;
mod cluster;
mod comparison;
mod cpu;
mod disk;
mod lists;
mod peers;
mod plot;
mod profile;
mod report;
mod sagas;
mod scale;
mod speed;

use lexopt::{Arg, Parser, ValueExt};
use std::error::Error;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

type Result<T, E = Box<dyn Error + Send + Sync>> = std::result::Result<T, E>;

const USAGE: &str = "\
speed   sagas per second, compared with the bare databases
lists   lists, filters and counts on a store with many runs
scale   long sagas, many runs, many workers, memory use, a restart
cluster the cost of a synchronous standby, and two shards compared with one
profile a fixed number of sagas on one store, for use with a profiler
    --rounds N     number of rounds per measurement (default 5)
    --seconds S    duration of each round (default 3)
    --runs N       lists, scale, profile: number of runs (default 100000)
    --at-once N    profile: number of concurrent sagas (default 16)
    --only TEXT    run only the measurements whose names contain this text
    --json FILE    also write the figures to this file
    --plot FILE    speed: plot the ratios to this SVG file
    --peers        speed: also compare with DBOS and Restate, installed into the target folder; needs Node.js and npm
    --assert       exit with status 1 if a goal is missed";

/// The command-line options.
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
    /// Whether to measure DBOS and Restate too.
    pub(crate) peers: bool,
    /// The store's file path or connection URL, for the internal commands `memory` and `hold`.
    pub(crate) store: Option<String>,
}

impl Options {
    pub(crate) fn wants(&self, name: &str) -> bool {
        self.only.as_ref().is_none_or(|only| name.contains(only.as_str()))
    }
}

fn parse_arguments(mut parser: Parser) -> Result<(String, Options), lexopt::Error> {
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
    let mut benchmark = None;
    while let Some(argument) = parser.next()? {
        match argument {
            Arg::Value(name) if benchmark.is_none() => benchmark = Some(name.string()?),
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
    Ok((benchmark.ok_or("a benchmark name is required")?, options))
}

#[tokio::main]
async fn main() -> ExitCode {
    let (benchmark, options) = match parse_arguments(Parser::from_env()) {
        Ok(parsed) => parsed,
        Err(error) => {
            eprintln!("{error}\n\n{USAGE}");
            return ExitCode::from(2);
        }
    };
    let measured = match benchmark.as_str() {
        "speed" => speed::measure(&options).await,
        "lists" => lists::measure(&options).await,
        "scale" => scale::measure(&options).await,
        "cluster" => cluster::measure(&options).await,
        "profile" => profile::run(&options).await,
        // Internal commands that `scale` runs as child processes.
        "memory" => scale::memory::print(&options).await,
        "hold" => scale::restart::hold(&options).await,
        other => Err(format!("unknown benchmark `{other}`\n\n{USAGE}").into()),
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
