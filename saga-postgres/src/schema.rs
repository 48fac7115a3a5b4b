//! Schema migrations, and the checks of the server that run when the store opens.

use crate::dedicated_connection::{DedicatedConnection, work};
use crate::fault::{Fault, code};
use crate::long_transaction;
use crate::servers::Servers;
use crate::session::DURABLE_STORAGE;
use saga_store::StoreError;
use sqlx::postgres::PgRow;
use sqlx::{AssertSqlSafe, Executor, FromRow, PgConnection};

/// The name and SQL of each migration. The first is schema version 1.
const MIGRATIONS: &[(&str, &str)] = &[
    ("first", include_str!("migrations/001_first.sql")),
    ("operators", include_str!("migrations/002_operators.sql")),
    ("cheaper_commits", include_str!("migrations/003_cheaper_commits.sql")),
    ("figures", include_str!("migrations/004_figures.sql")),
    ("dead_letters", include_str!("migrations/005_dead_letters.sql")),
    (
        "ways_to_start",
        concat!(
            include_str!("migrations/006/transactions.sql"),
            include_str!("migrations/006/checks.sql"),
            include_str!("migrations/006/functions.sql"),
            include_str!("migrations/006/schedules.sql"),
            include_str!("migrations/006/turns.sql"),
            include_str!("migrations/006/labels.sql"),
            include_str!("migrations/006/blobs.sql"),
        ),
    ),
    ("registers", include_str!("migrations/007_registers.sql")),
    (
        "retention",
        concat!(
            include_str!("migrations/008/retention.sql"),
            include_str!("migrations/008/deduplication.sql"),
            include_str!("migrations/008/starts.sql"),
        ),
    ),
    ("commit_as_owner", include_str!("migrations/009_commit_as_owner.sql")),
    ("message_runs", include_str!("migrations/010_message_runs.sql")),
    (
        "isolation_and_queue_order",
        concat!(
            include_str!("migrations/011/tables.sql"),
            include_str!("migrations/011/items.sql"),
            include_str!("migrations/011/starts.sql"),
        ),
    ),
    ("latest_revision", include_str!("migrations/012_latest_revision.sql")),
    ("priority", concat!(include_str!("migrations/013/priority.sql"), include_str!("migrations/013/starts.sql"))),
    ("failing_runs", include_str!("migrations/014_failing_runs.sql")),
    ("start_keys", include_str!("migrations/015_start_keys.sql")),
    ("purge_rules", include_str!("migrations/016_purge_rules.sql")),
];

const NEWEST: u32 = MIGRATIONS.len() as u32;

/// The locks that migrations need on busy tables: migration number, table and mode. They are taken up front, in the
/// order in which workers lock the tables. Taken after an index build, they would deadlock with workers every time.
const LOCKS: &[(u32, &str, &str)] = &[
    (10, "saga_outbox", "ACCESS EXCLUSIVE"),
    (13, "saga_runs", "ACCESS EXCLUSIVE"),
    (15, "saga_runs", "SHARE ROW EXCLUSIVE"),
    (11, "saga_journal", "ACCESS EXCLUSIVE"),
    (6, "saga_inbox", "ACCESS EXCLUSIVE"),
];

/// Validates a schema name, and returns it as a quoted identifier.
pub(crate) fn name(schema: &str) -> Result<String, StoreError> {
    let is_valid = |character: char| character.is_ascii_lowercase() || character.is_ascii_digit() || character == '_';
    let has_valid_length = (1..=63).contains(&schema.len());
    let starts_with_digit = schema.starts_with(|first: char| first.is_ascii_digit());
    if has_valid_length && !starts_with_digit && schema.chars().all(is_valid) {
        return Ok(format!("\"{schema}\""));
    }
    Err(StoreError::NotAStore(format!(
        "\"{schema}\" is not a valid schema name: use 1 to 63 lower-case letters, digits and `_`, and start with a letter or `_`"
    )))
}

/// Returns all migrations as one script, to be run by hand.
pub(crate) fn script(schema: &str) -> String {
    let mut script = format!("{}\n", preamble(schema));
    for (number, (name, text)) in (1..).zip(MIGRATIONS) {
        script.push_str(&format!("\n{}\n{}\n", text.replace("{schema}", schema), record(schema, number, name)));
    }
    script
}

