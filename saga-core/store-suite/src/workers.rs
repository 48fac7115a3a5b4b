//! Worker enrollment, health figures, and the sweep, which quarantines runs whose definition no worker has registered.

use super::bench::{Bench, Lines, Result};
use super::format::{self, join, join_or};
use super::requests::{append, definition, new_run, transition, worker_id};
use saga_model::decide::State;
use saga_model::definition::Fingerprint;
use saga_model::journal::Reason;
use saga_store::{DefinitionRow, Health, NewRun, WorkerRow, Write};

super::cases! {
    "a worker is listed with its definitions until it stops renewing", listed =>
        ["w1/1: approval 1, refund 2", "w1/1: approval 1, refund 2", "no workers"];
    "enrolling again replaces a worker's definitions", enrolls_again => ["w1/1: refund 2"];
    "enrolling counts the open runs with the same version but another fingerprint", changed => ["0 0", "2 0", "1 0"];
    "a worker that leaves is no longer listed, and its leases end immediately", leaves =>
        ["no workers", "claimed a fence 2", "running length 1 fence 1 leased due later claims 1"];
    "a renewal does not enroll a worker that has left", left => ["no workers"];
    "health counts runs by state", by_state =>
        ["running 2, waiting 1, unwinding 0, review 0, completed 1, refused 0, cancelled 0, abandoned 0"];
    "health counts due runs, including those with an expired lease", due => ["due 1", "due 2"];
    "health counts workers, and open runs whose definition no worker has", without_worker =>
        ["1 workers, 1 runs without one", "0 workers, 2 runs without one"];
    "open runs are counted by definition and state, and only due ones are overdue", open_runs =>
        ["approval running: 2 open, 1 overdue", "approval waiting: 1 open, 0 overdue", "refund running: 1 open, 1 overdue"];
    "a due run whose definition no worker has is quarantined after the grace period, and stays due", missing =>
        ["nothing", "a", "running length 1 fence 0 free due claims 0 quarantined",
         "0 definition_missing of approval for editors",
         "no running worker has approval v1 with fingerprint fedcba9876543210", "may escalate, abandon", "nothing"];
    "a sweep skips a run whose definition a worker had within the grace period", recently =>
        ["enrolled 0", "lost: nothing", "lost for long: a", "left: nothing", "left for long: b"];
    "a sweep skips suspended, leased, ended and quarantined runs", not_stuck =>
        ["nothing", "after its lease expired: leased"];
    "the quarantine review is settled when a worker with the definition continues the run", worker_returns =>
        ["a", "claimed a fence 1", "appended",
         "0 definition_missing of approval for editors settled: repaired by the store", "nothing"];
    "sweeps go in order of due time, up to the limit, and find each run once", pages =>
        ["a b", "c d", "e", "nothing", "5 open", "4 concurrent sweeps found 5"];
    "all health figures of an empty store are 0", empty =>
        ["8 states, 0 runs, 0 due, 0 reviews, 0 quarantined, 0 workers, 0 without"];
}

fn refund() -> DefinitionRow {
    DefinitionRow { saga: "refund".to_owned(), version: 2, fingerprint: Fingerprint(u64::MAX) }
}

async fn workers(bench: &Bench) -> Result<String> {
    let rows = bench.store.workers().await?;
    let describe = |row: &WorkerRow| {
        let definitions =
            row.definitions.iter().map(|definition| format!("{} {}", definition.saga, definition.version));
        format!("{}: {}", row.worker, join(definitions, ", "))
    };
    Ok(join_or(rows.iter().map(describe), "; ", "no workers"))
}

/// Enrolls `w1`. Returns, for each definition, the number of open runs with another fingerprint.
async fn enroll(bench: &Bench, definitions: Vec<DefinitionRow>) -> Result<String> {
    Ok(join(bench.store.enroll(&worker_id("w1"), definitions, bench.ticks(5)).await?, " "))
}

