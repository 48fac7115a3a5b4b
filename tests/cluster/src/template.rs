//! Keeps what `initdb` made in an archive beside the running program, so that the next server only unpacks it.

use std::fs::File;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The archive for one installation of PostgreSQL and one list of arguments. It may not exist yet.
pub(crate) struct Template(PathBuf);

impl Template {
    pub(crate) fn of(initdb: &Path, arguments: &[&str]) -> Option<Template> {
        let mut hasher = DefaultHasher::new();
        (initdb, initdb.metadata().ok()?.modified().ok()?, arguments).hash(&mut hasher);
        Some(Template(std::env::current_exe().ok()?.with_file_name(format!("initdb-{:016x}.tar", hasher.finish()))))
    }

    /// Makes `data` in this folder, with a `tar` that runs as the server's user. Leaves nothing if it fails.
    pub(crate) fn unpack(&self, mut tar: Command, folder: &Path) -> bool {
        let unpacked =
            File::open(&self.0).and_then(|archive| tar.args(["-xf", "-"]).current_dir(folder).stdin(archive).status());
        let is_whole = unpacked.is_ok_and(|status| status.success());
        if !is_whole {
            drop(std::fs::remove_dir_all(folder.join("data")));
        }
        is_whole
    }

    /// Archives `data` of this folder. Other processes see the archive whole or not at all.
    pub(crate) fn save(&self, folder: &Path) -> Option<()> {
        let archive = tempfile::NamedTempFile::new_in(self.0.parent()?).ok()?;
        let packed =
            Command::new("tar").arg("-cf").arg(archive.path()).arg("data").current_dir(folder).status().ok()?;
        packed.success().then(|| drop(archive.persist(&self.0)))
    }
}
