//! One node of a Patroni cluster: its three programs, its network links and its clock.

use crate::{Port, Proxy, as_user, output, unprivileged};
use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, TcpStream};
use std::os::unix::fs::{PermissionsExt as _, chown, symlink};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

const ENVIRONMENT: &str = include_str!("../../../../book/cluster/machine.env");

/// A program that runs on a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Program {
    /// The etcd member.
    Etcd,
    /// Patroni, which starts PostgreSQL.
    Patroni,
    /// All processes of the PostgreSQL server.
    Postgres,
}

#[derive(Debug)]
pub(super) struct Ports {
    postgres: Port,
    rest: Port,
    client: Port,
    peer: Port,
}

impl Ports {
    pub(super) fn reserve() -> Result<Ports, String> {
        Ok(Ports {
            postgres: Port::reserve()?,
            rest: Port::reserve()?,
            client: Port::reserve()?,
            peer: Port::reserve()?,
        })
    }

    /// Returns etcd's client port and peer port.
    pub(super) fn etcd(&self) -> (u16, u16) {
        (self.client.number(), self.peer.number())
    }
}

/// A node of the cluster, which simulates one machine.
#[derive(Debug)]
pub struct Node {
    pub(super) name: String,
    folder: PathBuf,
    ports: Ports,
    variables: Vec<(String, String)>,
    /// The proxy through which standbys replicate from this node.
    pub replication: Proxy,
    /// The first proxy leads to this node's Patroni API. The others connect its Patroni to the etcd members.
    control: Vec<Proxy>,
    running: Vec<(Program, Child)>,
}

