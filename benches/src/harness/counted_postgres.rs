//! A PostgreSQL server whose work is counted. It needs version 15 or newer, with the standard extensions.

use super::database::SETTINGS;
use super::proxy::Proxy;
use crate::Result;
use saga_cluster::Cluster;
use tokio_postgres::{Client, NoTls};

const TRACKING: [&str; 2] = ["shared_preload_libraries=pg_stat_statements", "pg_stat_statements.track=all"];

/// The log is the exact source: `pg_stat_database` lags and includes reads, and transaction IDs include savepoints.
const COMMITS: &str = "
    SELECT count(*) FROM pg_get_wal_records_info($1::text::pg_lsn, pg_current_wal_flush_lsn())
    WHERE resource_manager = 'Transaction' AND record_type = 'COMMIT'";

const NESTED_STATEMENTS: &str = "SELECT coalesce(sum(calls), 0)::int8 FROM pg_stat_statements WHERE NOT toplevel";

pub(crate) struct Server {
    proxy: Proxy,
    /// A direct connection, which the proxy does not count.
    observer: Client,
    /// The position in the write-ahead log from which commits are counted.
    log_start: String,
    _cluster: Cluster,
}

impl Server {
    pub(crate) async fn start() -> Result<Server> {
        let needs = "counting needs PostgreSQL 15 or newer, with pg_stat_statements and pg_walinspect";
        let cluster =
            Cluster::with(&[&SETTINGS[..], &TRACKING].concat()).map_err(|error| format!("{needs}: {error}"))?;
        let (observer, connection) = tokio_postgres::connect(&cluster.url(), NoTls).await?;
        tokio::spawn(connection);
        let extensions = "CREATE EXTENSION pg_stat_statements; CREATE EXTENSION pg_walinspect";
        observer.batch_execute(extensions).await.map_err(|error| format!("{needs}: {error:?}"))?;
        let log_start = observer.query_one("SELECT pg_current_wal_flush_lsn()::text", &[]).await?.try_get(0)?;
        Ok(Server { proxy: Proxy::start(cluster.port()).await?, observer, log_start, _cluster: cluster })
    }

    /// Returns the URL for the connections to count.
    pub(crate) fn url(&self) -> String {
        format!("postgres://postgres@127.0.0.1:{}/postgres?sslmode=disable", self.proxy.port())
    }

    /// Returns the commits, statements, nested statements and round trips so far.
    pub(crate) async fn totals(&self) -> Result<[u64; 4]> {
        let (statements, round_trips) = self.proxy.totals();
        let commits: i64 = self.observer.query_one(COMMITS, &[&self.log_start]).await?.try_get(0)?;
        let nested: i64 = self.observer.query_one(NESTED_STATEMENTS, &[]).await?.try_get(0)?;
        Ok([commits.try_into()?, statements, nested.try_into()?, round_trips])
    }
}
