//! The numbered migrations of the file, and whose file it is.
//!
//! Decides whether a file is ours, which schema it has and how it is brought to the newest one. Knows no run.

use crate::fault::patiently;
use crate::options::Patience;
use rusqlite::Connection;
use rusqlite::backup::Backup;
use saga_model::run::Timestamp;
use saga_store::StoreError;
use std::sync::{Mutex, PoisonError};

/// "saga", in the header of the file.
const APPLICATION: i32 = 0x7361_6761;

/// Names and statements in order: what is first here is schema 1.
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
];

/// The newest schema that this library knows.
pub(crate) const NEWEST: u32 = MIGRATIONS.len() as u32;

/// The schema of the file: 0 for an empty one.
///
/// # Errors
/// [`StoreError::NotAStore`] if somebody else's tables are in it, [`StoreError::NewerSchema`].
pub(crate) fn identify(connection: &Connection) -> Result<u32, StoreError> {
    identify_up_to(connection, NEWEST)
}

fn identify_up_to(connection: &Connection, newest: u32) -> Result<u32, StoreError> {
    let number = |pragma: &str| connection.pragma_query_value(None, pragma, |row| row.get::<_, i32>(0));
    let read = || -> rusqlite::Result<(i32, i32, i64)> {
        let objects = connection.query_row("SELECT count(*) FROM sqlite_schema", [], |row| row.get(0))?;
        Ok((number("application_id")?, number("user_version")?, objects))
    };
    let (application, version, objects) = read().map_err(|error| crate::fault::store(&error))?;
    if application != APPLICATION
        && let Some(found) = as_a_guest(connection).map_err(|error| crate::fault::store(&error))?
    {
        return if found > newest { Err(StoreError::NewerSchema { found, known: newest }) } else { Ok(found) };
    }
    let Ok(version) = u32::try_from(version) else {
        return Err(StoreError::NotAStore(format!(
            "the SQLite database has user_version {version}, which is not a schema of this library"
        )));
    };
    match (application, version, objects) {
        // Schema and number are written in one commit: somebody changed it.
        (APPLICATION, 0, _) => {
            let words =
                "the SQLite database has the tables of a store, but user_version 0: restore that number, or the file";
            Err(StoreError::NotAStore(words.to_owned()))
        }
        (APPLICATION, version, _) if version > newest => Err(StoreError::NewerSchema { found: version, known: newest }),
        (APPLICATION, version, _) => Ok(version),
        (0, 0, 0) => Ok(0),
        _ => Err(StoreError::NotAStore(format!(
            "the SQLite database belongs to another application (application_id {application}, user_version {version}). If it is yours, add \
             the store to it with `SqliteOptions::beside_other_tables`"
        ))),
    }
}

/// The schema of a store in an application's file. The numbers in the file's header are the application's, so only the table tells.
fn as_a_guest(connection: &Connection) -> rusqlite::Result<Option<u32>> {
    if !connection.table_exists(None, "saga_migrations")? {
        return Ok(None);
    }
    connection.query_row("SELECT coalesce(max(version), 0) FROM saga_migrations", [], |row| row.get(0))
}

/// Marks the file as one that may have a store, whatever else is in it.
pub(crate) fn admit(connection: &Connection) -> rusqlite::Result<()> {
    connection.execute_batch(
        "CREATE TABLE IF NOT EXISTS saga_migrations (
             version INTEGER NOT NULL PRIMARY KEY,
             name    TEXT    NOT NULL,
             applied INTEGER NOT NULL
         ) STRICT",
    )
}

/// Leaves the file as it is.
///
/// # Errors
/// [`StoreError::OlderSchema`], or [`StoreError::NotAStore`] if there is nothing in it.
pub(crate) fn is_newest(connection: &Connection) -> Result<(), StoreError> {
    match identify(connection)? {
        0 => Err(StoreError::NotAStore("the file is empty: create the store first".to_owned())),
        found if found < NEWEST => Err(StoreError::OlderSchema { found, known: NEWEST }),
        _ => Ok(()),
    }
}

/// Brings the file to the newest schema; whichever process comes first does it, the others wait.
pub(crate) fn migrate(connection: &Connection, patience: &Patience, now: Timestamp) -> Result<(), StoreError> {
    migrate_by(connection, patience, now, MIGRATIONS)
}

