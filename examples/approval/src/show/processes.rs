//! Starts the demo's gateway and worker, as child processes of this same binary.

use crate::app::AppResult;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};
use tokio::process::Command;

/// A child process that is killed on drop.
#[derive(Debug)]
pub(super) struct Child(tokio::process::Child);

impl Child {
    /// Kills the process with SIGKILL, so that it cannot clean up.
    pub(super) async fn kill(&mut self) -> AppResult<()> {
        self.0.kill().await?;
        Ok(())
    }

    /// Stops the process gracefully with SIGTERM. Windows has no such signal, so there it is killed.
    pub(super) async fn terminate(&mut self) -> AppResult<()> {
        if cfg!(not(unix)) {
            return self.kill().await;
        }
        if let Some(process) = self.0.id() {
            // The shell has `kill` built in. A minimal system has no such program.
            Command::new("sh").args(["-c", "kill $0", &process.to_string()]).status().await?;
            tokio::time::timeout(Duration::from_secs(20), self.0.wait()).await??;
        }
        Ok(())
    }
}

fn this_program() -> AppResult<Command> {
    let mut command = Command::new(std::env::current_exe()?);
    command.kill_on_drop(true).stdin(Stdio::null());
    Ok(command)
}

pub(super) async fn start_gateway(folder: &Path) -> AppResult<(Child, String)> {
    let address = folder.join("gateway.address");
    if address.exists() {
        std::fs::remove_file(&address)?;
    }
    let mut command = this_program()?;
    command.arg("gateway").arg("--ledger").arg(folder.join("gateway.db")).arg("--address-file").arg(&address);
    let mut child = command.stdout(Stdio::null()).spawn()?;
    let started = Instant::now();
    loop {
        if let Ok(url) = std::fs::read_to_string(&address) {
            return Ok((Child(child), url.trim().to_owned()));
        }
        if let Some(status) = child.try_wait()? {
            return Err(format!("the gateway exited during startup ({status})").into());
        }
        if started.elapsed() > Duration::from_secs(20) {
            return Err("the gateway did not report its address within 20 s".into());
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

pub(super) fn start_worker(folder: &Path, url: &str) -> AppResult<Child> {
    let mut command = this_program()?;
    command.arg("--store").arg(folder.join("approval.db")).args(["work", "--lease", "1s", "--gateway", url]);
    Ok(Child(command.spawn()?))
}
