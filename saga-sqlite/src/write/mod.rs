//! Writes to runs: each is accepted whole, or refused without a trace.
//!
//! Decides how a batch is answered. What is refused, and what a write does, is decided by [`WorkingSet`], the same for every store.

mod fast_path;
mod load;
mod turns;
mod write_back;

pub(crate) use turns::begin_again;
pub(crate) use write_back::{ADD_ENTRY, keep_review};

use self::fast_path::FastPath;
use crate::fault::Fault;
use crate::writer::{Guard, alone};
use rusqlite::Connection;
use saga_core::store::rules::Standing;
use saga_core::store::working::{Touched, WorkingSet};
use saga_core::store::{Refused, Write, Written, limits};
use saga_core::{RunId, Timestamp};

/// Does all writes of a batch, in order.
///
/// # Errors
/// When the store itself is failing; then nothing of the batch may stay.
pub(crate) fn batch(
    connection: &Connection,
    writes: &[Write],
    now: Timestamp,
    guard: Guard,
) -> Result<Vec<Result<Written, Refused>>, Fault> {
    let mut answers = Vec::with_capacity(writes.len());
    let mut fast_path = FastPath::on(connection);
    for write in writes {
        let work = || {
            limits::check(write)?;
            fast_path.write(write, now)?.map_or_else(|| within(connection, write, now), Ok)
        };
        answers.push(match alone(connection, guard, work)? {
            Ok(written) => Ok(written),
            Err(fault) => Err(fault.refusal().map_err(Fault::Store)?),
        });
    }
    Ok(answers)
}

/// Does one write within the caller's [`alone`].
pub(crate) fn within(connection: &Connection, write: &Write, now: Timestamp) -> Result<Written, Fault> {
    limits::check(write)?;
    let mut touched = Touched::default();
    touched.add(write);
    change(connection, &touched, |set| set.write(write.clone(), now))
}

/// Loads what is touched, and stores what `work` makes of it.
///
/// # Errors
/// Those of `work`, and `Rejected` if the row of a run cannot be read: then nothing was written.
pub(crate) fn change<T>(
    connection: &Connection,
    touched: &Touched,
    work: impl FnOnce(&mut WorkingSet) -> Result<T, Refused>,
) -> Result<T, Fault> {
    let mut set = load::load(connection, touched)?;
    let done = work(&mut set)?;
    write_back::write_back(connection, set.changes())?;
    Ok(done)
}

/// The facts that decide about a write to a run.
///
/// # Errors
/// `NoSuchRun`, or `Rejected` if its row cannot be read.
pub(crate) fn standing(connection: &Connection, run: RunId) -> Result<Standing, Fault> {
    Ok(load::by_identity(connection, run)?.ok_or(Refused::NoSuchRun(run))?.standing())
}
