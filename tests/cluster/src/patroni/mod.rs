//! A local three-node cluster of etcd, Patroni and PostgreSQL.
//!
//! It uses the configuration from the book, and routes each network link through a proxy. It stops when the process
//! that started it exits.

mod node;
mod restore;

pub use node::{Node, Program};

use crate::{Port, Proxy, Server, folder, output, psql};
use node::Ports;
use std::fs;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

const CONFIGURATION: &str = include_str!("../../../../book/cluster/patroni.yml");
const DATABASE: &str = include_str!("../../../../book/cluster/database.sql");
const HAPROXY: &str = include_str!("../../../../book/cluster/haproxy.cfg");

/// A script that waits until its standard input closes, which happens at the latest when this process exits. It then
/// kills every process whose working directory is in the cluster's folder, and removes the folder.
const CLEANUP: &str = r#"read -r _
for _ in 1 2 3; do
    for process in $(find /proc -maxdepth 2 -name cwd -lname "$FOLDER/*" 2>/dev/null | cut -d/ -f3); do kill -KILL "$process"; done
    sleep 0.2
done
for lock in $(find "$FOLDER" -maxdepth 3 -name postmaster.pid); do ipcrm -m "$(awk 'NR == 7 { print $2 }' "$lock")"; done
rm -rf "$FOLDER""#;

/// How long a cluster may take to become ready.
const READY_TIMEOUT: Duration = Duration::from_secs(240);

/// A running Patroni cluster.
#[derive(Debug)]
pub struct Patroni {
    /// The three nodes. Methods identify a node by its index here.
    pub nodes: Vec<Node>,
    programs: PathBuf,
    is_synchronous: bool,
    haproxy: Option<(Server, Port, tempfile::TempDir)>,
    cleanup: Child,
    folder: tempfile::TempDir,
}

impl Patroni {
    /// Starts a cluster with the role `saga` and the database `orders`, and waits until it is ready.
    ///
    /// # Errors
    /// Returns an error if a program is missing or the cluster does not become ready.
    pub fn start(is_synchronous: bool) -> Result<Patroni, String> {
        let (folder, programs) = (folder()?, saga_programs::Program::Postgres.find()?);
        let configuration = match is_synchronous {
            true => CONFIGURATION.to_owned(),
            false => CONFIGURATION.replace("mode: true", "mode: false").replace("strict: true", "strict: false"),
        };
        // `mmap` keeps a killed server from leaking memory, and small buffers let several clusters share a machine.
        let small = "    dynamic_shared_memory_type: mmap\n    shared_buffers: 32MB\n    unix_socket_directories";
        let configuration = configuration.replace("    unix_socket_directories", small);
        fs::write(folder.path().join("patroni.yml"), configuration).map_err(|error| error.to_string())?;
        let mut cleanup = Command::new("/bin/sh");
        cleanup.args(["-c", CLEANUP]).env("FOLDER", folder.path()).current_dir("/").process_group(0);
        let cleanup = cleanup.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        let cleanup = cleanup.map_err(|error| format!("/bin/sh: {error}"))?;
        let ports = [Ports::reserve()?, Ports::reserve()?, Ports::reserve()?];
        let etcd: Vec<(u16, u16)> = ports.iter().map(Ports::etcd).collect();
        let node = |(index, ports)| Node::new(index, ports, &etcd, folder.path(), &programs);
        let nodes = ports.into_iter().enumerate().map(node).collect::<Result<_, _>>()?;
        let mut cluster = Patroni { nodes, programs, is_synchronous, haproxy: None, cleanup, folder };
        cluster.revive(&[0, 1, 2])?;
        let primary = cluster.ready()?;
        for statement in DATABASE.split_inclusive(';') {
            cluster.sql(primary, statement)?;
        }
        Ok(cluster)
    }

    /// Starts etcd and Patroni on the given nodes, unless they are already running.
    ///
    /// # Errors
    /// Returns an error if a program is missing.
    pub fn revive(&mut self, indexes: &[usize]) -> Result<(), String> {
        for program in [Program::Etcd, Program::Patroni] {
            indexes.iter().try_for_each(|index| self.nodes[*index].start(program))?;
        }
        Ok(())
    }

