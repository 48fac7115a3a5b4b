use saga_tests::prelude::*;
use typed_sagas::{SqliteStore, SqliteTransaction};

#[step(no_undo, transactional, checkpoint = u64)]
pub async fn import(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction) -> Result<(), Refused> {
    let _ = tx;
    Ok(())
}

fn main() {}
