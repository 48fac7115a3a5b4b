//! The `saga` command: [`saga_core::operator`] for terminals and scripts.
//!
//! Exit codes: 0 success; 1 the store failed; 2 invalid or incomplete arguments; 3 refused; 4 partial success, or
//! `store check` or `reconcile` found a problem. Data goes to standard output, and messages go to standard error.
//!
//! If your engines encode payloads with a codec, build your own command with the same codec so that it can read them:
//!
//! ```no_run
//! # struct Vault;
//! # impl saga_core::PayloadCodec for Vault {
//! #     fn encode(&self, plain: &[u8]) -> Result<Vec<u8>, saga_core::CodecError> { Ok(plain.to_vec()) }
//! #     fn decode(&self, coded: &[u8]) -> Result<Vec<u8>, saga_core::CodecError> { Ok(coded.to_vec()) }
//! # }
//! fn main() -> std::process::ExitCode {
//!     saga_cli::run(std::env::args_os(), |client| client.with_codec(Vault))
//! }
//! ```

#![allow(clippy::print_stdout, clippy::print_stderr, reason = "this crate is a command-line program")]

mod archive_files;
mod archive_lines;
mod arguments;
mod commands;
mod connection;
mod escape;
mod exit;
mod files;
mod form;
mod screen;

use arguments::{Arguments, Prepare};
use saga_core::operator::OperatorClient;
use std::ffi::OsString;
use std::process::ExitCode;

/// Runs the command and returns its exit code. The first argument is the program name.
///
/// `prepare` configures the operator client before its first use, for example to add a codec.
pub fn run(
    arguments: impl IntoIterator<Item = OsString>,
    prepare: impl Fn(OperatorClient) -> OperatorClient + Send + Sync + 'static,
) -> ExitCode {
    run_with(arguments.into_iter().collect(), Box::new(prepare))
}

/// Kept non-generic so that the commands' futures are compiled once, not in every program that calls [`run`].
fn run_with(arguments: Vec<OsString>, prepare: Prepare) -> ExitCode {
    let mut arguments = match Arguments::from_line(arguments) {
        Ok(arguments) => arguments,
        Err(error) => {
            // Printing fails only if the output is closed.
            drop(error.print());
            return ExitCode::from(u8::try_from(error.exit_code()).unwrap_or(2));
        }
    };
    arguments.prepare = Some(prepare);
    let runtime = match tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return exit::Exit::Failed(format!("cannot start the async runtime: {error}")).report(),
    };
    runtime.block_on(commands::perform(arguments)).map_or_else(exit::Exit::report, |()| ExitCode::SUCCESS)
}
