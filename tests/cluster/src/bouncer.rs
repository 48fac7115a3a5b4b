//! A PgBouncer process in front of a [`Cluster`].

use crate::{Cluster, Port, Server, folder};
use saga_programs::Program;
use std::ffi::OsString;
use std::fs;
use std::net::{Ipv4Addr, TcpStream};

/// A running PgBouncer. It stops when this value is dropped or this process exits, even by SIGKILL.
#[derive(Debug)]
pub struct Bouncer {
    /// Holds the configuration and the log, and is removed on drop.
    _folder: tempfile::TempDir,
    port: Port,
    server: Option<Server>,
}

impl Bouncer {
    /// Starts PgBouncer in front of `cluster` with extra settings, such as `pool_mode = transaction`.
    ///
    /// # Errors
    /// Returns an error if PgBouncer is not installed or does not start. The error includes its log.
    pub fn before(cluster: &Cluster, settings: &[&str]) -> Result<Bouncer, String> {
        let (folder, reserved) = (folder()?, Port::reserve()?);
        let port = reserved.number();
        let config_file = folder.path().join("pgbouncer.ini");
        let text = format!(
            "[databases]\n* = host=127.0.0.1 port={} user=postgres\n\
             [pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\nauth_type = any\n{}\n",
            cluster.port(),
            settings.join("\n")
        );
        fs::write(&config_file, text).map_err(|error| error.to_string())?;
        let mut server = Server::start(&Program::PgBouncer.find()?, &[OsString::from(&config_file)], folder.path())?;
        let is_listening = || TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_ok();
        let started = server.wait_until(is_listening, folder.path());
        let bouncer = Bouncer { _folder: folder, port: reserved, server: Some(server) };
        started.map(|()| bouncer)
    }

    /// Starts PgBouncer in session mode: each client gets its own server session, which is reset and reused afterwards.
    ///
    /// PostgreSQL forks a process for each new session, which is most of the work in a test that opens hundreds of
    /// stores.
    ///
    /// # Errors
    /// See [`Bouncer::before`].
    pub fn reusing_sessions(cluster: &Cluster) -> Result<Bouncer, String> {
        let settings = [
            "pool_mode = session",
            "default_pool_size = 1000",
            "max_client_conn = 1000",
            "ignore_startup_parameters = extra_float_digits",
        ];
        Bouncer::before(cluster, &settings)
    }

    /// Returns the URL of the `postgres` database through the pooler.
    pub fn url(&self) -> String {
        format!("postgres://postgres@127.0.0.1:{}/postgres", self.port.number())
    }
}

impl Drop for Bouncer {
    fn drop(&mut self) {
        if let Some(server) = self.server.take() {
            server.stop("kill");
        }
    }
}
