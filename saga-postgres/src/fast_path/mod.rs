//! The fast path: commits writes in a single statement, without loading their runs first.
//!
//! Other writes go through the [`Kernel`](saga_store::backend::Kernel). Only the kernel refuses a write.

mod in_doubt;
mod statement;

pub(crate) use in_doubt::{InDoubtWrites, earlier_result};

use crate::fault::Fault;
use crate::statements::Statements;
use saga_model::run::Timestamp;
use saga_store::backend::Operation;
use saga_store::{Write, Written};
use sqlx::PgConnection;
use std::sync::Arc;

/// Returns the result of each operation, or `None` if it was not written.
pub(crate) async fn write(
    connection: &mut PgConnection,
    statements: &Statements,
    operations: &[Arc<Operation>],
    clock: Option<Timestamp>,
) -> Result<Vec<Option<Written>>, Fault> {
    let (mut appends, mut new) = (Vec::new(), Vec::new());
    for write in operations.iter().filter_map(|operation| operation.as_write()) {
        match write {
            Write::Create(run) => new.push(run),
            Write::Append(append) => appends.push(append),
            Write::Post(_) => {}
        }
    }
    // All writers lock rows in ID order and insert keys in key order, which prevents deadlocks.
    appends.sort_unstable_by_key(|append| append.run);
    new.sort_unstable_by_key(|new| (&new.tenant, &new.key));
    let Some((mut runs, at)) = statement::execute(connection, statements, &appends, &new, clock).await? else {
        return Ok(vec![None; operations.len()]);
    };
    runs.sort_unstable();
    let written = |operation: &Arc<Operation>| match operation.as_write()? {
        Write::Create(new) if runs.binary_search(&new.run.0).is_ok() => Some(Written::Created { at }),
        Write::Append(append) if runs.binary_search(&append.run.0).is_ok() => {
            Some(Written::Appended { at, told: Vec::new() })
        }
        _ => None,
    };
    Ok(operations.iter().map(written).collect())
}
