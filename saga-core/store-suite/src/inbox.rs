//! Inboxes: numbering, deduplication and consumption of items.

use super::bench::{Bench, Lines};
use super::requests::{append, signal, transition};
use saga_model::decide::State;
use saga_model::run::RunId;
use saga_store::{Append, InboxPost, Write};

super::cases! {
    "inbox items are numbered per run, in order of arrival", numbered =>
        ["posted 1", "posted 1", "posted 2", "a: 1 2", "b: 1"];
    "an inbox item is stored as it was posted", as_posted =>
        ["1 by anna with note urgent: {\"x\":1}", "not older than its run true"];
    "a signal to an ended run is refused", to_ended =>
        ["already completed", "completed length 2 fence 1 free never due claims 0"];
    "a signal to an unknown run is refused", to_unknown => ["no such run"];
    "a post with a known deduplication ID returns the first item's number", deduplicated =>
        ["posted 1", "posted 1", "posted 2", "posted 3", "a: 1 2 3"];
    "a deduplication ID applies only to its own run", deduplicated_per_run => ["posted 1", "posted 1", "a: 1", "b: 1"];
    "a duplicate post returns the first result even after the run has ended", deduplicated_after_end =>
        ["posted 1", "appended", "posted 1", "already completed", "same time true"];
    "consumed items are removed and no longer counted", consumed =>
        ["running length 1 fence 1 leased due later claims 1 inbox 3 signals 3", "appended", "a: 2",
         "running length 2 fence 1 leased due later claims 0 inbox 3 signals 1"];
    "consuming an unknown item is ignored", consumed_unknown => ["appended", "a: 1"];
    "an inbox is read in pages after an item number", paged => ["1 2", "3 4", "5", ""];
    "an unknown run has an empty inbox and an empty journal", empty => ["0 items, 0 entries"];
    "16 concurrent posts get 16 consecutive numbers", concurrent => ["1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16"];
}

fn with_id(run: RunId, id: &str) -> InboxPost {
    InboxPost { once: Some(id.to_owned()), ..signal(run) }
}

async fn both_inboxes(bench: &Bench, first: RunId, second: RunId) -> Lines {
    let (a, b) = (bench.item_numbers(first, 0, 100).await?, bench.item_numbers(second, 0, 100).await?);
    Ok(vec![format!("a: {a}"), format!("b: {b}")])
}

async fn numbered(bench: &Bench) -> Lines {
    let (first, second) = (bench.suspended("a").await?, bench.suspended("b").await?);
    let mut lines = bench.write_each([first, second, first].map(signal).map(Write::Post)).await?;
    lines.extend(both_inboxes(bench, first, second).await?);
    Ok(lines)
}

async fn as_posted(bench: &Bench) -> Lines {
    let run = bench.suspended("a").await?;
    let updated = bench.store.run(run).await?.map(|row| row.updated);
    let post = InboxPost { body: br#"{"x":1}"#.to_vec(), note: "urgent".to_owned(), ..signal(run) };
    bench.post(post).await?;
    let mut lines = Vec::new();
    for item in bench.store.inbox(run, 0, 9).await? {
        let body = String::from_utf8_lossy(&item.body).into_owned();
        lines.push(format!("{} by {} with note {}: {body}", item.number, item.by, item.note));
        lines.push(format!("not older than its run {}", updated.is_some_and(|updated| item.at >= updated)));
    }
    Ok(lines)
}

async fn to_ended(bench: &Bench) -> Lines {
    let run = bench.ended("a").await?;
    Ok(vec![bench.post(signal(run)).await?, bench.summary(run).await?])
}

async fn to_unknown(bench: &Bench) -> Lines {
    Ok(vec![bench.post(signal(RunId::fresh())).await?])
}

async fn deduplicated(bench: &Bench) -> Lines {
    let run = bench.suspended("a").await?;
    let posts = [with_id(run, "m1"), with_id(run, "m1"), with_id(run, "m2"), signal(run)];
    let mut lines = bench.write_each(posts.map(Write::Post)).await?;
    lines.push(format!("a: {}", bench.item_numbers(run, 0, 100).await?));
    Ok(lines)
}

async fn deduplicated_per_run(bench: &Bench) -> Lines {
    let (first, second) = (bench.suspended("a").await?, bench.suspended("b").await?);
    let mut lines = vec![bench.post(with_id(first, "m1")).await?, bench.post(with_id(second, "m1")).await?];
    lines.extend(both_inboxes(bench, first, second).await?);
    Ok(lines)
}

async fn deduplicated_after_end(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let mut lines = vec![bench.post(with_id(run, "m1")).await?];
    let first = bench.write_time(Write::Post(with_id(run, "m1"))).await?;
    lines.push(bench.append(transition(run, State::Completed)).await?);
    bench.advance(1).await;
    lines.extend([bench.post(with_id(run, "m1")).await?, bench.post(with_id(run, "m2")).await?]);
    lines.push(format!("same time {}", first == bench.write_time(Write::Post(with_id(run, "m1"))).await?));
    Ok(lines)
}

async fn consumed(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    bench.write_each(vec![Write::Post(signal(run)); 3]).await?;
    let before = bench.summary(run).await?;
    let consume = Append { inbox_seen: Some(3), inbox_taken: vec![1, 3], ..append(run, 1) };
    let appended = bench.append(consume).await?;
    Ok(vec![before, appended, format!("a: {}", bench.item_numbers(run, 0, 100).await?), bench.summary(run).await?])
}

async fn consumed_unknown(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    bench.post(signal(run)).await?;
    let consume = Append { inbox_taken: vec![0, 7, u64::MAX], ..append(run, 1) };
    let appended = bench.append(consume).await?;
    Ok(vec![appended, format!("a: {}", bench.item_numbers(run, 0, 100).await?)])
}

async fn paged(bench: &Bench) -> Lines {
    let run = bench.suspended("a").await?;
    bench.write_each(vec![Write::Post(signal(run)); 5]).await?;
    let mut lines = Vec::new();
    for after in [0, 2, 4, u64::MAX] {
        lines.push(bench.item_numbers(run, after, 2).await?);
    }
    Ok(lines)
}

async fn empty(bench: &Bench) -> Lines {
    let run = RunId::fresh();
    let (inbox, journal) = (bench.store.inbox(run, 0, 9).await?.len(), bench.store.journal(run, 0, 9).await?.len());
    Ok(vec![format!("{inbox} items, {journal} entries")])
}

async fn concurrent(bench: &Bench) -> Lines {
    let run = bench.suspended("a").await?;
    bench.concurrently(16, |bench, _| async move { bench.post(signal(run)).await }).await?;
    Ok(vec![bench.item_numbers(run, 0, 100).await?])
}
