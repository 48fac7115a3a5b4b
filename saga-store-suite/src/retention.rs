//! What open runs need of ended ones, and how long a deduplication ID lasts.

use super::bench::{Bench, append, entry, head_in, new_run, signal, worker_id};
use super::operators::deed;
use saga_model::decide::State;
use saga_model::journal::{Entry, Parent};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId};
use saga_store::{Append, Change, Changed, InboxPost, NewEntry, NewRun, Refused, StoreError, Write};
use std::time::Duration;

type Answer<T> = Result<T, StoreError>;

super::cases! {
    "a run stays while an ancestor or a descendant is open, and a detached run is no descendant", family =>
        ["detached", "", "root child grandchild"];
    #[clock] "a purge passes over the runs that are needed", purge => ["other"];
    "a run stays while an open run uses its blobs", blobs => ["", "", "owner"];
    "an ID outlives its turn, and the turn that took it over", inherited =>
        ["first", "posted 1", "second", "posted 1", "third has 1: one", "posted 2"];
    "a turn that has answered a request with an ID stays until the saga has ended", answers =>
        ["without", "with"];
    "a new run under a freed key inherits no ID", freed_key => ["second", "none", "first", "none", "posted 1", "new has 1: two"];
    "a rewind frees the IDs of the signals that it takes back, and no others", rewind =>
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

async fn create(bench: &Bench, new: NewRun) -> Answer<RunId> {
    let run = new.run;
    bench.write(Write::Create(new)).await.map(|_| run)
}

/// A child of `starter`, or a detached run.
async fn started_by(bench: &Bench, starter: RunId, call: u32, is_child: bool) -> Answer<RunId> {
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
    create(bench, NewRun { entries: vec![stored(&first)], ..new }).await
}

/// An append that takes up every item of the inbox.
async fn next_append(bench: &Bench, run: RunId, state: State, entries: Vec<NewEntry>) -> Answer<Append> {
    let (length, last) = bench.store.run(run).await?.map_or((0, 0), |row| (row.length, row.inbox_last));
    Ok(Append { entries, head: head_in(state), inbox_taken: (1..=last).collect(), ..append(run, length) })
}

async fn end(bench: &Bench, runs: &[RunId]) -> Answer<()> {
    for run in runs {
        bench.write(Write::Append(next_append(bench, *run, State::Completed, vec![entry("{}")]).await?)).await?;
    }
    Ok(())
}

async fn next_turn(bench: &Bench, run: RunId, last: NewEntry) -> Answer<RunId> {
    let next = claimed("next");
    let id = next.run;
    let written = bench.store.begin_again(next_append(bench, run, State::Completed, vec![last]).await?, next).await?;
    written.map(|_| id).map_err(|refused| StoreError::Unavailable(refused.to_string()))
}

async fn send(bench: &Bench, run: RunId, once: &str, body: &str) -> Answer<String> {
    bench.write(Write::Post(InboxPost { once: Some(once.to_owned()), body: body.into(), ..signal(run) })).await
}

fn names(runs: &[(RunId, &str)], changed: Result<Changed, Refused>) -> String {
    let Ok(Changed::Purged(gone)) = changed else { return format!("{changed:?}") };
    runs.iter().filter(|(run, _)| gone.contains(run)).map(|(_, name)| *name).collect::<Vec<_>>().join(" ")
}

/// Tries to remove these runs, and names those that are gone.
async fn remove(bench: &Bench, runs: &[(RunId, &str)]) -> Answer<String> {
    let ids: Vec<RunId> = runs.iter().map(|(run, _)| *run).collect();
    let forecast = names(runs, Ok(Changed::Purged(bench.desk()?.removable(ids.clone()).await?)));
    let gone = names(runs, bench.desk()?.remove(ids, deed("archive", None)).await?);
    Ok(if forecast == gone { gone } else { format!("{gone}, but the forecast was {forecast}") })
}

async fn holder(bench: &Bench, (run, name): (RunId, &str), once: &str) -> Answer<String> {
    let Some(ids) = bench.store.deduplication() else { return Ok("no such part".to_owned()) };
    Ok(ids.sent_once(run, once).await?.map_or_else(
        || "none".to_owned(),
        |(turn, item)| {
            let name = if turn == run { name } else { "another turn" };
            format!("{name} has {}: {}", item.number, String::from_utf8_lossy(&item.body))
        },
    ))
}

async fn family(bench: &Bench) -> Answer<Vec<String>> {
    let root = create(bench, claimed("root")).await?;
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

async fn purge(bench: &Bench) -> Answer<Vec<String>> {
    let child = started_by(bench, create(bench, claimed("root")).await?, 0, true).await?;
    bench.pass(1).await;
    let other = create(bench, claimed("other")).await?;
    end(bench, &[child, other]).await?;
    bench.pass(2).await;
    let purged = bench.desk()?.act(Change::Purge { ended_for: bench.ticks(1), limit: 1 }, deed("purge", None)).await?;
    Ok(vec![names(&[(child, "child"), (other, "other")], purged)])
}

async fn blobs(bench: &Bench) -> Answer<Vec<String>> {
    let owner = bench.ended("owner").await?;
    let uses = |key: &str| {
        let mut new = claimed(key);
        new.entries.push(stored(&Entry::UsesBlobs { owners: vec![RunId::fresh(), owner] }));
        new
    };
    let mut lines = Vec::new();
    for user in [create(bench, uses("a")).await?, create(bench, uses("b")).await?] {
        lines.push(remove(bench, &[(owner, "owner")]).await?);
        end(bench, &[user]).await?;
    }
    lines.push(remove(bench, &[(owner, "owner")]).await?);
    Ok(lines)
}

async fn inherited(bench: &Bench) -> Answer<Vec<String>> {
    let first = create(bench, claimed("anna")).await?;
    send(bench, first, "a", "one").await?;
    let second = next_turn(bench, first, entry("{}")).await?;
    let mut lines = vec![remove(bench, &[(first, "first")]).await?, send(bench, second, "a", "two").await?];
    let third = next_turn(bench, second, entry("{}")).await?;
    lines.extend([remove(bench, &[(second, "second")]).await?, send(bench, third, "a", "two").await?]);
    lines.extend([holder(bench, (third, "third"), "a").await?, send(bench, third, "b", "two").await?]);
    Ok(lines)
}

async fn answers(bench: &Bench) -> Answer<Vec<String>> {
    let answer = || stored(&Entry::RequestAnswered { call: CallNumber(1), request: CallNumber(0), answer: null() });
    let with = create(bench, claimed("anna")).await?;
    send(bench, with, "a", "one").await?;
    let without = next_turn(bench, with, answer()).await?;
    bench.write(Write::Post(signal(without))).await?;
    let last = next_turn(bench, without, answer()).await?;
    let both = [(with, "with"), (without, "without")];
    let while_open = remove(bench, &both).await?;
    end(bench, &[last]).await?;
    Ok(vec![while_open, remove(bench, &both).await?])
}

async fn freed_key(bench: &Bench) -> Answer<Vec<String>> {
    let first = create(bench, claimed("anna")).await?;
    send(bench, first, "a", "one").await?;
    let second = next_turn(bench, first, entry("{}")).await?;
    end(bench, &[second]).await?;
    let mut lines = vec![remove(bench, &[(second, "second")]).await?];
    let new = (create(bench, claimed("anna")).await?, "new");
    lines.extend([holder(bench, new, "a").await?, remove(bench, &[(first, "first")]).await?]);
    lines.extend([holder(bench, new, "a").await?, send(bench, new.0, "a", "two").await?]);
    lines.push(holder(bench, new, "a").await?);
    Ok(lines)
}

async fn rewind(bench: &Bench) -> Answer<Vec<String>> {
    let run = create(bench, claimed("anna")).await?;
    for once in ["before", "after", "unread"] {
        send(bench, run, once, "{}").await?;
    }
    let received = |call, signal| stored(&Entry::SignalReceived { call: CallNumber(call), signal, payload: null() });
    let (by, why) = ("anna".to_owned(), "wrong data".to_owned());
    let back = stored(&Entry::WentBack { call: CallNumber(4), to: CallNumber(1), item: 9, by, why });
    // The signals of an adopted run have such numbers.
    let entries = vec![received(0, 1), received(2, 2), received(3, u64::MAX - 1), back];
    bench.write(Write::Append(Append { entries, inbox_taken: vec![1, 2], ..append(run, 1) })).await?;
    let mut lines = Vec::new();
    for once in ["before", "after", "unread", "after"] {
        lines.push(send(bench, run, once, "{}").await?);
    }
    Ok(lines)
}
