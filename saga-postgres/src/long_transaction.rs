//! A transaction without a timeout, for migrations. A second connection distinguishes a slow server from a lost one.

use crate::dedicated_connection::{BEGIN, DedicatedConnection, RetryState, Work, work};
use crate::fault::Fault;
use crate::servers::Servers;
use sqlx::Executor;
use std::io;
use std::time::{Duration, Instant};

/// Makes the server abort a statement and release its locks when the client disconnects. Not every platform supports
/// the setting, so errors are ignored.
const END_WITH_CLIENT: &str = "DO $$ BEGIN PERFORM set_config('client_connection_check_interval', '1s', true); EXCEPTION WHEN OTHERS THEN NULL; END $$";

const IS_BUSY: &str = "SELECT EXISTS (SELECT FROM pg_stat_activity WHERE pid = $1 AND state IS DISTINCT FROM 'idle')";

/// Runs and commits `work`, with retries. `work` must be idempotent.
pub(crate) async fn transact(
    servers: &Servers,
    dedicated: &mut DedicatedConnection,
    observer: &mut DedicatedConnection,
    work: impl Work<()>,
) -> Result<(), Fault> {
    let mut retries = RetryState::default();
    loop {
        let Err(fault) = attempt(servers, dedicated, observer, &work).await else { return Ok(()) };
        // This also rolls the transaction back.
        dedicated.close();
        if let Fault::Sql(error) = &fault {
            tracing::info!(%error, "an attempt to migrate the schema failed");
        }
        retries.backoff(fault).await?;
    }
}

async fn attempt(
    servers: &Servers,
    dedicated: &mut DedicatedConnection,
    observer: &mut DedicatedConnection,
    work: &impl Work<()>,
) -> Result<(), Fault> {
    let primary = servers.primary().await?;
    let connection = dedicated.connection().await?;
    let process =
        primary.with_timeout(sqlx::query_scalar("SELECT pg_backend_pid()").fetch_one(&mut *connection)).await?;
    let transaction = async {
        connection.execute(BEGIN).await?;
        connection.execute(END_WITH_CLIENT).await?;
        work(connection).await?;
        connection.execute("COMMIT").await?;
        Ok::<(), Fault>(())
    };
    tokio::select! {
        biased;
        done = primary.until_abandoned(transaction) => done,
        fault = until_lost(observer, process, servers.timeout) => Err(fault),
    }
}

/// Resolves when the migration's server process is idle, missing or unreachable in two consecutive checks.
async fn until_lost(observer: &mut DedicatedConnection, process: i32, interval: Duration) -> Fault {
    let started = Instant::now();
    let mut misses = 0;
    while misses < 2 {
        tokio::time::sleep(interval).await;
        let is_busy = work!(connection, [] sqlx::query_scalar(IS_BUSY).bind(process).fetch_one(connection));
        match observer.perform_once(is_busy).await {
            // An error such as "too many connections" shows that the server is alive.
            Ok(true) | Err(Fault::Sql(sqlx::Error::Database(_))) => {
                misses = 0;
                tracing::info!(seconds = started.elapsed().as_secs(), "the migration of the schema is still running");
            }
            _ => misses += 1,
        }
    }
    Fault::Sql(sqlx::Error::Io(io::Error::new(io::ErrorKind::TimedOut, "the connection was lost during a migration")))
}
