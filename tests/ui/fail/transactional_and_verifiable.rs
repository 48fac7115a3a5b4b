use typed_sagas::{SqliteStore, SqliteTransaction};
use saga_tests::prelude::*;

#[step(transactional, irreversible, verifiable(check = find))]
pub async fn pay(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction) -> Result<(), Refused> {
    let _ = tx;
    Ok(())
}

pub async fn find(_cx: &StepCx<SqliteStore>) -> Result<CheckResult<()>, Refused> {
    Ok(CheckResult::NotApplied)
}

fn main() {}
