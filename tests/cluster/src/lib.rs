//! Temporary PostgreSQL and MySQL servers for tests and examples.
//!
//! Each server runs in its own temporary folder as an unprivileged user, and stops when the process that started it
//! exits.

mod bouncer;
mod mysql;
mod patroni;
mod port;
mod proxy;
mod replicated;
pub mod shared;
mod template;

pub use bouncer::Bouncer;
pub use mysql::MySqlServer;
pub use patroni::{Node, Patroni, Program};
pub use port::Port;
pub use proxy::{Cut, Proxy};
pub use replicated::{Replicated, url_of};

use saga_programs::Program as Installed;
use std::ffi::OsString;
use std::fs;
use std::io::Write as _;
use std::net::{Ipv4Addr, TcpStream};
use std::os::unix::fs::chown;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::LazyLock;
use std::time::{Duration, Instant};
use template::Template;

/// A running PostgreSQL server. It is stopped and removed when this value is dropped or this process exits, even by
/// SIGKILL.
#[derive(Debug)]
pub struct Cluster {
    programs: PathBuf,
    folder: tempfile::TempDir,
    port: Port,
    settings: Vec<String>,
    server: Option<Server>,
}

/// A server process under a supervising shell, which stops the server when its standard input closes.
#[derive(Debug)]
struct Server {
    shell: Child,
    stdin: Option<ChildStdin>,
}

impl Server {
    /// Starts `program` in `folder`. If this process dies, the shell stops the program and removes the folder.
    fn start(program: &Path, arguments: &[OsString], folder: &Path) -> Result<Server, String> {
        Server::start_with_signals(program, arguments, folder, "INT", "INT")
    }

    /// Like [`Server::start`], with other signals than SIGINT: `stop` for a clean shutdown, and `orphaned` for when
    /// this process dies.
    fn start_with_signals(
        program: &Path,
        arguments: &[OsString],
        folder: &Path,
        stop: &str,
        orphaned: &str,
    ) -> Result<Server, String> {
        let mut shell = as_user(Path::new("/bin/sh"));
        shell.args(["-c", SUPERVISOR, "sh"]).arg(program).args(arguments);
        shell.env("LOG", folder.join("log")).env("FOLDER", folder).current_dir(folder);
        shell.env("STOP", stop).env("ORPHANED", orphaned);
        // Discard the shell's output. Otherwise the shell would print a message when the server is killed, and would
        // keep a test's output pipes open after the test ends.
        shell.stdout(Stdio::null()).stderr(Stdio::null());
        // Ctrl-C signals the terminal's whole process group. The server must outlast its client's shutdown.
        shell.process_group(0);
        let mut shell = shell.stdin(Stdio::piped()).spawn().map_err(|error| format!("/bin/sh: {error}"))?;
        let stdin = shell.stdin.take();
        Ok(Server { shell, stdin })
    }

    /// Polls until `is_ready` returns true. Fails with the server's log if it exits or times out first.
    fn wait_until(&mut self, is_ready: impl Fn() -> bool, folder: &Path) -> Result<(), String> {
        let started = Instant::now();
        while !is_ready() {
            if !matches!(self.shell.try_wait(), Ok(None)) || started.elapsed() > START_TIMEOUT {
                let log = fs::read_to_string(folder.join("log")).unwrap_or_default();
                return Err(format!("the server did not become ready: {log}"));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(())
    }

    fn stop(mut self, command: &str) {
        if let Some(mut stdin) = self.stdin.take() {
            // If the shell is gone, so is the server.
            drop(writeln!(stdin, "{command}"));
        }
        drop(self.shell.wait());
    }
}

/// The supervising shell script. The commands `stop`, `quit` and `kill` on its standard input stop the server and keep
/// the folder. End of input means that the parent process is gone, so the script also removes the folder.
const SUPERVISOR: &str = r#""$@" >>"$LOG" 2>&1 & server=$!
keep_folder=no
while read -r request; do
    keep_folder=yes
    case $request in
    kill)
        all="$server $(cat "/proc/$server/task/$server/children")"
        kill -KILL $all
        # Wait for them to exit: the next server does not start while their shared memory is still mapped.
        for process in $all; do
            for _ in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20; do
                grep -q "^State:.[^ZX]" "/proc/$process/status" || break
                sleep 0.05
            done
        done
        break ;;
    quit) kill -QUIT "$server"; break ;;
    stop) break ;;
    esac
