//! Retention: ended runs that open runs still need, and the lifetime of deduplication IDs.

use super::bench::{Bench, Lines, Result};
use super::format::join;
use super::requests::{append, audit_record, entry, head_in, new_run, signal, worker_id};
use saga_model::decide::State;
use saga_model::journal::{Entry, Parent};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId};
use saga_store::{Append, Change, Changed, InboxPost, NewEntry, NewRun, Refused, StoreError};
use std::time::Duration;

super::cases! {
    "a run is kept while an ancestor or descendant is open; detached runs do not count", family =>
        ["detached", "", "root child grandchild"];
    #[clock] "a purge skips the runs that are still needed", purge => ["other"];
    "a run is kept while an open run uses its blobs", blobs => ["", "", "owner"];
    "a deduplication ID outlives its own turn and the turns that inherit it", inherited =>
        ["first", "posted 1", "second", "posted 1", "third has 1: one", "posted 2"];
    "a turn that answered a request with a deduplication ID is kept until the saga ends", answered_request =>
        ["without", "with"];
    "a new run under a freed key inherits no deduplication IDs", freed_key =>
        ["second", "none", "first", "none", "posted 1", "new has 1: two"];
    "a rewind frees only the deduplication IDs of the signals that it discards", rewind =>
        ["posted 1", "posted 4", "posted 3", "posted 4"];
}

const HOUR: Duration = Duration::from_secs(3_600);

fn stored(entry: &Entry) -> NewEntry {
    let body = serde_json::to_vec(entry).unwrap_or_default();
    NewEntry { kind: entry.kind(), call: entry.call(), step: None, body }
}

fn null() -> Payload {
    Payload::from_bytes(*b"null")
}

fn claimed(key: &str) -> NewRun {
    NewRun { claim: Some((worker_id("w0"), HOUR)), ..new_run(key) }
}

