//! The standalone gateway binary: `gateway --ledger gateway.db --port 0`.
//!
//! It runs until it is stopped. Its ledger is durable, so it can be killed at any time.

use approval::gateway::command::{Arguments, run};
use clap::Parser;
use std::io::Write;
use std::process::ExitCode;

#[tokio::main]
async fn main() -> ExitCode {
    match run(Arguments::parse()).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            // A failure to write to stderr cannot be reported anywhere.
            let _ = writeln!(std::io::stderr(), "gateway: {message}");
            ExitCode::FAILURE
        }
    }
}