done
[ $keep_folder = yes ] || STOP=$ORPHANED
kill -"$STOP" "$server" 2>/dev/null
wait "$server"
[ $keep_folder = yes ] || { cd / && rm -rf "$FOLDER"; }"#;

const INITDB: [&str; 5] = ["--username=postgres", "--auth=trust", "--encoding=UTF8", "--locale=C", "--no-sync"];

/// How long a server may take to accept connections.
const START_TIMEOUT: Duration = Duration::from_secs(60);

impl Cluster {
    /// Creates and starts a server.
    ///
    /// # Errors
    /// Returns an error if PostgreSQL is not installed or does not start. The error includes its output.
    pub fn start() -> Result<Cluster, String> {
        Cluster::with(&[])
    }

    /// Creates and starts a server with extra settings, such as `max_connections=30`.
    ///
    /// # Errors
    /// See [`Cluster::start`].
    pub fn with(settings: &[&str]) -> Result<Cluster, String> {
        let settings = settings.iter().map(|setting| (*setting).to_owned()).collect();
        Cluster::create(settings, Cluster::initialize)
    }

    /// Creates and starts a server with its own system identifier. Other servers are copies of one template and share
    /// its identifier.
    ///
    /// # Errors
    /// See [`Cluster::start`].
    pub fn unrelated() -> Result<Cluster, String> {
        Cluster::create(Vec::new(), |server| server.run("initdb", &INITDB))
    }

    /// Creates and starts a streaming standby of this server. It is read-only until it is promoted.
    ///
    /// # Errors
    /// See [`Cluster::start`].
    pub fn standby(&self) -> Result<Cluster, String> {
        let from = format!("--dbname={}", self.url());
        let arguments = [from.as_str(), "--write-recovery-conf", "--checkpoint=fast", "--no-sync"];
        Cluster::create(self.settings.clone(), |standby| standby.run("pg_basebackup", &arguments))
    }

    /// Starts a server from the files that a restore script writes to `PGDATA`. Its commits do not wait for a standby.
    ///
    /// # Errors
    /// Returns the script's error output if the script fails. See also [`Cluster::start`].
    pub fn restored(script: &str, variables: &[(&str, &Path)]) -> Result<Cluster, String> {
        Cluster::create(vec!["synchronous_standby_names=".to_owned()], |restored| {
            let mut shell = restored.shell(&format!("set -e\n{script}"));
            output(shell.env("PGDATA", restored.data()).envs(variables.iter().copied()))?;
            let Some((user, group)) = unprivileged() else { return Ok(()) };
            output(Command::new("chown").arg("-R").arg(format!("{user}:{group}")).arg(restored.data())).map(drop)
        })
    }

    /// Promotes this standby to a primary.
    ///
    /// # Errors
    /// Returns an error if `pg_ctl promote` fails.
    pub fn promote(&self) -> Result<(), String> {
        self.run("pg_ctl", &["promote", "--wait"])
    }

    /// Restarts the server as a standby without a primary, like an old primary that returns after a failover.
    ///
    /// # Errors
    /// Returns an error if the server does not restart.
    pub fn demote(&mut self) -> Result<(), String> {
        let signal = self.data().join("standby.signal");
        self.while_stopped(|| drop(fs::write(signal, "")))
    }

    /// Calls `make` to create the data directory, then starts the server.
    fn create(settings: Vec<String>, make: impl FnOnce(&Cluster) -> Result<(), String>) -> Result<Cluster, String> {
        let programs = Installed::Postgres.find()?;
        let mut cluster = Cluster { programs, folder: folder()?, port: Port::reserve()?, settings, server: None };
        make(&cluster)?;
        cluster.launch()?;
        Ok(cluster)
    }

    /// Creates an empty data directory, from the cached template if there is one.
    fn initialize(&self) -> Result<(), String> {
        let arguments = INITDB;
        let Some(template) = Template::new(&self.programs.join("initdb"), &arguments) else {
            return self.run("initdb", &arguments);
        };
        if !template.unpack(as_user(Path::new("tar")), self.folder.path()) {
            self.run("initdb", &arguments)?;
            // If this fails, the next server runs `initdb` too.
            template.save(self.folder.path());
        }
        Ok(())
    }

    /// Runs a PostgreSQL program on this server's data directory.
    fn run(&self, program: &str, arguments: &[&str]) -> Result<(), String> {
        let mut command = as_user(&self.programs.join(program));
        command.args(arguments).arg("--pgdata").arg(self.data()).current_dir(self.folder.path());
        output(&mut command).map(drop)
    }

