//! The comparison with DBOS, which runs in Node.js. It uses its own database on the same PostgreSQL server as our
//! store.
//!
//! The workflow and its load generator are in `benches/peers/dbos.mjs`.

use super::process::Supervised;
use super::{WARM_UP, install};
use crate::closed_loop::Measurement;
use crate::comparison::{SETTINGS, alternate};
use crate::cpu::cpu_seconds;
use crate::disk::DiskActivity;
use crate::{Result, sagas};
use saga_cluster::Cluster;
use saga_postgres::PgStore;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

pub(super) struct Dbos {
    folder: PathBuf,
    cluster: Cluster,
}

impl Dbos {
    pub(super) fn install() -> Result<Dbos> {
        Ok(Dbos { folder: install::packages()?, cluster: Cluster::with(&SETTINGS)? })
    }

    /// Measures DBOS and this library, and returns the results in that order.
    pub(super) async fn compare(
        &self,
        at_once: usize,
        length: Duration,
        round: usize,
    ) -> Result<(Measurement, Measurement)> {
        let ours = async { sagas::measure(Arc::new(PgStore::open(&self.cluster.url()).await?), at_once, length).await };
        alternate(round, async { self.measure(at_once, length) }, ours).await
    }

    fn measure(&self, at_once: usize, length: Duration) -> Result<Measurement> {
        // DBOS creates the database.
        let url = format!("postgresql://postgres@127.0.0.1:{}/dbos", self.cluster.port());
        let [at_once, warm_up, length] =
            [at_once as f64, WARM_UP.as_secs_f64(), length.as_secs_f64()].map(|number| number.to_string());
        let arguments = ["--no-deprecation", "dbos.mjs", &url, &at_once, &warm_up, &length];
        let mut driver = Supervised::new(Path::new("node"), &arguments, &self.folder)?;
        let greeting = driver.line()?;
        if greeting != "ready" {
            return Err(format!("DBOS did not start: {greeting}").into());
        }
        // PostgreSQL and the Node.js script are both children of this process, so their CPU time is included.
        let before = cpu_seconds(std::process::id());
        let disk = DiskActivity::since_boot();
        let summary = driver.line()?;
        let spent = cpu_seconds(std::process::id()) - before;
        let numbers: Vec<f64> = summary.split(' ').map(str::parse).collect::<Result<_, _>>()?;
        let [sagas, seconds] = numbers[..] else {
            return Err(format!("unexpected output from DBOS: `{summary}`").into());
        };
        Ok(Measurement { rate: sagas / seconds, processor: spent * 1_000.0 / sagas, disk: disk.per_saga_since(sagas) })
    }
}
