//! DBOS, in a process of Node.js, on the same PostgreSQL as our store: each in a database of its own.
//!
//! Decides what counts as its processor time. What its sagas do and how they begin stands in `benches/peers/dbos.mjs`.

use super::started::Started;
use super::{WARM_UP, install};
use crate::closed_loop::Measured;
use crate::compared::{SETTINGS, in_turn};
use crate::disk::DiskWork;
use crate::processes::used;
use crate::{Outcome, ours};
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
    pub(super) fn install() -> Outcome<Dbos> {
        Ok(Dbos { folder: install::packages()?, cluster: Cluster::with(&SETTINGS)? })
    }

    /// DBOS, and ours.
    pub(super) async fn beside_ours(
        &self,
        at_once: usize,
        length: Duration,
        round: usize,
    ) -> Outcome<(Measured, Measured)> {
        let ours = async { ours::measure(Arc::new(PgStore::open(&self.cluster.url()).await?), at_once, length).await };
        in_turn(round, async { self.measure(at_once, length) }, ours).await
    }

    fn measure(&self, at_once: usize, length: Duration) -> Outcome<Measured> {
        // It makes the database itself.
        let url = format!("postgresql://postgres@127.0.0.1:{}/dbos", self.cluster.port());
        let [at_once, warm_up, length] =
            [at_once as f64, WARM_UP.as_secs_f64(), length.as_secs_f64()].map(|number| number.to_string());
        let arguments = ["--no-deprecation", "dbos.mjs", &url, &at_once, &warm_up, &length];
        let mut driver = Started::new(Path::new("node"), &arguments, &self.folder)?;
        let begun = driver.line()?;
        if begun != "begun" {
            return Err(format!("DBOS did not begin: {begun}").into());
        }
        // The server is a child of this process as the driver is: both are counted.
        let before = used(std::process::id());
        let disk = DiskWork::so_far();
        let said = driver.line()?;
        let spent = used(std::process::id()) - before;
        let numbers: Vec<f64> = said.split(' ').map(str::parse).collect::<Result<_, _>>()?;
        let [sagas, seconds] = numbers[..] else { return Err(format!("DBOS said `{said}`").into()) };
        Ok(Measured { rate: sagas / seconds, processor: spent * 1_000.0 / sagas, disk: disk.since_for_each(sagas) })
    }
}
