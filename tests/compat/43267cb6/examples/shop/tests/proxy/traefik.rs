//! A Traefik process on loopback, with one port for each service.

use crate::process::{eventually, send};
use reqwest::Client;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::net::{SocketAddr, TcpListener};
use std::process::{Child, Command};
use std::time::Duration;
use tempfile::TempDir;
use tokio::net::TcpStream;

/// The path with which a new route is tested.
const PROBE: &str = "/livez";

pub(super) struct Traefik {
    client: Client,
    process: Child,
    folder: TempDir,
    addresses: BTreeMap<&'static str, SocketAddr>,
}

impl Traefik {
    /// Starts the binary that `SAGA_TRAEFIK` names, without any routes.
    pub(super) async fn start(services: &[&'static str]) -> Traefik {
        let binary = std::env::var_os("SAGA_TRAEFIK")
            .unwrap_or_else(|| panic!("SAGA_TRAEFIK is not set: expected the path of a Traefik 3 binary"));
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("routes")).unwrap();
        let ports = Vec::from_iter(services.iter().map(|name| (*name, TcpListener::bind("127.0.0.1:0").unwrap())));
        let addresses = BTreeMap::from_iter(ports.into_iter().map(|(name, port)| (name, port.local_addr().unwrap())));
        let entry_points = addresses.iter().map(|(name, address)| (name, json!({ "address": address })));
        let settings = json!({
            "global": { "checkNewVersion": false, "sendAnonymousUsage": false },
            "entryPoints": BTreeMap::from_iter(entry_points),
            "providers": { "file": { "directory": "routes" }, "providersThrottleDuration": "10ms" },
            "accessLog": { "filePath": "access.log", "format": "json" },
        });
        // A file, because Traefik ignores flags if the machine has a configuration file. JSON is valid YAML.
        fs::write(folder.path().join("traefik.yml"), settings.to_string()).unwrap();
        let process = Command::new(binary).env_clear().current_dir(&folder).arg("--configFile=traefik.yml").spawn();
        let process = process.unwrap_or_else(|error| panic!("cannot run SAGA_TRAEFIK: {error}"));
        let traefik = Traefik { client: Client::builder().no_proxy().build().unwrap(), process, folder, addresses };
        for address in traefik.addresses.values() {
            eventually("Traefik listens", async || TcpStream::connect(address).await.is_ok()).await;
        }
        traefik
    }

    pub(super) fn url(&self, service: &str) -> String {
        format!("http://{}", self.addresses[service])
    }

    /// Forwards a service's requests to `url`. Traefik answers 504 if a response takes longer than `timeout`.
    ///
    /// Returns once the route is in effect.
    pub(super) async fn add_route(&self, service: &str, url: &str, timeout: Duration) {
        let timeouts = json!({ "responseHeaderTimeout": format!("{}ms", timeout.as_millis()) });
        let route = json!({ "http": {
            "routers": { service: {
                "entryPoints": [service], "rule": "PathPrefix(`/`)", "service": service, "middlewares": [service],
            }},
            "middlewares": { service: { "headers": { "customResponseHeaders": { "x-backend": url } } } },
            "services": { service: { "loadBalancer": { "servers": [{ "url": url }], "serversTransport": service } } },
            "serversTransports": { service: { "forwardingTimeouts": timeouts } },
        }});
        // Renamed into place, so that Traefik never reads half a file.
        let draft = self.folder.path().join(service);
        fs::write(&draft, route.to_string()).unwrap();
        fs::rename(draft, self.folder.path().join(format!("routes/{service}.yml"))).unwrap();
        let is_routed = async || {
            let response = send(self.client.get(self.url(service) + PROBE)).await;
            response.headers().get("x-backend").is_some_and(|backend| backend == url)
        };
        eventually("Traefik has loaded the route", is_routed).await;
    }

    /// Removes a service's route, as service discovery does when no instance is healthy. Traefik then answers 404.
    pub(super) fn remove_route(&self, service: &str) {
        fs::remove_file(self.folder.path().join(format!("routes/{service}.yml"))).unwrap();
    }

    /// Counts the errors that Traefik itself has returned in place of a service, by status.
    pub(super) fn own_errors(&self, service: &str) -> BTreeMap<u64, usize> {
        let log = fs::read_to_string(self.folder.path().join("access.log")).unwrap();
        let mut counts = BTreeMap::new();
        for request in log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
            let status = request["DownstreamStatus"].as_u64().unwrap();
            // The mocks return no 5xx.
            let is_own = request["RouterName"].is_null() || status >= 500;
            if is_own && request["entryPointName"] == service && request["RequestPath"] != PROBE {
                *counts.entry(status).or_default() += 1;
            }
        }
        counts
    }
}

impl Drop for Traefik {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}
