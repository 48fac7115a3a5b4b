//! The book's procedures for restoring a base backup, as a single server or as a cluster.

use super::{Patroni, Program};
use crate::{Port, output};
use std::fs;
use std::path::Path;

const BACKUP: &str = include_str!("../../../../saga-postgres/tests/queries/base_backup.sh");
const RESTORE: &str = include_str!("../../../../saga-postgres/tests/queries/base_restore.sh");
const START_ALONE: &str = include_str!("../../../../book/cluster/start_alone.sh");

impl Patroni {
    /// Runs a script on the first node, with `PGDATA` set to the subfolder `data`.
    fn script(&self, text: &str, data: &str, variables: &[(&str, String)]) -> Result<(), String> {
        let (mut shell, folder) = (self.nodes[0].command(Path::new("/bin/sh")), self.folder.path());
        let text = format!("set -e\nPATH='{}':$PATH\n{text}", self.programs.display());
        shell.args(["-c", &text]).env("BACKUP", folder.join("backup")).env("PGDATA", folder.join(data));
        output(shell.envs(variables.iter().cloned())).map(drop)
    }

    /// Takes a base backup of the synchronous standby.
    ///
    /// # Errors
    /// Returns an error if there is no synchronous standby or the backup script fails.
    pub fn back_up(&self) -> Result<(), String> {
        let port = self.nodes[self.synchronous_standby().ok_or("there is no synchronous standby")?].port();
        self.script(BACKUP, "", &[("DATABASE", format!("postgres://replicator:change-me-2@127.0.0.1:{port}"))])
    }

    /// Restores the backup as a single server and returns its port. The server stops with the cluster.
    ///
    /// # Errors
    /// Returns an error if the restore script fails.
    pub fn restore_alone(&self) -> Result<Port, String> {
        let port = Port::reserve()?;
        self.script(&[RESTORE, START_ALONE].concat(), "alone", &[("PORT", port.number().to_string())])?;
        Ok(port)
    }

    /// Replaces the data of all nodes with the backup, and waits until the cluster is ready.
    ///
    /// # Errors
    /// Returns an error if the restore script fails or the cluster does not become ready.
    pub fn restore(&mut self) -> Result<(), String> {
        for node in &mut self.nodes {
            node.kill(&[Program::Patroni, Program::Postgres]);
            let folder = self.folder.path().join(&node.name);
            fs::rename(folder.join("data"), folder.join("old")).map_err(|error| error.to_string())?;
        }
        // `patronictl remove` also prompts for the leader's name, because the lock outlives a killed Patroni.
        let remove = r#"ctl="patronictl -c ../patroni.yml"
                        leader=$($ctl list --format=tsv | awk '/Leader/ { print $2 }')
                        printf 'sagas\nYes I am aware\n%s\n' "$leader" | $ctl remove sagas"#;
        self.script(&format!("{remove}\n{RESTORE}"), "db1/data", &[])?;
        self.revive(&[0])?;
        let deadline = std::time::Instant::now() + super::READY_TIMEOUT;
        while self.primary().is_none() && std::time::Instant::now() < deadline {
            std::thread::sleep(std::time::Duration::from_millis(500));
        }
        self.revive(&[1, 2])?;
        self.ready().map(drop)
    }
}