impl Node {
    pub(super) fn new(
        index: usize,
        ports: Ports,
        etcd: &[(u16, u16)],
        cluster: &Path,
        programs: &Path,
    ) -> Result<Node, String> {
        let name = format!("db{}", index + 1);
        let folder = cluster.join(&name);
        prepare(&folder, programs).map_err(|error| format!("{}: {error}", folder.display()))?;
        let proxy = |port| Proxy::to(port).map_err(|error| error.to_string());
        let replication = proxy(ports.postgres.number())?;
        let control = [ports.rest.number()].into_iter().chain(etcd.iter().map(|(client, _)| *client));
        let control: Vec<Proxy> = control.map(proxy).collect::<Result<_, _>>()?;
        let (at, url) = (|port: u16| format!("127.0.0.1:{port}"), |port: u16| format!("http://127.0.0.1:{port}"));
        let path = |name: &str| folder.join(name).display().to_string();
        let members: Vec<String> =
            (1..).zip(etcd).map(|(number, (_, peer))| format!("db{number}={}", url(*peer))).collect();
        let hosts: Vec<String> = control[1..].iter().map(|proxy| at(proxy.port())).collect();
        let overrides = [
            ("ETCD_NAME", name.clone()),
            ("ETCD_LISTEN_PEER_URLS", url(ports.peer.number())),
            ("ETCD_INITIAL_ADVERTISE_PEER_URLS", url(ports.peer.number())),
            ("ETCD_LISTEN_CLIENT_URLS", url(ports.client.number())),
            ("ETCD_ADVERTISE_CLIENT_URLS", url(ports.client.number())),
            ("ETCD_INITIAL_CLUSTER", members.join(",")),
            ("ETCD_DATA_DIR", path("etcd")),
            ("PATRONI_NAME", name.clone()),
            ("PATRONI_RESTAPI_LISTEN", at(ports.rest.number())),
            ("PATRONI_RESTAPI_CONNECT_ADDRESS", at(control[0].port())),
            ("PATRONI_POSTGRESQL_LISTEN", at(ports.postgres.number())),
            ("PATRONI_POSTGRESQL_CONNECT_ADDRESS", at(replication.port())),
            ("PATRONI_ETCD3_HOSTS", hosts.join(",")),
            ("PATRONI_POSTGRESQL_DATA_DIR", path("data")),
            ("PATRONI_POSTGRESQL_BIN_DIR", path("bin")),
            // Otherwise Patroni would discover the etcd members and bypass the proxies.
            ("PATRONI_ETCD3_USE_PROXIES", "true".to_owned()),
            ("HOME", path("")),
            ("LC_ALL", "C.UTF-8".to_owned()),
            ("PATH", std::env::var("PATH").unwrap_or_default()),
        ];
        let book = ENVIRONMENT.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once('='));
        let book = book.map(|(name, value)| (name, value.to_owned()));
        // A test must never connect to the book's example addresses.
        let book = book.filter(|(_, value)| !value.contains("10.0.0."));
        let variables = book.chain(overrides).map(|(name, value)| (name.to_owned(), value)).collect();
        Ok(Node { name, folder, ports, variables, replication, control, running: Vec::new() })
    }

    /// Returns the port of the node's PostgreSQL server.
    pub fn port(&self) -> u16 {
        self.ports.postgres.number()
    }

    pub(super) fn rest_port(&self) -> u16 {
        self.ports.rest.number()
    }

    pub(super) fn command(&self, program: &Path) -> Command {
        let mut command = as_user(program);
        command.env_clear().envs(self.variables.iter().cloned()).current_dir(&self.folder);
        command
    }

    pub(super) fn start(&mut self, program: Program) -> Result<(), String> {
        if self.running.iter().any(|(running, _)| *running == program) {
            return Ok(());
        }
        let (name, arguments) =
            if program == Program::Etcd { ("etcd", None) } else { ("patroni", Some("../patroni.yml")) };
        let log = || File::options().create(true).append(true).open(self.folder.join(format!("{name}.log")));
        let mut command = self.command(Path::new(name));
        let child =
            log().and_then(|out| command.args(arguments).stdin(Stdio::null()).stdout(out).stderr(log()?).spawn());
        self.running.push((program, child.map_err(|error| format!("{name}: {error}"))?));
        Ok(())
    }

    /// Restarts programs that have exited, as the book's systemd units do. Patroni 3.0 exits with an error when etcd
    /// has only just been created.
    pub(super) fn restart_exited(&mut self) -> Result<(), String> {
        let failed = self.running.extract_if(.., |(_, child)| matches!(child.try_wait(), Ok(Some(_))));
        failed.collect::<Vec<(Program, Child)>>().into_iter().try_for_each(|(program, _)| self.start(program))
    }

    /// Kills the given programs with SIGKILL.
    pub fn kill(&mut self, programs: &[Program]) {
        for (_, mut child) in self.running.extract_if(.., |(program, _)| programs.contains(program)) {
            // The process may have exited already.
            drop((child.kill(), child.wait()));
        }
        let lock = fs::read_to_string(self.folder.join("data/postmaster.pid")).unwrap_or_default();
        let Some(server) = lock.lines().next().filter(|_| programs.contains(&Program::Postgres)) else { return };
        if fs::read_link(format!("/proc/{server}/cwd")).is_ok_and(|folder| folder.starts_with(&self.folder)) {
            // SIGSTOP comes first, so that the server forks no more children. A child may still exit meanwhile.
            let all = r#"kill -STOP "$1"; kill -KILL $(cat "/proc/$1/task/$1/children") "$1""#;
            drop(output(Command::new("/bin/sh").args(["-c", all, "sh", server])));
        }
    }

    /// Partitions the node from etcd and the other nodes. Traffic stops, but connections stay open.
    pub fn cut_off(&self) {
        self.control.iter().chain([&self.replication]).for_each(|link| link.stall(Duration::from_secs(86_400)));
    }

    /// Skews the clock of the node's PostgreSQL server by `minutes`. The change takes effect within a second.
    ///
    /// # Errors
    /// Returns an error if libfaketime is not installed.
    pub fn set_clock(&self, minutes: i32) -> Result<(), String> {
        crate::libfaketime()?;
        let (next, file) = (self.folder.join("next clock"), self.folder.join("clock"));
        fs::write(&next, format!("{minutes:+}m\n"))
            .and_then(|()| fs::rename(next, file))
            .map_err(|error| error.to_string())
    }

    /// Returns whether the node's Patroni reports this role.
    pub(super) fn has_role(&self, role: &str) -> bool {
        let request = || {
            let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, self.rest_port()))?;
            stream.set_read_timeout(Some(Duration::from_secs(3)))?;
            stream.write_all(format!("GET /{role} HTTP/1.0\r\n\r\n").as_bytes())?;
            let mut response = String::new();
            stream.read_to_string(&mut response).map(|_| response)
        };
        request().is_ok_and(|response| response.split(' ').nth(1) == Some("200"))
    }

    pub(super) fn log(&self) -> String {
        let log = fs::read_to_string(self.folder.join("patroni.log")).unwrap_or_default();
        let lines: Vec<&str> = log.lines().collect();
        lines[lines.len().saturating_sub(40)..].iter().map(|line| format!("{}: {line}\n", self.name)).collect()
    }
}

/// Creates the node's folder, with links to the PostgreSQL programs in `bin`. The server's clock offset is in a file,
/// so that a test can change it after startup. Patroni does not recognise a server that starts with a skewed clock.
fn prepare(folder: &Path, programs: &Path) -> std::io::Result<()> {
    fs::create_dir_all(folder.join("bin"))?;
    chown(folder, unprivileged().map(|(user, _)| user), unprivileged().map(|(_, group)| group))?;
    for program in fs::read_dir(programs)? {
        let program = program?;
        symlink(program.path(), folder.join("bin").join(program.file_name()))?;
    }
    let Ok(library) = crate::libfaketime() else { return Ok(()) };
    let (server, clock) = (folder.join("bin/postgres"), folder.join("clock"));
    fs::write(&clock, "+0m\n")?;
    fs::remove_file(&server)?;
    let script = format!(
        "#!/bin/sh\nLD_PRELOAD='{}' FAKETIME_TIMESTAMP_FILE='{}' FAKETIME_CACHE_DURATION=1 FAKETIME_DONT_FAKE_MONOTONIC=1 NO_FAKE_STAT=1 \
         exec '{}' \"$@\"\n",
        library.display(),
        clock.display(),
        programs.join("postgres").display()
    );
    fs::write(&server, script)?;
    fs::set_permissions(server, fs::Permissions::from_mode(0o755))
}
