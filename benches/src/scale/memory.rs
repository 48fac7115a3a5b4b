//! Memory per run, both with a step in flight and while suspended for a signal.
//!
//! The measurement runs in a fresh process. Otherwise the runs would reuse memory that earlier measurements freed, and
//! the result would be too low.

use super::Figures;
use crate::harness::database::{self, Database};
use crate::harness::memory::resident;
use crate::harness::report::{Spread, Threshold};
use crate::workload::sagas;
use crate::{Options, Result};
use std::process::Command;

/// The number of runs per figure.
const RUNS: u32 = 10_000;

pub(super) fn measure(database: &Database) -> Result<Figures> {
    let process = Command::new(std::env::current_exe()?).args(["memory", "--store", &database.address()?]).output()?;
    let bytes: Vec<f64> =
        String::from_utf8(process.stdout)?.split_whitespace().map(str::parse).collect::<Result<_, _>>()?;
    let [per_waiting_run, per_active_run] = bytes[..] else {
        return Err(String::from_utf8_lossy(&process.stderr).into());
    };
    let figure =
        |what: &str, bytes: f64, limit: f64| (what.to_owned(), Spread::of(vec![bytes]), Threshold::AtMost(limit));
    Ok(vec![
        figure("bytes of memory per waiting run", per_waiting_run, 64.0),
        figure("bytes of memory per run with a step in flight", per_active_run, 7_500.0),
    ])
}

/// Measures both figures in the child process, and prints them.
pub(crate) async fn print(options: &Options) -> Result<bool> {
    let address = options.store.as_ref().ok_or("`--store ADDRESS` is required")?;
    let engine = sagas::engine(database::open(address).await?, RUNS as usize).await?;
    // Warm up: fill the cache of recently suspended runs, and let buffers reach their final size.
    sagas::start_waiting(&engine, 3 * RUNS).await?;
    let before = resident()?;
    sagas::start_waiting(&engine, RUNS).await?;
    let per_waiting_run = (resident()? - before) / f64::from(RUNS);
    let before = resident()?;
    sagas::close_gate();
    sagas::start_blocked(&engine, RUNS).await?;
    let per_active_run = (resident()? - before) / f64::from(RUNS);
    println!("{per_waiting_run} {per_active_run}");
    Ok(true)
}
