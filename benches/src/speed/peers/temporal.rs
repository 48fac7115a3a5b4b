//! Temporal's development server, on a SQLite file.

use super::install;
use super::process::{Supervised, free_ports};
use crate::Result;
use std::time::{Duration, Instant};
use tempfile::TempDir;
use tokio::net::TcpStream;

const STARTUP_TIMEOUT: Duration = Duration::from_secs(60);

/// The settings that differ from the defaults, except for addresses.
const SETTINGS: [[&str; 2]; 4] = [
    // The same as our SQLite store. The default, a rollback journal, needs several syncs per commit.
    ["--sqlite-pragma", "journal_mode=WAL"],
    ["--sqlite-pragma", "synchronous=FULL"],
    // With one worker, more partitions only forward tasks to each other.
    ["--dynamic-config-value", "matching.numTaskqueueReadPartitions=1"],
    ["--dynamic-config-value", "matching.numTaskqueueWritePartitions=1"],
];

pub(super) struct Server {
    pub(super) address: String,
    _process: Supervised,
    _folder: TempDir,
}

impl Server {
    pub(super) async fn start() -> Result<Server> {
        let (folder, [port]) = (tempfile::tempdir()?, free_ports()?);
        let (address, port) = (format!("127.0.0.1:{port}"), port.to_string());
        let mut arguments = vec!["server", "start-dev", "--headless", "--ip", "127.0.0.1", "--port", &port];
        arguments.extend(["--db-filename", "temporal.db", "--log-level", "never", "--disable-config-file"]);
        arguments.extend(SETTINGS.as_flattened());
        let process = Supervised::new(&install::folder()?.join("temporal/bin/temporal"), &arguments, folder.path())?;
        let started = Instant::now();
        while let Err(error) = TcpStream::connect(&address).await {
            if started.elapsed() > STARTUP_TIMEOUT {
                return Err(format!("Temporal did not start: {error}").into());
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        Ok(Server { address, _process: process, _folder: folder })
    }
}
