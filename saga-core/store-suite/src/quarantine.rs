//! Quarantine: a run that cannot proceed gets a review, blocks no worker, and is retried later.

use super::bench::{Bench, Lines, Result};
use super::format::{self, join};
use super::requests::{append, entry, head_in, post, release, signal};
use saga_model::decide::State;
use saga_model::journal::Reason;
use saga_model::run::{RunId, Timestamp};
use saga_store::{Append, Due, InboxKind, NewEntry, Page, QuarantineDecision, Quarantined};

super::cases! {
    "a quarantined run keeps its state, loses its lease, and is due again later", retried_later =>
        ["quarantined", "running length 1 fence 1 free due later claims 0 quarantined", "nothing claimed",
         "claimed a fence 2"];
    "a quarantine opens a review for the run's owner", opens_review =>
        ["quarantined", "0 journal_broken of approval for editors", "the cause is its last failure true",
         "may escalate, abandon"];
    "a repeated quarantine updates the cause of the existing review", repeated =>
        ["quarantined", "quarantined", "0 crash_loop of approval for editors", "as old as the first true",
         "it crashed", "may retry, escalate, abandon"];
    "a worker that lost a run cannot quarantine it", stale =>
        ["stale fence 1", "running length 1 fence 2 leased due later claims 2", "0 reviews"];
    "a run can be quarantined without a fence, which ends its lease", without_fence =>
        ["quarantined", "stale fence 1", "running length 1 fence 1 free due later claims 0 quarantined"];
    "an accepted append ends the quarantine and settles its review", repaired =>
        ["claimed a fence 2", "appended", "running length 2 fence 2 leased due later claims 0",
         "0 journal_broken of approval for editors settled: repaired by the store", "0 quarantined"];
    "neither another attempt nor a release for an immediate retry ends a quarantine", no_progress =>
        ["claimed a fence 2", "appended", "running length 3 fence 2 leased due later claims 0 quarantined", "appended",
         "running length 3 fence 2 free due claims 0 quarantined", "claimed a fence 3", "quarantined",
         "0 journal_broken of approval for editors", "as old as the first true", "1 quarantined"];
    "suspending a run settles its quarantine review, even without entries", suspended =>
        ["claimed a fence 2", "appended", "0 journal_broken of approval for editors settled: repaired by the store",
         "0 quarantined"];
    "a quarantine after a repair opens a new review", after_repair =>
        ["quarantined", "0 crash_loop of approval for editors", "newer than the first true"];
    "an ended or unknown run cannot be quarantined", ended_or_unknown => ["already completed", "no such run"];
    "quarantined runs are listed with their owner, reason, cause and time", listed =>
        ["journal_broken: the journal has a gap, fence 1, for editors, since its review opened true", "1 in health"];
    "an oversized cause is truncated", long_cause => ["quarantined", "truncated true", "ends with [cut] true"];
    "an inbox item makes a quarantined run due", post_makes_due => ["posted 1", "claimed a fence 2"];
    "an ordinary decision on a quarantine review is refused", ordinary_decision => ["review 0 not open"];
    "retrying a crash loop makes the run due, resets its claim count and settles the review", retry =>
        ["posted 1", "running length 1 fence 1 free due claims 0 inbox 1 signals 0",
         "0 crash_loop of approval for editors settled: retry by anna", "0 quarantined", "claimed a fence 2"];
    "an escalation changes only the owner, and survives a repeated quarantine", escalate =>
        ["posted 1", "running length 1 fence 1 free due later claims 0 inbox 1 signals 0 quarantined",
         "0 journal_broken of approval for boss at level 1", "quarantined",
         "0 journal_broken of approval for boss at level 1", "an owner: bad text"];
    "abandoning a quarantined run ends it even while leased, and settles all its reviews", abandon =>
        ["claimed a fence 2", "posted 1", "abandoned length 4 fence 2 free never due claims 1 inbox 1 signals 0",
         "0 journal_broken of approval for editors settled: abandon by anna; 1 undo_failed of approval for ops settled: abandon by anna",
         "already abandoned", "0 quarantined", "step_undone, ended", "already abandoned"];
    "a quarantine decision that is invalid for the run's state is refused", invalid_decisions =>
        ["review 0 not open", "review 0 does not offer retry", "review 0 needs evidence", "wrong length 7, found 1",
         "inbox moved to 1", "running length 1 fence 1 free due claims 0 inbox 1 signals 1 quarantined",
         "already completed", "no such run"];
    "a quarantine decision leaves no item in the inbox", not_in_inbox =>
        ["posted 1", "0 items", "quarantined", "posted 2"];
}

async fn quarantine(bench: &Bench, run: RunId, fence: Option<u64>, reason: Reason, cause: &str) -> Result<String> {
    bench.quarantine(run, fence, reason, cause, 10).await
}

async fn quarantined_count(bench: &Bench) -> Result<String> {
    Ok(format!("{} quarantined", bench.store.quarantined(Page::first(9)).await?.len()))
}

/// Returns the time at which the oldest review was opened.
async fn opened_at(bench: &Bench, only_open: bool) -> Result<Option<Timestamp>> {
    Ok(bench.store.reviews(only_open, Page::first(9)).await?.first().map(|row| row.opened))
}

