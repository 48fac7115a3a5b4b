//! The client process, which stands for a web server: it starts runs and waits for them, but executes none.

use super::shapes::{self, Shape};
use crate::harness::driver::{Driver, Request};
use crate::harness::sqlite_counts::{Counting, SqliteCounts};
use crate::harness::{closed_loop, database};
use crate::{Options, Result};
use saga_core::Client;
use std::process::Command;
use std::sync::Arc;

/// The message that asks the client for its [`SqliteCounts`].
const COUNTS: &str = "counts";

/// Starts a client process on the store at `address`. If `count` is set, it counts its SQLite statements.
pub(super) async fn spawn(address: &str, count: bool) -> Result<Driver> {
    let mut command = Command::new(std::env::current_exe()?);
    Driver::start("the client", command.args(["client", "--store", address]).args(count.then_some("--count"))).await
}

pub(super) async fn counts(client: &mut Driver) -> Result<SqliteCounts> {
    client.ask(&COUNTS).await
}

/// Acts as the client process, until stdin closes.
pub(crate) async fn serve(options: &Options) -> Result<bool> {
    let address = options.store.as_ref().ok_or("`--store ADDRESS` is required")?;
    let _counting = options.count.then(Counting::start);
    let client = Client::new(database::open(address).await?);
    let saga = Arc::new(move || shapes::run_by_client(client.clone()));
    println!("\"ready\"");
    // This blocks only the main thread, which runs no tasks.
    for line in std::io::stdin().lines() {
        let message: serde_json::Value = serde_json::from_str(&line?)?;
        if message == COUNTS {
            println!("{}", serde_json::to_string(&SqliteCounts::now())?);
            continue;
        }
        let request: Request<Shape> = serde_json::from_value(message)?;
        let timings = closed_loop::run(request.at_once, request.amount, saga.clone()).await?;
        println!("{}", serde_json::to_string(&timings)?);
    }
    Ok(true)
}
