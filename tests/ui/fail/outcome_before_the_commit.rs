use saga_tests::prelude::*;
use typed_sagas::{Client, ClientError, SqliteStore, sqlite::rusqlite::Transaction};

pub async fn place(client: &Client, store: &SqliteStore, tx: Transaction<'_>) -> Result<(), ClientError> {
    let run = client.start(reservation(1)).in_transaction(store, &tx)?;
    run.outcome().await.map(drop)
}

fn main() {}