/// Creates a run that `starter` has started: a child if `is_child`, and otherwise a detached run.
async fn started_by(bench: &Bench, starter: RunId, call: u32, is_child: bool) -> Result<RunId> {
    let new = claimed(&format!("{starter}:{call}:approval"));
    let first = Entry::Started {
        saga: new.definition.saga.clone(),
        version: new.definition.version,
        fingerprint: new.definition.fingerprint,
        tenant: String::new(),
        inputs: Payload::from_bytes(format!(r#"{{"parent":{{"run":"{starter}"}}}}"#).into_bytes()),
        deadline: None,
        parent: is_child.then_some(Parent { run: starter, call: CallNumber(call), holds: true }),
    };
    bench.insert(NewRun { entries: vec![stored(&first)], ..new }).await
}

/// Returns the run's next append, which consumes every inbox item.
async fn next_append(bench: &Bench, run: RunId, state: State, entries: Vec<NewEntry>) -> Result<Append> {
    let (length, last) = bench.store.run(run).await?.map_or((0, 0), |row| (row.length, row.inbox_last));
    Ok(Append { entries, head: head_in(state), inbox_taken: (1..=last).collect(), ..append(run, length) })
}

async fn end(bench: &Bench, runs: &[RunId]) -> Result<()> {
    for run in runs {
        bench.append(next_append(bench, *run, State::Completed, vec![entry("{}")]).await?).await?;
    }
    Ok(())
}

async fn next_turn(bench: &Bench, run: RunId, last: NewEntry) -> Result<RunId> {
    let next = claimed("next");
    let id = next.run;
    let written = bench.store.begin_again(next_append(bench, run, State::Completed, vec![last]).await?, next).await?;
    written.map(|_| id).map_err(|refused| StoreError::Unavailable(refused.to_string()))
}

async fn send(bench: &Bench, run: RunId, id: &str, body: &str) -> Result<String> {
    bench.post(InboxPost { once: Some(id.to_owned()), body: body.into(), ..signal(run) }).await
}

fn names(runs: &[(RunId, &str)], changed: Result<Changed, Refused>) -> String {
    let Ok(Changed::Purged(removed)) = changed else { return format!("{changed:?}") };
    join(runs.iter().filter(|(run, _)| removed.contains(run)).map(|(_, name)| name), " ")
}

/// Tries to remove these runs, and returns the names of those removed. Also checks that `removable` predicted them.
async fn remove(bench: &Bench, runs: &[(RunId, &str)]) -> Result<String> {
    let ids: Vec<RunId> = runs.iter().map(|(run, _)| *run).collect();
    let forecast = names(runs, Ok(Changed::Purged(bench.operators()?.removable(ids.clone()).await?)));
    let removed = names(runs, bench.operators()?.remove(ids, audit_record("archive", None)).await?);
    Ok(if forecast == removed { removed } else { format!("{removed}, but the forecast was {forecast}") })
}

/// Describes the inbox item that has this deduplication ID, and the turn that holds it.
async fn holder(bench: &Bench, (run, name): (RunId, &str), id: &str) -> Result<String> {
    let Some(ids) = bench.store.deduplication() else { return Ok("deduplication is not supported".to_owned()) };
    Ok(ids.sent_once(run, id).await?.map_or_else(
        || "none".to_owned(),
        |(turn, item)| {
            let name = if turn == run { name } else { "another turn" };
            format!("{name} has {}: {}", item.number, String::from_utf8_lossy(&item.body))
        },
    ))
}

async fn family(bench: &Bench) -> Lines {
    let root = bench.insert(claimed("root")).await?;
    let (child, detached) = (started_by(bench, root, 0, true).await?, started_by(bench, root, 1, false).await?);
    let (grandchild, late) = (started_by(bench, child, 0, true).await?, started_by(bench, child, 1, true).await?);
    let all = [(root, "root"), (child, "child"), (grandchild, "grandchild"), (detached, "detached")];
    end(bench, &[child, grandchild, detached]).await?;
    let mut lines = vec![remove(bench, &all).await?];
    end(bench, &[root]).await?;
    lines.push(remove(bench, &all[..2]).await?);
    end(bench, &[late]).await?;
    started_by(bench, root, 2, false).await?;
    lines.push(remove(bench, &all).await?);
    Ok(lines)
}

async fn purge(bench: &Bench) -> Lines {
    let child = started_by(bench, bench.insert(claimed("root")).await?, 0, true).await?;
    bench.advance(1).await;
    let other = bench.insert(claimed("other")).await?;
    end(bench, &[child, other]).await?;
    bench.advance(2).await;
    let purged = bench
        .operators()?
        .act(Change::Purge { ended_for: bench.ticks(1), limit: 1 }, audit_record("purge", None))
        .await?;
    Ok(vec![names(&[(child, "child"), (other, "other")], purged)])
}

async fn blobs(bench: &Bench) -> Lines {
    let owner = bench.ended("owner").await?;
    let uses = |key: &str| {
        let mut new = claimed(key);
        new.entries.push(stored(&Entry::UsesBlobs { owners: vec![RunId::fresh(), owner] }));
        new
    };
    let mut lines = Vec::new();
    for user in [bench.insert(uses("a")).await?, bench.insert(uses("b")).await?] {
        lines.push(remove(bench, &[(owner, "owner")]).await?);
        end(bench, &[user]).await?;
    }
    lines.push(remove(bench, &[(owner, "owner")]).await?);
    Ok(lines)
}

async fn inherited(bench: &Bench) -> Lines {
    let first = bench.insert(claimed("anna")).await?;
    send(bench, first, "a", "one").await?;
    let second = next_turn(bench, first, entry("{}")).await?;
    let mut lines = vec![remove(bench, &[(first, "first")]).await?, send(bench, second, "a", "two").await?];
    let third = next_turn(bench, second, entry("{}")).await?;
    lines.extend([remove(bench, &[(second, "second")]).await?, send(bench, third, "a", "two").await?]);
    lines.extend([holder(bench, (third, "third"), "a").await?, send(bench, third, "b", "two").await?]);
    Ok(lines)
}

async fn answered_request(bench: &Bench) -> Lines {
    let answer = || stored(&Entry::RequestAnswered { call: CallNumber(1), request: CallNumber(0), answer: null() });
    let with = bench.insert(claimed("anna")).await?;
    send(bench, with, "a", "one").await?;
    let without = next_turn(bench, with, answer()).await?;
    bench.post(signal(without)).await?;
    let last = next_turn(bench, without, answer()).await?;
    let both = [(with, "with"), (without, "without")];
    let while_open = remove(bench, &both).await?;
    end(bench, &[last]).await?;
    Ok(vec![while_open, remove(bench, &both).await?])
}

async fn freed_key(bench: &Bench) -> Lines {
    let first = bench.insert(claimed("anna")).await?;
    send(bench, first, "a", "one").await?;
    let second = next_turn(bench, first, entry("{}")).await?;
    end(bench, &[second]).await?;
    let mut lines = vec![remove(bench, &[(second, "second")]).await?];
    let new = (bench.insert(claimed("anna")).await?, "new");
    lines.extend([holder(bench, new, "a").await?, remove(bench, &[(first, "first")]).await?]);
    lines.extend([holder(bench, new, "a").await?, send(bench, new.0, "a", "two").await?]);
    lines.push(holder(bench, new, "a").await?);
    Ok(lines)
}

async fn rewind(bench: &Bench) -> Lines {
    let run = bench.insert(claimed("anna")).await?;
    for id in ["before", "after", "unread"] {
        send(bench, run, id, "{}").await?;
    }
    let received = |call, signal| stored(&Entry::SignalReceived { call: CallNumber(call), signal, payload: null() });
    let (by, why) = ("anna".to_owned(), "wrong data".to_owned());
    let rewound = stored(&Entry::WentBack { call: CallNumber(4), to: CallNumber(1), item: 9, by, why });
    // The third signal is numbered like those that an adoption imports, which count down from `u64::MAX`.
    let entries = vec![received(0, 1), received(2, 2), received(3, u64::MAX - 1), rewound];
    bench.append(Append { entries, inbox_taken: vec![1, 2], ..append(run, 1) }).await?;
    let mut lines = Vec::new();
    for id in ["before", "after", "unread", "after"] {
        lines.push(send(bench, run, id, "{}").await?);
    }
    Ok(lines)
}
