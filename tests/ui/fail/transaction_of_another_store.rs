use saga_tests::prelude::*;
use typed_sagas::{Client, SqliteStore};

/// A stub for the transaction type of another database.
pub struct PgTransaction;

pub fn place(client: &Client, store: &SqliteStore, tx: &mut PgTransaction) {
    let _ = client.start(reservation(1)).in_transaction(store, tx);
}

fn main() {}
