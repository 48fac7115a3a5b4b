//! Three machines with etcd, Patroni and PostgreSQL, on this one. They have the book's configuration, and a proxy on each link.
//!
//! Decides when the cluster is ready, and that it ends with the process that started it.

mod node;
mod restore;

pub use node::{Node, Program};

use crate::{Port, Proxy, Server, folder, output, programs, psql, server_program};
use node::Ports;
use std::fs;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

const CONFIGURATION: &str = include_str!("../../../../book/cluster/patroni.yml");
const DATABASE: &str = include_str!("../../../../book/cluster/database.sql");
const HAPROXY: &str = include_str!("../../../../book/cluster/haproxy.cfg");

/// Waits for the end of its input, which comes with the end of this process. Then it ends every process that works in the cluster's folder, and removes that.
const JANITOR: &str = r#"read -r _
for _ in 1 2 3; do
    for process in $(find /proc -maxdepth 2 -name cwd -lname "$FOLDER/*" 2>/dev/null | cut -d/ -f3); do kill -KILL "$process"; done
    sleep 0.2
done
for lock in $(find "$FOLDER" -maxdepth 3 -name postmaster.pid); do ipcrm -m "$(awk 'NR == 7 { print $2 }' "$lock")"; done
rm -rf "$FOLDER""#;

/// How long a cluster may take to become ready.
const PATIENCE: Duration = Duration::from_secs(240);

/// A running cluster.
#[derive(Debug)]
pub struct Patroni {
    /// Its machines.
    pub nodes: Vec<Node>,
    programs: PathBuf,
    is_synchronous: bool,
    haproxy: Option<(Server, Port, tempfile::TempDir)>,
    janitor: Child,
    folder: tempfile::TempDir,
}

impl Patroni {
    /// Starts a cluster with the role `saga` and its database `orders`, and waits until it is ready.
    ///
    /// # Errors
    /// If a program is missing, or the cluster does not become ready.
    pub fn start(is_synchronous: bool) -> Result<Patroni, String> {
        let (folder, programs) = (folder()?, programs()?);
        let configuration = match is_synchronous {
            true => CONFIGURATION.to_owned(),
            false => CONFIGURATION.replace("mode: true", "mode: false").replace("strict: true", "strict: false"),
        };
        // No memory of a killed server stays behind, and several clusters fit on one machine.
        let small = "    dynamic_shared_memory_type: mmap\n    shared_buffers: 32MB\n    unix_socket_directories";
        let configuration = configuration.replace("    unix_socket_directories", small);
        fs::write(folder.path().join("patroni.yml"), configuration).map_err(|error| error.to_string())?;
        let mut janitor = Command::new("/bin/sh");
        janitor.args(["-c", JANITOR]).env("FOLDER", folder.path()).current_dir("/").process_group(0);
        let janitor = janitor.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        let janitor = janitor.map_err(|error| format!("/bin/sh: {error}"))?;
        let ports = [Ports::reserve()?, Ports::reserve()?, Ports::reserve()?];
        let etcd: Vec<(u16, u16)> = ports.iter().map(Ports::of_etcd).collect();
        let node = |(place, ports)| Node::new(place, ports, &etcd, folder.path(), &programs);
        let nodes = ports.into_iter().enumerate().map(node).collect::<Result<_, _>>()?;
        let mut cluster = Patroni { nodes, programs, is_synchronous, haproxy: None, janitor, folder };
        cluster.revive(&[0, 1, 2])?;
        let primary = cluster.ready()?;
        for statement in DATABASE.split_inclusive(';') {
            cluster.sql(primary, statement)?;
        }
        Ok(cluster)
    }

    /// Starts what does not run on these machines.
    ///
    /// # Errors
    /// If a program is missing.
    pub fn revive(&mut self, places: &[usize]) -> Result<(), String> {
        for program in [Program::Etcd, Program::Patroni] {
            places.iter().try_for_each(|place| self.nodes[*place].start(program))?;
        }
        Ok(())
    }

