//! The `saga` command as it is installed.

use std::process::ExitCode;

fn main() -> ExitCode {
    saga_cli::run(std::env::args_os(), |client| client)
}
