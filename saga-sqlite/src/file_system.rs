//! Detects file systems on which the write-ahead log is unsafe, because it relies on shared memory and on locks.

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

/// File systems that often lead to another machine. They are never refused, because FUSE also serves local disks.
const SHARED_FOLDERS: &[(u32, &str)] = &[
    (0x6573_5546, "virtiofs or another FUSE file system"),
    (0x6A65_6A63, "a bind mount of Docker Desktop"),
    (0x786F_4256, "a shared folder of VirtualBox"),
];

/// Returns a warning if the file system may be unsafe, or [`StoreError::Unsafe`] for a new store on a network file
/// system. An existing store only gets the warning, so that a deployment that already uses it keeps working.
pub(crate) fn check_location(path: &Path) -> Result<Option<String>, StoreError> {
    let file_system = type_of(path);
    let is_new = std::fs::metadata(path).map_or(true, |file| file.len() == 0);
    check(file_system, is_new)
}

/// Returns whether the file's locks can be trusted, as far as its file system is known.
pub(crate) fn has_reliable_locks(path: &Path) -> bool {
    matches!(check(type_of(path), false), Ok(None))
}

/// Returns the magic number of the file system. Looks at the file itself if it has data, because it can be a symbolic
/// link or a mount point, and otherwise at its folder.
fn type_of(path: &Path) -> Option<u32> {
    let has_data = std::fs::metadata(path).is_ok_and(|file| file.len() > 0);
    let inspected = if has_data { path } else { path.parent().unwrap_or(path) };
    magic_number(inspected)
}

fn check(magic_number: Option<u32>, is_new: bool) -> Result<Option<String>, StoreError> {
    let find = |known: &'static [(u32, &'static str)]| known.iter().find(|(number, _)| Some(*number) == magic_number);
    if let Some((_, network)) = find(NETWORK_FILE_SYSTEMS) {
        let message = format!(
            "the file is on a network file system ({network}), where SQLite loses data when several machines use it: \
             keep it on a local disk, or use the PostgreSQL store"
        );
        return if is_new { Err(StoreError::Unsafe(message)) } else { Ok(Some(message)) };
    }
    Ok(find(SHARED_FOLDERS).map(|(_, name)| {
        format!(
            "the file is on {name}, where SQLite's write-ahead log can be corrupted: keep it on a local disk or in a \
             container's named volume, or use the PostgreSQL store"
        )
    }))
}

#[cfg(target_os = "linux")]
fn magic_number(path: &Path) -> Option<u32> {
    // The magic number has 32 bits, although its type depends on the platform.
    Some(rustix::fs::statfs(path).ok()?.f_type as u32)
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
        let refused = check(Some(0x6969), true).unwrap_err().to_string();
        assert!(refused.contains("NFS") && refused.contains("local disk"), "{refused}");
        assert!(check(Some(0xFF53_4D42), false).unwrap().unwrap().contains("SMB"));
        assert_eq!(check(None, true).unwrap(), None);
    }

    #[test]
    fn a_folder_of_the_host_gets_a_warning_and_is_never_refused() {
        for is_new in [true, false] {
            let warning = check(Some(0x6573_5546), is_new).unwrap().unwrap();
            assert!(warning.contains("virtiofs") && warning.contains("named volume"), "{warning}");
        }
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn detects_the_file_system_type() {
        assert_eq!(magic_number(Path::new("/proc")), Some(0x9FA0));
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("sagas.db");
        let store = crate::SqliteStore::open(&path).unwrap();
        let warnings = saga_store::OperatorStore::warnings(&store).await.unwrap();
        assert_eq!((warnings, has_reliable_locks(&path)), (Vec::new(), true));
    }
}