    /// Returns the URL of the `postgres` database.
    pub fn url(&self) -> String {
        format!("postgres://postgres@127.0.0.1:{}/postgres", self.port.number())
    }

    /// Returns the server's port. It listens only on 127.0.0.1.
    pub fn port(&self) -> u16 {
        self.port.number()
    }

    /// Returns a command that runs `text` in a shell, with this PostgreSQL version's programs first in `PATH`.
    pub fn shell(&self, text: &str) -> Command {
        let path = std::env::var("PATH").unwrap_or_default();
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", text]).env("PATH", format!("{}:{path}", self.programs.display()));
        shell
    }

    /// Returns the name that identifies this server in its primary's `synchronous_standby_names`.
    fn name(&self) -> String {
        format!("server{}", self.port.number())
    }

    /// Kills all of the server's processes with SIGKILL, and does not restart it.
    pub fn kill(&mut self) {
        self.stop("kill");
    }

    /// Kills all of the server's processes with SIGKILL and restarts it, so that it recovers from its WAL.
    ///
    /// # Errors
    /// Returns an error if the server does not restart.
    pub fn crash(&mut self) -> Result<(), String> {
        self.stop("kill");
        self.launch()
    }

    /// Shuts the server down cleanly, closing its connections, and restarts it.
    ///
    /// # Errors
    /// Returns an error if the server does not restart.
    pub fn restart(&mut self) -> Result<(), String> {
        self.stop("stop");
        self.launch()
    }

    /// Stops the server, calls `between`, and restarts the server.
    ///
    /// # Errors
    /// Returns an error if the server does not restart.
    pub fn while_stopped(&mut self, between: impl FnOnce()) -> Result<(), String> {
        self.stop("stop");
        between();
        self.launch()
    }

    /// Restarts the server with optional TLS and a self-signed certificate for 127.0.0.1. Returns the certificate's
    /// path.
    ///
    /// # Errors
    /// Returns an error if `openssl` is missing or fails, or the server does not restart.
    pub fn encrypt(&mut self) -> Result<PathBuf, String> {
        let [certificate, key] = ["server.crt", "server.key"].map(|name| self.folder.path().join(name));
        let request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 30 -subj /CN=127.0.0.1 \
                       -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE";
        let mut openssl = as_user(Path::new("openssl"));
        openssl.args(request.split_whitespace()).arg("-keyout").arg(&key).arg("-out").arg(&certificate);
        let result = openssl.current_dir(self.folder.path()).output().map_err(|error| format!("openssl: {error}"))?;
        if !result.status.success() {
            return Err(format!("openssl: {}", String::from_utf8_lossy(&result.stderr)));
        }
        let files = [("ssl_cert_file", &certificate), ("ssl_key_file", &key)];
        self.settings.extend(files.map(|(name, file)| format!("{name}={}", file.display())));
        self.settings.push("ssl=on".to_owned());
        self.restart()?;
        Ok(certificate)
    }

    /// Prepends `rules` to `pg_hba.conf`, whose default rules trust every client, and restarts the server.
    ///
    /// # Errors
    /// Returns an error if the file cannot be changed or the server does not restart.
    pub fn authenticate(&mut self, rules: &str) -> Result<(), String> {
        let file = self.data().join("pg_hba.conf");
        let changed = fs::read_to_string(&file).and_then(|others| fs::write(&file, format!("{rules}\n{others}")));
        changed.map_err(|error| format!("{}: {error}", file.display()))?;
        self.restart()
    }

    fn data(&self) -> PathBuf {
        self.folder.path().join("data")
    }

    fn launch(&mut self) -> Result<(), String> {
        let folder = self.folder.path();
        let mut arguments: Vec<OsString> = vec!["-D".into(), self.data().into(), "-k".into(), folder.into()];
        arguments.extend(["-p".into(), self.port.number().to_string().into()]);
        let name = format!("cluster_name={}", self.name());
        let settings = ["listen_addresses=127.0.0.1", "max_connections=100", "shared_buffers=64MB", &name];
        for setting in settings.into_iter().chain(self.settings.iter().map(String::as_str)) {
            arguments.extend(["-c".into(), setting.into()]);
        }
        let mut server = Server::start(&self.programs.join("postgres"), &arguments, folder)?;
        let ready = server.wait_until(|| self.is_ready(), folder);
        self.server = Some(server);
        ready
    }

