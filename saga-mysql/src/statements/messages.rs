//! The outbox's messages and dead letters.
//!
//! A writer locks the counter of the message's key until it commits, so a key's messages are numbered in commit order.
//!
//! A message is *held* while a relay sends it or waits to retry it. A key is *blocked* by a dead letter with
//! `holds_key`.

use crate::connection::{Fault, Pipeline, Sql, all, list, sql};
use saga_core::outbox::{AfterFailure, Delivery, Message, ReservedRow, StuckMessages};
use saga_core::{RunId, Timestamp};
use uuid::Uuid;

/// A message's key, as bytes, so that a damaged one can still be moved or deleted.
type Key = Vec<u8>;

/// The columns that a message keeps as a dead letter, after its ID, key and number.
const CONTENT: &str = "topic, body, written, run, attempts";

/// The number of keys that one statement of [`available`] looks at.
const KEYS_PER_PAGE: usize = 256;

/// Selects an `UndeliveredRow`, and whether a relay is sending it: from dead letters, and from messages that failed.
pub(super) const UNDELIVERED: [&str; 2] = [
    "SELECT id, message_key, topic, LENGTH(body), written, attempts, error, at, holds_key, FALSE
     FROM saga_dead_letters WHERE TRUE",
    "SELECT id, message_key, topic, LENGTH(body), written, attempts, error, NULL, TRUE, failed <> attempts
     FROM saga_outbox WHERE failed IS NOT NULL",
];

/// Increments the counter of `key`, and returns an expression for its value.
fn next_number(pipeline: &mut Pipeline<'_>, key: Key) -> Sql {
    pipeline.push(sql!("INSERT INTO saga_outbox_keys VALUES (?, 1) ON DUPLICATE KEY UPDATE number = number + 1", key));
    sql!("(SELECT k.number FROM saga_outbox_keys k WHERE k.message_key = ?)", key)
}

/// Deletes the counters whose last message is gone, unless an open transaction is writing another one for the key.
/// Earlier messages remain if an operator skips a retried dead letter.
async fn release_keys(pipeline: &mut Pipeline<'_>, gone: Vec<(Key, u64)>) -> Result<(), Fault> {
    const LOCK: &str = "SELECT * FROM saga_outbox_keys k WHERE message_key = ? AND number = ?
        AND (SELECT 1 FROM saga_outbox o WHERE o.message_key = k.message_key LIMIT 1) IS NULL
        AND (SELECT 1 FROM saga_dead_letters d WHERE d.message_key = k.message_key AND holds_key = 1 LIMIT 1) IS NULL
        FOR UPDATE SKIP LOCKED";
    let locked = pipeline.fetch_each(gone.iter().map(|(key, number)| sql!("{LOCK}", key, number)).collect()).await?;
    for ((key, _), counter) in gone.iter().zip(locked) {
        if !counter.is_empty() {
            pipeline.push(sql!("DELETE FROM saga_outbox_keys WHERE message_key = ?", key));
        }
    }
    Ok(())
}

/// Queues the statements that add `message`. They ignore its number and its attempt.
pub(crate) fn add(pipeline: &mut Pipeline<'_>, message: &Message, run: Option<RunId>) {
    let Message { id, key, topic, body, written, .. } = message;
    let number = next_number(pipeline, key.clone().into());
    let values = sql!("?, ?, ?, ?, ?, ?, ?, 0", id, key, number, topic, body, written, run);
    pipeline.push(sql!("INSERT INTO saga_outbox (id, message_key, number, {CONTENT}) VALUES (?)", values));
}

/// Returns the first message of up to `limit` keys that are neither held nor blocked, starting after the key `after`.
pub(crate) async fn available(
    pipeline: &mut Pipeline<'_>,
    after: &str,
    limit: usize,
    now: Timestamp,
) -> Result<Vec<Uuid>, Fault> {
    let mut found = Vec::new();
    // Go round the keys once: first those after the cursor, then those up to it.
    for half in [sql!("message_key > ?", after), sql!("message_key <= ?", after)] {
        let mut keys = half.clone();
        while found.len() < limit {
            let sql = sql!(
                "SELECT h.message_key, o.id, COALESCE(o.held_until <= ?, TRUE) AND NOT EXISTS (
                     SELECT 1 FROM saga_dead_letters d WHERE d.message_key = h.message_key AND d.holds_key = 1)
                 FROM (SELECT message_key, MIN(number) AS number FROM saga_outbox WHERE ?
                       GROUP BY message_key ORDER BY message_key LIMIT {KEYS_PER_PAGE}) h
                 STRAIGHT_JOIN saga_outbox o ON o.message_key = h.message_key AND o.number = h.number
                 ORDER BY h.message_key",
                now,
                keys
            );
            let page: Vec<(Key, Uuid, bool)> = pipeline.select(sql).await?;
            found.extend(page.iter().filter(|(.., is_free)| *is_free).map(|(_, id, _)| *id));
            // A page that is not full is the last one.
            let Some((last, ..)) = page.get(KEYS_PER_PAGE - 1) else { break };
            keys = sql!("? AND message_key > ?", half, last);
        }
    }
    found.truncate(limit);
    Ok(found)
}

