use saga_tests::prelude::*;
use typed_sagas::{SqliteStore, SqliteTransaction};

#[step(transactional(own_connection), compensable(undo = erase))]
pub async fn record(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction) -> Result<(), Refused> {
    let _ = tx;
    Ok(())
}

async fn erase(_cx: &StepCx<SqliteStore>, _tx: &mut SqliteTransaction) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
