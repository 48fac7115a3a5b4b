//! Whether a file is on a disk of this machine. Decides which file systems are of no use to a write-ahead log, whose users share memory.

use saga_store::StoreError;
use std::path::Path;

/// The numbers by which Linux knows file systems of other machines.
const NETWORKS: &[(u32, &str)] = &[
    (0x0000_6969, "NFS"),
    (0x0000_517B, "SMB"),
    (0xFE53_4D42, "SMB"),
    (0xFF53_4D42, "SMB"),
    (0x5346_414F, "AFS"),
    (0x00C3_6400, "Ceph"),
    // What a virtual machine sees of its host.
    (0x0102_1997, "9P"),
];

/// Refuses to make a store there. One that is there already has been opened so far: it opens, with a warning.
///
/// # Errors
/// [`StoreError::Unsafe`].
pub(crate) fn is_local(path: &Path) -> Result<(), StoreError> {
    let is_new = std::fs::metadata(path).map_or(true, |file| file.len() == 0);
    let folder = path.parent().unwrap_or(path);
    judge(kind(folder).and_then(named), is_new)
}

fn named(kind: u32) -> Option<&'static str> {
    NETWORKS.iter().find(|(number, _)| *number == kind).map(|(_, name)| *name)
}

fn judge(network: Option<&str>, is_new: bool) -> Result<(), StoreError> {
    let Some(network) = network else { return Ok(()) };
    let words = format!(
        "the file is on a network file system ({network}), where SQLite loses data when several machines use it: \
         keep it on a local disk, or use the PostgreSQL store"
    );
    if is_new {
        return Err(StoreError::Unsafe(words));
    }
    tracing::warn!("{words}");
    Ok(())
}

#[cfg(target_os = "linux")]
fn kind(folder: &Path) -> Option<u32> {
    // The number has 32 bits, whatever the type is on this machine.
    Some(rustix::fs::statfs(folder).ok()?.f_type as u32)
}

#[cfg(not(target_os = "linux"))]
fn kind(_: &Path) -> Option<u32> {
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_file_on_a_network_is_refused_and_an_old_one_opens() {
        let refused = judge(named(0x6969), true).unwrap_err().to_string();
        assert!(refused.contains("NFS") && refused.contains("local disk"), "{refused}");
        judge(named(0xFF53_4D42), false).unwrap();
        judge(None, true).unwrap();
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn the_kind_of_a_file_system_is_known() {
        assert_eq!(kind(Path::new("/proc")), Some(0x9FA0));
        is_local(&tempfile::tempdir().unwrap().path().join("sagas.db")).unwrap();
    }
}
