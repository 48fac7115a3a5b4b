//! Registers, reminders, and reviews of runs that have ended. A store that has registers is asked about all three.

use super::bench::Bench;
use super::format;
use super::operators::{act, deed};
use super::requests::question;
use saga_model::journal::{Discrepancy, Reason};
use saga_model::run::{CallNumber, RunId};
use saga_store::{Change, Changed, ReviewChange, ReviewRow, StoreError};
use std::time::Duration;

type Lines = Result<Vec<String>, StoreError>;

super::cases! {
    "a register changes only from the value that was read", swapped =>
        ["true a=1", "false a=1", "false a=1", "true a=2", "true a=2 b=1", "false a=2 b=1", "true b=1"];
    "a discrepancy of an ended run is opened once, and keeps the run until it is settled", discrepancy =>
        ["open true", "open false", "done", "0 removed", "removed 0", "settle true", "settle false", "open false", "removed 1"];
    "only ended runs are removed by name", removed => ["removed 1", "open true, named false, other true"];
    "a reminder is a new notice at its time", reminded => ["attempts [1]", "attempts []", "attempts [1]"];
}

async fn swapped(bench: &Bench) -> Lines {
    let (Some(registers), mut lines) = (bench.store.registers(), Vec::new()) else { return Ok(Vec::new()) };
    for (name, expected, value) in [
        ("a", None, Some("1")),
        ("a", None, Some("2")),
        ("a", Some("2"), Some("3")),
        ("a", Some("1"), Some("2")),
        ("b", None, Some("1")),
        ("a", Some("1"), None),
        ("a", Some("2"), None),
    ] {
        let swapped = registers.swap_register(name, expected.map(str::to_owned), value.map(str::to_owned)).await?;
        let all = registers.registers_from("a", 9).await?;
        let all: Vec<String> = all.iter().map(|(name, value)| format!("{name}={value}")).collect();
        lines.push(format!("{swapped} {}", all.join(" ")));
    }
    Ok(lines)
}

fn number() -> u32 {
    Discrepancy::OnlyThere.review(CallNumber(0))
}

async fn open(bench: &Bench, run: RunId) -> Result<String, StoreError> {
    let change = ReviewChange::Open(Box::new(ReviewRow { reason: Reason::Discrepancy, ..question(number()) }));
    Ok(format!("open {}", bench.desk()?.change_review(run, change, deed("open", Some(run))).await?.is_ok()))
}

async fn settle(bench: &Bench, run: RunId) -> Result<String, StoreError> {
    let change = ReviewChange::Settle { review: number(), decision: "mark_undone".to_owned(), by: "anna".to_owned() };
    Ok(format!("settle {}", bench.desk()?.change_review(run, change, deed("settle", Some(run))).await?.is_ok()))
}

async fn remove(bench: &Bench, runs: Vec<RunId>) -> Result<String, StoreError> {
    Ok(match bench.desk()?.remove(runs, deed("archive", None)).await? {
        Ok(Changed::Purged(runs)) => format!("removed {}", runs.len()),
        Ok(Changed::Done { .. }) => "done".to_owned(),
        Err(refused) => format::refusal(&refused),
    })
}

async fn discrepancy(bench: &Bench) -> Lines {
    let run = bench.ended("a").await?;
    bench.pass(1).await;
    let assign = Change::Assign { run, review: number(), to: Some("bert".to_owned()) };
    Ok(vec![
        open(bench, run).await?,
        open(bench, run).await?,
        act(bench, assign, deed("assign", Some(run))).await?,
        act(bench, Change::Purge { ended_for: Duration::ZERO, limit: 9 }, deed("purge", None)).await?,
        remove(bench, vec![run]).await?,
        settle(bench, run).await?,
        settle(bench, run).await?,
        open(bench, run).await?,
        remove(bench, vec![run]).await?,
    ])
}

async fn removed(bench: &Bench) -> Lines {
    let runs = [bench.resting("a").await?, bench.ended("b").await?, bench.ended("c").await?];
    let removed = remove(bench, runs[..2].to_vec()).await?;
    let is_there = async |run: RunId| bench.store.run(run).await.map(|row| row.is_some());
    let (open, named, other) = (is_there(runs[0]).await?, is_there(runs[1]).await?, is_there(runs[2]).await?);
    Ok(vec![removed, format!("open {open}, named {named}, other {other}")])
}

async fn reminded(bench: &Bench) -> Lines {
    open(bench, bench.ended("a").await?).await?;
    let mut lines = Vec::new();
    for ticks in [2, 9, 0] {
        let notices = bench.store.notices(bench.ticks(1), 9).await?;
        lines.push(format!("attempts {:?}", notices.iter().map(|notice| notice.attempt).collect::<Vec<u32>>()));
        for notice in &notices {
            bench.store.remind(notice, bench.store.now().await?.plus(bench.ticks(10))).await?;
        }
        bench.pass(ticks).await;
    }
    Ok(lines)
}
