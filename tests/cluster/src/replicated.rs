//! Three servers with synchronous replication and manual failover. See `patroni` for automatic failover.

use crate::Cluster;
use std::time::{Duration, Instant};

/// A primary, its synchronous standby, and a third server that replicates from that standby.
///
/// The primary's commits wait for one named standby, which is the one that a failover promotes. With `ANY 1`, the other
/// standby could still acknowledge the old primary's commits after the failover.
#[derive(Debug)]
pub struct Replicated {
    /// The primary, the synchronous standby and the third server.
    pub servers: [Cluster; 3],
}

impl Replicated {
    /// Starts the three servers.
    ///
    /// # Errors
    /// See [`Cluster::start`].
    pub fn start() -> Result<Replicated, String> {
        let first = Cluster::with(&["wal_log_hints=on", "wal_retrieve_retry_interval=100ms"])?;
        let second = first.standby()?;
        let third = second.standby()?;
        second.wait_for(&third)?;
        first.wait_for(&second)?;
        Ok(Replicated { servers: [first, second, third] })
    }

    /// Returns a multi-host URL of all three servers. The primary is listed last.
    pub fn url(&self) -> String {
        url_of(self.servers.iter().rev().map(Cluster::port))
    }

    /// Kills the primary with SIGKILL, and promotes its standby.
    ///
    /// # Errors
    /// Returns an error if the promotion fails.
    pub fn fail_over(&mut self) -> Result<(), String> {
        self.servers[0].kill();
        self.promote()
    }

    /// Promotes the standby. The old primary keeps running, but can no longer acknowledge commits.
    ///
    /// # Errors
    /// Returns an error if the promotion fails.
    pub fn promote(&self) -> Result<(), String> {
        self.servers[1].promote()
    }
}

/// Returns a multi-host URL of the `postgres` database on these ports.
pub fn url_of(ports: impl IntoIterator<Item = u16>) -> String {
    let hosts: Vec<String> = ports.into_iter().map(|port| format!("127.0.0.1:{port}")).collect();
    format!("postgres://postgres@{}/postgres?sslmode=disable", hosts.join(","))
}

impl Cluster {
    /// Makes `standby` the synchronous standby of this server.
    ///
    /// # Errors
    /// Returns an error if the setting does not take effect.
    pub fn wait_for(&self, standby: &Cluster) -> Result<(), String> {
        self.set("synchronous_standby_names", &standby.name())
    }

    /// Changes a setting of the running server.
    ///
    /// # Errors
    /// Returns an error if the setting is rejected or does not take effect within a minute.
    pub fn set(&self, setting: &str, value: &str) -> Result<(), String> {
        self.sql(&format!("ALTER SYSTEM SET {setting} = '{value}'"))?;
        self.sql("SELECT pg_reload_conf()")?;
        let deadline = Instant::now() + Duration::from_secs(60);
        while self.sql(&format!("SHOW {setting}"))? != value {
            if Instant::now() > deadline {
                return Err(format!("{setting} did not change to {value}"));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(())
    }

    /// Runs a statement with `psql` and returns its output.
    ///
    /// # Errors
    /// Returns the error output of `psql` if the statement fails.
    pub fn sql(&self, statement: &str) -> Result<String, String> {
        crate::psql(&self.programs, &self.url(), statement)
    }
}
