//! Creates and migrates the tables.
//!
//! MySQL commits each DDL statement implicitly, so a migration is not atomic. Its statements are safe to repeat, and
//! its number is recorded last. The next process to open the store completes an interrupted migration.

use crate::connection::{Fault, Pipeline, Sql, sql};
use crate::statements::STATE_INDEX;
use saga_core::store::StoreError;
use saga_core::store::backend::new_store_id;
use std::collections::HashMap;

/// The SQL of each migration. The first is schema version 1. Running workers select `*` and insert by position, so a
/// later migration must add its columns as `INVISIBLE`.
const MIGRATIONS: &[&str] = &[include_str!("migrations/001_first.sql")];

const NEWEST: u32 = MIGRATIONS.len() as u32;

const PREAMBLE: &str = "CREATE TABLE IF NOT EXISTS saga_migrations (
    number  INT UNSIGNED NOT NULL PRIMARY KEY,
    applied DATETIME     NOT NULL
) ENGINE = InnoDB;\n";

/// The name of the lock that serializes migrations. Names are shared by all databases, and have at most 64 characters.
const LOCK: &str = "CONCAT('typed-sagas ', LEFT(SHA2(DATABASE(), 256), 32))";

/// Returns the migrations after `version` as one script.
pub(crate) fn script(version: u32) -> String {
    let record = |number: u32| {
        format!(
            "INSERT INTO saga_migrations VALUES ({number}, UTC_TIMESTAMP()) ON DUPLICATE KEY UPDATE number = number;"
        )
    };
    let mut script = PREAMBLE.to_owned();
    for (number, text) in (1..).zip(MIGRATIONS).skip(version as usize) {
        script.push_str(&format!("\n{text}\n{}\n", record(number)));
    }
    script
}

/// Splits a script into its statements, and drops its comment lines.
fn statements(script: &str) -> Vec<String> {
    let lines: Vec<&str> = script.lines().filter(|line| !line.trim_start().starts_with("--")).collect();
    lines.join("\n").split(';').map(str::trim).filter(|text| !text.is_empty()).map(str::to_owned).collect()
}

/// Returns the storage engine of each of the store's tables.
async fn tables(pipeline: &mut Pipeline<'_>) -> Result<HashMap<String, String>, Fault> {
    let sql = sql!(
        "SELECT table_name, COALESCE(engine, 'a view') FROM information_schema.tables
         WHERE table_schema = DATABASE() AND table_name LIKE 'saga%'"
    );
    Ok(pipeline.select(sql).await?.into_iter().collect())
}

/// Returns the number of the last complete migration, or 0 if there is none.
pub(crate) async fn version(pipeline: &mut Pipeline<'_>) -> Result<u32, Fault> {
    if !tables(pipeline).await?.contains_key("saga_migrations") {
        return Ok(0);
    }
    let found = pipeline.select(sql!("SELECT number FROM saga_migrations ORDER BY number DESC LIMIT 1")).await?.pop();
    match found.unwrap_or(0) {
        found if found > NEWEST => Err(StoreError::NewerSchema { found, known: NEWEST }.into()),
        found => Ok(found),
    }
}

/// Checks that the schema has the latest version, without changing it.
pub(crate) async fn check_version(pipeline: &mut Pipeline<'_>) -> Result<(), Fault> {
    let message = "the database has no store: create it first with `saga store migrate`, or name another database";
    match version(pipeline).await? {
        NEWEST => Ok(()),
        0 => Err(StoreError::NotAStore(message.to_owned()).into()),
        found => Err(StoreError::OlderSchema { found, known: NEWEST }.into()),
    }
}

/// Migrates the schema to the latest version. Several processes may call this concurrently.
pub(crate) async fn migrate(pipeline: &mut Pipeline<'_>) -> Result<(), Fault> {
    if version(pipeline).await? == NEWEST {
        return Ok(());
    }
    // The lock belongs to the connection, so the server releases it if this process dies.
    while pipeline.select::<Option<bool>>(sql!("SELECT GET_LOCK({LOCK}, 1)")).await? != [Some(true)] {
        tracing::info!("waiting for another process to migrate the schema");
    }
    let applied = apply(pipeline).await;
    if !applied.as_ref().is_err_and(Fault::is_lost) {
        pipeline.fetch(sql!("DO RELEASE_LOCK({LOCK})")).await?;
    }
    applied.map_err(|fault| match fault.server_error() {
        Some(error) if fault.is_schema_error() => Fault::Store(StoreError::NotAStore(format!(
            "the store's tables cannot be created ({error}). Grant the user `CREATE`, or have an administrator run the \
             script from `saga store migrate --print` or `MySqlStore::migrations`"
        ))),
        _ => fault,
    })
}

async fn apply(pipeline: &mut Pipeline<'_>) -> Result<(), Fault> {
    let found = version(pipeline).await?;
    for statement in statements(&script(found)) {
        pipeline.execute(Sql::new(&statement, &[])).await?;
    }
    if found == 0 {
        let (name, id) = new_store_id();
        pipeline.execute(sql!("INSERT IGNORE INTO saga_registers VALUES (?, ?)", name, id)).await?;
    }
    Ok(())
}

/// Describes the tables that are missing or not transactional, if there are any.
pub(crate) async fn problem(pipeline: &mut Pipeline<'_>) -> Result<Option<String>, Fault> {
    let found = tables(pipeline).await?;
    let statements = statements(&script(0));
    let created =
        statements.iter().filter_map(|text| text.strip_prefix("CREATE TABLE IF NOT EXISTS ")?.split(' ').next());
    let mut problems = Vec::new();
    for table in created {
        match found.get(table).map(String::as_str) {
            Some("InnoDB") => {}
            Some(engine) => problems.push(format!("the table {table} must use InnoDB, not {engine}")),
            None => problems.push(format!("the table {table} is missing, or the user has no privilege on it")),
        }
    }
    Ok(if problems.is_empty() { None } else { Some(problems.join("; ")) })
}

/// Advises the index on states if a large store lacks it. It is not a migration, because the store's user need not have
/// the `INDEX` privilege, and because earlier releases work with and without it.
pub(crate) async fn missing_index(pipeline: &mut Pipeline<'_>) -> Result<Option<String>, Fault> {
    const ADVICE: &str = "counts, and searches for abandoned runs and for amounts, read all ended runs: have an administrator run \
        `CREATE INDEX by_state ON saga_runs (state, created)`";
    let index = sql!("{STATE_INDEX}");
    let large = sql!("SELECT 1 FROM saga_runs LIMIT 1 OFFSET 10000");
    let is_missing = match pipeline.fetch(index).await {
        // `problem` reports a missing table.
        Err(fault) if fault.is_schema_error() => false,
        found => found?.is_empty(),
    };
    if !is_missing {
        return Ok(None);
    }
    let is_large = !pipeline.fetch(large).await?.is_empty();
    Ok(if is_large { Some(ADVICE.to_owned()) } else { None })
}
