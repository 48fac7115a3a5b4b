//! A server's replication status and settings. Reading them needs no privileges.

use sqlx::{PgConnection, Row};
use std::time::SystemTime;

/// The timeline comes from the name of the current WAL file, because the control file shows a promotion only after the
/// next checkpoint.
const STATUS: &str = "
    SELECT (pg_control_system()).system_identifier,
           CASE WHEN NOT pg_is_in_recovery() THEN ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint END,
           extract(epoch FROM pg_postmaster_start_time())::text,
           current_setting('synchronous_standby_names') <> '', current_setting('fsync')::boolean,
           extract(epoch FROM clock_timestamp())::float8";

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Report {
    /// The system identifier, which a primary shares with all its standbys.
    pub(super) system: i64,
    /// `None` on a standby. Each promotion increments it.
    pub(super) timeline: Option<i64>,
    /// The server's start time. It shows whether two hosts in the URL are the same server.
    pub(super) started: String,
    /// Whether its commits wait for a standby.
    pub(super) is_synchronous: bool,
    pub(super) fsync: bool,
    /// Lower and upper bounds on how far its clock is ahead of this machine's, in seconds.
    pub(super) ahead: (f64, f64),
}

impl Report {
    pub(super) async fn read(connection: &mut PgConnection) -> Result<Report, sqlx::Error> {
        let now = || SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64();
        let sent = now();
        let row = sqlx::raw_sql(STATUS).fetch_one(connection).await?;
        let clock: f64 = row.try_get(5)?;
        Ok(Report {
            system: row.try_get(0)?,
            timeline: row.try_get(1)?,
            started: row.try_get(2)?,
            is_synchronous: row.try_get(3)?,
            fsync: row.try_get(4)?,
            ahead: (clock - now(), clock - sent),
        })
    }
}