    /// Waits until both standbys are streaming and Patroni has chosen the synchronous one, and returns the primary's
    /// index. Patroni does not replace a primary that fails before then.
    ///
    /// # Errors
    /// Returns an error with Patroni's logs on timeout.
    pub fn ready(&mut self) -> Result<usize, String> {
        let deadline = Instant::now() + READY_TIMEOUT;
        let streaming = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'";
        while Instant::now() < deadline {
            self.nodes.iter_mut().try_for_each(Node::restart_exited)?;
            if let Some(primary) = self.primary()
                && (!self.is_synchronous || self.synchronous_standby().is_some())
                && self.sql(primary, streaming).is_ok_and(|count| count == "2")
            {
                return Ok(primary);
            }
            std::thread::sleep(Duration::from_millis(500));
        }
        Err(format!("the cluster did not become ready:\n{}", self.logs()))
    }

    /// Returns the index of the node that holds the leader lock.
    pub fn primary(&self) -> Option<usize> {
        self.nodes.iter().position(|node| node.has_role("primary"))
    }

    /// Returns the index of the synchronous standby.
    pub fn synchronous_standby(&self) -> Option<usize> {
        self.nodes.iter().position(|node| node.has_role("synchronous"))
    }

    /// Switches over to the synchronous standby with `patronictl`.
    ///
    /// # Errors
    /// Returns an error if there is no synchronous standby or `patronictl` fails.
    pub fn switch_over(&self) -> Result<(), String> {
        let standby = &self.nodes[self.synchronous_standby().ok_or("there is no synchronous standby")?];
        let mut command = standby.command(Path::new("patronictl"));
        command.arg("-c").arg(self.folder.path().join("patroni.yml"));
        output(command.args(["switchover", "--force", "--candidate", &standby.name])).map(drop)
    }

    /// Starts a new proxy to each node's PostgreSQL server.
    ///
    /// # Errors
    /// Returns an error if a proxy cannot bind a port.
    pub fn proxies(&self) -> std::io::Result<Vec<Proxy>> {
        self.nodes.iter().map(|node| Proxy::to(node.port())).collect()
    }

    /// Starts HAProxy in front of these proxies, one for each node, and returns its port.
    ///
    /// # Errors
    /// Returns an error if HAProxy does not start.
    pub fn haproxy(&mut self, servers: &[Proxy]) -> Result<u16, String> {
        let (port, folder) = (Port::reserve()?, folder()?);
        let mut configuration = HAPROXY.replace(":5000", &format!(":{}", port.number()));
        for ((number, node), server) in (1..).zip(&self.nodes).zip(servers) {
            let address = format!("127.0.0.1:{} port {}", server.port(), node.rest_port());
            configuration = configuration.replace(&format!("10.0.0.{number}:5432 port 8008"), &address);
        }
        let file = folder.path().join("haproxy.cfg");
        fs::write(&file, configuration).map_err(|error| error.to_string())?;
        let haproxy = saga_programs::Program::HaProxy.find()?;
        let mut server = Server::start(&haproxy, &["-f".into(), file.into()], folder.path())?;
        let (number, url) = (port.number(), Patroni::url([port.number()]));
        // HAProxy routes to all servers until its health checks have found the primary.
        let is_primary = || psql(&self.programs, &url, "SELECT pg_is_in_recovery()").is_ok_and(|answer| answer == "f");
        server.wait_until(|| (0..6).all(|_| is_primary()), folder.path())?;
        self.haproxy = Some((server, port, folder));
        Ok(number)
    }

    /// Returns a multi-host URL of the `orders` database on these ports.
    pub fn url(ports: impl IntoIterator<Item = u16>) -> String {
        crate::url_of(ports).replace("postgres@", "saga:change-me-4@").replace("/postgres?", "/orders?")
    }

    /// Returns the last lines of each node's Patroni log.
    pub fn logs(&self) -> String {
        self.nodes.iter().map(Node::log).collect()
    }

    fn sql(&self, index: usize, statement: &str) -> Result<String, String> {
        let url = format!("postgres://postgres:change-me-1@127.0.0.1:{}/postgres", self.nodes[index].port());
        psql(&self.programs, &url, statement)
    }
}

impl Drop for Patroni {
    fn drop(&mut self) {
        if let Some((server, ..)) = self.haproxy.take() {
            server.stop("kill");
        }
        // `wait` closes the script's standard input, which starts the cleanup.
        drop(self.cleanup.wait());
    }
}
