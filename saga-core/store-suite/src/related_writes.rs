//! Related writes: an append starts children and notifies related runs atomically with its entries.

use super::bench::{Bench, Lines, Result};
use super::format::join;
use super::requests::{append, entry, head_in, new_run, post, release};
use saga_model::decide::State;
use saga_model::journal::Reason;
use saga_model::run::RunId;
use saga_store::limits::LARGEST_PAYLOAD;
use saga_store::{Append, Due, InboxKind, NewRun, QuarantineDecision, RelatedWrite, Write, Written};

super::cases! {
    "an append starts a child, which is due immediately", starts_child =>
        ["appended", "running length 1 fence 0 free due claims 0",
         "running length 2 fence 1 leased due later claims 0"];
    "an append is rejected entirely if its child's key is taken", key_taken =>
        ["rejected", "no run", "running length 1 fence 1 leased due later claims 1"];
    "an append is rejected entirely if its child's ID is taken", id_taken =>
        ["rejected", "running length 1 fence 1 leased due later claims 1"];
    "a refused append starts no child and notifies no run", refused =>
        ["wrong length 7, found 1", "no run", "waiting length 2 fence 1 free never due claims 0"];
    "a notification to a related run becomes an inbox item and makes that run due", notified =>
        ["delivered as [1, 2]", "items 1 2", "waiting length 2 fence 1 free due claims 0 inbox 2 signals 0"];
    "a notification to an ended or unknown run is dropped", dropped =>
        ["delivered as []", "completed length 2 fence 1 free never due claims 0"];
    "a parent's notification is delivered after the pivot, unlike a cancel", past_pivot =>
        ["past the pivot", "delivered as [1]"];
    "a child's notification that was seen does not make the parent due again",
        suspend_after(InboxKind::Child, Some(1)) =>
        ["appended", "waiting length 2 fence 1 free never due claims 0 inbox 1 signals 0"];
    "a child's notification that was not seen makes the parent due", suspend_after(InboxKind::Child, None) =>
        ["appended", "waiting length 2 fence 1 free due claims 0 inbox 1 signals 0"];
    "a parent's notification keeps the child due until it is consumed", suspend_after(InboxKind::Parent, Some(1)) =>
        ["appended", "waiting length 2 fence 1 free due claims 0 inbox 1 signals 0"];
    "abandoning a quarantined run notifies its related runs", abandoned =>
        ["posted 1", "abandoned length 2 fence 1 free never due claims 0 inbox 1 signals 0",
         "waiting length 2 fence 1 free due claims 0 inbox 1 signals 0"];
    "an append is refused entirely if its child's input is too large", too_large =>
        ["the input: 1048577 bytes over 1048576", "running length 1 fence 1 leased due later claims 1"];
}

fn notification(run: RunId, kind: InboxKind) -> RelatedWrite {
    RelatedWrite::Tell(Box::new(post(run, kind)))
}

fn with_related(run: RunId, writes: Vec<RelatedWrite>) -> Append {
    Append { relatives: writes, ..append(run, 1) }
}

async fn start_child(bench: &Bench, parent: RunId, child: NewRun) -> Result<String> {
    bench.append(with_related(parent, vec![RelatedWrite::Begin(Box::new(child))])).await
}

/// Commits an append with these notifications, and returns the inbox numbers of those that were delivered.
async fn notify(bench: &Bench, run: RunId, writes: Vec<RelatedWrite>) -> Result<String> {
    Ok(match bench.store.commit(vec![Write::Append(with_related(run, writes))]).await?.pop() {
        Some(Ok(Written::Appended { told, .. })) => {
            format!("delivered as [{}]", join(told.iter().map(|(_, number)| number), ", "))
        }
        other => format!("{other:?}"),
    })
}

async fn starts_child(bench: &Bench) -> Lines {
    let (parent, child) = (bench.leased("a", "w1").await?, new_run("b"));
    let run = child.run;
    Ok(vec![start_child(bench, parent, child).await?, bench.summary(run).await?, bench.summary(parent).await?])
}

