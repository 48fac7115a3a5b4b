//! Hands the key and the unread signals of a turn over to the next one.

use super::change;
use super::write_back::write_back;
use crate::fault::Fault;
use rusqlite::Connection;
use saga_core::Timestamp;
use saga_core::store::working::Touched;
use saga_core::store::{Append, NewRun, Written};

const RETIRE: &str = "UPDATE saga_runs SET key = key || '#' || run WHERE run = ?1";
const MOVE: &str = "UPDATE saga_inbox SET run = ?2 WHERE run = ?1 AND taken IS NULL AND kind = 'signal'";
const REMEMBER: &str = "UPDATE saga_inbox SET turn_of = (SELECT tenant || char(10) || key FROM saga_runs WHERE run = ?2) WHERE run = ?1 AND once IS NOT NULL";

pub(crate) fn begin_again(
    connection: &Connection,
    append: &Append,
    next: &NewRun,
    now: Timestamp,
) -> Result<Written, Fault> {
    let mut touched = Touched::default();
    touched.append(append);
    let (written, changes) = change(connection, &touched, |set| set.end_turn(append.clone(), next.clone(), now))?;
    let (ended, next) = (append.run.to_string(), next.run.to_string());
    connection.prepare_cached(RETIRE)?.execute([&ended])?;
    write_back(connection, changes)?;
    for statement in [MOVE, REMEMBER] {
        connection.prepare_cached(statement)?.execute([&ended, &next])?;
    }
    Ok(written)
}