/// Returns SQL that creates the schema unless it exists. `IF NOT EXISTS` is not enough, because the server first checks
/// whether the role may create schemas.
pub(crate) fn create_schema(schema: &str) -> String {
    format!(
        "DO $$ BEGIN IF to_regnamespace('{schema}') IS NULL THEN CREATE SCHEMA IF NOT EXISTS {schema}; END IF; END $$;"
    )
}

/// Returns SQL that creates the schema and the table of applied migrations, unless they exist.
fn preamble(schema: &str) -> String {
    let create_schema = create_schema(schema);
    format!(
        "{create_schema}\n\
         CREATE TABLE IF NOT EXISTS {schema}.saga_migrations (number bigint NOT NULL PRIMARY KEY, name text NOT NULL, \
         applied timestamptz NOT NULL DEFAULT clock_timestamp());"
    )
}

/// Returns SQL that records a migration as applied.
fn record(schema: &str, number: u32, name: &str) -> String {
    format!("INSERT INTO {schema}.saga_migrations (number, name) VALUES ({number}, '{name}');")
}

/// Migrates the schema to the latest version. Several processes may call this concurrently. For the errors, see
/// [`crate::PgOptions::open`].
pub(crate) async fn migrate(
    servers: &Servers,
    dedicated: &mut DedicatedConnection,
    observer: &mut DedicatedConnection,
    schema: &str,
) -> Result<(), Fault> {
    let found = version(dedicated, schema).await?;
    if let Some(reason) = encoding_problem(dedicated).await? {
        match found {
            None => return Err(StoreError::Unsafe(reason).into()),
            // An earlier release created this store, and its data must stay accessible.
            Some(_) => tracing::warn!(why = reason, "some text cannot be stored; runs that contain it are quarantined"),
        }
    }
    match found.unwrap_or(0) {
        NEWEST => Ok(()),
        found if found > NEWEST => Err(StoreError::NewerSchema { found, known: NEWEST }.into()),
        from => {
            let (role,): (String,) = select_one(dedicated, "SELECT current_user::text").await?;
            tracing::info!(from, to = NEWEST, "migrating the schema; writes may wait meanwhile");
            let name = schema.to_owned();
            let work = work!(connection, [name] apply(connection, &name));
            let applied = long_transaction::transact(servers, dedicated, observer, work).await;
            applied.map_err(|fault| with_advice(fault, &role, schema))
        }
    }
}

/// Returns the number of the last applied migration, or `None` if there is no store.
async fn version(dedicated: &mut DedicatedConnection, schema: &str) -> Result<Option<u32>, Fault> {
    let name = schema.to_owned();
    dedicated.transact(work!(connection, [name] applied(connection, &name))).await
}

