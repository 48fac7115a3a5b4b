//! Warnings about an unsafe replication setup, with advice. `saga store check` and the console show them.

use super::choice::{Answer, NO_STANDBY};
use super::report::Report;
use crate::fault::Fault;
use crate::statements::Statements;
use sqlx::PgConnection;

/// The tolerated clock difference, in seconds.
const MAX_DRIFT: f64 = 2.0;

/// Only a role with `pg_monitor` can see `sync_state`. For other roles, every connected standby counts as synchronous.
const PRIMARY_CHECKS: &str = "
    SELECT words FROM (SELECT count(*) AS standbys, count(*) FILTER (WHERE coalesce(sync_state, 'sync') IN ('sync', 'quorum')) AS confirming
                       FROM pg_stat_replication) r,
    LATERAL (VALUES
        (confirming = 0 AND current_setting('synchronous_standby_names') <> '',
         'no synchronous standby is connected, so every commit waits: start a standby'),
        (standbys = 1, 'only one standby is connected, so the loss of one more server stops all writes: start another standby'),
        ((SELECT reset_val NOT IN ('on', 'remote_apply') FROM pg_settings WHERE name = 'synchronous_commit'),
         'your own transactions do not wait for a standby to flush, so a failover can lose the runs that they start: set `synchronous_commit = on`'),
        (current_setting('data_checksums') = 'off' AND current_setting('wal_log_hints') = 'off',
         'pg_rewind cannot make an old primary a standby again: set `wal_log_hints = on`')) checks (fails, words)
    WHERE fails
    UNION ALL
    SELECT format('the leases of %s workers expire in less than 30 seconds, before a failover would finish: use `Settings::replicated()`', count(*))
    FROM {schema}.saga_workers WHERE NOT gone AND until BETWEEN clock_timestamp() AND clock_timestamp() + interval '30 seconds'
    HAVING count(*) > 0";

pub(crate) async fn for_primary(connection: &mut PgConnection, statements: &Statements) -> Result<Vec<String>, Fault> {
    Ok(sqlx::query_scalar(statements.get(PRIMARY_CHECKS)).persistent(false).fetch_all(connection).await?)
}

/// Returns warnings about each server. `primary` is an index into `answers`.
pub(super) fn for_servers(answers: &[Answer], primary: usize) -> Vec<String> {
    let chosen = answers[primary].report.as_ref().ok();
    let mut warnings = Vec::new();
    for (index, Answer { name, report }) in answers.iter().enumerate() {
        let found = match (report, chosen) {
            (Err(error), _) => vec![format!("does not answer, so the store could not fail over to it: {error}")],
            (Ok(report), _) if index == primary && !report.is_synchronous => vec![NO_STANDBY.to_owned()],
            (Ok(report), Some(chosen)) => compare_to_primary(report, chosen),
            (Ok(_), None) => Vec::new(),
        };
        warnings.extend(found.iter().map(|message| format!("the server {name} {message}")));
    }
    warnings
}

fn compare_to_primary(report: &Report, primary: &Report) -> Vec<String> {
    // Each clock's offset is known only as a range. The gap between the two ranges is the least that they differ by.
    let drift = f64::max(report.ahead.0 - primary.ahead.1, primary.ahead.0 - report.ahead.1);
    let checks = [
        (report.system != primary.system, "is not a copy of the primary: remove it from the connection URL".to_owned()),
        (
            report.timeline.is_some() && report.started != primary.started,
            "accepts writes although it is not the primary: stop it, and make it a standby".to_owned(),
        ),
        (!report.fsync, "runs with fsync = off, so it confirms commits that it may lose: turn it on".to_owned()),
        (
            drift > MAX_DRIFT,
            format!(
                "has a clock that differs from the primary's by {drift:.0} seconds, and timers would follow it: use NTP"
            ),
        ),
    ];
    checks.into_iter().filter(|(fails, _)| *fails).map(|(_, message)| message).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clock_drift_is_reported_but_a_slow_response_is_not() {
        let report = |ahead: (f64, f64)| Report {
            system: 1,
            timeline: None,
            started: String::new(),
            is_synchronous: true,
            fsync: true,
            ahead,
        };
        assert!(compare_to_primary(&report((-300.1, -300.0)), &report((0.0, 0.1)))[0].contains("by 300 seconds"));
        assert_eq!(compare_to_primary(&report((-9.0, 0.0)), &report((0.0, 0.1))), [""; 0]);
    }
}
