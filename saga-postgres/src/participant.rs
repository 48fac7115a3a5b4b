//! Deduplication for services that sagas call or send messages to, and that keep their own data in PostgreSQL.
//!
//! A request is recorded in the same transaction as its effect. No saga store is needed.

use crate::schema;
use saga_model::participant::{Action, Undo};
use saga_store::StoreError;
use sqlx::{AssertSqlSafe, Executor, PgConnection, Row};
use std::sync::Arc;
use std::time::Duration;
use uuid::Uuid;

/// Records the requests that a service has received, in a schema of the service's own database.
///
/// Each call runs in the service's own transaction. Its result takes effect when that transaction commits, and is safe
/// under any number of concurrent requests.
///
/// ```no_run
/// # use saga_core::participant::{Action, Undo};
/// # use saga_postgres::{Participant, sqlx};
/// # async fn pay(participant: &Participant, tx: &mut sqlx::PgConnection, key: &str) -> sqlx::Result<()> {
/// match participant.action(tx, key).await? {
///     Action::Act => { /* take the money, in `tx` */ }
///     Action::Done => { /* a duplicate: look up the payment by its key, and give the same response */ }
///     Action::Undone => { /* reject the request */ }
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Debug, Clone)]
pub struct Participant {
    schema: Arc<str>,
}

impl Participant {
    /// Creates a participant whose tables are in this schema. The name may contain lower-case letters, digits and `_`.
    /// Any other name is a [`StoreError::NotAStore`].
    pub fn in_schema(schema: &str) -> Result<Participant, StoreError> {
        Ok(Participant { schema: schema::name(schema)?.into() })
    }

    /// Returns idempotent SQL that creates the schema and its tables.
    pub fn migration(&self) -> String {
        let schema = &self.schema;
        let create_schema = schema::create_schema(schema);
        format!(
            "{create_schema}
             CREATE TABLE IF NOT EXISTS {schema}.saga_requests (
                 key text COLLATE \"C\" NOT NULL PRIMARY KEY, undone boolean NOT NULL,
                 at timestamptz NOT NULL DEFAULT clock_timestamp());
             CREATE TABLE IF NOT EXISTS {schema}.saga_messages (
                 consumer text COLLATE \"C\" NOT NULL, id uuid NOT NULL,
                 at timestamptz NOT NULL DEFAULT clock_timestamp(), PRIMARY KEY (consumer, id));"
        )
    }

    /// Creates the schema and its tables, unless they exist.
    pub async fn install(&self, connection: &mut PgConnection) -> Result<(), sqlx::Error> {
        let schema = &self.schema;
        let installed = format!(
            "SELECT to_regclass('{schema}.saga_requests') IS NOT NULL AND to_regclass('{schema}.saga_messages') IS NOT NULL"
        );
        // A role that may use the tables may lack the privilege to create them.
        if sqlx::query(AssertSqlSafe(installed)).fetch_one(&mut *connection).await?.try_get(0)? {
            return Ok(());
        }
        connection.execute(AssertSqlSafe(self.migration())).await.map(drop)
    }

    /// Records a request to act, and returns how to handle it. Waits for open transactions that use the same key.
    ///
    /// # Errors
    /// Returns an error if the database fails. Under `REPEATABLE READ` and `SERIALIZABLE`, a concurrent request can
    /// also cause a serialization failure: retry the transaction.
    pub async fn action(&self, tx: &mut PgConnection, key: &str) -> Result<Action, sqlx::Error> {
        if self.insert_request(tx, key, false).await? {
            return Ok(Action::Act);
        }
        // `FOR UPDATE` waits for an undo that is in flight.
        let known = format!("SELECT undone FROM {}.saga_requests WHERE key = $1 FOR UPDATE", self.schema);
        let row = sqlx::query(AssertSqlSafe(known)).bind(key).fetch_one(tx).await?;
        Ok(if row.try_get(0)? { Action::Undone } else { Action::Done })
    }

    /// Records a request to undo, and returns how to handle it. A later action with this key gets [`Action::Undone`].
    /// Fails like [`Participant::action`].
    pub async fn undo(&self, tx: &mut PgConnection, key: &str) -> Result<Undo, sqlx::Error> {
        if self.insert_request(tx, key, true).await? {
            return Ok(Undo::Nothing);
        }
        let undone = format!(
            "UPDATE {}.saga_requests SET undone = true, at = clock_timestamp() WHERE key = $1 AND NOT undone",
            self.schema
        );
        let undone = sqlx::query(AssertSqlSafe(undone)).bind(key).execute(tx).await?;
        Ok(if undone.rows_affected() == 1 { Undo::Undo } else { Undo::Nothing })
    }

    async fn insert_request(&self, tx: &mut PgConnection, key: &str, undone: bool) -> Result<bool, sqlx::Error> {
        let insert = format!(
            "INSERT INTO {}.saga_requests (key, undone) VALUES ($1, $2) ON CONFLICT (key) DO NOTHING",
            self.schema
        );
        let inserted = sqlx::query(AssertSqlSafe(insert)).bind(key).bind(undone).execute(tx).await?;
        Ok(inserted.rows_affected() == 1)
    }

    /// Records a message, and returns whether this consumer sees it for the first time. An outbox delivers at least
    /// once, so write the message's effects in the same transaction, and only if it is new. Fails like
    /// [`Participant::action`].
    pub async fn is_new(&self, tx: &mut PgConnection, consumer: &str, message: Uuid) -> Result<bool, sqlx::Error> {
        let insert = format!(
            "INSERT INTO {}.saga_messages (consumer, id) VALUES ($1, $2) ON CONFLICT (consumer, id) DO NOTHING",
            self.schema
        );
        let inserted = sqlx::query(AssertSqlSafe(insert)).bind(consumer).bind(message).execute(tx).await?;
        Ok(inserted.rows_affected() == 1)
    }

    /// Deletes records older than `older_than`, and returns their number. A forgotten request or message counts as new,
    /// so choose a duration longer than any of them can be in flight.
    pub async fn forget(&self, connection: &mut PgConnection, older_than: Duration) -> Result<u64, sqlx::Error> {
        let interval = crate::workers::interval(older_than);
        let mut deleted = 0;
        for table in ["saga_requests", "saga_messages"] {
            let forget = format!("DELETE FROM {}.{table} WHERE at < clock_timestamp() - $1", self.schema);
            deleted +=
                sqlx::query(AssertSqlSafe(forget)).bind(interval).execute(&mut *connection).await?.rows_affected();
        }
        Ok(deleted)
    }
}