/// Holds those of the [`available`] messages that no other relay has taken in the meantime.
pub(crate) async fn take(
    pipeline: &mut Pipeline<'_>,
    ids: &[Uuid],
    now: Timestamp,
    until: Timestamp,
) -> Result<Vec<ReservedRow>, Fault> {
    let lock = sql!(
        "SELECT id, message_key, number, topic, body, attempts + 1, written FROM saga_outbox FORCE INDEX (PRIMARY)
         WHERE id IN (?) AND COALESCE(held_until <= ?, TRUE) FOR UPDATE SKIP LOCKED",
        list(ids),
        now
    );
    let locked = pipeline.fetch(lock).await?;
    let locked_ids: Vec<Uuid> = all(&locked)?;
    let held = list(&locked_ids);
    let hold = sql!("held_until = ?, attempts = attempts + 1", until);
    pipeline.push(sql!("UPDATE saga_outbox FORCE INDEX (PRIMARY) SET ? WHERE id IN (?)", hold, held));
    // Return the messages in the order of `ids`.
    let mut rows = Vec::from_iter(locked_ids.into_iter().zip(all(&locked)?));
    rows.sort_by_key(|(locked, _)| ids.iter().position(|id| id == locked));
    Ok(rows.into_iter().map(|(_, row)| row).collect())
}

/// Locks the messages that no relay has taken since the given attempt, and returns their IDs, keys and numbers.
async fn lock(pipeline: &mut Pipeline<'_>, attempts: &[(Uuid, u32)]) -> Result<Vec<(Uuid, (Key, u64))>, Fault> {
    let locks = attempts.iter().map(|(id, attempt)| {
        sql!("SELECT id, message_key, number FROM saga_outbox WHERE id = ? AND attempts = ? FOR UPDATE", id, attempt)
    });
    all(&Vec::from_iter(pipeline.fetch_each(locks.collect()).await?.into_iter().flatten()))
}

/// Deletes messages, each unless another relay has taken it since the given attempt.
pub(crate) async fn delete(pipeline: &mut Pipeline<'_>, attempts: &[(Uuid, u32)]) -> Result<(), Fault> {
    let (ids, gone): (Vec<Uuid>, _) = lock(pipeline, attempts).await?.into_iter().unzip();
    for id in ids {
        pipeline.push(sql!("DELETE FROM saga_outbox WHERE id = ?", id));
    }
    release_keys(pipeline, gone).await
}

/// Records a failed delivery: holds the message until its retry, or moves it to the dead letters. Does nothing if
/// another relay has taken the message since.
pub(crate) async fn fail(
    pipeline: &mut Pipeline<'_>,
    Delivery { message, attempt }: Delivery,
    error: &str,
    next: AfterFailure,
    now: Timestamp,
) -> Result<(), Fault> {
    let Some((id, position)) = lock(pipeline, &[(message, attempt)]).await?.pop() else { return Ok(()) };
    match next {
        AfterFailure::Retry { pause } => {
            let failed = sql!("held_until = ?, error = ?, failed = attempts", now.plus(pause), error);
            pipeline.push(sql!("UPDATE saga_outbox SET ? WHERE id = ?", failed, id));
        }
        AfterFailure::Dead { holds_key } => {
            let columns = sql!("id, message_key, number, {CONTENT}, ?, ?, ?", error, now, holds_key);
            pipeline.push(sql!("INSERT INTO saga_dead_letters SELECT ? FROM saga_outbox WHERE id = ?", columns, id));
            pipeline.push(sql!("DELETE FROM saga_outbox WHERE id = ?", id));
            // A dead letter that blocks its key keeps its place in the numbering.
            let released = if holds_key { Vec::new() } else { vec![position] };
            release_keys(pipeline, released).await?;
        }
    }
    Ok(())
}

/// Moves a dead letter back to the outbox. With `keep_number` it keeps its place among the messages of its key, and
/// otherwise it goes last.
pub(super) async fn requeue(pipeline: &mut Pipeline<'_>, id: Uuid, keep_number: bool) -> Result<(), Fault> {
    for key in pipeline.select::<Key>(sql!("SELECT message_key FROM saga_dead_letters WHERE id = ?", id)).await? {
        let number = if keep_number { sql!("number") } else { next_number(pipeline, key) };
        let columns = sql!("id, message_key, ?, {CONTENT}, error, attempts, NULL", number);
        pipeline.push(sql!("INSERT INTO saga_outbox SELECT ? FROM saga_dead_letters WHERE id = ?", columns, id));
        pipeline.push(sql!("DELETE FROM saga_dead_letters WHERE id = ?", id));
    }
    Ok(())
}

pub(super) async fn delete_dead_letter(pipeline: &mut Pipeline<'_>, id: Uuid) -> Result<(), Fault> {
    let gone = pipeline
        .select(sql!("SELECT message_key, number FROM saga_dead_letters WHERE id = ? AND holds_key", id))
        .await?;
    pipeline.push(sql!("DELETE FROM saga_dead_letters WHERE id = ?", id));
    release_keys(pipeline, gone).await
}

/// Counts the dead letters, and the messages written before `before`. Reads at most the later messages and
/// `limit` overdue ones, however long the backlog is.
pub(crate) async fn count_stuck(
    pipeline: &mut Pipeline<'_>,
    before: Timestamp,
    limit: u32,
) -> Result<Option<StuckMessages>, Fault> {
    let dead = sql!("SELECT COUNT(*) FROM (SELECT 1 FROM saga_dead_letters LIMIT ?) dead", limit);
    let overdue = sql!("SELECT 1 FROM saga_outbox WHERE written < ? LIMIT ?", before, limit);
    let counts = sql!("SELECT (?), COUNT(*) FROM (?) overdue", dead, overdue);
    Ok(pipeline.select(counts).await?.pop().map(|(dead, overdue)| StuckMessages::new(dead, overdue)))
}
