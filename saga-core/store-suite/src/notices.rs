//! Notices: a review's owner is notified at least once, with exponential backoff between attempts.

use super::bench::{Bench, Lines, Result};
use super::format::join_or;
use super::requests::append;
use saga_model::journal::Reason;
use saga_model::run::{RunId, Timestamp};
use saga_store::{Append, Notice, QuarantineDecision, ReviewChange, ReviewRow, rules};
use std::collections::BTreeSet;

super::cases! {
    "a new review produces a notice, and none after it is acknowledged", acknowledged =>
        ["ops: review 1, attempt 1", "no notices", "no notices"];
    "an unacknowledged notice is repeated after a delay that doubles", backoff =>
        ["ops: review 1, attempt 1", "no notices", "ops: review 1, attempt 2", "no notices",
         "ops: review 1, attempt 3", "no notices"];
    "a settled review produces no notice", settled => ["no notices", "no notices"];
    "an escalation produces a new notice, which acknowledging the old one does not cancel", escalated =>
        ["ops: review 1, attempt 1", "boss: review 1, attempt 1", "no notices", "boss: review 1, attempt 2"];
    "a quarantine produces a notice when it starts or is escalated, but not when it is repeated", quarantined =>
        ["editors: review 0, attempt 1", "no notices", "boss: review 0, attempt 1", "no notices",
         "editors: review 0, attempt 1"];
    "acknowledging a notice does not affect a later review with the same number", reopened =>
        ["editors: review 0, attempt 1", "editors: review 0, attempt 1", "editors: review 0, attempt 2"];
    "the oldest notices are returned first, up to the limit", order =>
        ["ops: review 1, attempt 1; ops: review 2, attempt 1", "ops: review 3, attempt 1", "no notices"];
    "concurrent workers get different notices", concurrent => ["16 notices, 16 different"];
    "a notice has its review's fields, without messages or payloads", contents => ["matches the review true"];
}

/// Opens a review for `ops`, with a message that must not appear in its notice.
fn opening(review: u32) -> ReviewChange {
    let row = rules::set_aside_review(RunId::fresh(), "", "ops", Reason::UndoFailed, "secret", Timestamp(0));
    ReviewChange::Open(Box::new(ReviewRow { review, ..row }))
}

async fn change(bench: &Bench, run: RunId, length: u64, change: ReviewChange) -> Result<()> {
    bench.append(Append { reviews: vec![change], ..append(run, length) }).await.map(drop)
}

/// Creates a run of length 2 with a long lease and with review 1 open.
async fn with_review(bench: &Bench, key: &str) -> Result<RunId> {
    let run = bench.leased_for(key, "w1", 500).await?;
    change(bench, run, 1, opening(1)).await?;
    Ok(run)
}

async fn take(bench: &Bench, limit: u32) -> Result<Vec<Notice>> {
    bench.store.notices(bench.ticks(2), limit).await
}

fn describe(notices: &[Notice]) -> String {
    let one = |notice: &Notice| format!("{}: review {}, attempt {}", notice.owner, notice.review, notice.attempt);
    join_or(notices.iter().map(one), "; ", "no notices")
}

async fn next(bench: &Bench) -> Result<String> {
    Ok(describe(&take(bench, 9).await?))
}

async fn wait_and_take(bench: &Bench, ticks: u32) -> Result<String> {
    bench.advance(ticks).await;
    next(bench).await
}

async fn acknowledge(bench: &Bench, notices: &[Notice]) -> Result<()> {
    for notice in notices {
        bench.store.notified(notice).await?;
    }
    Ok(())
}

async fn acknowledged(bench: &Bench) -> Lines {
    with_review(bench, "a").await?;
    let first = take(bench, 9).await?;
    acknowledge(bench, &first).await?;
    Ok(vec![describe(&first), next(bench).await?, wait_and_take(bench, 9).await?])
}

async fn backoff(bench: &Bench) -> Lines {
    with_review(bench, "a").await?;
    let mut lines = Vec::new();
    for ticks in [0, 1, 2, 3, 2, 6] {
        lines.push(wait_and_take(bench, ticks).await?);
    }
    Ok(lines)
}

async fn settled(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let settle = || ReviewChange::Settle { review: 1, decision: "retry".to_owned(), by: "anna".to_owned() };
    let both = Append { reviews: vec![opening(1), settle()], ..append(run, 1) };
    bench.append(both).await?;
    let mut lines = vec![next(bench).await?];
    let run = with_review(bench, "b").await?;
    take(bench, 9).await?;
    change(bench, run, 2, settle()).await?;
    lines.push(wait_and_take(bench, 9).await?);
    Ok(lines)
}

async fn escalated(bench: &Bench) -> Lines {
    let run = with_review(bench, "a").await?;
    let first = take(bench, 9).await?;
    change(bench, run, 2, ReviewChange::Escalate { review: 1, owner: "boss".to_owned() }).await?;
    let second = next(bench).await?;
    acknowledge(bench, &first).await?;
    Ok(vec![describe(&first), second, next(bench).await?, wait_and_take(bench, 3).await?])
}

async fn quarantine(bench: &Bench, run: RunId) -> Result<String> {
    bench.quarantine(run, None, Reason::CrashLoop, "it crashed", 0).await
}

async fn quarantined(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    quarantine(bench, run).await?;
    let first = take(bench, 9).await?;
    acknowledge(bench, &first).await?;
    quarantine(bench, run).await?;
    let mut lines = vec![describe(&first), next(bench).await?];
    bench.decide_quarantine(run, QuarantineDecision::Escalate { owner: "boss".to_owned() }, "seen").await?;
    lines.push(next(bench).await?);
    bench.decide_quarantine(run, QuarantineDecision::Retry, "seen").await?;
    lines.push(wait_and_take(bench, 3).await?);
    quarantine(bench, run).await?;
    lines.push(next(bench).await?);
    Ok(lines)
}

async fn reopened(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    quarantine(bench, run).await?;
    let first = take(bench, 9).await?;
    bench.decide_quarantine(run, QuarantineDecision::Retry, "seen").await?;
    bench.advance(1).await;
    quarantine(bench, run).await?;
    let second = next(bench).await?;
    acknowledge(bench, &first).await?;
    Ok(vec![describe(&first), second, wait_and_take(bench, 3).await?])
}

async fn order(bench: &Bench) -> Lines {
    let run = with_review(bench, "a").await?;
    for (review, length) in [(2, 2), (3, 3)] {
        bench.advance(1).await;
        change(bench, run, length, opening(review)).await?;
    }
    let first = describe(&take(bench, 2).await?);
    Ok(vec![first, describe(&take(bench, 2).await?), describe(&take(bench, 2).await?)])
}

async fn concurrent(bench: &Bench) -> Lines {
    for number in 0..16 {
        with_review(bench, &number.to_string()).await?;
    }
    let worker = |bench: Bench, _| async move { bench.store.notices(bench.ticks(500), 3).await };
    let notices = bench.concurrently(8, worker).await?.concat();
    let runs: BTreeSet<RunId> = notices.iter().map(|notice| notice.run).collect();
    Ok(vec![format!("{} notices, {} different", notices.len(), runs.len())])
}

async fn contents(bench: &Bench) -> Lines {
    with_review(bench, "a").await?;
    let row = bench.open_review().await?;
    let notice = take(bench, 9).await?.pop();
    Ok(vec![format!("matches the review {}", notice.is_some() && notice == row.map(|row| Notice::of(row, 1)))])
}
