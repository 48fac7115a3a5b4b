#![deny(deprecated)]

use saga_tests::prelude::*;
use typed_sagas::{SqliteStore, SqliteTransaction};

#[step(no_undo, transactional)]
pub async fn pick(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction) -> Result<(), Refused> {
    std::fs::write("picked.csv", "7;1").map_err(|_| Refused)?;
    tx.execute("UPDATE stock SET left = left - 1", []).map(drop).map_err(|_| Refused)
}

fn main() {}
