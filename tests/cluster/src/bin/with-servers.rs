//! Runs a command whose tests share one PostgreSQL server and one MariaDB or MySQL server. See
//! [`saga_cluster::shared`].

use std::process::{Command, ExitCode};

fn main() -> ExitCode {
    run().unwrap_or_else(|error| {
        eprintln!("with-servers: {error}");
        ExitCode::FAILURE
    })
}

fn run() -> Result<ExitCode, String> {
    let mut arguments = std::env::args_os().skip(1);
    let program = arguments.next().ok_or("expected a command, such as `cargo nextest run`")?;
    let status = saga_cluster::shared::run(Command::new(program).args(arguments))?;
    Ok(if status.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
