//! Executes the saga of `billing` on the given SQLite file. Prints a line once it runs, and stops at the end of its input.

mod billing;

use std::error::Error;
use std::io::{Write, stdin, stdout};
use std::sync::Arc;
use typed_sagas::prelude::*;

#[typed_sagas::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let store = SqliteStore::open(std::env::args_os().nth(1).ok_or("expected the path of a store")?)?;
    let _engine = Engine::builder(Arc::new(store), billing::Ledger).saga::<billing::invoice>().start().await?;
    writeln!(stdout(), "started")?;
    stdin().read_line(&mut String::new())?;
    Ok(())
}
