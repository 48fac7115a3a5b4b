//! Servers for tests that need only their own schema or database, and that never stop or reconfigure the server.
//!
//! nextest runs each test in its own process. Under the program `with-servers`, those processes share its servers.
//! Otherwise each process starts its own on first use.

use crate::{Bouncer, Cluster, MySqlServer};
use saga_programs::{Missing, Program};
use std::process::{Command, ExitStatus};
use std::sync::LazyLock;

const POSTGRES_URL: &str = "SAGA_SHARED_POSTGRES_URL";

/// The variable that passes the port of the MariaDB or MySQL server to other processes.
pub const MYSQL_PORT: &str = "SAGA_SHARED_MYSQL_PORT";

/// The settings of a MySQL or MariaDB server that many stores share. They only make the server and its tables cheaper
/// to create: the two caches belong to storage engines that the store does not use.
pub const MYSQL_SETTINGS: &[&str] = &[
    "max_connections=1000",
    "innodb_file_per_table=OFF",
    "key_buffer_size=64K",
    "loose-aria_pagecache_buffer_size=4M",
];

/// Returns the URL of the shared PostgreSQL database. If PgBouncer is installed, connections go through
/// [`Bouncer::reusing_sessions`], which makes them cheaper.
///
/// # Errors
/// Returns an error if the server or the pooler does not start.
pub fn postgres_url() -> Result<String, String> {
    static OWN: LazyLock<Result<Postgres, String>> = LazyLock::new(Postgres::start);
    std::env::var(POSTGRES_URL).or_else(|_| Ok(OWN.as_ref()?.url()))
}

/// Returns the port of the shared MariaDB or MySQL server, for [`MySqlServer::url_at`].
///
/// # Errors
/// Returns an error if the server does not start, or if the inherited port is not a number.
pub fn mysql_port() -> Result<u16, String> {
    static OWN: LazyLock<Result<MySqlServer, String>> = LazyLock::new(|| MySqlServer::with(MYSQL_SETTINGS));
    match std::env::var(MYSQL_PORT) {
        Ok(port) => port.parse().map_err(|_| format!("{MYSQL_PORT}: expected a port number, found `{port}`")),
        Err(_) => Ok(OWN.as_ref()?.port()),
    }
}

/// Runs `command` with new servers, which its descendants share. A server that is not installed is left out. The
/// servers have stopped when this returns, so the caller may remove the temporary folder.
///
/// # Errors
/// Returns an error if a server or the command does not start.
pub fn run(command: &mut Command) -> Result<ExitStatus, String> {
    let postgres = Program::Postgres.find().is_ok().then(Postgres::start).transpose()?;
    let mysql = Program::MySql.find().is_ok().then(|| MySqlServer::with(MYSQL_SETTINGS)).transpose()?;
    command.envs(postgres.as_ref().map(|postgres| (POSTGRES_URL, postgres.url())));
    command.envs(mysql.as_ref().map(|mysql| (MYSQL_PORT, mysql.port().to_string())));
    command.status().map_err(|error| format!("cannot run {}: {error}", command.get_program().display()))
}

struct Postgres {
    /// It comes first, so that it stops first.
    bouncer: Option<Bouncer>,
    cluster: Cluster,
}

impl Postgres {
    fn start() -> Result<Postgres, String> {
        let cluster = Cluster::with(&["max_connections=1000"])?;
        let has_bouncer = !matches!(Program::PgBouncer.find(), Err(Missing::NotInstalled(_)));
        Ok(Postgres { bouncer: has_bouncer.then(|| Bouncer::reusing_sessions(&cluster)).transpose()?, cluster })
    }

    fn url(&self) -> String {
        self.bouncer.as_ref().map_or_else(|| self.cluster.url(), Bouncer::url)
    }
}
