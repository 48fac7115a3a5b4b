//! Detects network file systems. The write-ahead log is unsafe on them, because it relies on shared memory.

use saga_store::StoreError;
use std::path::Path;

/// The `statfs` magic numbers of network file systems on Linux.
const NETWORK_FILE_SYSTEMS: &[(u32, &str)] = &[
    (0x0000_6969, "NFS"),
    (0x0000_517B, "SMB"),
    (0xFE53_4D42, "SMB"),
    (0xFF53_4D42, "SMB"),
    (0x5346_414F, "AFS"),
    (0x00C3_6400, "Ceph"),
    // Used to share a host's folder with a virtual machine.
    (0x0102_1997, "9P"),
];

/// Returns [`StoreError::Unsafe`] for a new store on a network file system. An existing store only gets a warning, so
/// that a deployment that already uses it keeps working.
pub(crate) fn ensure_local(path: &Path) -> Result<(), StoreError> {
    let is_new = std::fs::metadata(path).map_or(true, |file| file.len() == 0);
    let folder = path.parent().unwrap_or(path);
    check(magic_number(folder).and_then(network_name), is_new)
}

/// Returns whether the file is known to be on a network file system.
pub(crate) fn is_on_network(path: &Path) -> bool {
    magic_number(path.parent().unwrap_or(path)).and_then(network_name).is_some()
}

fn network_name(magic_number: u32) -> Option<&'static str> {
    NETWORK_FILE_SYSTEMS.iter().find(|(number, _)| *number == magic_number).map(|(_, name)| *name)
}

fn check(network: Option<&str>, is_new: bool) -> Result<(), StoreError> {
    let Some(network) = network else { return Ok(()) };
    let message = format!(
        "the file is on a network file system ({network}), where SQLite loses data when several machines use it: \
         keep it on a local disk, or use the PostgreSQL store"
    );
    if is_new {
        return Err(StoreError::Unsafe(message));
    }
    tracing::warn!("{message}");
    Ok(())
}

#[cfg(target_os = "linux")]
fn magic_number(folder: &Path) -> Option<u32> {
    // The magic number has 32 bits, although its type depends on the platform.
    Some(rustix::fs::statfs(folder).ok()?.f_type as u32)
}

#[cfg(not(target_os = "linux"))]
fn magic_number(_: &Path) -> Option<u32> {
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_network_file_system_is_refused_only_for_a_new_file() {
        let refused = check(network_name(0x6969), true).unwrap_err().to_string();
        assert!(refused.contains("NFS") && refused.contains("local disk"), "{refused}");
        check(network_name(0xFF53_4D42), false).unwrap();
        check(None, true).unwrap();
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn detects_the_file_system_type() {
        assert_eq!(magic_number(Path::new("/proc")), Some(0x9FA0));
        ensure_local(&tempfile::tempdir().unwrap().path().join("sagas.db")).unwrap();
    }
}
