use saga_tests::prelude::*;
use typed_sagas::{SqliteStore, SqliteTransaction, UndoCx};

#[step(compensable(undo = delete), transactional)]
pub async fn insert(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, item: &str) -> Result<usize, Refused> {
    tx.execute("INSERT INTO items VALUES (?1)", [item]).map_err(|_| Refused)
}

pub async fn delete(_cx: &UndoCx<SqliteStore>, tx: &mut SqliteTransaction, name: &str) -> Result<(), Refused> {
    tx.execute("DELETE FROM items WHERE name = ?1", [name]).map(drop).map_err(|_| Refused)
}

fn main() {}
