//! The book's steps from a base backup to a server, and to a cluster.

use super::{Patroni, Program};
use crate::{Port, output};
use std::fs;
use std::path::Path;

const BACKUP: &str = include_str!("../../../../saga-postgres/tests/queries/base_backup.sh");
const RESTORE: &str = include_str!("../../../../saga-postgres/tests/queries/base_restore.sh");
const START_ALONE: &str = include_str!("../../../../book/cluster/start_alone.sh");

impl Patroni {
    /// Runs a script on the first machine, with `PGDATA` in the folder of this name.
    fn script(&self, text: &str, data: &str, variables: &[(&str, String)]) -> Result<(), String> {
        let (mut shell, folder) = (self.nodes[0].command(Path::new("/bin/sh")), self.folder.path());
        let text = format!("set -e\nPATH='{}':$PATH\n{text}", self.programs.display());
        shell.args(["-c", &text]).env("BACKUP", folder.join("backup")).env("PGDATA", folder.join(data));
        output(shell.envs(variables.iter().cloned())).map(drop)
    }

    /// Takes a base backup of the synchronous standby.
    ///
    /// # Errors
    /// What the programs say.
    pub fn back_up(&self) -> Result<(), String> {
        let port = self.nodes[self.synchronous_standby().ok_or("there is no synchronous standby")?].port();
        self.script(BACKUP, "", &[("DATABASE", format!("postgres://replicator:change-me-2@127.0.0.1:{port}"))])
    }

    /// Starts the backup as a single server beside the cluster, which it ends with. Returns its port.
    ///
    /// # Errors
    /// What the programs say.
    pub fn restore_alone(&self) -> Result<Port, String> {
        let port = Port::reserve()?;
        self.script(&[RESTORE, START_ALONE].concat(), "alone", &[("PORT", port.number().to_string())])?;
        Ok(port)
    }

    /// Replaces the data of all machines by the backup, and waits until the cluster is ready.
    ///
    /// # Errors
    /// What the programs say.
    pub fn restore(&mut self) -> Result<(), String> {
        for node in &mut self.nodes {
            node.kill(&[Program::Patroni, Program::Postgres]);
            let folder = self.folder.path().join(&node.name);
            fs::rename(folder.join("data"), folder.join("old")).map_err(|error| error.to_string())?;
        }
        // It asks for the leader's name too, because the lock of a killed Patroni lasts for a while.
        let remove = r#"ctl="patronictl -c ../patroni.yml"
                        leader=$($ctl list --format=tsv | awk '/Leader/ { print $2 }')
                        printf 'sagas\nYes I am aware\n%s\n' "$leader" | $ctl remove sagas"#;
        self.script(&format!("{remove}\n{RESTORE}"), "db1/data", &[])?;
        self.revive(&[0])?;
        let until = std::time::Instant::now() + super::PATIENCE;
        while self.primary().is_none() && std::time::Instant::now() < until {
            std::thread::sleep(std::time::Duration::from_millis(500));
        }
        self.revive(&[1, 2])?;
        self.ready().map(drop)
    }
}