async fn listed(bench: &Bench) -> Lines {
    enroll(bench, vec![refund(), definition(), refund()]).await?;
    let first = workers(bench).await?;
    bench.advance(3).await;
    bench.store.renew(&worker_id("w1"), bench.ticks(5)).await?;
    bench.advance(3).await;
    let renewed = workers(bench).await?;
    bench.advance(3).await;
    Ok(vec![first, renewed, workers(bench).await?])
}

async fn enrolls_again(bench: &Bench) -> Lines {
    enroll(bench, vec![definition()]).await?;
    enroll(bench, vec![refund()]).await?;
    Ok(vec![workers(bench).await?])
}

async fn changed(bench: &Bench) -> Lines {
    let first = bench.leased("a", "w1").await?;
    bench.leased("b", "w1").await?;
    let other = || DefinitionRow { fingerprint: Fingerprint(1), ..definition() };
    let mut lines =
        vec![enroll(bench, vec![definition(), refund()]).await?, enroll(bench, vec![other(), refund()]).await?];
    bench.append(transition(first, State::Completed)).await?;
    lines.push(enroll(bench, vec![other(), refund()]).await?);
    Ok(lines)
}

async fn leaves(bench: &Bench) -> Lines {
    enroll(bench, vec![definition()]).await?;
    bench.leased("a", "w1").await?;
    let other = bench.leased("b", "w2").await?;
    bench.store.leave(&worker_id("w1")).await?;
    Ok(vec![workers(bench).await?, bench.claim_all("w3").await?, bench.summary(other).await?])
}

async fn left(bench: &Bench) -> Lines {
    enroll(bench, vec![definition()]).await?;
    bench.store.leave(&worker_id("w1")).await?;
    bench.store.renew(&worker_id("w1"), bench.ticks(5)).await?;
    Ok(vec![workers(bench).await?])
}

/// Creates a leased, a due, a suspended and an ended run.
async fn create_mixed_runs(bench: &Bench) -> Result<()> {
    bench.leased("a", "w1").await?;
    bench.create(new_run("b")).await?;
    bench.suspended("c").await?;
    bench.ended("d").await.map(drop)
}

async fn by_state(bench: &Bench) -> Lines {
    create_mixed_runs(bench).await?;
    let runs = bench.store.health().await?.runs;
    Ok(vec![join(runs.iter().map(|(state, count)| format!("{state} {count}")), ", ")])
}

async fn due(bench: &Bench) -> Lines {
    create_mixed_runs(bench).await?;
    let before = bench.store.health().await?.due;
    bench.advance(5).await;
    Ok(vec![format!("due {before}"), format!("due {}", bench.store.health().await?.due)])
}

async fn open_runs(bench: &Bench) -> Lines {
    create_mixed_runs(bench).await?;
    bench.create(NewRun { definition: refund(), ..new_run("e") }).await?;
    bench.advance(1).await;
    let groups = bench.store.open_runs(bench.store.now().await?).await?;
    let mut lines = Vec::from_iter(groups.iter().map(|group| {
        format!("{} {}: {} open, {} overdue", group.definition.saga, group.state, group.open, group.overdue)
    }));
    lines.sort();
    Ok(lines)
}

async fn without_worker(bench: &Bench) -> Lines {
    enroll(bench, vec![definition()]).await?;
    bench.leased("a", "w1").await?;
    bench.ended("b").await?;
    bench.create(NewRun { definition: refund(), ..new_run("c") }).await?;
    let describe = |health: Health| format!("{} workers, {} runs without one", health.workers, health.without_worker);
    let before = describe(bench.store.health().await?);
    bench.advance(5).await;
    Ok(vec![before, describe(bench.store.health().await?)])
}

/// Sweeps with a grace period of 3 ticks, and returns the keys of the runs that it quarantined.
async fn sweep(bench: &Bench, limit: u32) -> Result<String> {
    let mut keys = Vec::new();
    for run in bench.store.sweep(bench.ticks(3), limit).await? {
        keys.extend(bench.store.run(run).await?.map(|row| row.key));
    }
    Ok(join_or(keys, " ", "nothing"))
}

