//! Restate: one server, the Rust service in `benches/peers/restate`, and a load generator that calls them over HTTP.

use super::http::Client;
use super::install;
use super::process::{Supervised, free_ports};
use crate::Result;
use crate::harness::closed_loop::{self, Amount, Timings};
use crate::workload::sagas::payload;
use crate::workload::shapes::Shape;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// The time that the server may take to accept its first request.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) struct Restate {
    ingress: Arc<Client>,
    _processes: [Supervised; 2],
    _folder: TempDir,
}

impl Restate {
    pub(super) async fn start() -> Result<Restate> {
        let folder = tempfile::tempdir()?;
        let program = install::folder()?.join("restate/release/restate-service");
        let mut service = Supervised::new(&program, &[], folder.path())?;
        let service_port = service.line()?;
        let [ingress, admin, node] = free_ports()?;
        std::fs::write(folder.path().join("restate.toml"), settings(ingress, admin, node))?;
        let arguments = ["--config-file", "restate.toml", "--base-dir", "data", "--node-name", "benches", "--no-logo"];
        let server = Supervised::new(&server()?, &arguments, folder.path())?;
        let deployment = format!(r#"{{"uri":"http://127.0.0.1:{service_port}"}}"#);
        let (admin, ingress) = (Client::new(admin), Arc::new(Client::new(ingress)));
        until_accepted(async || admin.post("/deployments", &deployment).await.map(drop)).await?;
        until_accepted(async || run(ingress.clone(), Shape::Plain).await).await?;
        Ok(Restate { ingress, _processes: [server, service], _folder: folder })
    }

    pub(super) async fn run(&self, shape: Shape, at_once: usize, amount: Amount) -> Result<Timings> {
        let ingress = self.ingress.clone();
        closed_loop::run(at_once, amount, Arc::new(move || run(ingress.clone(), shape))).await
    }
}

/// Returns the server's binary. npm installs only this platform's, and its wrapper would be one more process to kill.
fn server() -> Result<PathBuf> {
    let packages = std::fs::read_dir(install::folder()?.join("node_modules/@restatedev"))?;
    let mut servers = packages.flatten().map(|package| package.path().join("bin/restate-server"));
    Ok(servers.find(|server| server.exists()).ok_or("Restate has no server for this platform")?)
}

/// Returns the server's settings. By default, it syncs its log before it acknowledges a write.
fn settings(ingress: u16, admin: u16, node: u16) -> String {
    format!(
        r#"
        listen-mode = "tcp"
        bind-ip = "127.0.0.1"
        bind-port = {node}
        ingress.bind-port = {ingress}
        admin.bind-port = {admin}
        # The server checks GitHub for a newer version, and no setting disables that. Offline, `octocrab` logs errors.
        log-filter = "error,octocrab=off"
        # On a small machine, one partition shares more syncs and uses less CPU time than the default of 24.
        default-num-partitions = 1
        # Room for 2,000 sagas and their children.
        worker.invoker.concurrent-invocations-limit = 8000
        "#
    )
}

/// Runs one saga, and checks its result.
async fn run(ingress: Arc<Client>, shape: Shape) -> Result<()> {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    let number = NEXT.fetch_add(1, Ordering::Relaxed);
    let (input, expected) = (serde_json::to_string(&(number, payload()))?, number.to_string());
    let result = match shape {
        // Restate has no other way to start a saga than from another process.
        Shape::Plain | Shape::Client => ingress.post("/Stateless/plain", &input).await?,
        Shape::Child => ingress.post("/Stateless/parent", &input).await?,
        Shape::Exclusive => ingress.post(&format!("/Exclusive/{number}/run"), &input).await?,
        Shape::Signal | Shape::Realistic => {
            let workflow = if shape == Shape::Signal { "Signal" } else { "Realistic" };
            ingress.post(&format!("/{workflow}/{number}/run/send"), &input).await?;
            ingress.post(&format!("/{workflow}/{number}/approve"), &expected).await?;
            ingress.get(&format!("/restate/workflow/{workflow}/{number}/attach")).await?
        }
        Shape::Limit => return Err("Restate has no limit on a step".into()),
    };
    if result == expected { Ok(()) } else { Err(format!("expected the result {expected}, found `{result}`").into()) }
}

/// Retries a request until the starting server accepts it.
async fn until_accepted(request: impl AsyncFn() -> Result<()>) -> Result<()> {
    let started = Instant::now();
    loop {
        match tokio::time::timeout(STARTUP_TIMEOUT, request()).await.map_err(Into::into).flatten() {
            Ok(()) => return Ok(()),
            Err(error) if started.elapsed() > STARTUP_TIMEOUT => {
                return Err(format!("Restate did not start: {error}").into());
            }
            Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
        }
    }
}
