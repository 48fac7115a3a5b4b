//! The benchmarks behind `cargo xtask bench speed`, `scale`, `load`, `cluster`, `lists` and `profile`.
//!
//! Compare ratios within one run. Absolute times mostly show how busy the machine was.

#![allow(clippy::print_stdout, clippy::print_stderr, reason = "the benchmarks print their reports")]

mod cluster;
mod harness;
mod lists;
mod load;
mod options;
mod profile;
mod scale;
mod speed;
mod workload;

use lexopt::Parser;
use options::{Options, USAGE};
use std::error::Error;
use std::process::ExitCode;

type Result<T, E = Box<dyn Error + Send + Sync>> = std::result::Result<T, E>;

#[tokio::main]
async fn main() -> ExitCode {
    let (benchmark, options) = match options::parse(Parser::from_env()) {
        Ok(Some(parsed)) => parsed,
        Ok(None) => {
            println!("{USAGE}");
            return ExitCode::SUCCESS;
        }
        Err(error) => {
            eprintln!("{error}\n\n{USAGE}");
            return ExitCode::from(2);
        }
    };
    let measured = match benchmark.as_str() {
        "speed" => speed::measure(&options).await,
        "lists" => lists::measure(&options).await,
        "scale" => scale::measure(&options).await,
        "load" => load::measure(&options).await,
        "cluster" => cluster::measure(&options).await,
        "profile" => profile::run(&options).await,
        // Internal commands that the benchmarks run as child processes.
        "client" => workload::client::serve(&options).await,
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
