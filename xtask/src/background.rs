//! Builds for late stages while earlier ones wait for leases and servers. Decides no result: it only fills cargo's caches.
//!
//! Each stage still runs its own build, which does what is left and reports the errors.

use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread::JoinHandle;
use std::time::Duration;

/// Commands that run one after the other, at the lowest priority, until this is dropped.
pub(crate) struct Background {
    stop: Sender<()>,
    thread: Option<JoinHandle<()>>,
}

impl Background {
    pub(crate) fn start(commands: Vec<Command>) -> Background {
        let (stop, stopped) = mpsc::channel();
        Background { stop, thread: Some(std::thread::spawn(move || run(&commands, &stopped))) }
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        let _ = self.stop.send(());
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

fn run(commands: &[Command], stopped: &Receiver<()>) {
    for command in commands {
        let Ok(mut child) = with_lowest_priority(command).spawn() else { return };
        while matches!(child.try_wait(), Ok(None)) {
            if stopped.recv_timeout(Duration::from_millis(100)) != Err(RecvTimeoutError::Timeout) {
                return end(child);
            }
        }
    }
}

/// Tests have deadlines, so a build may take only the processor time that they leave.
fn with_lowest_priority(command: &Command) -> Command {
    let mut nice = Command::new("nice");
    nice.args(["-n", "19"]).arg(command.get_program()).args(command.get_args());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => nice.env(name, value),
            None => nice.env_remove(name),
        };
    }
    if let Some(folder) = command.get_current_dir() {
        nice.current_dir(folder);
    }
    nice.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut nice, 0);
    nice
}

/// Ends the whole process group: a compiler that outlived its cargo would write the same files as the stage's own build.
fn end(mut child: Child) {
    let _ = Command::new("sh").args(["-c", &format!("kill -s KILL -- -{}", child.id())]).status();
    let _ = child.wait();
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Instant;

    #[test]
    fn a_command_that_still_runs_is_ended() {
        let mut sleep = Command::new("sleep");
        sleep.arg("120");
        let began = Instant::now();
        drop(Background::start(vec![sleep]));
        assert!(began.elapsed() < Duration::from_secs(100));
    }
}
