//! How much memory a run takes: one whose step is under way, and one that waits for a signal and is in no memory any more.
//!
//! In a process of its own: what others have used and given back would be used again, and not be counted.

use super::{Goal, Measured, Place, place};
use crate::report::Spread;
use crate::{Options, Outcome, ours};
use std::process::Command;

/// Runs for each figure.
const RUNS: u32 = 10_000;

pub(super) fn measure(place: &Place) -> Outcome<Measured> {
    let process = Command::new(std::env::current_exe()?).args(["memory", "--store", &place.address()]).output()?;
    let bytes: Vec<f64> =
        String::from_utf8(process.stdout)?.split_whitespace().map(str::parse).collect::<Result<_, _>>()?;
    let [waits, works] = bytes[..] else { return Err(String::from_utf8_lossy(&process.stderr).into()) };
    let figure = |what: &str, bytes: f64, most: f64| (what.to_owned(), Spread::of(vec![bytes]), Goal::AtMost(most));
    Ok(vec![
        figure("bytes of memory for a run that waits", waits, 64.0),
        figure("bytes of memory for a run whose step is under way", works, 4_096.0),
    ])
}

/// The process that is measured: prints both figures.
pub(crate) async fn print(options: &Options) -> Outcome<bool> {
    let address = options.store.as_ref().ok_or("say which store: `--store ADDRESS`")?;
    let engine = ours::engine(place::open(address).await?, RUNS as usize).await?;
    // What rested last is kept, up to a limit; and whatever grows once has grown.
    ours::waiting(&engine, 3 * RUNS).await?;
    let before = resident()?;
    ours::waiting(&engine, RUNS).await?;
    let waits = (resident()? - before) / f64::from(RUNS);
    let before = resident()?;
    ours::shut_the_gate();
    ours::held(&engine, RUNS).await?;
    let works = (resident()? - before) / f64::from(RUNS);
    println!("{waits} {works}");
    Ok(true)
}

/// Bytes of this process that are in memory, as Linux counts them.
pub(super) fn resident() -> Outcome<f64> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).ok_or("this system does not say it")?;
    Ok(line.trim().trim_end_matches(" kB").parse::<f64>()? * 1_024.0)
}
