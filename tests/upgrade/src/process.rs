//! Controls one process of the application.

use crate::Result;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

/// Longer than the 30 seconds after which a quarantined run is tried again.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

/// A running application. Dropping it sends SIGKILL.
pub(crate) struct Process {
    child: Child,
    lines: Receiver<String>,
    /// The lines that were printed, but not yet expected.
    pending: Vec<String>,
}

impl Process {
    pub(crate) fn start(binary: &str, store: &str, provider: &str) -> Result<Process> {
        let mut command = Command::new(binary);
        command.args(["application", store, provider]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn()?;
        let output = BufReader::new(child.stdout.take().ok_or("no standard output")?);
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            output.lines().map_while(std::io::Result::ok).try_for_each(|line| sender.send(line))
        });
        Ok(Process { child, lines, pending: Vec::new() })
    }

    /// Executes these commands for an order, one after another.
    pub(crate) fn execute(&mut self, id: &str, commands: &[&str]) -> Result {
        commands.iter().try_for_each(|command| self.request(command, id, "ok"))
    }

    /// Executes these commands, and expects the order to end with `outcome`.
    pub(crate) fn finish(&mut self, id: &str, commands: &[&str], outcome: &str) -> Result {
        self.execute(id, commands)?;
        self.request("outcome", id, outcome)
    }

    fn request(&mut self, command: &str, id: &str, reply: &str) -> Result {
        writeln!(self.child.stdin.as_ref().ok_or("no standard input")?, "{command} {id}")?;
        self.wait_for(&format!("{command} {id}: {reply}"))
    }

    /// Waits until the application has printed this line.
    pub(crate) fn wait_for(&mut self, expected: &str) -> Result {
        while !self.pending.iter().any(|line| line == expected) {
            let line = self.lines.recv_timeout(TIMEOUT);
            let line = line.map_err(|error| format!("expected `{expected}`, but got {:?}: {error}", self.pending))?;
            self.pending.push(line);
        }
        self.pending.retain(|line| line != expected);
        Ok(())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