async fn wait_and_sweep(bench: &Bench, ticks: u32) -> Result<String> {
    bench.advance(ticks).await;
    sweep(bench, 9).await
}

async fn missing(bench: &Bench) -> Lines {
    let run = bench.insert(new_run("a")).await?;
    let mut lines = vec![wait_and_sweep(bench, 2).await?];
    lines.extend([wait_and_sweep(bench, 2).await?, bench.summary(run).await?]);
    let row = bench.open_review().await?;
    lines.extend(row.as_ref().map(format::review));
    lines.extend(row.as_ref().map(|row| row.last.message.clone()));
    lines.push(format::actions(row.as_ref()));
    lines.push(wait_and_sweep(bench, 9).await?);
    Ok(lines)
}

async fn recently(bench: &Bench) -> Lines {
    bench.create(new_run("a")).await?;
    let mut lines = vec![format!("enrolled {}", enroll(bench, vec![definition()]).await?)];
    // The enrollment lasts 5 ticks, and the grace period 3 more.
    lines.push(format!("lost: {}", wait_and_sweep(bench, 7).await?));
    lines.push(format!("lost for long: {}", wait_and_sweep(bench, 2).await?));
    bench.create(new_run("b")).await?;
    enroll(bench, vec![definition()]).await?;
    bench.advance(4).await;
    bench.store.leave(&worker_id("w1")).await?;
    lines.push(format!("left: {}", wait_and_sweep(bench, 2).await?));
    lines.push(format!("left for long: {}", wait_and_sweep(bench, 2).await?));
    Ok(lines)
}

async fn not_stuck(bench: &Bench) -> Lines {
    bench.suspended("suspended").await?;
    bench.ended("ended").await?;
    bench.quarantine(bench.leased("quarantined", "w1").await?, None, Reason::JournalBroken, "broken", 0).await?;
    bench.leased_for("leased", "w1", 8).await?;
    let before = wait_and_sweep(bench, 7).await?;
    Ok(vec![before, format!("after its lease expired: {}", wait_and_sweep(bench, 5).await?)])
}

async fn worker_returns(bench: &Bench) -> Lines {
    let run = bench.insert(new_run("a")).await?;
    let mut lines = vec![wait_and_sweep(bench, 4).await?, bench.claim_all("w1").await?];
    lines.extend([bench.append(append(run, 1)).await?, bench.reviews().await?, sweep(bench, 9).await?]);
    Ok(lines)
}

async fn pages(bench: &Bench) -> Lines {
    let other_version = NewRun { definition: DefinitionRow { version: 7, ..definition() }, ..new_run("b") };
    bench.create_in_order([new_run("a"), other_version, new_run("c"), new_run("d"), new_run("e")]).await?;
    bench.advance(3).await;
    let mut lines = Vec::new();
    for _ in 0..4 {
        lines.push(sweep(bench, 2).await?);
    }
    lines.push(format!("{} open", bench.store.health().await?.open_reviews));
    bench.write_each(["f", "g", "h", "i", "j"].map(new_run).map(Write::Create)).await?;
    bench.advance(4).await;
    let found = bench.concurrently(4, |bench, _| async move { bench.store.sweep(bench.ticks(3), 9).await }).await?;
    lines.push(format!("4 concurrent sweeps found {}", found.concat().len()));
    Ok(lines)
}

async fn empty(bench: &Bench) -> Lines {
    let health = bench.store.health().await?;
    let runs: u64 = health.runs.iter().map(|(_, count)| count).sum();
    Ok(vec![format!(
        "{} states, {runs} runs, {} due, {} reviews, {} quarantined, {} workers, {} without",
        health.runs.len(),
        health.due,
        health.open_reviews,
        health.quarantined,
        health.workers,
        health.without_worker
    )])
}