/// Gives an empty database in memory the newest schema. A simulation opens one for each schedule, so only the first one of a process is
/// migrated, and the others are copies of it.
pub(crate) fn create_in_memory(empty: &mut Connection, patience: &Patience, now: Timestamp) -> Result<(), StoreError> {
    static TEMPLATE: Mutex<Option<Connection>> = Mutex::new(None);
    let copy = |from: &Connection, to: &mut Connection| Backup::new(from, to)?.step(-1).map(drop);
    let mut template = TEMPLATE.lock().unwrap_or_else(PoisonError::into_inner);
    let copied = if let Some(template) = &*template {
        copy(template, empty).and_then(|()| empty.execute("UPDATE saga_migrations SET applied = ?1", [now.0]).map(drop))
    } else {
        migrate(empty, patience, now)?;
        Connection::open_in_memory().and_then(|mut first| copy(empty, &mut first).map(|()| *template = Some(first)))
    };
    copied.map_err(|error| crate::fault::store(&error))
}

fn migrate_by(
    connection: &Connection,
    patience: &Patience,
    now: Timestamp,
    migrations: Migrations,
) -> Result<(), StoreError> {
    let newest = u32::try_from(migrations.len()).unwrap_or(u32::MAX);
    if identify_up_to(connection, newest)? == newest {
        return Ok(());
    }
    patiently(patience, || connection.execute_batch("BEGIN EXCLUSIVE"))?;
    let outcome = identify_up_to(connection, newest)
        .and_then(|version| apply(connection, version, now, migrations).map_err(|error| crate::fault::store(&error)));
    let end = if outcome.is_ok() { "COMMIT" } else { "ROLLBACK" };
    patiently(patience, || connection.execute_batch(end))?;
    outcome
}

fn apply(connection: &Connection, version: u32, now: Timestamp, migrations: Migrations) -> rusqlite::Result<()> {
    let application: i32 = connection.pragma_query_value(None, "application_id", |row| row.get(0))?;
    if application == APPLICATION || as_a_guest(connection)?.is_none() {
        connection.pragma_update(None, "application_id", APPLICATION)?;
        connection.pragma_update(None, "user_version", u32::try_from(migrations.len()).unwrap_or(u32::MAX))?;
    }
    admit(connection)?;
    for (number, (name, sql)) in (1_u32..).zip(migrations).skip(version as usize) {
        connection.execute_batch(sql)?;
        connection.execute(
            "INSERT INTO saga_migrations (version, name, applied) VALUES (?1, ?2, ?3)",
            (number, name, now.0),
        )?;
    }
    Ok(())
}

