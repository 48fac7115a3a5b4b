//! Point-in-time recovery, with the scripts that the book shows.

use crate::process::eventually;
use saga_cluster::Cluster;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use tempfile::TempDir;

/// A base backup, and an archive of the write-ahead log since then.
pub(super) struct Backup {
    archive: TempDir,
    base: TempDir,
}

impl Backup {
    pub(super) fn take(server: &mut Cluster) -> Backup {
        let backup = Backup { archive: TempDir::new().unwrap(), base: TempDir::new().unwrap() };
        // The server may run as another user, and refuses a data folder that others can read.
        fs::set_permissions(&backup.archive, Permissions::from_mode(0o777)).unwrap();
        fs::set_permissions(&backup.base, Permissions::from_mode(0o700)).unwrap();
        backup.run(server, include_str!("archive.sh"));
        server.restart().unwrap();
        backup.run(server, include_str!("back_up.sh"));
        backup
    }

    fn folders(&self) -> [(&'static str, &Path); 2] {
        [("ARCHIVE", self.archive.path()), ("BACKUP", self.base.path())]
    }

    fn run(&self, server: &Cluster, script: &str) {
        let output = server.shell(script).env("DATABASE", server.url()).envs(self.folders()).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }

    /// Returns a new primary that has the commits of `server` up to `target`.
    pub(super) async fn restore(&self, server: &Cluster, target: &str) -> Cluster {
        let last = server.sql("SELECT pg_walfile_name(pg_switch_wal())").unwrap();
        let is_archived = format!("SELECT last_archived_wal >= '{last}' FROM pg_stat_archiver");
        eventually("the log is archived", async || server.sql(&is_archived).unwrap() == "t").await;
        let script = format!("TARGET='{target}'\n{}", include_str!("restore.sh"));
        let restored = Cluster::restored(&script, &self.folders()).unwrap();
        eventually("the copy is promoted", async || restored.sql("SELECT pg_is_in_recovery()").unwrap() == "f").await;
        restored
    }
}
