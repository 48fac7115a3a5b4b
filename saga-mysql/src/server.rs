//! Checks the server's version and the settings that durability needs.

use crate::connection::{Fault, Pipeline, all, sql};
use saga_core::store::limits::LARGEST_ENTRY;
use std::collections::HashMap;

/// The smallest `max_allowed_packet`: the largest journal entry, and room for the rest of its statement.
const SMALLEST_PACKET: usize = LARGEST_ENTRY + (1 << 20);

const LOG_FLUSH: &str = "innodb_flush_log_at_trx_commit";

/// The guarantees that the user has declared for the server's storage.
#[derive(Clone, Copy, Default)]
pub(crate) struct Storage {
    pub(crate) is_durable: bool,
    pub(crate) has_atomic_pages: bool,
}

/// Identifies the server among its replicas. MariaDB has no UUID, and a container's host name changes with each restart.
/// The text is stored, so it must not change.
pub(crate) async fn identity(pipeline: &mut Pipeline<'_>) -> Result<Option<String>, Fault> {
    let identity = sql!("SELECT CONCAT_WS(' ', 'server', @@global.server_id /*!80000 , @@server_uuid */)");
    Ok(pipeline.select(identity).await?.pop())
}

/// The variables of the server. Each one exists only in some versions.
pub(crate) struct Settings(HashMap<String, String>);

impl Settings {
    pub(crate) async fn read(pipeline: &mut Pipeline<'_>) -> Result<Settings, Fault> {
        let variables = sql!(
            "SHOW GLOBAL VARIABLES WHERE variable_name IN ('version', 'max_allowed_packet', 'log_bin', 'sync_binlog',
                 'binlog_format', 'innodb_flush_log_at_trx_commit', 'innodb_flush_method', 'debug_no_sync', 'wsrep_on',
                 'group_replication_single_primary_mode', 'innodb_snapshot_isolation', 'innodb_doublewrite', 'sql_mode',
                 'rpl_semi_sync_master_enabled', 'rpl_semi_sync_source_enabled')"
        );
        let status = sql!(
            "SHOW GLOBAL STATUS WHERE variable_name IN ('Innodb_redo_log_enabled', 'Rpl_semi_sync_master_status',
                 'Rpl_semi_sync_source_status')"
        );
        let rows = Vec::from_iter(pipeline.fetch_each(vec![variables, status]).await?.into_iter().flatten());
        Ok(Settings(all::<(String, String)>(&rows)?.into_iter().collect()))
    }

    fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    pub(crate) fn max_allowed_packet(&self) -> usize {
        self.get("max_allowed_packet").parse().unwrap_or(0)
    }

    /// Turns off MariaDB's snapshot isolation for one statement. It would fail the caller's transaction for locking a
    /// run that has changed since the snapshot.
    pub(crate) fn statement_prefix(&self) -> &'static str {
        let has_setting = self.0.contains_key("innodb_snapshot_isolation");
        if has_setting { "SET STATEMENT innodb_snapshot_isolation = 0 FOR " } else { "" }
    }

    pub(crate) fn is_mariadb(&self) -> bool {
        self.get("version").contains("MariaDB")
    }

    /// Returns whether the server has `SKIP LOCKED`.
    fn is_supported(&self) -> bool {
        let numbers: Vec<u32> = self.get("version").split(['.', '-']).map_while(|part| part.parse().ok()).collect();
        let oldest_supported = if self.is_mariadb() { vec![10, 6] } else { vec![8, 0, 1] };
        numbers >= oldest_supported
    }

    /// Describes the setting that lets a commit return before the storage has it, if it is set.
    fn early_commits(&self) -> Option<String> {
        // The value 3 exists only in MariaDB, and syncs more often than 1.
        let value = self.get(LOG_FLUSH);
        if matches!(value, "1" | "3") {
            return None;
        }
        Some(format!("`{LOG_FLUSH}` is {value}, but must be 1, so that a crash cannot lose commits"))
    }

    /// Describes a setting that loses commits on any storage. An existing store on durable storage only gets a warning,
    /// so that a deployment that already uses it keeps working.
    pub(crate) fn problem_for_new_store(&self) -> Option<String> {
        if self.get(LOG_FLUSH) == "0" { self.early_commits() } else { None }
    }

    /// Describes the risks that do not keep a store from opening.
    pub(crate) fn warnings(&self, storage: Storage) -> Vec<String> {
        let mut warnings = Vec::new();
        if storage.is_durable {
            warnings.extend(self.early_commits());
        }
        for role in ["master", "source"] {
            if self.get(&format!("rpl_semi_sync_{role}_enabled")) == "ON"
                && self.get(&format!("Rpl_semi_sync_{role}_status")) == "OFF"
            {
                warnings.push(format!(
                    "replication has fallen back to asynchronous, so a failover would lose commits: reconnect a \
                     replica, and raise `rpl_semi_sync_{role}_timeout`"
                ));
            }
        }
        warnings
    }

    /// Describes each setting that makes the server unsafe on this storage.
    pub(crate) fn problems(&self, storage: Storage) -> Vec<String> {
        let mut problems = Vec::new();
        if !storage.is_durable {
            problems.extend(self.early_commits());
        }
        let mut check = |name: &str, is_wrong: &dyn Fn(&str) -> bool, expected: &str| {
            let value = self.get(name);
            if is_wrong(value) {
                problems.push(format!("`{name}` is {value}, but must be {expected}"));
            }
        };
        let has_binlog = self.get("log_bin") == "ON";
        check("version", &|_| !self.is_supported(), "at least MySQL 8.0 or MariaDB 10.6");
        let is_small = self.max_allowed_packet() < SMALLEST_PACKET;
        check("max_allowed_packet", &|_| is_small, &format!("at least {SMALLEST_PACKET}"));
        // InnoDB cannot log statements under `READ COMMITTED`.
        check("binlog_format", &|value| has_binlog && value == "STATEMENT", "ROW or MIXED");
        check("wsrep_on", &|value| value == "ON", "OFF, because Galera does not share row locks between nodes");
        check("group_replication_single_primary_mode", &|value| value == "OFF", "ON, so that writes share row locks");
        // These modes of MariaDB would change the store's statements on the application's connections.
        let is_dialect = |value: &str| value.contains("ORACLE") || value.contains("EMPTY_STRING_IS_NULL");
        check("sql_mode", &is_dialect, "without ORACLE and EMPTY_STRING_IS_NULL");
        if !storage.is_durable {
            const LOSES: &str = "so that a crash cannot lose commits";
            // Crash recovery rolls back a transaction that is missing from the binary log.
            check("sync_binlog", &|value| has_binlog && value != "1", &format!("1 while `log_bin` is on, {LOSES}"));
            let skips_syncs = |value: &str| ["nosync", "littlesync"].contains(&value);
            check("innodb_flush_method", &skips_syncs, &format!("a method that syncs, {LOSES}"));
            let tears_pages = |value: &str| !storage.has_atomic_pages && ["OFF", "DETECT_ONLY"].contains(&value);
            check("innodb_doublewrite", &tears_pages, "ON, unless you declare `MySqlOptions::atomic_page_writes`");
            check("debug_no_sync", &|value| value == "ON", &format!("OFF, {LOSES}"));
            check("Innodb_redo_log_enabled", &|value| value == "OFF", &format!("ON, {LOSES}"));
        }
        problems
    }
}
