//! Identifies the server and the copy of the store, to notice failovers and restores. This needs no privileges.

use crate::fault::code;
use crate::statements::Statements;
use sqlx::{PgConnection, Row};

/// A promotion and a point-in-time recovery start a new timeline, and a restored dump has new tables. The text is
/// stored, so it must not change.
const IDENTITY: &str = "
    SELECT 'system ' || (pg_control_system()).system_identifier
        || ', timeline ' || ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint
        || ', table ' || (SELECT typrelid FROM pg_type WHERE oid = pg_typeof(NULL::{schema}.saga_registers))";

/// The server does not support, have or permit one of the functions, or is a standby.
const UNAVAILABLE: [&str; 4] = ["0A000", "42883", "42501", "55000"];

pub(crate) async fn read(
    connection: &mut PgConnection,
    statements: &Statements,
) -> Result<Option<String>, sqlx::Error> {
    // A prepared statement would keep the ID of a table that a restore has replaced.
    match sqlx::raw_sql(statements.get(IDENTITY)).fetch_one(connection).await {
        Err(error) if UNAVAILABLE.contains(&&*code(&error)) => Ok(None),
        row => row?.try_get(0),
    }
}