async fn report_broken(bench: &Bench, run: RunId) -> Result<String> {
    quarantine(bench, run, Some(1), Reason::JournalBroken, "the journal has a gap").await
}

async fn broken_run(bench: &Bench) -> Result<RunId> {
    let run = bench.leased("a", "w1").await?;
    report_broken(bench, run).await.map(|_| run)
}

async fn retried_later(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let (reported, summary) = (report_broken(bench, run).await?, bench.summary(run).await?);
    Ok(vec![reported, summary, bench.claim_all("w2").await?, bench.wait_and_claim(10, "w2").await?])
}

async fn opens_review(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let mut lines = vec![report_broken(bench, run).await?, bench.reviews().await?];
    let row = bench.open_review().await?;
    let cause = row.as_ref().is_some_and(|row| row.last.message == "the journal has a gap" && row.run == run);
    lines.extend([format!("the cause is its last failure {cause}"), format::actions(row.as_ref())]);
    Ok(lines)
}

async fn repeated(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let mut lines = vec![report_broken(bench, run).await?];
    let first = bench.open_review().await?.map(|row| row.opened);
    bench.advance(1).await;
    lines.push(quarantine(bench, run, None, Reason::CrashLoop, "it crashed").await?);
    let row = bench.open_review().await?;
    lines.push(bench.reviews().await?);
    lines.push(format!("as old as the first {}", first == row.as_ref().map(|row| row.opened)));
    let actions = format::actions(row.as_ref());
    lines.extend([row.map_or_else(String::new, |row| row.last.message), actions]);
    Ok(lines)
}

async fn stale(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    bench.wait_and_claim(5, "w2").await?;
    let refused = report_broken(bench, run).await?;
    let count = bench.store.reviews(false, Page::first(9)).await?.len();
    Ok(vec![refused, bench.summary(run).await?, format!("{count} reviews")])
}

async fn without_fence(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let done = quarantine(bench, run, None, Reason::DefinitionMissing, "no worker has it").await?;
    let appended = bench.append(append(run, 1)).await?;
    Ok(vec![done, appended, bench.summary(run).await?])
}

/// Quarantines a run, claims it again, and appends an entry.
async fn repair(bench: &Bench) -> Result<(RunId, Vec<String>)> {
    let run = broken_run(bench).await?;
    let claimed = bench.wait_and_claim(10, "w2").await?;
    let appended = bench.append(Append { fence: 2, ..append(run, 1) }).await?;
    Ok((run, vec![claimed, appended]))
}

async fn repaired(bench: &Bench) -> Lines {
    let (run, mut lines) = repair(bench).await?;
    lines.extend([bench.summary(run).await?, bench.reviews().await?, quarantined_count(bench).await?]);
    Ok(lines)
}

async fn no_progress(bench: &Bench) -> Lines {
    let run = broken_run(bench).await?;
    let first = opened_at(bench, true).await?;
    let mut lines = vec![bench.wait_and_claim(10, "w2").await?];
    let again = ["attempt_lost", "attempt_started"].map(|kind| NewEntry { kind, ..entry("{}") });
    let again = Append { fence: 2, entries: again.to_vec(), ..append(run, 1) };
    lines.extend([bench.append(again).await?, bench.summary(run).await?]);
    let released = Append { fence: 2, length: 3, entries: Vec::new(), ..release(run, Due::Now) };
    lines.extend([bench.append(released).await?, bench.summary(run).await?, bench.claim_all("w3").await?]);
    lines.push(quarantine(bench, run, Some(3), Reason::JournalBroken, "still a gap").await?);
    lines.push(bench.reviews().await?);
    lines.push(format!("as old as the first {}", first == opened_at(bench, true).await?));
    lines.push(quarantined_count(bench).await?);
    Ok(lines)
}

async fn suspended(bench: &Bench) -> Lines {
    let run = broken_run(bench).await?;
    let claimed = bench.wait_and_claim(10, "w2").await?;
    let appended = bench.append(Append { fence: 2, entries: Vec::new(), ..release(run, Due::Never) }).await?;
    Ok(vec![claimed, appended, bench.reviews().await?, quarantined_count(bench).await?])
}

async fn after_repair(bench: &Bench) -> Lines {
    let (run, _) = repair(bench).await?;
    let first = opened_at(bench, false).await?;
    bench.advance(1).await;
    let result = quarantine(bench, run, Some(2), Reason::CrashLoop, "it crashed").await?;
    Ok(vec![result, bench.reviews().await?, format!("newer than the first {}", opened_at(bench, true).await? > first)])
}

async fn ended_or_unknown(bench: &Bench) -> Lines {
    let attempt = |run| quarantine(bench, run, None, Reason::JournalBroken, "broken");
    Ok(vec![attempt(bench.ended("a").await?).await?, attempt(RunId::fresh()).await?])
}

