//! PgBouncer before a server: the real one, as Debian has it, gone with whoever started it.

use crate::{Cluster, Port, Server, folder, server_program};
use std::ffi::OsString;
use std::fs;
use std::net::{Ipv4Addr, TcpStream};

/// A running pooler. It is stopped when this is dropped, or when this process ends in whatever way.
#[derive(Debug)]
pub struct Bouncer {
    /// Removed with it.
    _folder: tempfile::TempDir,
    port: Port,
    server: Option<Server>,
}

impl Bouncer {
    /// Starts one before this server, with more settings, like `pool_mode = transaction`.
    ///
    /// # Errors
    /// In words: that the program is missing, or what it said.
    pub fn before(cluster: &Cluster, settings: &[&str]) -> Result<Bouncer, String> {
        let (folder, reserved) = (folder()?, Port::reserve()?);
        let port = reserved.number();
        let place = folder.path().join("pgbouncer.ini");
        let text = format!(
            "[databases]\n* = host=127.0.0.1 port={} user=postgres\n\
             [pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\nauth_type = any\n{}\n",
            cluster.port(),
            settings.join("\n")
        );
        fs::write(&place, text).map_err(|error| error.to_string())?;
        let mut server = Server::start(&server_program("pgbouncer")?, &[OsString::from(&place)], folder.path())?;
        let answers = || TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_ok();
        let started = server.wait_until(answers, folder.path());
        let bouncer = Bouncer { _folder: folder, port: reserved, server: Some(server) };
        started.map(|()| bouncer)
    }

    /// Starts one that gives each client a server session of its own, and resets it for the next client.
    ///
    /// A new session costs the server a process, which is most of the work in a test that opens hundreds of stores.
    ///
    /// # Errors
    /// As [`Bouncer::before`].
    pub fn reusing_sessions(cluster: &Cluster) -> Result<Bouncer, String> {
        let settings = [
            "pool_mode = session",
            "default_pool_size = 1000",
            "max_client_conn = 1000",
            "ignore_startup_parameters = extra_float_digits",
        ];
        Bouncer::before(cluster, &settings)
    }

    /// The address of the database `postgres` behind it.
    pub fn url(&self) -> String {
        format!("postgres://postgres@127.0.0.1:{}/postgres", self.port.number())
    }
}

impl Drop for Bouncer {
    fn drop(&mut self) {
        if let Some(server) = self.server.take() {
            server.end("kill");
        }
    }
}
