//! Registers, reminders, and reviews of ended runs. A store that has registers must support all three.

use super::bench::{Bench, Lines, Result};
use super::format::{self, join};
use super::requests::{audit_record, question};
use saga_model::journal::{Discrepancy, Reason};
use saga_model::run::{CallNumber, RunId};
use saga_store::{Change, ReviewChange, ReviewRow};
use std::time::Duration;

super::cases! {
    "a register changes only from the expected value", compare_and_set =>
        ["true a=1", "false a=1", "false a=1", "true a=2", "true a=2 b=1", "false a=2 b=1", "true b=1"];
    "a discrepancy review opens once, and prevents its run's removal until it is settled", discrepancy =>
        ["open true", "open false", "done", "0 removed", "0 removed", "settle true", "settle false", "open false",
         "1 removed"];
    "`remove` deletes only the given runs that have ended", removed =>
        ["1 removed", "remaining: open true, given false, other true"];
    "a reminder produces a new notice at the given time", reminded => ["attempts [1]", "attempts []", "attempts [1]"];
}

async fn compare_and_set(bench: &Bench) -> Lines {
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
        let mut all = registers.registers_from("a", 9).await?;
        all.retain(|(name, _)| name != saga_store::registers::new_store_id().0);
        lines.push(format!("{swapped} {}", join(all.iter().map(|(name, value)| format!("{name}={value}")), " ")));
    }
    Ok(lines)
}

fn review_number() -> u32 {
    Discrepancy::OnlyThere.review(CallNumber(0))
}

async fn change_review(bench: &Bench, run: RunId, action: &str, change: ReviewChange) -> Result<String> {
    let result = bench.operators()?.change_review(run, change, audit_record(action, Some(run))).await?;
    Ok(format!("{action} {}", result.is_ok()))
}

async fn open(bench: &Bench, run: RunId) -> Result<String> {
    let review = ReviewRow { reason: Reason::Discrepancy, ..question(review_number()) };
    change_review(bench, run, "open", ReviewChange::Open(Box::new(review))).await
}

async fn settle(bench: &Bench, run: RunId) -> Result<String> {
    let (decision, by) = ("mark_undone".to_owned(), "anna".to_owned());
    change_review(bench, run, "settle", ReviewChange::Settle { review: review_number(), decision, by }).await
}

async fn remove(bench: &Bench, runs: Vec<RunId>) -> Result<String> {
    Ok(format::changed(&bench.operators()?.remove(runs, audit_record("archive", None)).await?))
}

async fn discrepancy(bench: &Bench) -> Lines {
    let run = bench.ended("a").await?;
    bench.advance(1).await;
    let assign = Change::Assign { run, review: review_number(), to: Some("bert".to_owned()) };
    Ok(vec![
        open(bench, run).await?,
        open(bench, run).await?,
        bench.act(assign, audit_record("assign", Some(run))).await?,
        bench.act(Change::Purge { ended_for: Duration::ZERO, limit: 9 }, audit_record("purge", None)).await?,
        remove(bench, vec![run]).await?,
        settle(bench, run).await?,
        settle(bench, run).await?,
        open(bench, run).await?,
        remove(bench, vec![run]).await?,
    ])
}

async fn removed(bench: &Bench) -> Lines {
    let runs = [bench.suspended("a").await?, bench.ended("b").await?, bench.ended("c").await?];
    let removed = remove(bench, runs[..2].to_vec()).await?;
    let exists = async |run: RunId| bench.store.run(run).await.map(|row| row.is_some());
    let (open, given, other) = (exists(runs[0]).await?, exists(runs[1]).await?, exists(runs[2]).await?);
    Ok(vec![removed, format!("remaining: open {open}, given {given}, other {other}")])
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
        bench.advance(ticks).await;
    }
    Ok(lines)
}