    /// Returns whether the server accepts connections. An open port alone does not show that.
    fn is_ready(&self) -> bool {
        TcpStream::connect((Ipv4Addr::LOCALHOST, self.port.number())).is_ok()
            && Command::new(self.programs.join("pg_isready"))
                .args(["--quiet", "--host=127.0.0.1", "--port"])
                .arg(self.port.number().to_string())
                .status()
                .is_ok_and(|status| status.success())
    }

    fn stop(&mut self, command: &str) {
        if let Some(server) = self.server.take() {
            server.stop(command);
        }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        // Use `quit`, because SIGKILL would leak the shared memory segment until reboot. By default the kernel allows
        // only 4,096 segments.
        self.stop("quit");
    }
}

/// Returns the value of `LD_PRELOAD` that loads libfaketime, which skews the clock of a process.
///
/// # Errors
/// Returns an error if `faketime` is not installed.
pub fn libfaketime() -> Result<PathBuf, String> {
    static LIBRARY: LazyLock<Result<String, String>> = LazyLock::new(|| {
        let mut faketime = Command::new(Installed::Faketime.find()?);
        // `-m` selects the library for programs with several threads.
        faketime.env_remove("LD_PRELOAD").args(["-m", "-f", "+0", "printenv", "LD_PRELOAD"]);
        // It fails if a killed process with the same ID has left a semaphore behind. Each try has another ID.
        (1..100).fold(output(&mut faketime), |found, _| found.or_else(|_| output(&mut faketime)))
    });
    LIBRARY.clone().map(PathBuf::from)
}

/// Runs a command. Returns its standard output, or its standard error if it fails.
fn output(command: &mut Command) -> Result<String, String> {
    let result = command.output().map_err(|error| format!("{}: {error}", command.get_program().display()))?;
    if result.status.success() {
        return Ok(String::from_utf8_lossy(&result.stdout).trim().to_owned());
    }
    Err(format!("{}: {}", command.get_program().display(), String::from_utf8_lossy(&result.stderr)))
}

fn psql(programs: &Path, url: &str, statement: &str) -> Result<String, String> {
    let mut psql = Command::new(programs.join("psql"));
    output(psql.args(["--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--command", statement, url]))
}

/// Creates a temporary folder that the server's user owns.
fn folder() -> Result<tempfile::TempDir, String> {
    let folder = tempfile::Builder::new().prefix("saga-pg").tempdir().map_err(|error| error.to_string())?;
    if let Some(user) = unprivileged() {
        chown(folder.path(), Some(user.0), Some(user.1)).map_err(|error| error.to_string())?;
    }
    Ok(folder)
}

/// Returns the user and group IDs for the server if this process runs as root. PostgreSQL refuses to run as root.
fn unprivileged() -> Option<(u32, u32)> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let is_root = status.lines().any(|line| line.starts_with("Uid:") && line.split_whitespace().nth(1) == Some("0"));
    let users = fs::read_to_string("/etc/passwd").ok().filter(|_| is_root)?;
    let entry = |name: &str| {
        let line = users.lines().find(|line| line.split(':').next() == Some(name))?;
        let fields: Vec<&str> = line.split(':').collect();
        Some((fields.get(2)?.parse().ok()?, fields.get(3)?.parse().ok()?))
    };
    entry("postgres").or_else(|| entry("nobody"))
}

fn as_user(program: &Path) -> Command {
    let Some((user, group)) = unprivileged() else { return Command::new(program) };
    let mut command = Command::new("setpriv");
    command.arg(format!("--reuid={user}")).arg(format!("--regid={group}")).arg("--clear-groups");
    command.arg(OsString::from(program));
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dropped_server_leaves_no_shared_memory() {
        saga_programs::skip_without!(Postgres);
        let cluster = Cluster::start().unwrap();
        // The seventh line holds the key and the ID of the shared memory segment.
        let lock = fs::read_to_string(cluster.data().join("postmaster.pid")).unwrap();
        let segment = lock.lines().nth(6).unwrap().split_whitespace();
        let exists = || {
            let segments = fs::read_to_string("/proc/sysvipc/shm").unwrap();
            segments.lines().any(|line| line.split_whitespace().nth(1) == segment.clone().nth(1))
        };
        assert!(exists());
        drop(cluster);
        assert!(!exists());
    }
}
