//! What an append writes to other runs: children that begin and words to a relative, all of it with the entries or none.

use super::bench::{Bench, append, entry, head_in, new_run, post};
use super::inbox::numbers;
use saga_model::decide::State;
use saga_model::journal::Reason;
use saga_model::run::RunId;
use saga_store::{
    Append, Due, InboxKind, InboxPost, LeaseAction, NewRun, QuarantineDecision, QuarantineRequest, RelatedWrite,
    StoreError, Write, Written,
};

type Lines = Result<Vec<String>, StoreError>;

super::cases! {
    "a child begins with the append that says so, and is due", begins =>
        ["appended", "running length 1 fence 0 free due claims 0", "running length 2 fence 1 leased due later claims 0"];
    "an append whose child's key is taken leaves no trace", key_taken =>
        ["rejected", "no run", "running length 1 fence 1 leased due later claims 1"];
    "an append whose child's identity is taken leaves no trace", identity_taken =>
        ["rejected", "running length 1 fence 1 leased due later claims 1"];
    "an append that is refused begins no child and tells nobody", refused =>
        ["wrong length 7, found 1", "no run", "waiting length 2 fence 1 free never due claims 0"];
    "a word to a relative is an item of its inbox and makes it due", told =>
        ["told 1, 2", "items 1 2", "waiting length 2 fence 1 free due claims 0 inbox 2 signals 0"];
    "a word to who has ended or was never there is dropped", dropped =>
        ["told ", "completed length 2 fence 1 free never due claims 0"];
    "a parent's word is heard where a cancel is too late", past_pivot => ["past the pivot", "told 1"];
    "a child's word that was seen makes no run due again", seen_child =>
        ["appended", "waiting length 2 fence 1 free never due claims 0 inbox 1 signals 0"];
    "a child's word that was not seen makes its run due", unseen_child =>
        ["appended", "waiting length 2 fence 1 free due claims 0 inbox 1 signals 0"];
    "a parent's word that was not taken up makes a run due again", seen_parent =>
        ["appended", "waiting length 2 fence 1 free due claims 0 inbox 1 signals 0"];
    "a run that is given up while it is set aside tells its relatives", given_up =>
        ["posted 1", "abandoned length 2 fence 1 free never due claims 0 inbox 1 signals 0",
         "waiting length 2 fence 1 free due claims 0 inbox 1 signals 0"];
    "a child that is too large for the store is refused with its append", too_large =>
        ["the input: 1048577 bytes over 1048576", "running length 1 fence 1 leased due later claims 1"];
}

fn tell(run: RunId, kind: InboxKind) -> RelatedWrite {
    RelatedWrite::Tell(Box::new(post(run, kind)))
}

fn with(run: RunId, relatives: Vec<RelatedWrite>) -> Append {
    Append { relatives, ..append(run, 1) }
}

/// Which words an append was heard to say.
async fn heard(bench: &Bench, append: Append) -> Result<String, StoreError> {
    let written = bench.store.commit(vec![Write::Append(append)]).await?.pop();
    Ok(match written {
        Some(Ok(Written::Appended { told, .. })) => {
            let numbers: Vec<String> = told.iter().map(|(_, number)| number.to_string()).collect();
            format!("told {}", numbers.join(", "))
        }
        other => format!("{other:?}"),
    })
}

async fn begins(bench: &Bench) -> Lines {
    let (parent, child) = (bench.leased("a", "w1").await?, new_run("b"));
    let run = child.run;
    let appended = bench.write(Write::Append(with(parent, vec![RelatedWrite::Begin(Box::new(child))]))).await?;
    Ok(vec![appended, bench.head(run).await?, bench.head(parent).await?])
}

async fn key_taken(bench: &Bench) -> Lines {
    let parent = bench.leased("a", "w1").await?;
    bench.resting("b").await?;
    let child = new_run("b");
    let run = child.run;
    let appended = bench.write(Write::Append(with(parent, vec![RelatedWrite::Begin(Box::new(child))]))).await?;
    Ok(vec![appended, bench.head(run).await?, bench.head(parent).await?])
}

async fn identity_taken(bench: &Bench) -> Lines {
    let parent = bench.leased("a", "w1").await?;
    let child = NewRun { run: bench.resting("b").await?, ..new_run("c") };
    let appended = bench.write(Write::Append(with(parent, vec![RelatedWrite::Begin(Box::new(child))]))).await?;
    Ok(vec![appended, bench.head(parent).await?])
}

