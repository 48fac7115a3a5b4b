//! The fast path: commits writes in a single statement, without loading their runs first.
//!
//! Other writes go through the [`Kernel`](saga_store::backend::Kernel). Only the kernel refuses a write.

mod in_doubt;
mod statement;

pub(crate) use in_doubt::{InDoubtWrites, earlier_result};

use self::statement::{Batch, Register};
use crate::fault::Fault;
use crate::statements::Statements;
use saga_model::run::Timestamp;
use saga_store::backend::Operation;
use saga_store::{RegisterChange, Write, Written};
use sqlx::PgConnection;
use std::sync::Arc;

/// Returns the result of each operation, or `None` if it was not written.
pub(crate) async fn write(
    connection: &mut PgConnection,
    statements: &Statements,
    operations: &[Arc<Operation>],
    clock: Option<Timestamp>,
) -> Result<Vec<Option<Written>>, Fault> {
    let mut batch = Batch::default();
    for (write, register) in operations.iter().filter_map(|operation| operation.fast_path_with_register()) {
        let run = match write {
            Write::Create(new) => {
                batch.new.push(new);
                new.run
            }
            Write::Append(append) => {
                batch.appends.push(append);
                append.run
            }
            Write::Post(_) => continue,
        };
        match register {
            Some(RegisterChange::Add { name, value }) => batch.added.push(Register { run, name, value }),
            Some(RegisterChange::Delete { name, value }) => batch.deleted.push(Register { run, name, value }),
            None => {}
        }
    }
    // All writers lock rows in ID order and insert keys in key order, which prevents deadlocks.
    batch.appends.sort_unstable_by_key(|append| append.run);
    batch.new.sort_unstable_by_key(|new| (&new.tenant, &new.key));
    batch.added.sort_unstable_by_key(|register| register.name);
    let Some((mut runs, at)) = statement::execute(connection, statements, &batch, clock).await? else {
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
