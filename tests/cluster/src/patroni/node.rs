//! One machine of a Patroni cluster: its three programs, its links to the others, and its clock.

use crate::{Port, Proxy, as_user, output, unprivileged};
use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, TcpStream};
use std::os::unix::fs::{PermissionsExt as _, chown, symlink};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

const ENVIRONMENT: &str = include_str!("../../../../book/cluster/machine.env");

/// A program of a machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Program {
    /// Its member of etcd.
    Etcd,
    /// Its Patroni, which starts PostgreSQL.
    Patroni,
    /// All processes of its PostgreSQL server.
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

    /// For clients, and for the other members.
    pub(super) fn of_etcd(&self) -> (u16, u16) {
        (self.client.number(), self.peer.number())
    }
}

/// A machine.
#[derive(Debug)]
pub struct Node {
    pub(super) name: String,
    folder: PathBuf,
    ports: Ports,
    variables: Vec<(String, String)>,
    /// The standbys reach its server through this.
    pub replication: Proxy,
    /// The others reach its Patroni through the first, and its Patroni reaches etcd through the rest.
    control: Vec<Proxy>,
    running: Vec<(Program, Child)>,
}

impl Node {
    pub(super) fn new(
        place: usize,
        ports: Ports,
        etcd: &[(u16, u16)],
        cluster: &Path,
        programs: &Path,
    ) -> Result<Node, String> {
        let name = format!("db{}", place + 1);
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
        let own = [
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
            // Otherwise Patroni would ask etcd for its members, and go round the proxies.
            ("PATRONI_ETCD3_USE_PROXIES", "true".to_owned()),
            ("HOME", path("")),
            ("LC_ALL", "C.UTF-8".to_owned()),
            ("PATH", std::env::var("PATH").unwrap_or_default()),
        ];
        let book = ENVIRONMENT.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once('='));
        let book = book.map(|(name, value)| (name, value.to_owned()));
        // A test must never go to an address of the book.
        let book = book.filter(|(_, value)| !value.contains("10.0.0."));
        let variables = book.chain(own).map(|(name, value)| (name.to_owned(), value)).collect();
        Ok(Node { name, folder, ports, variables, replication, control, running: Vec::new() })
    }

    /// The port of its server.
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

    /// As the book's units do. Patroni 3.0 ends with an error when it meets an etcd that has just been created.
    pub(super) fn restart_what_failed(&mut self) -> Result<(), String> {
        let failed = self.running.extract_if(.., |(_, child)| matches!(child.try_wait(), Ok(Some(_))));
        failed.collect::<Vec<(Program, Child)>>().into_iter().try_for_each(|(program, _)| self.start(program))
    }

    /// SIGKILL.
    pub fn kill(&mut self, programs: &[Program]) {
        for (_, mut child) in self.running.extract_if(.., |(program, _)| programs.contains(program)) {
            // It may have ended by itself.
            drop((child.kill(), child.wait()));
        }
        let lock = fs::read_to_string(self.folder.join("data/postmaster.pid")).unwrap_or_default();
        let Some(server) = lock.lines().next().filter(|_| programs.contains(&Program::Postgres)) else { return };
        if fs::read_link(format!("/proc/{server}/cwd")).is_ok_and(|folder| folder.starts_with(&self.folder)) {
            // Stopped first, so that it starts no further process. One of its children may end meanwhile.
            let all = r#"kill -STOP "$1"; kill -KILL $(cat "/proc/$1/task/$1/children") "$1""#;
            drop(output(Command::new("/bin/sh").args(["-c", all, "sh", server])));
        }
    }

    /// Cuts it off from etcd and from the other machines: nothing arrives, and no connection ends.
    pub fn cut_off(&self) {
        self.control.iter().chain([&self.replication]).for_each(|link| link.stall(Duration::from_secs(86_400)));
    }

    /// Makes the clock of its server wrong by so many minutes, within a second.
    ///
    /// # Errors
    /// If libfaketime is not installed.
    pub fn set_clock(&self, minutes: i32) -> Result<(), String> {
        crate::libfaketime()?;
        let (next, file) = (self.folder.join("next clock"), self.folder.join("clock"));
        fs::write(&next, format!("{minutes:+}m\n"))
            .and_then(|()| fs::rename(next, file))
            .map_err(|error| error.to_string())
    }

    /// Whether its Patroni says that it has this role.
    pub(super) fn is(&self, role: &str) -> bool {
        let ask = || {
            let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, self.rest_port()))?;
            stream.set_read_timeout(Some(Duration::from_secs(3)))?;
            stream.write_all(format!("GET /{role} HTTP/1.0\r\n\r\n").as_bytes())?;
            let mut answer = String::new();
            stream.read_to_string(&mut answer).map(|_| answer)
        };
        ask().is_ok_and(|answer| answer.split(' ').nth(1) == Some("200"))
    }

    pub(super) fn log(&self) -> String {
        let log = fs::read_to_string(self.folder.join("patroni.log")).unwrap_or_default();
        let lines: Vec<&str> = log.lines().collect();
        lines[lines.len().saturating_sub(40)..].iter().map(|line| format!("{}: {line}\n", self.name)).collect()
    }
}

/// Makes the folder, with the programs of PostgreSQL in `bin`. The server there reads its clock from a file: Patroni does not recognise one that starts with
/// a wrong clock.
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
