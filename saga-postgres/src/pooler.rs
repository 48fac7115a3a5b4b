//! A pooler between the store and its server. Decides whether it gives each connection a session of its own, which the store needs.

use saga_store::StoreError;
use sqlx::{AssertSqlSafe, Executor, PgConnection, Row};

/// Where others use the pooler too, one look may miss it.
const LOOKS: u32 = 2;

const PROCESS: &str = "SELECT pg_backend_pid()";

/// Two connections whose sessions are their own have one process of the server each, and keep it. Where a pooler assigns sessions for each
/// transaction, they get the same one after the other, or another one when theirs is taken.
pub(crate) async fn shares_sessions(one: &mut PgConnection, two: &mut PgConnection) -> Result<bool, sqlx::Error> {
    let own = process(one, PROCESS).await?;
    // First without a transaction: a pooler may assign sessions for each statement, and refuse one.
    if process(two, PROCESS).await? == own {
        return Ok(true);
    }
    for _ in 0..LOOKS {
        let other = process(two, "BEGIN; SELECT pg_backend_pid()").await?;
        let beside = process(one, PROCESS).await;
        two.execute("COMMIT").await?;
        // Twice: a pooler that goes round gives two sessions in turn.
        if other == own || beside? != own || process(one, PROCESS).await? != own || process(one, PROCESS).await? != own
        {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn process(connection: &mut PgConnection, ask: &str) -> Result<i32, sqlx::Error> {
    sqlx::raw_sql(AssertSqlSafe(ask.to_owned())).fetch_one(connection).await?.try_get(0)
}

/// What to do about it.
pub(crate) fn refusal() -> StoreError {
    let words = "the address leads to a pooler that assigns a session for each transaction, and the store keeps sessions of its own: \
                 set `pool_mode = session` for this database in PgBouncer, or use the address of the server itself";
    StoreError::Unsafe(words.to_owned())
}