/// A database in memory with the newest schema.
#[cfg(test)]
pub(crate) fn fresh() -> Connection {
    let connection = Connection::open_in_memory().unwrap();
    let span = std::time::Duration::from_secs(1);
    migrate(&connection, &Patience { busy: span, bound: span }, Timestamp(1)).unwrap();
    connection
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    const PATIENCE: Patience = Patience { busy: Duration::from_secs(1), bound: Duration::from_secs(10) };
    const FIRST: Migrations = &[MIGRATIONS[0]];
    const NEXT: Migrations = &[
        MIGRATIONS[0],
        ("tags", "ALTER TABLE saga_runs ADD COLUMN tag TEXT; UPDATE saga_runs SET tag = saga || '!';"),
    ];
    const BROKEN: Migrations = &[MIGRATIONS[0], NEXT[1], ("broken", "CREATE TABLE half (a); CREATE TABLE half (a);")];

    fn migrated(connection: &Connection, migrations: Migrations) -> Result<(), StoreError> {
        migrate_by(connection, &PATIENCE, Timestamp(7), migrations)
    }

    fn versions(connection: &Connection) -> String {
        let sql = "SELECT group_concat(version || ' ' || name || ' ' || applied, ', ') FROM saga_migrations";
        connection.query_row(sql, [], |row| row.get(0)).unwrap()
    }

    /// A file of the first schema, with a run in it.
    fn older() -> Connection {
        let connection = Connection::open_in_memory().unwrap();
        migrated(&connection, FIRST).unwrap();
        let insert =
            "INSERT INTO saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, created, updated)
                      VALUES ('r', '', 'k', 'approval', 1, 'f', 'd', 'o', 'running', 1, 1)";
        connection.execute(insert, []).unwrap();
        connection
    }

    #[test]
    fn a_copy_in_memory_equals_a_migrated_database() {
        let contents = |connection: &Connection| -> (u32, String, i64) {
            let schema = connection.query_row("SELECT group_concat(sql) FROM sqlite_schema", [], |row| row.get(0));
            let applied = connection.query_row("SELECT sum(applied) FROM saga_migrations", [], |row| row.get(0));
            (identify(connection).unwrap(), schema.unwrap(), applied.unwrap())
        };
        let [mut first, mut second] = [(); 2].map(|()| Connection::open_in_memory().unwrap());
        create_in_memory(&mut first, &PATIENCE, Timestamp(7)).unwrap();
        first.execute_batch("CREATE TABLE own (number)").unwrap();
        create_in_memory(&mut second, &PATIENCE, Timestamp(1)).unwrap();
        assert_eq!(contents(&second), contents(&fresh()));
    }

    #[test]
    fn an_older_file_gets_the_missing_migrations_and_keeps_its_runs() {
        let connection = older();
        assert_eq!(versions(&connection), "1 first 7");
        migrated(&connection, NEXT).unwrap();
        migrated(&connection, NEXT).unwrap();
        assert_eq!(versions(&connection), "1 first 7, 2 tags 7");
        let tag: String = connection.query_row("SELECT tag FROM saga_runs", [], |row| row.get(0)).unwrap();
        assert_eq!(tag, "approval!");
    }

    #[test]
    fn the_first_schema_becomes_the_newest_keeps_its_journals_and_knows_which_rows_cannot_be_read() {
        let connection = older();
        let good = "INSERT INTO saga_runs SELECT '01a283f5-e4c8-7192-9556-d5bafe6c4a04', tenant, 'good', saga, version, '0123456789abcdef',
                        input_digest, owner, state, step, why, error, past_pivot, cancel, length, inbox_last, fence, worker, due, claims,
                        quarantined, quarantined_as, created, updated FROM saga_runs";
        connection.execute(good, []).unwrap();
        let entries = "INSERT INTO saga_journal SELECT run, 7, 1, 'step_intended', 0, 'pay', x'7b7d' FROM saga_runs";
        connection.execute(entries, []).unwrap();
        let left_behind = "PRAGMA foreign_keys = OFF;
                           INSERT INTO saga_journal VALUES ('deleted', 1, 1, 'started', NULL, NULL, x'7b7d');
                           PRAGMA foreign_keys = ON;";
        connection.execute_batch(left_behind).unwrap();
        migrated(&connection, MIGRATIONS).unwrap();
        let shown = "SELECT group_concat(run || ' ' || step || ' ' || status, ', ') FROM saga_steps ORDER BY run";
        let shown: String = connection.query_row(shown, [], |row| row.get(0)).unwrap();
        assert_eq!(shown, "01a283f5-e4c8-7192-9556-d5bafe6c4a04 pay sent, r pay sent");
        let sql = "SELECT group_concat(key, ', ') FROM saga_runs WHERE rowid IN (SELECT row FROM saga_unreadable)";
        let found: String = connection.query_row(sql, [], |row| row.get(0)).unwrap();
        assert_eq!(found, "k");
    }

    #[test]
    fn a_child_shows_as_what_it_last_said() {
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
        let said = |what: &str| format!(r#"{{"child_reported":{{"call":0,"report":{what}}}}}"#);
        assert_eq!(then("child_reported", &said(r#"{"completed":{"output":"1"}}"#)), "done 0 running");
        assert_eq!(then("child_recalled", r#"{"child_recalled":{"call":0}}"#), "recalled 0 running");
        assert_eq!(then("child_reported", &said(r#"{"cancelled":{"why":"w"}}"#)), "undone 0 running");
        connection.execute("DELETE FROM saga_journal WHERE sequence IN (3, 4)", []).unwrap();
        assert_eq!(shown(), "not applied 0 running");
        assert_eq!(then("child_reported", &said(r#"{"abandoned":{"by":"b"}}"#)), "unknown 0 running");
        assert_eq!(then("child_reported", "broken"), "reported 0 running");
    }

    #[test]
    fn an_older_library_refuses_a_newer_file() {
        let connection = older();
        migrated(&connection, NEXT).unwrap();
        let refused = migrated(&connection, FIRST);
        assert!(matches!(refused, Err(StoreError::NewerSchema { found: 2, known: 1 })), "{refused:?}");
    }

    #[test]
    fn a_migration_that_fails_leaves_the_file_as_it_was() {
        let connection = older();
        assert!(migrated(&connection, BROKEN).is_err());
        assert_eq!(versions(&connection), "1 first 7");
        assert_eq!(identify(&connection).unwrap(), 1);
        assert!(connection.is_autocommit());
    }
}