async fn select_one<T>(dedicated: &mut DedicatedConnection, sql: &'static str) -> Result<T, Fault>
where
    T: for<'r> FromRow<'r, PgRow> + Send + Unpin + 'static,
{
    dedicated.perform(work!(connection, [] sqlx::query_as(sql).persistent(false).fetch_one(connection))).await
}

/// Adds advice if a migration lacks a privilege or a lock.
fn with_advice(fault: Fault, role: &str, schema: &str) -> Fault {
    const INSUFFICIENT_PRIVILEGE: &str = "42501";
    const LOCK_NOT_AVAILABLE: &str = "55P03";
    match fault {
        Fault::Sql(error) if code(&error) == INSUFFICIENT_PRIVILEGE => Fault::Store(StoreError::NotAStore(format!(
            "the role {role} may not create the store's tables ({error}). Have an administrator run the script that \
             `PgStore::migrations` returns, or give the role a schema of its own: CREATE SCHEMA {schema} AUTHORIZATION \"{role}\""
        ))),
        Fault::Sql(error) if code(&error) == LOCK_NOT_AVAILABLE => Fault::Store(StoreError::Unavailable(format!(
            "the migration cannot lock the store's tables ({error}): end long transactions and backups, and try again"
        ))),
        fault => fault,
    }
}

/// Returns a message with advice if the database's encoding is not UTF-8.
async fn encoding_problem(dedicated: &mut DedicatedConnection) -> Result<Option<String>, Fault> {
    let sql = "SELECT current_database()::text, current_setting('server_encoding')";
    let (database, encoding): (String, String) = select_one(dedicated, sql).await?;
    if encoding == "UTF8" {
        return Ok(None);
    }
    Ok(Some(format!(
        "the database {database} has the encoding {encoding}, which cannot store all text. Create and use another one: \
         CREATE DATABASE {database}_utf8 ENCODING 'UTF8' TEMPLATE template0"
    )))
}

/// Checks that the schema has the latest version, without changing it.
pub(crate) async fn check_version(dedicated: &mut DedicatedConnection, schema: &str) -> Result<(), Fault> {
    match version(dedicated, schema).await? {
        None => Err(Fault::Store(StoreError::NotAStore(format!(
            "the database has no store in the schema {schema}: create it first with `saga store migrate`, or name another schema"
        )))),
        Some(found) if found > NEWEST => Err(StoreError::NewerSchema { found, known: NEWEST }.into()),
        Some(found) if found < NEWEST => Err(StoreError::OlderSchema { found, known: NEWEST }.into()),
        Some(_) => Ok(()),
    }
}

/// Applies the missing migrations in an open transaction.
async fn apply(connection: &mut PgConnection, schema: &str) -> Result<(), Fault> {
    // If two processes create the schema concurrently, one gets a unique violation and retries.
    connection.execute(AssertSqlSafe(preamble(schema))).await?;
    // Another process may be migrating, so wait without a timeout. Waiting for this lock blocks no worker.
    let timeout: String =
        sqlx::query_scalar("SELECT current_setting('lock_timeout')").fetch_one(&mut *connection).await?;
    let lock = format!(
        "SET LOCAL lock_timeout = 0; LOCK TABLE {schema}.saga_migrations IN EXCLUSIVE MODE; SET LOCAL lock_timeout = '{timeout}'"
    );
    connection.execute(AssertSqlSafe(lock)).await?;
    let done = applied(connection, schema).await?.unwrap_or(0);
    // Take the locks of the migrations that are still to come. A new store (`done` is 0) has no tables to lock.
    for &(number, table, mode) in LOCKS {
        if done > 0 && number > done {
            connection.execute(AssertSqlSafe(format!("LOCK TABLE {schema}.{table} IN {mode} MODE"))).await?;
        }
    }
    for (number, (name, text)) in (1..).zip(MIGRATIONS).skip(done as usize) {
        let step = format!("{}\n{}", text.replace("{schema}", schema), record(schema, number, name));
        connection.execute(AssertSqlSafe(step)).await?;
    }
    Ok(())
}

/// Like [`version`], in an open transaction.
async fn applied(connection: &mut PgConnection, schema: &str) -> Result<Option<u32>, Fault> {
    let table = format!("{schema}.saga_migrations");
    let exists = sqlx::query_scalar::<_, bool>("SELECT to_regclass($1) IS NOT NULL").persistent(false).bind(&table);
    if !exists.fetch_one(&mut *connection).await? {
        return Ok(None);
    }
    let last = sqlx::query_scalar::<_, i64>(AssertSqlSafe(format!("SELECT coalesce(max(number), 0) FROM {table}")));
    Ok(Some(u32::try_from(last.persistent(false).fetch_one(connection).await?).unwrap_or(u32::MAX)))
}

/// Returns [`StoreError::Unsafe`] unless the server makes commits durable.
pub(crate) async fn check_durability(dedicated: &mut DedicatedConnection, durable_storage: bool) -> Result<(), Fault> {
    let sql = "SELECT current_setting('fsync'), current_setting('synchronous_commit')";
    let (fsync, commit): (String, String) = select_one(dedicated, sql).await?;
    let reaches_storage = fsync == "on" || durable_storage;
    if !reaches_storage || commit == "off" {
        let message = format!(
            "the server runs with fsync = {fsync} and synchronous_commit = {commit}, and neither may be off. {DURABLE_STORAGE}"
        );
        return Err(Fault::Store(StoreError::Unsafe(message)));
    }
    Ok(())
}
