//! The gateway's durable ledger, in one SQLite file.
//!
//! A request, its effect and its reply are committed in one transaction. A request with a known idempotency key gets
//! the stored reply. `rules` decides what happens to a new one.

mod rules;
mod view;

use super::wire::{Change, Operation, Outcome, Problem};
use rules::Verdict;
use rusqlite::types::Type;
use rusqlite::{Connection, OptionalExtension, Row, Transaction, TransactionBehavior, params};
use serde::de::DeserializeOwned;
use serde::de::value::{Error as ValueError, StrDeserializer};
use std::path::Path;
use std::time::Duration;

/// The error code for a reserve request whose key has been released, whether before or after the request arrived.
const RELEASED: &str = "released";

/// An open ledger database.
#[derive(Debug)]
pub struct LedgerFile {
    connection: Connection,
    slots: u32,
}

/// The reply to a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reply {
    /// The HTTP status.
    pub status: u16,
    /// The JSON body.
    pub body: String,
}

/// A failure to read or write the ledger. The request may or may not have been applied.
#[derive(Debug, thiserror::Error)]
pub enum LedgerError {
    /// A database operation failed.
    #[error("the ledger cannot be used: {0}")]
    Database(#[from] rusqlite::Error),
    /// A request or a reply could not be converted to or from JSON.
    #[error("the ledger cannot write JSON: {0}")]
    Json(#[from] serde_json::Error),
}

/// A reply as it was stored.
struct StoredReply {
    operation: String,
    request: Option<String>,
    reply: Reply,
}

impl LedgerFile {
    /// Opens or creates the ledger. `slots` is the number of slots that can be held at once.
    ///
    /// # Errors
    /// Fails if the file cannot be opened or is not a ledger.
    pub fn open(path: &Path, slots: u32) -> Result<LedgerFile, LedgerError> {
        let connection = Connection::open(path)?;
        connection.busy_timeout(Duration::from_secs(5))?;
        connection.pragma_update(None, "journal_mode", "WAL")?;
        // Sync every commit, so that a power failure cannot lose an effect that a reply has confirmed.
        connection.pragma_update(None, "synchronous", "FULL")?;
        connection.pragma_update(None, "foreign_keys", true)?;
        connection.execute_batch(include_str!("schema.sql"))?;
        Ok(LedgerFile { connection, slots })
    }

    /// Applies a request, or returns the stored reply if its key is known. `refusal` is called only for a new key.
    ///
    /// # Errors
    /// Returns an error if the database fails.
    pub fn apply(
        &mut self,
        key: &str,
        change: &Change,
        refusal: impl FnOnce() -> Option<String>,
    ) -> Result<Reply, LedgerError> {
        let slots = self.slots;
        let request = change.body()?;
        // Take the write lock at once, so that no other process can change what is read here before it is written.
        let transaction = self.connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
        let reply = match load_reply(&transaction, key)? {
            Some(known) => replay(&transaction, key, change, &request, known)?,
            None => {
                let verdict = match refusal() {
                    Some(code) => Verdict::refused(code, "refused by an injected fault"),
                    None => rules::decide(&transaction, key, change, slots)?,
                };
                record_new(&transaction, key, change, &request, verdict)?
            }
        };
        transaction.commit()?;
        Ok(reply)
    }
}

/// Records a request whose key is new.
fn record_new(
    transaction: &Transaction<'_>,
    key: &str,
    change: &Change,
    request: &str,
    verdict: Verdict,
) -> Result<Reply, LedgerError> {
    let (reply, is_final) = match verdict {
        Verdict::Accepted { outcome, body } => {
            record(transaction, key, change, outcome, None)?;
            (Reply { status: 200, body }, true)
        }
        Verdict::Refused { code, message } => {
            let reply = refuse(transaction, key, change, 409, code, message)?;
            // Store the refusal of a reserve or publish request, so that a delayed copy cannot be applied after the
            // caller saw the refusal. A refused release is not stored and may be retried, because a late release does
            // no harm.
            (reply, change.operation() != Operation::Release)
        }
    };
    if is_final {
        store_reply(transaction, key, change.operation(), Some(request), &reply)?;
    }
    Ok(reply)
}

/// Answers a request whose key is known.
fn replay(
    transaction: &Transaction<'_>,
    key: &str,
    change: &Change,
    request: &str,
    known: StoredReply,
) -> Result<Reply, LedgerError> {
    let is_same = known.operation == change.operation().name()
        && known.request.as_deref().is_none_or(|stored_request| stored_request == request);
    if !is_same {
        let message = format!(
            "this key was used for another request (a {}): expected the same request again, or a new key",
            known.operation
        );
        return refuse(transaction, key, change, 422, "key_reused".to_owned(), message);
    }
    let code = match known.reply.status {
        200 => None,
        _ => {
            let Problem { code, message, .. } = serde_json::from_str(&known.reply.body)?;
            if code == RELEASED {
                // The release replaced any reply that was stored for this key, so record a new refusal rather than a
                // duplicate.
                return refuse(transaction, key, change, 409, code, message);
            }
            Some(code)
        }
    };
    record(transaction, key, change, Outcome::Duplicate, code.as_deref())?;
    Ok(known.reply)
}

fn refuse(
    transaction: &Transaction<'_>,
    key: &str,
    change: &Change,
    status: u16,
    code: String,
    message: String,
) -> Result<Reply, LedgerError> {
    let number = record(transaction, key, change, Outcome::Refused, Some(&code))?;
    let problem = Problem { code, message, reference: Some(format!("effect-{number}")) };
    Ok(Reply { status, body: serde_json::to_string(&problem)? })
}

fn record(
    transaction: &Transaction<'_>,
    key: &str,
    change: &Change,
    outcome: Outcome,
    code: Option<&str>,
) -> Result<i64, LedgerError> {
    let submission = change.submission();
    transaction.execute(
        "INSERT INTO effects (key, kind, submission, revision, outcome, code) VALUES (?1, ?2, ?3, ?4, ?5, ?6)",
        params![key, change.operation().name(), submission.id, submission.revision, outcome.name(), code],
    )?;
    Ok(transaction.last_insert_rowid())
}

fn store_reply(
    transaction: &Transaction<'_>,
    key: &str,
    operation: Operation,
    request: Option<&str>,
    reply: &Reply,
) -> Result<(), LedgerError> {
    transaction.execute(
        "INSERT INTO replies (key, operation, request, status, reply) VALUES (?1, ?2, ?3, ?4, ?5)",
        params![key, operation.name(), request, reply.status, reply.body],
    )?;
    Ok(())
}

fn load_reply(transaction: &Transaction<'_>, key: &str) -> Result<Option<StoredReply>, LedgerError> {
    let found = transaction.query_row(
        "SELECT operation, request, status, reply FROM replies WHERE key = ?1",
        params![key],
        |row| {
            let reply = Reply { status: row.get(2)?, body: row.get(3)? };
            Ok(StoredReply { operation: row.get(0)?, request: row.get(1)?, reply })
        },
    );
    Ok(found.optional()?)
}

/// Reads a text column as the enum variant with that serialized name.
fn enum_column<T: DeserializeOwned>(row: &Row<'_>, column: usize) -> rusqlite::Result<T> {
    let text: String = row.get(column)?;
    T::deserialize(StrDeserializer::<ValueError>::new(&text))
        .map_err(|error| rusqlite::Error::FromSqlConversionFailure(column, Type::Text, Box::new(error)))
}
