//! Idempotency for services that receive requests or messages from sagas and keep their own data in SQLite.
//!
//! A request is recorded in the same transaction as its effect. The service needs no saga store.

use rusqlite::{Connection, params};
use saga_model::participant::{Action, Undo};
use saga_store::{Clock, SystemClock};
use std::time::Duration;
use uuid::Uuid;

/// Deduplicates requests and messages in the service's own database.
///
/// Pass the service's connection, inside a transaction that started with `BEGIN IMMEDIATE`. A result is valid only if
/// that transaction commits.
///
/// ```
/// # use saga_core::participant::{Action, Undo};
/// # use saga_sqlite::{Participant, rusqlite};
/// # fn main() -> rusqlite::Result<()> {
/// let service = rusqlite::Connection::open_in_memory()?;
/// Participant::install(&service)?;
/// assert_eq!(Participant::action(&service, "a:0:pay")?, Action::Act);
/// assert_eq!(Participant::action(&service, "a:0:pay")?, Action::Done, "a duplicate does nothing");
/// assert_eq!(Participant::undo(&service, "a:0:pay")?, Undo::Undo);
/// assert_eq!(Participant::undo(&service, "b:0:pay")?, Undo::Nothing, "the action never arrived");
/// assert_eq!(Participant::action(&service, "b:0:pay")?, Action::Undone, "a late action must not run");
/// # Ok(())
/// # }
/// ```
#[derive(Debug, Clone, Copy)]
pub struct Participant;

impl Participant {
    /// The idempotent SQL that creates the tables.
    pub const MIGRATION: &str = "
        CREATE TABLE IF NOT EXISTS saga_requests (
            key TEXT NOT NULL PRIMARY KEY, undone INTEGER NOT NULL, at INTEGER NOT NULL) STRICT;
        CREATE TABLE IF NOT EXISTS saga_messages (
            consumer TEXT NOT NULL, id TEXT NOT NULL, at INTEGER NOT NULL, PRIMARY KEY (consumer, id)) STRICT;";

    /// Creates the tables if they do not exist.
    pub fn install(connection: &Connection) -> rusqlite::Result<()> {
        connection.execute_batch(Participant::MIGRATION)
    }

    /// Records a request for the action with this key, and returns how to handle it.
    pub fn action(tx: &Connection, key: &str) -> rusqlite::Result<Action> {
        if Participant::insert_if_new(tx, key, false)? {
            return Ok(Action::Act);
        }
        let is_undone = tx.query_row("SELECT undone FROM saga_requests WHERE key = ?1", [key], |row| row.get(0))?;
        Ok(if is_undone { Action::Undone } else { Action::Done })
    }

    /// Records a request to undo the action with this key, and returns how to handle it. An action that arrives later
    /// is refused.
    pub fn undo(tx: &Connection, key: &str) -> rusqlite::Result<Undo> {
        if Participant::insert_if_new(tx, key, true)? {
            return Ok(Undo::Nothing);
        }
        let undone = tx.execute(
            "UPDATE saga_requests SET undone = 1, at = ?2 WHERE key = ?1 AND NOT undone",
            params![key, SystemClock.reading().0],
        )?;
        Ok(if undone == 1 { Undo::Undo } else { Undo::Nothing })
    }

    fn insert_if_new(tx: &Connection, key: &str, undone: bool) -> rusqlite::Result<bool> {
        let inserted = tx.execute(
            "INSERT INTO saga_requests (key, undone, at) VALUES (?1, ?2, ?3) ON CONFLICT (key) DO NOTHING",
            params![key, undone, SystemClock.reading().0],
        )?;
        Ok(inserted == 1)
    }

    /// Records a message, and returns whether this consumer sees it for the first time. An outbox delivers at least
    /// once, so write the message's effects in the same transaction, and only if it is new.
    pub fn is_new(tx: &Connection, consumer: &str, message: Uuid) -> rusqlite::Result<bool> {
        let inserted = tx.execute(
            "INSERT INTO saga_messages (consumer, id, at) VALUES (?1, ?2, ?3) ON CONFLICT (consumer, id) DO NOTHING",
            params![consumer, message.to_string(), SystemClock.reading().0],
        )?;
        Ok(inserted == 1)
    }

    /// Deletes the records older than `older_than`, and returns their number. Choose a duration longer than any request
    /// or message can be in flight: once a record is deleted, a duplicate counts as new.
    pub fn forget(connection: &Connection, older_than: Duration) -> rusqlite::Result<usize> {
        let before = SystemClock.reading().minus(older_than).0;
        let requests = connection.execute("DELETE FROM saga_requests WHERE at < ?1", [before])?;
        Ok(requests + connection.execute("DELETE FROM saga_messages WHERE at < ?1", [before])?)
    }
}