    /// Waits until both standbys stream and Patroni has named the synchronous one: it replaces no primary that fails before that. Returns the primary.
    ///
    /// # Errors
    /// With the logs, if that takes too long.
    pub fn ready(&mut self) -> Result<usize, String> {
        let until = Instant::now() + PATIENCE;
        let streaming = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'";
        while Instant::now() < until {
            self.nodes.iter_mut().try_for_each(Node::restart_what_failed)?;
            if let Some(primary) = self.primary()
                && (!self.is_synchronous || self.synchronous_standby().is_some())
                && self.sql(primary, streaming).is_ok_and(|count| count == "2")
            {
                return Ok(primary);
            }
            std::thread::sleep(Duration::from_millis(500));
        }
        Err(format!("the cluster does not become ready:\n{}", self.logs()))
    }

    /// The machine that holds the leader's lock.
    pub fn primary(&self) -> Option<usize> {
        self.nodes.iter().position(|node| node.is("primary"))
    }

    /// The machine that Patroni has named as the synchronous standby.
    pub fn synchronous_standby(&self) -> Option<usize> {
        self.nodes.iter().position(|node| node.is("synchronous"))
    }

    /// Has `patronictl` hand the primary's role over to the synchronous standby.
    ///
    /// # Errors
    /// What it says if it fails.
    pub fn switch_over(&self) -> Result<(), String> {
        let standby = &self.nodes[self.synchronous_standby().ok_or("there is no synchronous standby")?];
        let mut command = standby.command(Path::new("patronictl"));
        command.arg("-c").arg(self.folder.path().join("patroni.yml"));
        output(command.args(["switchover", "--force", "--candidate", &standby.name])).map(drop)
    }

    /// A new proxy to the server of each machine.
    ///
    /// # Errors
    /// If one gets no port.
    pub fn proxies(&self) -> std::io::Result<Vec<Proxy>> {
        self.nodes.iter().map(|node| Proxy::to(node.port())).collect()
    }

    /// Starts HAProxy before the servers that these proxies lead to. Returns its port.
    ///
    /// # Errors
    /// If it does not start.
    pub fn haproxy(&mut self, servers: &[Proxy]) -> Result<u16, String> {
        let (port, folder) = (Port::reserve()?, folder()?);
        let mut configuration = HAPROXY.replace(":5000", &format!(":{}", port.number()));
        for ((number, node), server) in (1..).zip(&self.nodes).zip(servers) {
            let ours = format!("127.0.0.1:{} port {}", server.port(), node.rest_port());
            configuration = configuration.replace(&format!("10.0.0.{number}:5432 port 8008"), &ours);
        }
        let file = folder.path().join("haproxy.cfg");
        fs::write(&file, configuration).map_err(|error| error.to_string())?;
        let mut server = Server::start(&server_program("haproxy")?, &["-f".into(), file.into()], folder.path())?;
        let (number, url) = (port.number(), Patroni::url([port.number()]));
        // It begins with all servers, until its checks have found the primary.
        let is_primary = || psql(&self.programs, &url, "SELECT pg_is_in_recovery()").is_ok_and(|said| said == "f");
        server.wait_until(|| (0..6).all(|_| is_primary()), folder.path())?;
        self.haproxy = Some((server, port, folder));
        Ok(number)
    }

    /// The address of the database `orders` behind these ports.
    pub fn url(ports: impl IntoIterator<Item = u16>) -> String {
        crate::url_of(ports).replace("postgres@", "saga:change-me-4@").replace("/postgres?", "/orders?")
    }

    /// The last lines that each Patroni has logged.
    pub fn logs(&self) -> String {
        self.nodes.iter().map(Node::log).collect()
    }

    fn sql(&self, place: usize, statement: &str) -> Result<String, String> {
        let url = format!("postgres://postgres:change-me-1@127.0.0.1:{}/postgres", self.nodes[place].port());
        psql(&self.programs, &url, statement)
    }
}

impl Drop for Patroni {
    fn drop(&mut self) {
        if let Some((server, ..)) = self.haproxy.take() {
            server.end("kill");
        }
        // This closes its input.
        drop(self.janitor.wait());
    }
}
