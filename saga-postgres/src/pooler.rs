//! Detects a pooler that shares server sessions between clients. The store needs a session per connection.

use saga_store::StoreError;
use sqlx::{AssertSqlSafe, Executor, PgConnection, Row};

/// The number of probes. A single probe can miss a pooler that other clients are also using.
const PROBES: u32 = 2;

const PROCESS: &str = "SELECT pg_backend_pid()";

/// Returns whether two connections share server sessions. Without a pooler, each connection keeps its server process. A
/// transaction pooler gives both the same process, or moves one to another process while the first is busy.
pub(crate) async fn shares_sessions(one: &mut PgConnection, two: &mut PgConnection) -> Result<bool, sqlx::Error> {
    let own = process(one, PROCESS).await?;
    // Probe without a transaction first, because statement pooling rejects transactions.
    if process(two, PROCESS).await? == own {
        return Ok(true);
    }
    for _ in 0..PROBES {
        let other = process(two, "BEGIN; SELECT pg_backend_pid()").await?;
        let concurrent = process(one, PROCESS).await;
        two.execute("COMMIT").await?;
        // Check twice, because a round-robin pooler alternates between two sessions.
        if other == own
            || concurrent? != own
            || process(one, PROCESS).await? != own
            || process(one, PROCESS).await? != own
        {
            return Ok(true);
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