async fn key_taken(bench: &Bench) -> Lines {
    let parent = bench.leased("a", "w1").await?;
    bench.suspended("b").await?;
    let child = new_run("b");
    let run = child.run;
    Ok(vec![start_child(bench, parent, child).await?, bench.summary(run).await?, bench.summary(parent).await?])
}

async fn id_taken(bench: &Bench) -> Lines {
    let parent = bench.leased("a", "w1").await?;
    let child = NewRun { run: bench.suspended("b").await?, ..new_run("c") };
    Ok(vec![start_child(bench, parent, child).await?, bench.summary(parent).await?])
}

async fn refused(bench: &Bench) -> Lines {
    let (parent, other, child) = (bench.leased("a", "w1").await?, bench.suspended("b").await?, new_run("c"));
    let run = child.run;
    let writes = vec![RelatedWrite::Begin(Box::new(child)), notification(other, InboxKind::Parent)];
    let appended = bench.append(Append { length: 7, ..with_related(parent, writes) }).await?;
    Ok(vec![appended, bench.summary(run).await?, bench.summary(other).await?])
}

async fn notified(bench: &Bench) -> Lines {
    let (parent, other) = (bench.leased("a", "w1").await?, bench.suspended("b").await?);
    let writes = vec![notification(other, InboxKind::Parent), notification(other, InboxKind::Child)];
    let delivered = notify(bench, parent, writes).await?;
    Ok(vec![delivered, format!("items {}", bench.item_numbers(other, 0, 9).await?), bench.summary(other).await?])
}

async fn dropped(bench: &Bench) -> Lines {
    let (parent, other) = (bench.leased("a", "w1").await?, bench.ended("b").await?);
    let writes = vec![notification(other, InboxKind::Parent), notification(RunId::fresh(), InboxKind::Child)];
    Ok(vec![notify(bench, parent, writes).await?, bench.summary(other).await?])
}

async fn past_pivot(bench: &Bench) -> Lines {
    let (parent, other) = (bench.leased("a", "w1").await?, bench.past_pivot("b", State::Waiting).await?);
    Ok(vec![bench.cancel(other).await?, notify(bench, parent, vec![notification(other, InboxKind::Parent)]).await?])
}

/// Notifies a leased run, which then suspends. An `inbox_seen` of `None` skips the check for missed items.
async fn suspend_after(bench: &Bench, kind: InboxKind, inbox_seen: Option<u64>) -> Lines {
    let (sender, run) = (bench.leased("a", "w1").await?, bench.leased("b", "w1").await?);
    notify(bench, sender, vec![notification(run, kind)]).await?;
    let suspension = Append { head: head_in(State::Waiting), inbox_seen, ..release(run, Due::Never) };
    Ok(vec![bench.append(suspension).await?, bench.summary(run).await?])
}

async fn abandoned(bench: &Bench) -> Lines {
    let (run, other) = (bench.leased("a", "w1").await?, bench.suspended("b").await?);
    bench.quarantine(run, Some(1), Reason::JournalBroken, "broken", 9).await?;
    let abandon = QuarantineDecision::Abandon {
        length: 1,
        inbox_last: 0,
        entries: vec![entry("{}")],
        head: head_in(State::Abandoned),
        relatives: vec![notification(other, InboxKind::Parent)],
    };
    Ok(vec![
        bench.decide_quarantine(run, abandon, "seen").await?,
        bench.summary(run).await?,
        bench.summary(other).await?,
    ])
}

async fn too_large(bench: &Bench) -> Lines {
    let parent = bench.leased("a", "w1").await?;
    let child = NewRun { input_size: LARGEST_PAYLOAD + 1, ..new_run("b") };
    Ok(vec![start_child(bench, parent, child).await?, bench.summary(parent).await?])
}
