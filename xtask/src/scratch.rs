//! A temporary folder in memory for the tests, if the machine has enough shared memory.
//!
//! The tests create hundreds of databases, and on a disk they spend much of their time in `fsync`. Crash tests kill
//! only processes, not the machine, so files in memory survive those crashes.

use std::path::{Path, PathBuf};
use std::process::Command;

const SHARED_MEMORY: &str = "/dev/shm";

/// The required free space. Containers often have only 64 MiB of shared memory.
const REQUIRED_KIB: u64 = 4 * 1024 * 1024;

/// A folder that is removed when this is dropped.
pub(crate) struct Scratch(PathBuf);

impl Scratch {
    /// Points the command's `TMPDIR` to a new folder in memory, unless the user has set that variable.
    pub(crate) fn for_command(command: &mut Command) -> Option<Scratch> {
        if std::env::var_os("TMPDIR").is_some() {
            return None;
        }
        let usage = Command::new("df").args(["-Pk", SHARED_MEMORY]).output().ok()?;
        available_kib(&String::from_utf8_lossy(&usage.stdout)).filter(|available| *available >= REQUIRED_KIB)?;
        let folder = Path::new(SHARED_MEMORY).join(format!("saga-tests-{}", std::process::id()));
        std::fs::create_dir(&folder).ok()?;
        command.env("TMPDIR", &folder);
        Some(Scratch(folder))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

/// Parses the output of `df -Pk`.
fn available_kib(usage: &str) -> Option<u64> {
    usage.lines().nth(1)?.split_whitespace().nth(3)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::available_kib;

    #[test]
    fn the_available_space_is_read_from_df() {
        let usage = "Filesystem 1024-blocks Used Available Capacity Mounted on\nshm 65536 36 65500 1% /dev/shm\n";
        assert_eq!(available_kib(usage), Some(65_500));
        assert_eq!(available_kib(""), None);
    }
}
