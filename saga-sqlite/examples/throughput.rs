//! Measures the commits and rows per second of a file store, for batches of 1, 16 and 128 appends.
//!
//! `cargo run --release -p saga-sqlite --example throughput [SECONDS] [FOLDER]` prints a line of JSON for each batch
//! size. Choose a folder on the disk that you want to measure, because each commit waits for a sync.

use saga_core::decide::{RunSummary, State};
use saga_core::definition::Fingerprint;
use saga_core::store::{Append, Claim, DefinitionRow, LeaseAction, NewEntry, NewRun, Refused, Store, WorkerId, Write};
use saga_core::{CallNumber, RunId};
use saga_sqlite::SqliteStore;
use std::error::Error;
use std::io::Write as _;
use std::time::{Duration, Instant};

const BATCHES: [usize; 3] = [1, 16, 128];

/// A typical append has two entries: a step's outcome and the next intent.
const ENTRIES: usize = 2;

fn entry() -> NewEntry {
    let body = format!(r#"{{"step_done":{{"call":1,"output":"{}","by":"reply"}}}}"#, "x".repeat(200));
    NewEntry { kind: "step_done", call: Some(CallNumber(1)), step: Some("charge".to_owned()), body: body.into_bytes() }
}

fn summary() -> RunSummary {
    let step = Some("charge".to_owned());
    RunSummary { state: State::Running, step, why: None, error: None, past_pivot: false, until: None }
}

fn definition() -> DefinitionRow {
    DefinitionRow { saga: "throughput".to_owned(), version: 1, fingerprint: Fingerprint(1) }
}

fn new_run(key: &str, worker: &WorkerId) -> NewRun {
    NewRun {
        tenant: String::new(),
        run: RunId::fresh(),
        key: key.to_owned(),
        definition: definition(),
        owner: "editors".to_owned(),
        input_digest: "digest".to_owned(),
        input_size: 2,
        entries: vec![entry()],
        head: summary(),
        claim: Some((worker.clone(), Duration::from_secs(3_600))),
        then: LeaseAction::Keep,
    }
}

fn append(run: RunId, length: u64) -> Write {
    Write::Append(Append {
        run,
        fence: 1,
        length,
        entries: vec![entry(); ENTRIES],
        head: summary(),
        inbox_seen: Some(0),
        inbox_taken: Vec::new(),
        reviews: Vec::new(),
        relatives: Vec::new(),
        then: LeaseAction::Keep,
    })
}

/// Commits one append to each of `batch` runs, repeatedly for `duration`.
async fn measure(store: &SqliteStore, batch: usize, duration: Duration) -> Result<String, Box<dyn Error>> {
    let worker = WorkerId::fresh("throughput");
    let new: Vec<NewRun> = (0..batch).map(|number| new_run(&format!("{worker} {number}"), &worker)).collect();
    let runs: Vec<RunId> = new.iter().map(|new| new.run).collect();
    for outcome in store.commit(new.into_iter().map(Write::Create).collect()).await? {
        outcome?;
    }
    let (started, mut commits, mut length) = (Instant::now(), 0_u64, 1);
    while started.elapsed() < duration {
        let outcomes = store.commit(runs.iter().map(|run| append(*run, length)).collect()).await?;
        outcomes.into_iter().collect::<Result<Vec<_>, Refused>>()?;
        commits += 1;
        length += ENTRIES as u64;
    }
    let seconds = started.elapsed().as_secs_f64();
    let appends = commits as f64 * batch as f64;
    Ok(format!(
        r#"{{"store":"sqlite","batch":{batch},"commits_per_second":{:.0},"appends_per_second":{:.0},"rows_per_second":{:.0}}}"#,
        commits as f64 / seconds,
        appends / seconds,
        // Each append also updates its run's row.
        appends * (ENTRIES + 1) as f64 / seconds
    ))
}

/// Measures a claim of 16 runs in a store that also holds `ended` completed runs.
async fn claims(store: &SqliteStore, ended: usize) -> Result<String, Box<dyn Error>> {
    let worker = WorkerId::fresh("throughput");
    let completed = |number| {
        let head = RunSummary { state: State::Completed, ..summary() };
        Write::Create(NewRun { head, ..new_run(&format!("over {worker} {number}"), &worker) })
    };
    for first in (0..ended).step_by(500) {
        store.commit((first..ended.min(first + 500)).map(completed).collect()).await?;
    }
    let due = |number| Write::Create(NewRun { claim: None, ..new_run(&format!("due {worker} {number}"), &worker) });
    store.commit((0..320).map(due).collect()).await?;
    let (started, mut claimed) = (Instant::now(), 0);
    for _ in 0..20 {
        let lease = Duration::from_secs(3_600);
        let claim = Claim::new(worker.clone(), lease, 16, vec![definition()]);
        claimed += store.claim(claim).await?.len();
    }
    let micros = started.elapsed().as_micros() / 20;
    Ok(format!(r#"{{"store":"sqlite","ended":{ended},"claimed":{claimed},"micros_per_claim_of_16":{micros}}}"#))
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = std::env::args().skip(1);
    let seconds = arguments.next().map_or(Ok(2.0), |text| text.parse::<f64>())?;
    let folder = arguments.next().map_or_else(tempfile::tempdir, tempfile::tempdir_in)?;
    let store = SqliteStore::open(folder.path().join("throughput.db"))?;
    let mut out = std::io::stdout();
    for batch in BATCHES {
        writeln!(out, "{}", measure(&store, batch, Duration::from_secs_f64(seconds)).await?)?;
    }
    for ended in [0, 20_000] {
        writeln!(out, "{}", claims(&store, ended).await?)?;
    }
    Ok(())
}
