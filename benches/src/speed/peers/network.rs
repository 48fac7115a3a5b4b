//! The network delay between an engine and PostgreSQL. Every engine connects through the same kind of proxy.

use crate::Result;
use crate::harness::database::{Database, StoreKind};
use crate::harness::proxy::Proxy;
use crate::harness::report::{Spread, Threshold};
use serde::Serialize;
use std::fmt;
use std::time::{Duration, Instant};
use tokio_postgres::NoTls;

/// The number of round trips over which a delay is checked.
const PINGS: usize = 200;

/// The milliseconds that are added to each round trip.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(crate) struct Delay(u64);

impl fmt::Display for Delay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}ms", self.0)
    }
}

impl Delay {
    const NONE: Delay = Delay(0);

    /// Returns the delays with which a store is measured.
    pub(super) fn all_for(store: StoreKind) -> &'static [Delay] {
        if store == StoreKind::Postgres { &[Delay::NONE, Delay(1), Delay(5)] } else { &[Delay::NONE] }
    }

    /// Returns the smallest acceptable ratio to a peer, with this many concurrent sagas.
    pub(super) fn threshold(self, at_once: usize) -> Threshold {
        match (self, at_once) {
            (Delay::NONE, _) => Threshold::None,
            (_, 1) => Threshold::AtLeast(1.15),
            _ => Threshold::AtLeast(3.0),
        }
    }

    /// Returns a line with the time that the proxy really adds on this machine, or nothing without a delay.
    pub(super) async fn check(self) -> Result<String> {
        if self == Delay::NONE {
            return Ok(String::new());
        }
        let distant = DistantDatabase::new(StoreKind::Postgres, self).await?;
        let direct = round_trip(&distant.database.address()?).await?;
        let delayed = round_trip(&distant.address()?).await?;
        Ok(format!("{self}: an idle round trip takes {delayed:.2} ms, and {direct:.2} ms without the proxy\n"))
    }
}

/// Returns the median time of an empty query, in milliseconds.
async fn round_trip(url: &str) -> Result<f64> {
    let (client, connection) = tokio_postgres::connect(url, NoTls).await?;
    tokio::spawn(connection);
    let mut times = Vec::new();
    for _ in 0..PINGS {
        let started = Instant::now();
        client.batch_execute("").await?;
        times.push(started.elapsed().as_secs_f64() * 1_000.0);
    }
    Ok(Spread::of(times).median)
}

/// An empty database, behind a proxy if it has a delay.
pub(super) struct DistantDatabase {
    proxy: Option<Proxy>,
    database: Database,
}

impl DistantDatabase {
    pub(super) async fn new(store: StoreKind, delay: Delay) -> Result<DistantDatabase> {
        let database = Database::new(store)?;
        if delay == Delay::NONE {
            return Ok(DistantDatabase { proxy: None, database });
        }
        let Database::Postgres(cluster) = &database else { return Err("a delay needs PostgreSQL".into()) };
        let proxy = Proxy::start(cluster.port()).await?;
        proxy.set_delay(Duration::from_millis(delay.0));
        Ok(DistantDatabase { proxy: Some(proxy), database })
    }

    pub(super) fn address(&self) -> Result<String> {
        match &self.proxy {
            Some(proxy) => Ok(proxy.postgres_url()),
            None => self.database.address(),
        }
    }
}
