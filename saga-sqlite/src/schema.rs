//! Schema versions and migrations, and the check that a file is a saga store.

use crate::fault::{retry_while_busy, store_error};
use crate::options::LockTimeouts;
use rusqlite::Connection;
use rusqlite::backup::Backup;
use saga_model::run::Timestamp;
use saga_store::StoreError;
use saga_store::registers::new_store_id;
use std::sync::{Mutex, PoisonError};

/// The `application_id` in the file's header: "saga" in ASCII.
const APPLICATION_ID: i32 = 0x7361_6761;

/// The name and SQL of each migration. The first one creates schema 1.
type Migrations = &'static [(&'static str, &'static str)];

const MIGRATIONS: Migrations = &[
    ("first", include_str!("migrations/001_first.sql")),
    ("operators", include_str!("migrations/002_operators.sql")),
    ("cheaper_commits", include_str!("migrations/003_cheaper_commits.sql")),
    ("figures", include_str!("migrations/004_figures.sql")),
    ("cheaper_updates", include_str!("migrations/005_cheaper_updates.sql")),
    ("journal_in_order", include_str!("migrations/006_journal_in_order.sql")),
    ("dead_letters", include_str!("migrations/007_dead_letters.sql")),
    ("ways_to_start", include_str!("migrations/008_ways_to_start.sql")),
    ("registers", include_str!("migrations/009_registers.sql")),
    ("retention", include_str!("migrations/010_retention.sql")),
    ("message_runs", include_str!("migrations/011_message_runs.sql")),
    ("priority", include_str!("migrations/012_priority.sql")),
    ("failing_runs", include_str!("migrations/013_failing_runs.sql")),
    ("purge_rules", include_str!("migrations/014_purge_rules.sql")),
];

pub(crate) const NEWEST: u32 = MIGRATIONS.len() as u32;

/// Returns the file's schema version, or 0 if it is empty. Fails if the file belongs to another application, or if its
/// schema is newer than this library.
pub(crate) fn identify(connection: &Connection) -> Result<u32, StoreError> {
    identify_up_to(connection, NEWEST)
}

fn identify_up_to(connection: &Connection, newest: u32) -> Result<u32, StoreError> {
    let number = |pragma: &str| connection.pragma_query_value(None, pragma, |row| row.get::<_, i32>(0));
    let read = || -> rusqlite::Result<(i32, i32, i64)> {
        let objects = connection.query_row("SELECT count(*) FROM sqlite_schema", [], |row| row.get(0))?;
        Ok((number("application_id")?, number("user_version")?, objects))
    };
    let (application, version, objects) = read().map_err(store_error)?;
    if application != APPLICATION_ID
        && let Some(found) = version_in_shared_file(connection).map_err(store_error)?
    {
        return if found > newest { Err(StoreError::NewerSchema { found, known: newest }) } else { Ok(found) };
    }
    let Ok(version) = u32::try_from(version) else {
        return Err(StoreError::NotAStore(format!(
            "the SQLite database has user_version {version}, which is not a schema of this library"
        )));
    };
    match (application, version, objects) {
        // The tables and the version are committed together, so someone must have reset the version by hand.
        (APPLICATION_ID, 0, _) => {
            let message = "the SQLite database has the tables of a store, but user_version 0: restore that number, or restore the file from a backup";
            Err(StoreError::NotAStore(message.to_owned()))
        }
        (APPLICATION_ID, version, _) if version > newest => {
            Err(StoreError::NewerSchema { found: version, known: newest })
        }
        (APPLICATION_ID, version, _) => Ok(version),
        // An empty file.
        (0, 0, 0) => Ok(0),
        _ => Err(StoreError::NotAStore(format!(
            "the SQLite database belongs to another application (application_id {application}, user_version {version}). If it is yours, add \
             the store to it with `SqliteOptions::beside_other_tables`"
        ))),
    }
}

/// Returns the schema version of a store inside an application's file. The header belongs to the application, so the
/// version comes from `saga_migrations`.
fn version_in_shared_file(connection: &Connection) -> rusqlite::Result<Option<u32>> {
    if !crate::versions::table_exists(connection, "saga_migrations")? {
        return Ok(None);
    }
    connection.query_row("SELECT coalesce(max(version), 0) FROM saga_migrations", [], |row| row.get(0))
}

