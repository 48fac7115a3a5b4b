//! For services that are called by sagas, or hear messages of them, and keep their own rows in SQLite.
//!
//! Decides that what is remembered about a request is written in the transaction of what the request does. Needs no store of sagas.

use rusqlite::{Connection, params};
use saga_model::participant::{Action, Undo};
use saga_store::{Clock, SystemClock};
use std::time::Duration;
use uuid::Uuid;

/// Remembers which requests came, in the service's own database. Every call takes the service's own connection, within a transaction that
/// began with `BEGIN IMMEDIATE`: what it says holds if that is committed.
///
/// ```
/// # use saga_core::participant::{Action, Undo};
/// # use saga_sqlite::{Participant, rusqlite};
/// # fn main() -> rusqlite::Result<()> {
/// let service = rusqlite::Connection::open_in_memory()?;
/// Participant::install(&service)?;
/// assert_eq!(Participant::action(&service, "a:0:pay")?, Action::Act);
/// assert_eq!(Participant::action(&service, "a:0:pay")?, Action::Done, "a second one does nothing");
/// assert_eq!(Participant::undo(&service, "a:0:pay")?, Undo::Undo);
/// assert_eq!(Participant::undo(&service, "b:0:pay")?, Undo::Nothing, "it never came");
/// assert_eq!(Participant::action(&service, "b:0:pay")?, Action::Undone, "and now it must not");
/// # Ok(())
/// # }
/// ```
#[derive(Debug, Clone, Copy)]
pub struct Participant;

impl Participant {
    /// The statements that make the tables; they may be run again.
    pub const MIGRATION: &str = "
        CREATE TABLE IF NOT EXISTS saga_requests (
            key TEXT NOT NULL PRIMARY KEY, undone INTEGER NOT NULL, at INTEGER NOT NULL) STRICT;
        CREATE TABLE IF NOT EXISTS saga_messages (
            consumer TEXT NOT NULL, id TEXT NOT NULL, at INTEGER NOT NULL, PRIMARY KEY (consumer, id)) STRICT;";

    /// Makes the tables, unless they are there.
    ///
    /// # Errors
    /// When the database refuses it.
    pub fn install(connection: &Connection) -> rusqlite::Result<()> {
        connection.execute_batch(Participant::MIGRATION)
    }

    /// What to do with a request to act.
    ///
    /// # Errors
    /// When the database fails.
    pub fn action(tx: &Connection, key: &str) -> rusqlite::Result<Action> {
        if Participant::came_first(tx, key, false)? {
            return Ok(Action::Act);
        }
        let known = tx.query_row("SELECT undone FROM saga_requests WHERE key = ?1", [key], |row| row.get(0))?;
        Ok(if known { Action::Undone } else { Action::Done })
    }

    /// What to do with a request to undo. An action that comes after it is refused.
    ///
    /// # Errors
    /// When the database fails.
    pub fn undo(tx: &Connection, key: &str) -> rusqlite::Result<Undo> {
        if Participant::came_first(tx, key, true)? {
            return Ok(Undo::Nothing);
        }
        let undone = tx.execute(
            "UPDATE saga_requests SET undone = 1, at = ?2 WHERE key = ?1 AND NOT undone",
            params![key, SystemClock.reading().0],
        )?;
        Ok(if undone == 1 { Undo::Undo } else { Undo::Nothing })
    }

    fn came_first(tx: &Connection, key: &str, undone: bool) -> rusqlite::Result<bool> {
        let inserted = tx.execute(
            "INSERT INTO saga_requests (key, undone, at) VALUES (?1, ?2, ?3) ON CONFLICT (key) DO NOTHING",
            params![key, undone, SystemClock.reading().0],
        )?;
        Ok(inserted == 1)
    }

    /// Whether a message comes to this consumer for the first time: an outbox delivers at least once. Write what follows from it in the same
    /// transaction, or, if it is not the first time, nothing.
    ///
    /// # Errors
    /// When the database fails.
    pub fn is_new(tx: &Connection, consumer: &str, message: Uuid) -> rusqlite::Result<bool> {
        let inserted = tx.execute(
            "INSERT INTO saga_messages (consumer, id, at) VALUES (?1, ?2, ?3) ON CONFLICT (consumer, id) DO NOTHING",
            params![consumer, message.to_string(), SystemClock.reading().0],
        )?;
        Ok(inserted == 1)
    }

    /// Forgets what is older; how much that was. Longer than any request or message may be under way: what is forgotten is new again.
    ///
    /// # Errors
    /// When the database fails.
    pub fn forget(connection: &Connection, older_than: Duration) -> rusqlite::Result<usize> {
        let before = SystemClock.reading().minus(older_than).0;
        let requests = connection.execute("DELETE FROM saga_requests WHERE at < ?1", [before])?;
        Ok(requests + connection.execute("DELETE FROM saga_messages WHERE at < ?1", [before])?)
    }
}
