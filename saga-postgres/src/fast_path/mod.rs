//! Writes about whose runs nothing has to be known: the beginning of a run that its worker keeps, and an append that is the next of its run.
//! Most writes are of these kinds. Together they are one statement, in place of a transaction of several.
//!
//! Decides which these are. Whatever is not done so, every refusal included, is judged in the ordinary way.

mod doubts;
mod statement;

pub(crate) use doubts::{Doubts, done_before};

use crate::fault::Fault;
use crate::statements::Statements;
use crate::unit::Unit;
use saga_core::Timestamp;
use saga_core::store::working::Touched;
use saga_core::store::{LeaseAction, Write, Written, limits};
use sqlx::PgConnection;
use std::sync::Arc;

fn is_plain(write: &Write) -> bool {
    let is_plain = match write {
        Write::Create(new) => new.claim.is_some() && !new.head.state.is_terminal() && !new.entries.is_empty(),
        Write::Append(append) => {
            append.reviews.is_empty()
                && append.relatives.is_empty()
                && append.inbox_taken.is_empty()
                && !append.entries.is_empty()
                // Of a run that goes on without its worker, the inbox says when it is due.
                && (append.then == LeaseAction::Keep || append.head.state.is_terminal())
        }
        Write::Post(_) => false,
    };
    is_plain && limits::check(write).is_ok()
}

/// The places of these writes. What another write touches too is done in the order in which it was asked for.
pub(crate) fn places(units: &[Unit]) -> Vec<usize> {
    let (mut plain, mut others) = (Vec::with_capacity(units.len()), Touched::default());
    for (place, unit) in units.iter().enumerate() {
        match unit.write().filter(|write| is_plain(write)) {
            Some(Write::Create(new)) => plain.push((place, new.run, Some((&new.tenant, &new.key)))),
            Some(Write::Append(append)) => plain.push((place, append.run, None)),
            _ => unit.touch(&mut others),
        }
    }
    let runs = repeated(plain.iter().map(|(_, run, _)| *run).chain(others.runs.iter().copied()));
    let other_keys = others.keys.iter().map(|(tenant, key)| (tenant, key));
    let keys = repeated(plain.iter().filter_map(|(.., key)| *key).chain(other_keys));
    plain.retain(|(_, run, key)| !runs.contains(run) && key.is_none_or(|key| !keys.contains(&key)));
    plain.into_iter().map(|(place, ..)| place).collect()
}

/// Those that occur more than once.
fn repeated<T: Ord + Copy>(all: impl Iterator<Item = T>) -> Vec<T> {
    let mut all: Vec<T> = all.collect();
    all.sort_unstable();
    all.chunk_by(T::eq).filter_map(|same| same.get(1).copied()).collect()
}

/// What became of each write; `None` where nothing was written.
pub(crate) async fn write(
    connection: &mut PgConnection,
    statements: &Statements,
    writes: &[Arc<Write>],
    clock: Option<Timestamp>,
) -> Result<Vec<Option<Written>>, Fault> {
    let (mut appends, mut new) = (Vec::new(), Vec::new());
    for write in writes {
        match &**write {
            Write::Create(run) => new.push(run),
            Write::Append(append) => appends.push(append),
            Write::Post(_) => {}
        }
    }
    // Everybody locks rows and waits for keys in these orders, so that no two wait for each other.
    appends.sort_unstable_by_key(|append| append.run);
    new.sort_unstable_by_key(|new| (&new.tenant, &new.key));
    let Some((mut runs, at)) = statement::execute(connection, statements, &appends, &new, clock).await? else {
        return Ok(vec![None; writes.len()]);
    };
    runs.sort_unstable();
    let written = |write: &Arc<Write>| match &**write {
        Write::Create(new) if runs.binary_search(&new.run.0).is_ok() => Some(Written::Created { at }),
        Write::Append(append) if runs.binary_search(&append.run.0).is_ok() => {
            Some(Written::Appended { at, told: Vec::new() })
        }
        _ => None,
    };
    Ok(writes.iter().map(written).collect())
}
