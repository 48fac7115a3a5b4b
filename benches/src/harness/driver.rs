//! A load generator in another process: this library's client, or a peer's program.
//!
//! The protocol is one line of JSON at a time. The program prints `"ready"`, answers each [`Request`] on its stdin with
//! [`Timings`], and exits when its stdin closes. It therefore cannot outlive this process.
//!
//! A peer's program runs many shapes. Before each, it receives `{"prepare":"plain","at_once":64}`, and answers
//! `"ready"`.

use super::closed_loop::{Amount, Timings};
use crate::Result;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

const STARTUP_TIMEOUT: Duration = Duration::from_secs(120);

/// A request for a closed-loop load, such as `{"shape":"plain","at_once":64,"seconds":1.5}`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Request<S> {
    pub(crate) shape: S,
    pub(crate) at_once: usize,
    #[serde(flatten)]
    pub(crate) amount: Amount,
}

/// A running program. Dropping this value kills it.
#[derive(Debug)]
pub(crate) struct Driver {
    name: String,
    process: Child,
    lines: UnboundedReceiver<std::io::Result<String>>,
}

impl Driver {
    /// Starts a program, and waits until it is ready. `name` appears in errors.
    pub(crate) async fn start(name: &str, command: &mut Command) -> Result<Driver> {
        let spawned = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut process = spawned.map_err(|error| format!("cannot start {name}: {error}"))?;
        let output = BufReader::new(process.stdout.take().ok_or("the child has no stdout")?);
        let (sender, lines) = unbounded_channel();
        std::thread::spawn(move || output.lines().try_for_each(|line| sender.send(line)));
        let mut driver = Driver { name: name.to_owned(), process, lines };
        let ready = tokio::time::timeout(STARTUP_TIMEOUT, driver.receive::<String>()).await;
        ready.map_err(|_| format!("{name} did not start within {STARTUP_TIMEOUT:?}"))??;
        Ok(driver)
    }

    /// Lets a peer's program choose its settings for the next loads.
    pub(crate) async fn prepare(&mut self, shape: impl Serialize, at_once: usize) -> Result<()> {
        self.ask::<String>(&serde_json::json!({ "prepare": shape, "at_once": at_once })).await.map(drop)
    }

    /// Runs a load in the program.
    pub(crate) async fn run(&mut self, shape: impl Serialize, at_once: usize, amount: Amount) -> Result<Timings> {
        amount.wait_for(self.ask(&Request { shape, at_once, amount })).await
    }

    /// Sends a message, and returns the answer.
    pub(crate) async fn ask<T: DeserializeOwned>(&mut self, message: &impl Serialize) -> Result<T> {
        let input = self.process.stdin.as_mut().ok_or("the child has no stdin")?;
        let sent = writeln!(input, "{}", serde_json::to_string(message)?);
        sent.map_err(|error| format!("cannot write to {}: {error}", self.name))?;
        self.receive().await
    }

    async fn receive<T: DeserializeOwned>(&mut self) -> Result<T> {
        let name = &self.name;
        let line = self.lines.recv().await.ok_or_else(|| format!("{name} exited early; see its output above"))??;
        serde_json::from_str(&line).map_err(|_| format!("unexpected output from {name}: {line:.200}").into())
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}
