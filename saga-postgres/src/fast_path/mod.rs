//! The fast path: commits writes in a single statement, without loading their runs first.
//!
//! Other writes go through the [`Kernel`](saga_store::backend::Kernel). Only the kernel refuses a write.

mod in_doubt;
mod sql;
mod statement;

pub(crate) use in_doubt::{InDoubtWrites, earlier_result};

use self::statement::{Batch, Committed, Register};
use crate::fault::Fault;
use crate::statements::Statements;
use saga_model::run::{RunId, Timestamp};
use saga_store::backend::{FastWrite, Operation, Outcome};
use saga_store::{RegisterChange, RelatedWrite, Write};
use sqlx::PgConnection;
use std::sync::Arc;

/// An outcome, and the earliest due time of the runs that the write left due and unleased.
type Written = (Outcome, Option<Timestamp>);

/// Returns the result of each operation, or `None` if it was not written. All must be
/// [candidates](FastWrite::candidates).
pub(crate) async fn write(
    connection: &mut PgConnection,
    statements: &Statements,
    operations: &[Arc<Operation>],
    clock: Option<Timestamp>,
) -> Result<Vec<Option<Written>>, Fault> {
    let writes = Vec::from_iter(operations.iter().map(|operation| FastWrite::of(operation)));
    // Sort the writes by kind. `runs` keeps the order of the operations, to match the results to them below.
    let mut batch = Batch::default();
    let mut runs = Vec::with_capacity(writes.len());
    for fast in &writes {
        let run = match fast.map(|fast| fast.write) {
            Some(Write::Create(new)) => {
                batch.new.push(new);
                Some(new.run)
            }
            Some(Write::Append(append)) => {
                batch.appends.extend(fast.map(|fast| (append, fast)));
                Some(append.run)
            }
            Some(Write::Post(_)) | None => None,
        };
        runs.push(run);
        match run.zip(fast.and_then(|fast| fast.register)) {
            Some((run, RegisterChange::Add { name, value })) => batch.added.push(Register { run, name, value }),
            Some((run, RegisterChange::Delete { name, value })) => batch.deleted.push(Register { run, name, value }),
            None => {}
        }
    }
    // All writers lock rows in ID order and insert keys in key order, which prevents deadlocks.
    batch.appends.sort_unstable_by_key(|(append, _)| append.run);
    batch.new.sort_unstable_by_key(|new| (&new.tenant, &new.key));
    batch.added.sort_unstable_by_key(|register| register.name);
    let Some(Committed { mut accepted, at, mut recipients }) =
        statement::execute(connection, statements, &batch, clock).await?
    else {
        return Ok(vec![None; operations.len()]);
    };
    accepted.sort_unstable();
    let written = |(fast, run): (Option<FastWrite<'_>>, Option<RunId>)| {
        let fast = fast?;
        let run = run?;
        let is_accepted = accepted.binary_search(&run.0).is_ok();
        if !is_accepted {
            return None;
        }
        let recipient =
            if let Some(RelatedWrite::Tell(post)) = fast.related { recipients.remove(&post.run) } else { None };
        Some(fast.outcome(at, recipient))
    };
    Ok(writes.into_iter().zip(runs).map(written).collect())
}
