//! Detects a pooler that shares server sessions between clients. The store needs a session per connection.

use saga_store::StoreError;
use sqlx::{AssertSqlSafe, Executor, PgConnection, Row};

/// The number of probes. A single probe can miss a pooler that other clients are also using.
const PROBES: u32 = 2;

const PROCESS: &str = "SELECT pg_backend_pid()";

/// Returns whether two connections share server sessions. Without a pooler, each connection keeps its server process. A
/// transaction pooler gives both the same process, or moves one to another process while the first is busy.
pub(crate) async fn shares_sessions(first: &mut PgConnection, second: &mut PgConnection) -> Result<bool, sqlx::Error> {
    let first_process = process(first, PROCESS).await?;
    // Probe without a transaction first, because statement pooling rejects transactions.
    if process(second, PROCESS).await? == first_process {
        return Ok(true);
    }
    for _ in 0..PROBES {
        // The open transaction keeps one server process busy while the first connection asks for its own.
        let busy_process = process(second, "BEGIN; SELECT pg_backend_pid()").await?;
        let first_process_meanwhile = process(first, PROCESS).await;
        second.execute("COMMIT").await?;
        if busy_process == first_process || first_process_meanwhile? != first_process {
            return Ok(true);
        }
        // Check twice, because a round-robin pooler alternates between two sessions.
        for _ in 0..2 {
            if process(first, PROCESS).await? != first_process {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

async fn process(connection: &mut PgConnection, sql: &str) -> Result<i32, sqlx::Error> {
    sqlx::raw_sql(AssertSqlSafe(sql.to_owned())).fetch_one(connection).await?.try_get(0)
}

pub(crate) fn refusal() -> StoreError {
    let message = "the connection URL points to a transaction pooler, but the store needs a session for each \
                   connection: set `pool_mode = session` for this database in PgBouncer, or connect to the server \
                   directly. A process without a worker can use `PgOptions::pool_only` instead, and the \
                   `saga` command `--pool-only`";
    StoreError::Unsafe(message.to_owned())
}
