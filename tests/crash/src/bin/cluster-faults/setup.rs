//! A fresh cluster under load, with the probes that time its recovery.

use crate::probes::Probes;
use saga_cluster::{Patroni, Proxy};
use saga_crash::load::{Load, Outcome};
use saga_postgres::{PgOptions, PgStore};
use std::time::Duration;
use tokio::task::block_in_place;

pub(crate) struct Setup {
    pub(crate) load: Load,
    pub(crate) probes: Probes,
    pub(crate) store: PgStore,
    pub(crate) cluster: Patroni,
    /// The proxies through which the workers reach each server.
    pub(crate) proxies: Vec<Proxy>,
    /// The index of the primary before the fault.
    pub(crate) primary: usize,
}

impl Setup {
    pub(crate) async fn start(is_synchronous: bool, has_haproxy: bool, lease: Duration) -> Outcome<Setup> {
        let mut cluster = block_in_place(|| Patroni::start(is_synchronous))?;
        let proxies: Vec<Proxy> = cluster.proxies()?;
        let url = match has_haproxy {
            true => Patroni::url([block_in_place(|| cluster.haproxy(&proxies))?]),
            false => Patroni::url(proxies.iter().map(Proxy::port)),
        };
        let options = PgOptions::url(&url);
        let store = if is_synchronous { options.replicated() } else { options }.open().await?;
        let probes = Probes::start(&store, &cluster).await?;
        let worker = std::env::current_exe()?.with_file_name("crash-worker");
        let load = Load::start(&worker, &store, &url, is_synchronous, lease).await?;
        // Inject the fault at a random point in Patroni's 5-second loop.
        tokio::time::sleep(Duration::from_millis(
            2_000 + u64::from(saga_crash::acknowledged::now().subsec_micros() % 5_000),
        ))
        .await;
        let primary = block_in_place(|| cluster.ready())?;
        Ok(Setup { load, probes, store, cluster, proxies, primary })
    }
}