async fn refused(bench: &Bench) -> Lines {
    let (parent, other, child) = (bench.leased("a", "w1").await?, bench.resting("b").await?, new_run("c"));
    let run = child.run;
    let relatives = vec![RelatedWrite::Begin(Box::new(child)), tell(other, InboxKind::Parent)];
    let appended = bench.write(Write::Append(Append { length: 7, ..with(parent, relatives) })).await?;
    Ok(vec![appended, bench.head(run).await?, bench.head(other).await?])
}

async fn told(bench: &Bench) -> Lines {
    let (parent, other) = (bench.leased("a", "w1").await?, bench.resting("b").await?);
    let words = vec![tell(other, InboxKind::Parent), tell(other, InboxKind::Child)];
    let told = heard(bench, with(parent, words)).await?;
    Ok(vec![told, format!("items {}", numbers(bench, other, 0, 9).await?), bench.head(other).await?])
}

async fn dropped(bench: &Bench) -> Lines {
    let (parent, other) = (bench.leased("a", "w1").await?, bench.ended("b").await?);
    let words = vec![tell(other, InboxKind::Parent), tell(RunId::fresh(), InboxKind::Child)];
    Ok(vec![heard(bench, with(parent, words)).await?, bench.head(other).await?])
}

async fn past_pivot(bench: &Bench) -> Lines {
    let (parent, other) = (bench.leased("a", "w1").await?, bench.leased("b", "w1").await?);
    let mut head = head_in(State::Waiting);
    head.past_pivot = true;
    bench.write(Write::Append(Append { head, ..append(other, 1) })).await?;
    let cancel = bench.write(Write::Post(post(other, InboxKind::Cancel))).await?;
    Ok(vec![cancel, heard(bench, with(parent, vec![tell(other, InboxKind::Parent)])).await?])
}

/// A run that goes to rest after it was told something by a relative.
async fn rests(bench: &Bench, kind: InboxKind, seen: u64) -> Lines {
    let (parent, other) = (bench.leased("a", "w1").await?, bench.leased("b", "w1").await?);
    heard(bench, with(parent, vec![tell(other, kind)])).await?;
    let (then, head) = (LeaseAction::Release(Due::Never), head_in(State::Waiting));
    // Without the guard, which would refuse what was not seen.
    let inbox_seen = (seen > 0).then_some(seen);
    let appended = bench.write(Write::Append(Append { then, head, inbox_seen, ..append(other, 1) })).await?;
    Ok(vec![appended, bench.head(other).await?])
}

async fn seen_child(bench: &Bench) -> Lines {
    rests(bench, InboxKind::Child, 1).await
}

async fn unseen_child(bench: &Bench) -> Lines {
    rests(bench, InboxKind::Child, 0).await
}

async fn seen_parent(bench: &Bench) -> Lines {
    rests(bench, InboxKind::Parent, 1).await
}

async fn given_up(bench: &Bench) -> Lines {
    let (run, other) = (bench.leased("a", "w1").await?, bench.resting("b").await?);
    let (reason, cause) = (Reason::JournalBroken, "broken".to_owned());
    // A refusal would show in what follows.
    let _ = bench.store.quarantine(QuarantineRequest { run, fence: Some(1), reason, cause }, bench.ticks(9)).await?;
    let abandon = QuarantineDecision::Abandon {
        length: 1,
        inbox_last: 0,
        entries: vec![entry("{}")],
        head: head_in(State::Abandoned),
        relatives: vec![tell(other, InboxKind::Parent)],
    };
    let decision = InboxPost { note: "seen".to_owned(), ..post(run, InboxKind::Aside(abandon)) };
    Ok(vec![bench.write(Write::Post(decision)).await?, bench.head(run).await?, bench.head(other).await?])
}

async fn too_large(bench: &Bench) -> Lines {
    let parent = bench.leased("a", "w1").await?;
    let child = NewRun { input_size: saga_model::payload::LARGEST_PAYLOAD + 1, ..new_run("b") };
    let appended = bench.write(Write::Append(with(parent, vec![RelatedWrite::Begin(Box::new(child))]))).await?;
    Ok(vec![appended, bench.head(parent).await?])
}
