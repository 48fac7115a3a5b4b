//! For services that are called by sagas, or hear messages of them, and keep their own rows in PostgreSQL.
//!
//! Decides that what is remembered about a request is written in the transaction of what the request does. Needs no store of sagas.

use crate::schema;
use saga_model::participant::{Action, Undo};
use saga_store::StoreError;
use sqlx::{AssertSqlSafe, Executor, PgConnection, Row};
use std::sync::Arc;
use std::time::Duration;
use uuid::Uuid;

/// Remembers which requests came, in a schema of the service's own database. Every call takes the service's own transaction: what it says
/// holds if that is committed, and then for all who come later, however many ask at the same time.
///
/// ```no_run
/// # use saga_core::participant::{Action, Undo};
/// # use saga_postgres::{Participant, sqlx};
/// # async fn pay(participant: &Participant, tx: &mut sqlx::PgConnection, key: &str) -> Result<(), Box<dyn std::error::Error>> {
/// match participant.action(tx, key).await? {
///     Action::Act => { /* take the money, in `tx` */ }
///     Action::Done => { /* answer as the first time: look the payment up by its key */ }
///     Action::Undone => { /* refuse it */ }
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Debug, Clone)]
pub struct Participant {
    schema: Arc<str>,
}

impl Participant {
    /// One that keeps its tables in this schema: lower-case letters, digits and `_`.
    ///
    /// # Errors
    /// [`StoreError::NotAStore`] if that is no name for a schema.
    pub fn in_schema(schema: &str) -> Result<Participant, StoreError> {
        Ok(Participant { schema: schema::name(schema)?.into() })
    }

    /// The statements that make the schema and its tables; they may be run again.
    pub fn migration(&self) -> String {
        let schema = &self.schema;
        let make = schema::make(schema);
        format!(
            "{make}
             CREATE TABLE IF NOT EXISTS {schema}.saga_requests (
                 key text COLLATE \"C\" NOT NULL PRIMARY KEY, undone boolean NOT NULL,
                 at timestamptz NOT NULL DEFAULT clock_timestamp());
             CREATE TABLE IF NOT EXISTS {schema}.saga_messages (
                 consumer text COLLATE \"C\" NOT NULL, id uuid NOT NULL,
                 at timestamptz NOT NULL DEFAULT clock_timestamp(), PRIMARY KEY (consumer, id));"
        )
    }

    /// Makes the schema and its tables, unless they are there.
    ///
    /// # Errors
    /// When the database refuses it, or cannot be reached.
    pub async fn install(&self, connection: &mut PgConnection) -> Result<(), sqlx::Error> {
        let schema = &self.schema;
        let ask = format!(
            "SELECT to_regclass('{schema}.saga_requests') IS NOT NULL AND to_regclass('{schema}.saga_messages') IS NOT NULL"
        );
        // Whoever may use them need not be allowed to make them.
        if sqlx::query(AssertSqlSafe(ask)).fetch_one(&mut *connection).await?.try_get(0)? {
            return Ok(());
        }
        connection.execute(AssertSqlSafe(self.migration())).await.map(drop)
    }

    /// What to do with a request to act. Waits for others who ask about the same key in transactions that are open.
    ///
    /// # Errors
    /// When the database fails; under `REPEATABLE READ` and `SERIALIZABLE` also where others were first: repeat the transaction then.
    pub async fn action(&self, tx: &mut PgConnection, key: &str) -> Result<Action, sqlx::Error> {
        if self.came_first(tx, key, false).await? {
            return Ok(Action::Act);
        }
        // Locked: an undo that is on its way is waited for.
        let known = format!("SELECT undone FROM {}.saga_requests WHERE key = $1 FOR UPDATE", self.schema);
        let row = sqlx::query(AssertSqlSafe(known)).bind(key).fetch_one(tx).await?;
        Ok(if row.try_get(0)? { Action::Undone } else { Action::Done })
    }

    /// What to do with a request to undo. An action that comes after it is refused.
    ///
    /// # Errors
    /// As [`Participant::action`].
    pub async fn undo(&self, tx: &mut PgConnection, key: &str) -> Result<Undo, sqlx::Error> {
        if self.came_first(tx, key, true).await? {
            return Ok(Undo::Nothing);
        }
        let undone = format!(
            "UPDATE {}.saga_requests SET undone = true, at = clock_timestamp() WHERE key = $1 AND NOT undone",
            self.schema
        );
        let undone = sqlx::query(AssertSqlSafe(undone)).bind(key).execute(tx).await?;
        Ok(if undone.rows_affected() == 1 { Undo::Undo } else { Undo::Nothing })
    }

    async fn came_first(&self, tx: &mut PgConnection, key: &str, undone: bool) -> Result<bool, sqlx::Error> {
        let insert = format!(
            "INSERT INTO {}.saga_requests (key, undone) VALUES ($1, $2) ON CONFLICT (key) DO NOTHING",
            self.schema
        );
        let inserted = sqlx::query(AssertSqlSafe(insert)).bind(key).bind(undone).execute(tx).await?;
        Ok(inserted.rows_affected() == 1)
    }

    /// Whether a message comes to this consumer for the first time: an outbox delivers at least once. Write what follows from it in the same
    /// transaction, or, if it is not the first time, nothing.
    ///
    /// # Errors
    /// As [`Participant::action`].
    pub async fn is_new(&self, tx: &mut PgConnection, consumer: &str, message: Uuid) -> Result<bool, sqlx::Error> {
        let insert = format!(
            "INSERT INTO {}.saga_messages (consumer, id) VALUES ($1, $2) ON CONFLICT (consumer, id) DO NOTHING",
            self.schema
        );
        let inserted = sqlx::query(AssertSqlSafe(insert)).bind(consumer).bind(message).execute(tx).await?;
        Ok(inserted.rows_affected() == 1)
    }

    /// Forgets what is older; how much that was. Longer than any request or message may be under way: what is forgotten is new again.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn forget(&self, connection: &mut PgConnection, older_than: Duration) -> Result<u64, sqlx::Error> {
        let span = crate::workers::span(older_than);
        let mut gone = 0;
        for table in ["saga_requests", "saga_messages"] {
            let forget = format!("DELETE FROM {}.{table} WHERE at < clock_timestamp() - $1", self.schema);
            gone += sqlx::query(AssertSqlSafe(forget)).bind(span).execute(&mut *connection).await?.rows_affected();
        }
        Ok(gone)
    }
}
