//! A temporary MariaDB or MySQL server.

use crate::template::Template;
use crate::{Port, Server, as_user, folder, output};
use saga_programs::{Program, on_path};
use std::ffi::OsString;
use std::io::Read as _;
use std::net::{Ipv4Addr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// Settings that make a server start quickly. Those for durability keep their defaults.
const SMALL: [&str; 3] =
    ["--skip-name-resolve", "--performance-schema=OFF", "--innodb-buffer-pool-load-at-startup=OFF"];
const SMALL_MARIADB: [&str; 1] = ["--innodb-log-file-size=32M"];
const SMALL_MYSQL: [&str; 2] = ["--innodb-redo-log-capacity=32M", "--mysqlx=OFF"];

/// A running server with the empty database `shop`, and the user `root` without a password. It is stopped and removed
/// when this value is dropped or this process exits.
///
/// The program is the one that `SAGA_MYSQL` names, or else `mariadbd` or `mysqld` on `PATH`.
#[derive(Debug)]
pub struct MySqlServer {
    program: PathBuf,
    is_mariadb: bool,
    folder: tempfile::TempDir,
    port: Port,
    settings: Vec<String>,
    server: Option<Server>,
}

impl MySqlServer {
    /// Creates and starts a server.
    ///
    /// # Errors
    /// Returns an error if the server is not installed or does not start. The error includes its output.
    pub fn start() -> Result<MySqlServer, String> {
        MySqlServer::with(&[])
    }

    /// Creates and starts a server with extra settings, such as `max_connections=300`.
    ///
    /// # Errors
    /// See [`MySqlServer::start`].
    pub fn with(settings: &[&str]) -> Result<MySqlServer, String> {
        let program = Program::MySql.find()?;
        let is_mariadb = output(Command::new(&program).args(["--no-defaults", "--version"]))?.contains("MariaDB");
        let settings = settings.iter().map(|setting| format!("--{setting}")).collect();
        let mut server =
            MySqlServer { program, is_mariadb, folder: folder()?, port: Port::reserve()?, settings, server: None };
        server.initialize()?;
        server.launch()?;
        Ok(server)
    }

    /// Returns the URL of the database `shop`.
    pub fn url(&self) -> String {
        MySqlServer::url_at(self.port(), "shop")
    }

    /// Returns the URL of a database on a local port, such as that of a [`Proxy`](crate::Proxy). It turns TLS off, so
    /// that a proxy can see the statements.
    pub fn url_at(port: u16, database: &str) -> String {
        format!("mysql://root@127.0.0.1:{port}/{database}?ssl-mode=disabled")
    }

    /// Returns the server's port. It listens only on 127.0.0.1.
    pub fn port(&self) -> u16 {
        self.port.number()
    }

    /// Returns whether the server is MariaDB and not MySQL.
    pub fn is_mariadb(&self) -> bool {
        self.is_mariadb
    }

    /// Kills the server with SIGKILL and restarts it, so that it recovers from its logs.
    ///
    /// # Errors
    /// Returns an error if the server does not restart.
    pub fn crash(&mut self) -> Result<(), String> {
        self.stop("kill");
        self.launch()
    }

    /// Shuts the server down cleanly, calls `between`, and restarts the server.
    ///
    /// # Errors
    /// Returns an error if the server does not restart.
    pub fn while_stopped(&mut self, between: impl FnOnce()) -> Result<(), String> {
        self.stop("stop");
        between();
        self.launch()
    }

    /// Returns the arguments that the installer and the server share.
    fn arguments(&self) -> Vec<OsString> {
        let in_folder = |option: &str, name: &str| format!("--{option}={}", self.folder.path().join(name).display());
        let own = if self.is_mariadb { &SMALL_MARIADB[..] } else { &SMALL_MYSQL };
        let paths = ["--no-defaults".to_owned(), in_folder("datadir", "data"), in_folder("tmpdir", "")];
        paths.into_iter().map(OsString::from).chain(SMALL.iter().chain(own).map(OsString::from)).collect()
    }

    /// Creates the data directory, from the cached template if there is one.
    fn initialize(&self) -> Result<(), String> {
        let (folder, template) =
            (self.folder.path(), Template::new(&self.program, &[&SMALL[..], &SMALL_MARIADB, &SMALL_MYSQL].concat()));
        if template.as_ref().is_some_and(|template| template.unpack(as_user(Path::new("tar")), folder)) {
            return Ok(());
        }
        let (installer, options): (_, &[&str]) = match self.is_mariadb {
            true => (self.mariadb_installer()?, &["--auth-root-authentication-method=normal", "--skip-test-db"]),
            false => (self.program.clone(), &["--initialize-insecure"]),
        };
        output(as_user(&installer).args(self.arguments()).args(options).current_dir(folder))?;
        // If this fails, the next server runs the installer too.
        template.and_then(|template| template.save(folder));
        Ok(())
    }

    /// Finds `mariadb-install-db` in the server's own installation, or else on `PATH`.
    fn mariadb_installer(&self) -> Result<PathBuf, String> {
        const NAME: &str = "mariadb-install-db";
        let prefix = self.program.ancestors().nth(2).unwrap_or(&self.program);
        let own =
            ["bin", "scripts"].map(|folder| prefix.join(folder).join(NAME)).into_iter().find(|file| file.is_file());
        own.or_else(|| on_path(NAME)).ok_or_else(|| format!("cannot find `{NAME}`: put it on PATH"))
    }

    fn launch(&mut self) -> Result<(), String> {
        const INIT: &str = "CREATE DATABASE IF NOT EXISTS shop;
CREATE USER IF NOT EXISTS 'root'@'127.0.0.1';
GRANT ALL ON *.* TO 'root'@'127.0.0.1' WITH GRANT OPTION;\n";
        let folder = self.folder.path();
        std::fs::write(folder.join("init.sql"), INIT).map_err(|error| error.to_string())?;
        let files = [("init-file", "init.sql"), ("socket", "socket"), ("pid-file", "pid")];
        let files = files.map(|(option, name)| format!("--{option}={}", folder.join(name).display()));
        let address = ["--bind-address=127.0.0.1".to_owned(), format!("--port={}", self.port())];
        let mut arguments = self.arguments();
        arguments.extend(files.iter().chain(&address).chain(&self.settings).map(OsString::from));
        // A clean shutdown of MySQL may never end if the temporary folder is removed meanwhile.
        let mut server = Server::start_with_signals(&self.program, &arguments, folder, "TERM", "KILL")?;
        let ready = server.wait_until(|| self.is_ready(), folder);
        self.server = Some(server);
        ready
    }

    /// Returns whether the server sends its greeting. It opens its port before it is ready.
    fn is_ready(&self) -> bool {
        TcpStream::connect((Ipv4Addr::LOCALHOST, self.port())).is_ok_and(|mut stream| {
            stream.set_read_timeout(Some(Duration::from_secs(1))).is_ok() && stream.read_exact(&mut [0; 5]).is_ok()
        })
    }

    fn stop(&mut self, command: &str) {
        if let Some(server) = self.server.take() {
            server.stop(command);
        }
    }
}

impl Drop for MySqlServer {
    fn drop(&mut self) {
        self.stop("kill");
    }
}
