//! A fresh cluster under load, with the probes that time its recovery.

use crate::probes::Probes;
use saga_cluster::{Patroni, Proxy};
use saga_crash::load::{Load, Outcome};
use saga_postgres::{PgOptions, PgStore};
use std::time::Duration;
use tokio::task::block_in_place;

pub(crate) struct Scene {
    pub(crate) load: Load,
    pub(crate) probes: Probes,
    pub(crate) store: PgStore,
    pub(crate) cluster: Patroni,
    /// The workers reach each server through one of these.
    pub(crate) wires: Vec<Proxy>,
    /// The primary before the fault.
    pub(crate) primary: usize,
}

impl Scene {
    pub(crate) async fn set_up(is_synchronous: bool, has_haproxy: bool, lease: Duration) -> Outcome<Scene> {
        let mut cluster = block_in_place(|| Patroni::start(is_synchronous))?;
        let wires: Vec<Proxy> = cluster.proxies()?;
        let url = match has_haproxy {
            true => Patroni::url([block_in_place(|| cluster.haproxy(&wires))?]),
            false => Patroni::url(wires.iter().map(Proxy::port)),
        };
        let options = PgOptions::url(&url);
        let store = if is_synchronous { options.replicated() } else { options }.open().await?;
        let probes = Probes::start(&store, &cluster).await?;
        let worker = std::env::current_exe()?.with_file_name("crash-worker");
        let load = Load::start(&worker, &store, &url, is_synchronous, lease).await?;
        // Anywhere in Patroni's loop of 5 seconds.
        tokio::time::sleep(Duration::from_millis(
            2_000 + u64::from(saga_crash::acknowledged::now().subsec_micros() % 5_000),
        ))
        .await;
        let primary = block_in_place(|| cluster.ready())?;
        Ok(Scene { load, probes, store, cluster, wires, primary })
    }
}
