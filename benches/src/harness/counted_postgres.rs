//! A PostgreSQL server whose work is counted. It needs version 15 or newer, with the standard extensions.

use super::database::SETTINGS;
use super::proxy::Proxy;
use crate::Result;
use saga_cluster::Cluster;
use std::time::Duration;
use tokio_postgres::{Client, NoTls};

const TRACKING: [&str; 2] = ["shared_preload_libraries=pg_stat_statements", "pg_stat_statements.track=all"];

/// The log is the exact source: `pg_stat_database` lags and includes reads, and transaction IDs include savepoints.
const COMMITS: &str = "
    SELECT count(*) FROM pg_get_wal_records_info($1::text::pg_lsn, pg_current_wal_flush_lsn())
    WHERE resource_manager = 'Transaction' AND record_type = 'COMMIT'";

const NESTED_STATEMENTS: &str = "SELECT coalesce(sum(calls), 0)::int8 FROM pg_stat_statements WHERE NOT toplevel";

/// The text that identifies the statements of a claim.
const CLAIM_MARKER: &str = "front AS MATERIALIZED";

/// The figures of a top-level statement include those of its nested statements.
const WORK: &str = "
    SELECT coalesce(sum(shared_blks_hit + shared_blks_read) FILTER (WHERE toplevel), 0)::float8,
           coalesce(sum(wal_bytes) FILTER (WHERE toplevel), 0)::float8,
           coalesce(sum(calls) FILTER (WHERE strpos(query, $1) > 0), 0)::float8,
           coalesce(sum(shared_blks_hit + shared_blks_read) FILTER (WHERE strpos(query, $1) > 0), 0)::float8
    FROM pg_stat_statements";

const OTHER_CONNECTIONS: &str = "
    SELECT count(*), count(*) FILTER (WHERE state = 'active' AND query_start < now() - interval '20 ms')
    FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";

const TABLE_BYTES: &str = "SELECT coalesce(sum(pg_total_relation_size(relid)), 0)::float8 FROM pg_stat_user_tables";

/// The work of the statements that have finished, on all connections.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Work {
    /// Shared buffers that were hit or read.
    pub(crate) buffers: f64,
    pub(crate) wal_bytes: f64,
    claim_statements: f64,
    claim_buffers: f64,
}

impl Work {
    /// Returns the statements and the buffers of claims. Fails if there were none, because a changed claim statement
    /// would otherwise seem to cost nothing.
    pub(crate) fn claims(self) -> Result<(f64, f64)> {
        if self.claim_statements == 0.0 {
            return Err(format!("found no claim: no statement contains `{CLAIM_MARKER}`").into());
        }
        Ok((self.claim_statements, self.claim_buffers))
    }
}

pub(crate) struct Server {
    proxy: Proxy,
    /// A direct connection, which the proxy does not count.
    observer: Client,
    /// The position in the write-ahead log from which commits are counted.
    log_start: String,
    cluster: Cluster,
}

impl Server {
    /// Starts a server. `settings` override those that all benchmarks use.
    pub(crate) async fn start(settings: &[&str]) -> Result<Server> {
        let needs = "counting needs PostgreSQL 15 or newer, with pg_stat_statements and pg_walinspect";
        let cluster = Cluster::with(&[&SETTINGS[..], &TRACKING, settings].concat())
            .map_err(|error| format!("{needs}: {error}"))?;
        let observer = connect(&cluster).await?;
        let extensions = "CREATE EXTENSION pg_stat_statements; CREATE EXTENSION pg_walinspect";
        observer.batch_execute(extensions).await.map_err(|error| format!("{needs}: {error:?}"))?;
        let log_start = observer.query_one("SELECT pg_current_wal_flush_lsn()::text", &[]).await?.try_get(0)?;
        Ok(Server { proxy: Proxy::start_counting(cluster.port()).await?, observer, log_start, cluster })
    }

    /// Adds a delay to each round trip of the connections that [`Server::url`] gives.
    pub(crate) fn set_delay(&self, delay: Duration) {
        self.proxy.set_delay(delay);
    }

    /// Returns the URL for connections that bypass the proxy.
    pub(crate) fn direct_url(&self) -> String {
        self.cluster.url()
    }

    /// Returns the URL for the connections to count.
    pub(crate) fn url(&self) -> String {
        self.proxy.postgres_url()
    }

    /// Returns the commits, statements, nested statements and round trips so far.
    pub(crate) async fn totals(&self) -> Result<[u64; 4]> {
        let (statements, round_trips) = self.proxy.totals();
        let commits: i64 = self.observer.query_one(COMMITS, &[&self.log_start]).await?.try_get(0)?;
        let nested: i64 = self.observer.query_one(NESTED_STATEMENTS, &[]).await?.try_get(0)?;
        Ok([commits.try_into()?, statements, nested.try_into()?, round_trips])
    }

    /// Returns the statements and the round trips that have passed the proxy.
    pub(crate) fn traffic(&self) -> (u64, u64) {
        self.proxy.totals()
    }

    /// Restarts the counts of [`Server::work`], and that of nested statements.
    pub(crate) async fn reset_work(&self) -> Result<()> {
        Ok(self.observer.batch_execute("SELECT pg_stat_statements_reset()").await?)
    }

    pub(crate) async fn work(&self) -> Result<Work> {
        let row = self.observer.query_one(WORK, &[&CLAIM_MARKER]).await?;
        Ok(Work {
            buffers: row.try_get(0)?,
            wal_bytes: row.try_get(1)?,
            claim_statements: row.try_get(2)?,
            claim_buffers: row.try_get(3)?,
        })
    }

    /// Returns the number of connections, without the observer's.
    pub(crate) async fn connections(&self) -> Result<f64> {
        Ok(self.observer.query_one(OTHER_CONNECTIONS, &[]).await?.try_get::<_, i64>(0)? as f64)
    }

    /// Returns whether a slow statement is running. [`Server::work`] includes it only when it has finished.
    pub(crate) async fn is_busy(&self) -> Result<bool> {
        Ok(self.observer.query_one(OTHER_CONNECTIONS, &[]).await?.try_get::<_, i64>(1)? > 0)
    }

    /// Returns the size of all tables, with their indexes.
    pub(crate) async fn table_bytes(&self) -> Result<f64> {
        Ok(self.observer.query_one(TABLE_BYTES, &[]).await?.try_get(0)?)
    }

    pub(crate) async fn vacuum(&self) -> Result<()> {
        Ok(self.observer.batch_execute("VACUUM ANALYZE").await?)
    }

    /// Opens a snapshot, as a long report or a backup would. It lasts until the returned connection is dropped.
    pub(crate) async fn open_snapshot(&self) -> Result<Client> {
        let client = connect(&self.cluster).await?;
        client.batch_execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM pg_class").await?;
        Ok(client)
    }
}

async fn connect(cluster: &Cluster) -> Result<Client> {
    let (client, connection) = tokio_postgres::connect(&cluster.url(), NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}