async fn listed(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    bench.leased("b", "w1").await?;
    report_broken(bench, run).await?;
    let rows = bench.store.quarantined(Page::first(9)).await?;
    let opened = bench.open_review().await?.map(|row| row.opened);
    let describe = |row: &Quarantined| {
        let (reason, fence) = (row.reason.name(), row.fence.unwrap_or(0));
        let same_time = row.since.is_some() && row.since == opened;
        format!("{reason}: {}, fence {fence}, for {}, since its review opened {same_time}", row.cause, row.owner)
    };
    let mut lines: Vec<String> = rows.iter().filter(|row| row.run == run.to_string()).map(describe).collect();
    lines.push(format!("{} in health", bench.store.health().await?.quarantined));
    Ok(lines)
}

async fn long_cause(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let cause = "\u{0}\u{1F980}".repeat(1 << 20);
    let done = quarantine(bench, run, Some(1), Reason::JournalBroken, &cause).await?;
    let stored = bench.store.run(run).await?.and_then(|row| row.quarantined).unwrap_or_default();
    let (truncated, marked) = (stored.len() < 4_096, stored.ends_with(" [cut]"));
    Ok(vec![done, format!("truncated {truncated}"), format!("ends with [cut] {marked}")])
}

async fn post_makes_due(bench: &Bench) -> Lines {
    let run = broken_run(bench).await?;
    Ok(vec![bench.post(signal(run)).await?, bench.claim_all("w2").await?])
}

async fn ordinary_decision(bench: &Bench) -> Lines {
    let run = broken_run(bench).await?;
    Ok(vec![bench.post(post(run, InboxKind::Decision { review: 0 })).await?])
}

async fn retry(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    quarantine(bench, run, Some(1), Reason::CrashLoop, "it crashed").await?;
    let mut lines = vec![bench.decide_quarantine(run, QuarantineDecision::Retry, "").await?, bench.summary(run).await?];
    lines.extend([bench.reviews().await?, quarantined_count(bench).await?, bench.claim_all("w2").await?]);
    Ok(lines)
}

async fn escalate(bench: &Bench) -> Lines {
    let run = broken_run(bench).await?;
    let to = |owner: &str| QuarantineDecision::Escalate { owner: owner.to_owned() };
    let mut lines =
        vec![bench.decide_quarantine(run, to("boss"), "").await?, bench.summary(run).await?, bench.reviews().await?];
    lines.push(quarantine(bench, run, None, Reason::JournalBroken, "still").await?);
    lines.extend([bench.reviews().await?, bench.decide_quarantine(run, to(""), "").await?]);
    Ok(lines)
}

fn abandonment(length: u64, inbox_last: u64) -> QuarantineDecision {
    let entries = vec![NewEntry { kind: "step_undone", ..entry("{}") }, NewEntry { kind: "ended", ..entry("{}") }];
    QuarantineDecision::Abandon { length, inbox_last, entries, head: head_in(State::Abandoned), relatives: Vec::new() }
}

async fn abandon(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1]).await?;
    report_broken(bench, run).await?;
    let mut lines = vec![bench.wait_and_claim(10, "w2").await?];
    lines.push(bench.decide_quarantine(run, abandonment(2, 0), "seen in the bank's list").await?);
    // Sort, because review 1 is older than the quarantine review on a real clock, but equally old on a manual clock.
    let mut reviews: Vec<String> = bench.reviews().await?.split("; ").map(str::to_owned).collect();
    reviews.sort();
    lines.extend([bench.summary(run).await?, reviews.join("; ")]);
    lines.push(bench.append(Append { fence: 2, ..append(run, 4) }).await?);
    lines.push(quarantined_count(bench).await?);
    let entries = bench.store.journal(run, 2, 9).await?;
    lines.push(join(entries.iter().map(|entry| &entry.kind), ", "));
    lines.push(bench.decide_quarantine(run, abandonment(4, 1), "again").await?);
    Ok(lines)
}

async fn invalid_decisions(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let mut lines = vec![bench.decide_quarantine(run, QuarantineDecision::Retry, "").await?];
    report_broken(bench, run).await?;
    lines.push(bench.decide_quarantine(run, QuarantineDecision::Retry, "").await?);
    lines.push(bench.decide_quarantine(run, abandonment(1, 0), " \n").await?);
    lines.push(bench.decide_quarantine(run, abandonment(7, 0), "seen").await?);
    bench.post(signal(run)).await?;
    lines.push(bench.decide_quarantine(run, abandonment(1, 0), "seen").await?);
    lines.push(bench.summary(run).await?);
    let ended = bench.ended("b").await?;
    lines.push(bench.decide_quarantine(ended, abandonment(2, 0), "seen").await?);
    lines.push(bench.decide_quarantine(RunId::fresh(), abandonment(2, 0), "seen").await?);
    Ok(lines)
}

async fn not_in_inbox(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let crashed = || quarantine(bench, run, None, Reason::CrashLoop, "it crashed");
    crashed().await?;
    let mut lines = vec![bench.decide_quarantine(run, QuarantineDecision::Retry, "").await?];
    lines.push(bench.item_count(run).await?);
    lines.extend([crashed().await?, bench.decide_quarantine(run, QuarantineDecision::Retry, "").await?]);
    Ok(lines)
}
