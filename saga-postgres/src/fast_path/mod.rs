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

/// Returns the result of each operation, or `None` if it was not written. All must be
/// [candidates](saga_store::backend::fast_path_candidates_with_registers).
pub(crate) async fn write(
    connection: &mut PgConnection,
    statements: &Statements,
    operations: &[Arc<Operation>],
    clock: Option<Timestamp>,
) -> Result<Vec<Option<Written>>, Fault> {
    let mut batch = Batch::default();
    for operation in operations {
        let run = match operation.as_write() {
            Some(Write::Create(new)) => {
                batch.new.push(new);
                new.run
            }
            Some(Write::Append(append)) => {
                batch.appends.push(append);
                append.run
            }
            Some(Write::Post(_)) | None => continue,
        };
        match operation.extras().and_then(|extras| extras.register.as_ref()) {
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
