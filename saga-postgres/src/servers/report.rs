//! What a server says of itself. Every role may ask for all of it.

use sqlx::{PgConnection, Row};
use std::time::SystemTime;

/// The timeline comes from the name of the current log file: the control file shows a promotion only after the next checkpoint.
const ASK: &str = "
    SELECT (pg_control_system()).system_identifier,
           CASE WHEN NOT pg_is_in_recovery() THEN ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint END,
           extract(epoch FROM pg_postmaster_start_time())::text,
           current_setting('synchronous_standby_names') <> '', current_setting('fsync')::boolean,
           extract(epoch FROM clock_timestamp())::float8";

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Report {
    /// The same on a server and on all its standbys.
    pub(super) system: i64,
    /// Of a primary; a standby has none. Each promotion raises it.
    pub(super) timeline: Option<i64>,
    /// When it started. Tells two servers from two ways to one.
    pub(super) started: String,
    /// Whether its commits wait for a standby.
    pub(super) is_synchronous: bool,
    pub(super) fsync: bool,
    /// By how many seconds its clock is ahead of this machine's: at least, and at most.
    pub(super) ahead: (f64, f64),
}

impl Report {
    pub(super) async fn of(connection: &mut PgConnection) -> Result<Report, sqlx::Error> {
        let now = || SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64();
        let asked = now();
        let row = sqlx::raw_sql(ASK).fetch_one(connection).await?;
        let clock: f64 = row.try_get(5)?;
        Ok(Report {
            system: row.try_get(0)?,
            timeline: row.try_get(1)?,
            started: row.try_get(2)?,
            is_synchronous: row.try_get(3)?,
            fsync: row.try_get(4)?,
            ahead: (clock - now(), clock - asked),
        })
    }
}
