use saga_tests::prelude::*;
use typed_sagas::{SqliteStore, SqliteTransaction};

#[step(no_undo, transactional)]
pub async fn pick(_cx: &StepCx<SqliteStore>, _count: u32, _tx: &mut SqliteTransaction) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
