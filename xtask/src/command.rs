//! Runs, wraps and formats commands.

use crate::Result;
use std::process::Command;

/// Prints and runs a command, with its output on the terminal. Returns an error if it fails.
pub(crate) fn run_command(mut command: Command) -> Result<()> {
    let line = command_line(&command);
    println!("  $ {line}");
    let status = command.status().map_err(|error| format!("cannot start `{line}`: {error}"))?;
    if status.success() { Ok(()) } else { Err(format!("`{line}` ended with {status}")) }
}

/// Appends `command` to the arguments of `wrapper`, and copies its environment and working directory.
pub(crate) fn wrap(wrapper: &mut Command, command: &Command) {
    wrapper.arg(command.get_program()).args(command.get_args());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => wrapper.env(name, value),
            None => wrapper.env_remove(name),
        };
    }
    if let Some(folder) = command.get_current_dir() {
        wrapper.current_dir(folder);
    }
}

/// Formats a command as it would be typed.
pub(crate) fn command_line(command: &Command) -> String {
    let program = std::path::Path::new(command.get_program()).file_name().unwrap_or(command.get_program());
    let parts = std::iter::once(program).chain(command.get_args());
    parts.map(|part| part.to_string_lossy().into_owned()).collect::<Vec<_>>().join(" ")
}
