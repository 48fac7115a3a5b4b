//! Servers that cannot outlive this process, and free ports for them.

use crate::Result;
use std::io::{BufRead as _, BufReader};
use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

/// A shell script that runs a program, and kills it when the script's stdin closes. The script closes its own copy of
/// the output. Readers therefore see EOF when the program exits, and never see the shell's message about the kill.
const SUPERVISOR: &str = r#""$@" & process=$!
exec >/dev/null 2>&1
read -r word
kill -KILL "$process" 2>/dev/null
wait "$process""#;

const NO_TELEMETRY: [(&str, &str); 3] =
    [("DO_NOT_TRACK", "1"), ("RESTATE_DISABLE_TELEMETRY", "true"), ("TEMPORAL_VERSION_CHECK_DISABLED", "true")];

/// A process under a supervising shell. Both exit when this value is dropped, or when this process is killed.
#[derive(Debug)]
pub(super) struct Supervised {
    shell: Child,
    stdin: Option<ChildStdin>,
    output: BufReader<ChildStdout>,
}

impl Supervised {
    /// Starts a program in `folder`, with its telemetry disabled. Its stderr is that of this process.
    pub(super) fn new(program: &Path, arguments: &[&str], folder: &Path) -> Result<Supervised> {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", SUPERVISOR, "sh"]).arg(program).args(arguments).current_dir(folder);
        shell.envs(NO_TELEMETRY);
        let mut shell = shell.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let stdin = shell.stdin.take();
        let output = BufReader::new(shell.stdout.take().ok_or("the child has no stdout")?);
        Ok(Supervised { shell, stdin, output })
    }

    /// Reads the next line of the program's output.
    pub(super) fn line(&mut self) -> Result<String> {
        let mut line = String::new();
        if self.output.read_line(&mut line)? == 0 {
            return Err("a peer's process exited early; see its output above".into());
        }
        Ok(line.trim().to_owned())
    }
}

impl Drop for Supervised {
    fn drop(&mut self) {
        drop(self.stdin.take());
        drop(self.shell.wait());
    }
}

/// Returns distinct TCP ports that are free on the loopback interface.
pub(super) fn free_ports<const COUNT: usize>() -> Result<[u16; COUNT]> {
    // Keep all listeners open until the end, so that no port is returned twice.
    let mut listeners = Vec::new();
    let mut ports = [0; COUNT];
    for port in &mut ports {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        *port = listener.local_addr()?.port();
        listeners.push(listener);
    }
    Ok(ports)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drop_kills_the_process() {
        let script = ["-c", "echo $$; exec sleep 60"];
        let mut child = Supervised::new(Path::new("/bin/sh"), &script, &std::env::temp_dir()).unwrap();
        let process = child.line().unwrap();
        let is_alive = || Command::new("/bin/sh").args(["-c", "kill -0 $0 2>&-", &process]).status().unwrap().success();
        assert!(is_alive());
        drop(child);
        assert!(!is_alive());
    }

    #[test]
    fn reading_from_an_exited_process_fails() {
        let mut child = Supervised::new(Path::new("/bin/sh"), &["-c", "exit 1"], &std::env::temp_dir()).unwrap();
        assert!(child.line().is_err());
    }
}
