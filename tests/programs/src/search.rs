//! Finds a program through its variable or on `PATH`.

use crate::program::{Location, Program};
use std::ffi::OsStr;
use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;

/// If this variable is set, no program is found. `cargo xtask test --quick` sets it, so that its result is the same on
/// every machine.
pub const DISABLED: &str = "SAGA_WITHOUT_PROGRAMS";

/// The reason why a program was not found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Missing {
    /// It is not installed.
    NotInstalled(Program),
    /// [`DISABLED`] is set.
    Disabled(Program),
    /// Its variable names a file that does not exist. That is an error, and no reason to skip a test.
    WrongVariable {
        /// The name of the variable.
        variable: &'static str,
        /// The file that should exist.
        expected: PathBuf,
    },
}

impl fmt::Display for Missing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Missing::NotInstalled(program) => write!(f, "cannot find {program}: {}", program.advice()),
            Missing::Disabled(program) => {
                write!(
                    f,
                    "{DISABLED} is set, so a test that uses {program} must start with `skip_without!({program:?})`"
                )
            }
            Missing::WrongVariable { variable, expected } => {
                write!(f, "{variable} is set, but {} is not a file", expected.display())
            }
        }
    }
}

impl From<Missing> for String {
    fn from(missing: Missing) -> String {
        missing.to_string()
    }
}

impl Program {
    /// Returns the path of the program. For PostgreSQL and for packages, it returns their folder.
    ///
    /// # Errors
    /// Returns an error that says how to get the program.
    pub fn find(self) -> Result<PathBuf, Missing> {
        if std::env::var_os(DISABLED).is_some() {
            return Err(Missing::Disabled(self));
        }
        let details = self.details();
        if let Some((variable, value)) =
            details.variable.and_then(|name| Some((name, std::env::var_os(name).filter(|value| !value.is_empty())?)))
        {
            // Servers start in another working directory.
            let named = std::path::absolute(&value).unwrap_or_else(|_| value.into());
            let expected = if self == Program::Postgres { named.join("initdb") } else { named.clone() };
            return if expected.is_file() { Ok(named) } else { Err(Missing::WrongVariable { variable, expected }) };
        }
        let found = match details.location {
            Location::Path { .. } if self == Program::Postgres => postgres_folder(),
            Location::Path { commands, .. } => commands.iter().find_map(|command| on_path(command)),
            Location::Tools { folder, marker, .. } => in_tools(folder, marker),
        };
        found.ok_or(Missing::NotInstalled(self))
    }
}

/// Finds a program on `PATH`. It also looks in the `sbin` beside each `bin`, where package managers put servers.
pub fn on_path(command: &str) -> Option<PathBuf> {
    search(&std::env::var_os("PATH")?, command)
}

fn search(path: &OsStr, command: &str) -> Option<PathBuf> {
    let sbin =
        std::env::split_paths(path).filter(|folder| folder.ends_with("bin")).map(|bin| bin.with_file_name("sbin"));
    std::env::split_paths(path).chain(sbin).map(|folder| folder.join(command)).find(|file| file.is_file())
}

/// Some distributions put only `pg_config` on `PATH`, and some put only links there.
fn postgres_folder() -> Option<PathBuf> {
    let linked = || Some(on_path("initdb")?.canonicalize().ok()?.parent()?.to_owned());
    let configured = || {
        let output = Command::new(on_path("pg_config")?).arg("--bindir").output().ok()?;
        Some(PathBuf::from(String::from_utf8(output.stdout).ok()?.trim()))
    };
    // A client-only installation has `pg_config` too.
    let has_server = |folder: &PathBuf| folder.join("initdb").is_file() && folder.join("postgres").is_file();
    linked().filter(has_server).or_else(|| configured().filter(has_server))
}

/// The current executable is somewhere below the target folder.
fn in_tools(folder: &str, marker: &str) -> Option<PathBuf> {
    let executable = std::env::current_exe().ok()?;
    let candidate = |ancestor: &Path| ancestor.join("tools").join(folder);
    executable.ancestors().map(candidate).find(|folder| folder.join(marker).is_file())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_is_found_in_the_sbin_beside_a_bin_on_the_path() {
        let root = tempfile::tempdir().unwrap();
        for file in ["a/sbin/server", "a/sbin/both", "b/both", "unlisted/sbin/other"] {
            let file = root.path().join(file);
            std::fs::create_dir_all(file.parent().unwrap()).unwrap();
            std::fs::write(file, "").unwrap();
        }
        let path = std::env::join_paths(["a/bin", "b"].map(|folder| root.path().join(folder))).unwrap();
        assert_eq!(search(&path, "server"), Some(root.path().join("a/sbin/server")));
        assert_eq!(search(&path, "both"), Some(root.path().join("b/both")));
        assert_eq!(search(&path, "other"), None);
    }
}