/// Creates `saga_migrations`, which marks the file as a store even if it has other tables.
pub(crate) fn create_migrations_table(connection: &Connection) -> rusqlite::Result<()> {
    connection.execute_batch(
        "CREATE TABLE IF NOT EXISTS saga_migrations (
             version INTEGER NOT NULL PRIMARY KEY,
             name    TEXT    NOT NULL,
             applied INTEGER NOT NULL
         ) STRICT",
    )
}

pub(crate) fn empty_file() -> StoreError {
    StoreError::NotAStore("the file is empty: create the store first".to_owned())
}

/// Fails if the file is empty or its schema is not the newest. Writes nothing.
pub(crate) fn ensure_newest(connection: &Connection) -> Result<(), StoreError> {
    match identify(connection)? {
        0 => Err(empty_file()),
        found if found < NEWEST => Err(StoreError::OlderSchema { found, known: NEWEST }),
        _ => Ok(()),
    }
}

/// Migrates to the newest schema. If several processes try at once, one migrates and the others wait.
pub(crate) fn migrate(connection: &Connection, timeouts: &LockTimeouts, now: Timestamp) -> Result<(), StoreError> {
    let is_new = identify(connection)? == 0;
    migrate_with(connection, timeouts, now, MIGRATIONS)?;
    if is_new {
        let insert = "INSERT INTO saga_registers VALUES (?1, ?2) ON CONFLICT DO NOTHING";
        retry_while_busy(timeouts, || connection.execute(insert, new_store_id()))?;
    }
    Ok(())
}

/// Creates the newest schema in an empty in-memory database. A simulation opens many such databases, so only the first
/// in a process is migrated. The others are copied from it.
pub(crate) fn create_in_memory(
    empty: &mut Connection,
    timeouts: &LockTimeouts,
    now: Timestamp,
) -> Result<(), StoreError> {
    static TEMPLATE: Mutex<Option<Connection>> = Mutex::new(None);
    let copy = |from: &Connection, to: &mut Connection| Backup::new(from, to)?.step(-1).map(drop);
    let mut template = TEMPLATE.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(template) = &*template {
        copy(template, empty).map_err(store_error)?;
        empty.execute("UPDATE saga_migrations SET applied = ?1", [now.0]).map_err(store_error)?;
        return Ok(());
    }
    // Unlike `migrate`, this gives the store no ID, which all copies would share.
    migrate_with(empty, timeouts, now, MIGRATIONS)?;
    let mut new_template = Connection::open_in_memory().map_err(store_error)?;
    copy(empty, &mut new_template).map_err(store_error)?;
    *template = Some(new_template);
    Ok(())
}

fn migrate_with(
    connection: &Connection,
    timeouts: &LockTimeouts,
    now: Timestamp,
    migrations: Migrations,
) -> Result<(), StoreError> {
    let newest = u32::try_from(migrations.len()).unwrap_or(u32::MAX);
    if identify_up_to(connection, newest)? == newest {
        return Ok(());
    }
    retry_while_busy(timeouts, || connection.execute_batch("BEGIN EXCLUSIVE"))?;
    // Read the version again, because another process may have migrated while this one waited for the lock.
    let outcome = identify_up_to(connection, newest)
        .and_then(|version| apply(connection, version, now, migrations).map_err(store_error));
    let end = if outcome.is_ok() { "COMMIT" } else { "ROLLBACK" };
    retry_while_busy(timeouts, || connection.execute_batch(end))?;
    outcome
}

