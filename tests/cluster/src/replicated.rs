//! Three servers with synchronous replication, and a fail-over by hand. Nobody elects a primary here: see `patroni` for that.

use crate::Cluster;
use std::time::{Duration, Instant};

/// A primary, the standby that confirms its commits, and a third server that follows that standby.
///
/// The primary names the one standby that will be promoted. With `ANY 1`, the other one could still confirm commits of the old primary.
#[derive(Debug)]
pub struct Replicated {
    /// In that order.
    pub servers: [Cluster; 3],
}

impl Replicated {
    /// Starts them.
    ///
    /// # Errors
    /// As [`Cluster::start`].
    pub fn start() -> Result<Replicated, String> {
        let first = Cluster::with(&["wal_log_hints=on", "wal_retrieve_retry_interval=100ms"])?;
        let second = first.standby()?;
        let third = second.standby()?;
        second.wait_for(&third)?;
        first.wait_for(&second)?;
        Ok(Replicated { servers: [first, second, third] })
    }

    /// The address of all three. The primary does not come first.
    pub fn url(&self) -> String {
        url_of(self.servers.iter().rev().map(Cluster::port))
    }

    /// Kills the primary with SIGKILL, and promotes its standby.
    ///
    /// # Errors
    /// If that does not become a primary.
    pub fn fail_over(&mut self) -> Result<(), String> {
        self.servers[0].kill();
        self.promote()
    }

    /// Promotes the standby. The old primary runs on, and confirms no commit any more.
    ///
    /// # Errors
    /// If that does not become a primary.
    pub fn promote(&self) -> Result<(), String> {
        self.servers[1].promote()
    }
}

/// The address of the database `postgres` behind these ports.
pub fn url_of(ports: impl IntoIterator<Item = u16>) -> String {
    let hosts: Vec<String> = ports.into_iter().map(|port| format!("127.0.0.1:{port}")).collect();
    format!("postgres://postgres@{}/postgres?sslmode=disable", hosts.join(","))
}

impl Cluster {
    /// From now on, the commits of this server wait for that standby.
    ///
    /// # Errors
    /// If the server does not take the setting.
    pub fn wait_for(&self, standby: &Cluster) -> Result<(), String> {
        self.set("synchronous_standby_names", &standby.name())
    }

    /// Changes a setting of the running server.
    ///
    /// # Errors
    /// If the server does not take it.
    pub fn set(&self, setting: &str, value: &str) -> Result<(), String> {
        self.sql(&format!("ALTER SYSTEM SET {setting} = '{value}'"))?;
        self.sql("SELECT pg_reload_conf()")?;
        let until = Instant::now() + Duration::from_secs(60);
        while self.sql(&format!("SHOW {setting}"))? != value {
            if Instant::now() > until {
                return Err(format!("{setting} does not become {value}"));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(())
    }

    /// What `psql` prints for a statement.
    ///
    /// # Errors
    /// What it prints if the statement fails.
    pub fn sql(&self, statement: &str) -> Result<String, String> {
        crate::psql(&self.programs, &self.url(), statement)
    }
}
