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
        if forbids_programs(&std::fs::read_to_string("/proc/mounts").unwrap_or_default()) {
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

/// Returns whether the shared memory is mounted with `noexec`, as it is by default in Docker. Tests run programs from
/// `TMPDIR`: each doctest is such a program.
fn forbids_programs(mounts: &str) -> bool {
    // A later mount hides an earlier one at the same place.
    let mount = mounts.lines().rfind(|line| line.split(' ').nth(1) == Some(SHARED_MEMORY));
    let options = mount.and_then(|line| line.split(' ').nth(3)).unwrap_or_default();
    options.split(',').any(|option| option == "noexec")
}

/// Parses the output of `df -Pk`.
fn available_kib(usage: &str) -> Option<u64> {
    usage.lines().nth(1)?.split_whitespace().nth(3)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::{available_kib, forbids_programs};

    #[test]
    fn shared_memory_that_cannot_run_a_program_is_recognized() {
        let docker = "proc /proc proc rw,noexec 0 0\nshm /dev/shm tmpfs rw,nosuid,nodev,noexec,size=5242880k 0 0\n";
        assert!(forbids_programs(docker));
        assert!(!forbids_programs(&format!("{docker}tmpfs /dev/shm tmpfs rw,nosuid,size=5242880k 0 0\n")));
    }

    #[test]
    fn the_available_space_is_read_from_df() {
        let usage = "Filesystem 1024-blocks Used Available Capacity Mounted on\nshm 65536 36 65500 1% /dev/shm\n";
        assert_eq!(available_kib(usage), Some(65_500));
        assert_eq!(available_kib(""), None);
    }
}