/// Applies the migrations after `version`, in an open transaction.
fn apply(connection: &Connection, version: u32, now: Timestamp, migrations: Migrations) -> rusqlite::Result<()> {
    let application: i32 = connection.pragma_query_value(None, "application_id", |row| row.get(0))?;
    // The header of an application's file belongs to the application, so it is not changed.
    let is_shared_file = application != APPLICATION_ID && version_in_shared_file(connection)?.is_some();
    if !is_shared_file {
        connection.pragma_update(None, "application_id", APPLICATION_ID)?;
        connection.pragma_update(None, "user_version", u32::try_from(migrations.len()).unwrap_or(u32::MAX))?;
    }
    create_migrations_table(connection)?;
    for (number, (name, sql)) in (1_u32..).zip(migrations).skip(version as usize) {
        connection.execute_batch(sql)?;
        let record = "INSERT INTO saga_migrations (version, name, applied) VALUES (?1, ?2, ?3)";
        connection.execute(record, (number, name, now.0))?;
    }
    Ok(())
}

#[cfg(test)]
pub(crate) fn fresh() -> Connection {
    let connection = Connection::open_in_memory().unwrap();
    let timeout = std::time::Duration::from_secs(1);
    migrate(&connection, &LockTimeouts { busy: timeout, total: timeout }, Timestamp(1)).unwrap();
    connection
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    const TIMEOUTS: LockTimeouts = LockTimeouts { busy: Duration::from_secs(1), total: Duration::from_secs(10) };
    const FIRST: Migrations = &[MIGRATIONS[0]];
    const NEXT: Migrations = &[
        MIGRATIONS[0],
        ("tags", "ALTER TABLE saga_runs ADD COLUMN tag TEXT; UPDATE saga_runs SET tag = saga || '!';"),
    ];
    const BROKEN: Migrations = &[MIGRATIONS[0], NEXT[1], ("broken", "CREATE TABLE half (a); CREATE TABLE half (a);")];

    fn migrate_to(connection: &Connection, migrations: Migrations) -> Result<(), StoreError> {
        migrate_with(connection, &TIMEOUTS, Timestamp(7), migrations)
    }

    fn versions(connection: &Connection) -> String {
        let sql = "SELECT group_concat(version || ' ' || name || ' ' || applied, ', ') FROM saga_migrations";
        connection.query_row(sql, [], |row| row.get(0)).unwrap()
    }

    /// Returns a database with schema 1 and one run.
    fn older() -> Connection {
        let connection = Connection::open_in_memory().unwrap();
        migrate_to(&connection, FIRST).unwrap();
        let insert =
            "INSERT INTO saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, created, updated)
                      VALUES ('r', '', 'k', 'approval', 1, 'f', 'd', 'o', 'running', 1, 1)";
        connection.execute(insert, []).unwrap();
        connection
    }

    #[test]
    fn a_copied_in_memory_database_equals_a_migrated_one() {
        let contents = |connection: &Connection| -> (u32, String, i64) {
            let schema = connection.query_row("SELECT group_concat(sql) FROM sqlite_schema", [], |row| row.get(0));
            let applied = connection.query_row("SELECT sum(applied) FROM saga_migrations", [], |row| row.get(0));
            (identify(connection).unwrap(), schema.unwrap(), applied.unwrap())
        };
        let [mut first, mut second] = [(); 2].map(|()| Connection::open_in_memory().unwrap());
        create_in_memory(&mut first, &TIMEOUTS, Timestamp(7)).unwrap();
        first.execute_batch("CREATE TABLE own (number)").unwrap();
        create_in_memory(&mut second, &TIMEOUTS, Timestamp(1)).unwrap();
        assert_eq!(contents(&second), contents(&fresh()));
    }

    #[test]
    fn an_older_file_is_migrated_and_keeps_its_runs() {
        let connection = older();
        assert_eq!(versions(&connection), "1 first 7");
        migrate_to(&connection, NEXT).unwrap();
        migrate_to(&connection, NEXT).unwrap();
        assert_eq!(versions(&connection), "1 first 7, 2 tags 7");
        let tag: String = connection.query_row("SELECT tag FROM saga_runs", [], |row| row.get(0)).unwrap();
        assert_eq!(tag, "approval!");
    }

    #[test]
    fn migrating_from_schema_1_keeps_journals_and_finds_unreadable_rows() {
        let connection = older();
        let good = "INSERT INTO saga_runs SELECT '01a283f5-e4c8-7192-9556-d5bafe6c4a04', tenant, 'good', saga, version, '0123456789abcdef',
                        input_digest, owner, state, step, why, error, past_pivot, cancel, length, inbox_last, fence, worker, due, claims,
                        quarantined, quarantined_as, created, updated FROM saga_runs";
        connection.execute(good, []).unwrap();
        let entries = "INSERT INTO saga_journal SELECT run, 7, 1, 'step_intended', 0, 'pay', x'7b7d' FROM saga_runs";
        connection.execute(entries, []).unwrap();
        let dangling_entry = "PRAGMA foreign_keys = OFF;
                           INSERT INTO saga_journal VALUES ('deleted', 1, 1, 'started', NULL, NULL, x'7b7d');
                           PRAGMA foreign_keys = ON;";
        connection.execute_batch(dangling_entry).unwrap();
        migrate_to(&connection, MIGRATIONS).unwrap();
        let shown = "SELECT group_concat(run || ' ' || step || ' ' || status, ', ') FROM saga_steps ORDER BY run";
        let shown: String = connection.query_row(shown, [], |row| row.get(0)).unwrap();
        assert_eq!(shown, "01a283f5-e4c8-7192-9556-d5bafe6c4a04 pay sent, r pay sent");
        let sql = "SELECT group_concat(key, ', ') FROM saga_runs WHERE rowid IN (SELECT row FROM saga_unreadable)";
        let found: String = connection.query_row(sql, [], |row| row.get(0)).unwrap();
        assert_eq!(found, "k");
    }

    #[test]
    fn the_steps_view_shows_the_latest_report_of_a_child() {
        let connection = fresh();
        let insert =
            "INSERT INTO saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, created, updated)
                      VALUES (?1, '', ?1, 'trip', 1, 'f', 'd', 'o', 'running', 1, 1)";
        connection.execute(insert, ["p"]).unwrap();
        connection.execute(insert, ["c"]).unwrap();
        let insert = "INSERT INTO saga_journal (run, sequence, at, kind, call, step, body) VALUES ('p', ?1, 1, ?2, 0, 'pay', ?3)";
        let shown = || -> String {
            let sql =
                "SELECT status || ' ' || attempts || ' ' || state FROM saga_steps JOIN saga_children USING (child)";
            connection.query_row(sql, [], |row| row.get(0)).unwrap()
        };
        let mut sequence = 1;
        let mut then = |kind: &str, body: &str| {
            sequence += 1;
            connection.execute(insert, (sequence, kind, body.as_bytes())).unwrap();
            shown()
        };
        assert_eq!(then("step_intended", r#"{"step_intended":{"call":0,"child":"c"}}"#), "sent 0 running");
        let report = |what: &str| format!(r#"{{"child_reported":{{"call":0,"report":{what}}}}}"#);
        assert_eq!(then("child_reported", &report(r#"{"completed":{"output":"1"}}"#)), "done 0 running");
        assert_eq!(then("child_recalled", r#"{"child_recalled":{"call":0}}"#), "recalled 0 running");
        assert_eq!(then("child_reported", &report(r#"{"cancelled":{"why":"w"}}"#)), "undone 0 running");
        connection.execute("DELETE FROM saga_journal WHERE sequence IN (3, 4)", []).unwrap();
        assert_eq!(shown(), "not applied 0 running");
        assert_eq!(then("child_reported", &report(r#"{"abandoned":{"by":"b"}}"#)), "unknown 0 running");
        assert_eq!(then("child_reported", "broken"), "reported 0 running");
    }

    #[test]
    fn an_older_library_refuses_a_newer_file() {
        let connection = older();
        migrate_to(&connection, NEXT).unwrap();
        let refused = migrate_to(&connection, FIRST);
        assert!(matches!(refused, Err(StoreError::NewerSchema { found: 2, known: 1 })), "{refused:?}");
    }

    #[test]
    fn a_failed_migration_leaves_the_file_unchanged() {
        let connection = older();
        assert!(migrate_to(&connection, BROKEN).is_err());
        assert_eq!(versions(&connection), "1 first 7");
        assert_eq!(identify(&connection).unwrap(), 1);
        assert!(connection.is_autocommit());
    }
}
