//! The comparison with Restate, with its default settings and a Rust service. Restate needs no database server and
//! writes its own log to disk, so it is compared with our SQLite store.
//!
//! The service is in `benches/peers/restate`.

use super::http::Client;
use super::process::{Supervised, free_ports};
use super::{WARM_UP, install};
use crate::closed_loop::{self, Measurement};
use crate::comparison::alternate;
use crate::{Result, sagas};
use saga_sqlite::SqliteStore;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The time that the server may take to accept its first request.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) struct Restate {
    server: PathBuf,
    service: PathBuf,
}

impl Restate {
    pub(super) fn install() -> Result<Restate> {
        // npm installs only this platform's binary. Run it directly: the wrapper script would be one more process to
        // kill.
        let packages = install::packages()?.join("node_modules").join("@restatedev");
        let servers = std::fs::read_dir(packages)?.flatten().map(|package| package.path().join("bin/restate-server"));
        let server = servers.into_iter().find(|server| server.exists());
        Ok(Restate { server: server.ok_or("Restate has no server for this platform")?, service: install::service()? })
    }

    /// Measures Restate and this library, and returns the results in that order.
    pub(super) async fn compare(
        &self,
        at_once: usize,
        length: Duration,
        round: usize,
    ) -> Result<(Measurement, Measurement)> {
        let folder = tempfile::tempdir()?;
        let ours = async {
            sagas::measure(Arc::new(SqliteStore::open(folder.path().join("sagas.db"))?), at_once, length).await
        };
        alternate(round, self.measure(at_once, length), ours).await
    }

    async fn measure(&self, at_once: usize, length: Duration) -> Result<Measurement> {
        let folder = tempfile::tempdir()?;
        let mut service = Supervised::new(&self.service, &[], folder.path())?;
        let service_port = service.line()?;
        let [ingress, admin, node] = free_ports()?;
        // On every start, the server checks GitHub for a newer version, and no setting disables that. Silence
        // `octocrab`, which would log errors without network access.
        let settings = format!(
            "listen-mode = \"tcp\"\nbind-ip = \"127.0.0.1\"\nbind-port = {node}\nlog-filter = \"error,octocrab=off\"\n\
             [ingress]\nbind-port = {ingress}\n[admin]\nbind-port = {admin}\n"
        );
        std::fs::write(folder.path().join("restate.toml"), settings)?;
        let arguments = ["--config-file", "restate.toml", "--base-dir", "data", "--node-name", "benches", "--no-logo"];
        let _server = Supervised::new(&self.server, &arguments, folder.path())?;
        let deployment = format!(r#"{{"uri":"http://127.0.0.1:{service_port}"}}"#);
        post_with_retries(&Client::new(admin), "/deployments", &deployment).await?;

        let (client, input) = (Arc::new(Client::new(ingress)), Arc::new(serde_json::to_string(&sagas::payload())?));
        post_with_retries(&client, "/ThreeSteps/run", &input).await?;
        let saga = move |_| {
            let (client, input) = (client.clone(), input.clone());
            async move { client.post("/ThreeSteps/run", &input).await }
        };
        closed_loop::measure(at_once, WARM_UP, saga.clone()).await?;
        closed_loop::measure(at_once, length, saga).await
    }
}

/// Retries a request until the server accepts it.
async fn post_with_retries(client: &Client, path: &str, body: &str) -> Result<()> {
    let started = Instant::now();
    loop {
        let response = tokio::time::timeout(STARTUP_TIMEOUT, client.post(path, body)).await;
        match response.map_err(Into::into).flatten() {
            Ok(()) => return Ok(()),
            Err(error) if started.elapsed() > STARTUP_TIMEOUT => {
                return Err(format!("Restate did not start: {error}").into());
            }
            Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
        }
    }
}
