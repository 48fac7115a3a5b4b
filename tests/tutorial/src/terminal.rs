//! A running command and its output, with both streams merged as in a terminal.

use crate::output::is_progress;
use anyhow::{Result, bail};
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;

/// The silence after which a command counts as hung. It allows for compiling a large crate on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(600);

/// A process, which is killed on drop.
pub(crate) struct Terminal {
    child: Child,
    lines: Receiver<String>,
}

impl Terminal {
    pub(crate) fn start(mut command: Command) -> Result<Terminal> {
        let (output, input) = std::io::pipe()?;
        let child = command.stdin(Stdio::null()).stdout(input.try_clone()?).stderr(input).spawn()?;
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            BufReader::new(output).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        Ok(Terminal { child, lines })
    }

    /// Waits for `count` more lines, or for the end of the output.
    pub(crate) fn read(&self, count: usize) -> Result<String> {
        let mut lines = Vec::new();
        while lines.len() < count {
            match self.lines.recv_timeout(TIMEOUT) {
                Ok(line) if is_progress(&line) => {}
                Ok(line) => lines.push(format!("{}\n", line.trim_end())),
                Err(RecvTimeoutError::Disconnected) => break,
                Err(RecvTimeoutError::Timeout) => bail!("the command hangs after printing:\n{}", lines.concat()),
            }
        }
        Ok(lines.concat())
    }

    /// Waits for the process to exit. Returns whether it succeeded, and its output.
    pub(crate) fn finish(mut self) -> Result<(bool, String)> {
        let printed = self.read(usize::MAX)?;
        Ok((self.child.wait()?.success(), printed))
    }

    /// Kills the process, and returns its unread output. SIGKILL stands in for Ctrl-C, which background jobs ignore.
    pub(crate) fn kill(mut self) -> Result<String> {
        if let Some(status) = self.child.try_wait()? {
            bail!("the command has already ended with {status}:\n{}", self.read(usize::MAX)?);
        }
        self.child.kill()?;
        self.read(usize::MAX)
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}
