//! Commits with several writes: they become durable together, and each gets its own result.

use super::bench::{Bench, LEASE, Lines, Result};
use super::requests::{append, new_run, post, signal};
use saga_model::run::RunId;
use saga_store::{InboxKind, NewRun, Write};

super::cases! {
    "an empty commit returns no results", empty => ["0 results"];
    "a refused write does not affect the other writes of its commit", refused_write =>
        ["appended", "wrong length 9, found 1", "no such run", "posted 1", "length 2", "length 1"];
    "a write sees the earlier writes of its commit", sees_earlier =>
        ["appended", "appended", "wrong length 2, found 3", "running length 3 fence 1 leased due later claims 0"];
    "one commit can create, append to and cancel a run", mixed_writes =>
        ["created", "appended", "posted 1", "posted 2", "posted 2",
         "running length 2 fence 1 leased due later claims 0 inbox 2 signals 1 cancel"];
    "the same key twice in one commit creates one run", same_key => ["created", "existing a", "1 runs"];
    "results are returned in the order of the writes", in_order =>
        ["100 results", "all oversized writes, and no others, were refused: true"];
    "concurrent appends to different runs all succeed", concurrent =>
        ["16 writers appended 20 entries", "every journal has entries 1 to 21: true"];
    "when concurrent appends to a run expect the same journal length, exactly one succeeds", contended =>
        ["10 appended of 160", "the journal has entries 1 to 11: true"];
}

async fn empty(bench: &Bench) -> Lines {
    Ok(vec![format!("{} results", bench.store.commit(Vec::new()).await?.len())])
}

async fn refused_write(bench: &Bench) -> Lines {
    let (first, second) = (bench.leased("a", "w1").await?, bench.leased("b", "w1").await?);
    let mut lines = bench
        .commit(vec![
            Write::Append(append(first, 1)),
            Write::Append(append(second, 9)),
            Write::Append(append(RunId::fresh(), 1)),
            Write::Post(signal(second)),
        ])
        .await?;
    for run in [first, second] {
        lines.push(format!("length {}", bench.store.journal(run, 0, 9).await?.len()));
    }
    Ok(lines)
}

async fn sees_earlier(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let mut lines = bench.commit([1, 2, 2].map(|length| Write::Append(append(run, length))).to_vec()).await?;
    lines.push(bench.summary(run).await?);
    Ok(lines)
}

async fn mixed_writes(bench: &Bench) -> Lines {
    let new = bench.new_leased("a", "w1", LEASE);
    let run = new.run;
    let cancel = || Write::Post(post(run, InboxKind::Cancel));
    let mut lines = bench
        .commit(vec![Write::Create(new), Write::Append(append(run, 1)), Write::Post(signal(run)), cancel(), cancel()])
        .await?;
    lines.push(bench.summary(run).await?);
    Ok(lines)
}

async fn same_key(bench: &Bench) -> Lines {
    let mut lines = bench.commit(vec![Write::Create(new_run("a")), Write::Create(new_run("a"))]).await?;
    lines.push(bench.run_count().await?);
    Ok(lines)
}

async fn in_order(bench: &Bench) -> Lines {
    let write = |number: u32| {
        Write::Create(NewRun {
            input_size: if number % 2 == 1 { usize::MAX } else { 1 },
            ..new_run(&number.to_string())
        })
    };
    let results = bench.store.commit((0..100).map(write).collect()).await?;
    let odd = results.iter().enumerate().all(|(number, result)| result.is_err() == (number % 2 == 1));
    Ok(vec![format!("{} results", results.len()), format!("all oversized writes, and no others, were refused: {odd}")])
}

async fn journal_is_complete(bench: &Bench, run: RunId, length: u64) -> Result<bool> {
    Ok(bench.store.journal(run, 0, 99).await?.iter().map(|entry| entry.sequence).eq(1..=length))
}

async fn concurrent(bench: &Bench) -> Lines {
    let writer = |bench: Bench, number: u32| async move {
        let run = bench.leased(&format!("order-{number}"), "w1").await?;
        let mut all_appended = true;
        for length in 1..=20 {
            all_appended &= bench.append(append(run, length)).await? == "appended";
        }
        Ok((all_appended, journal_is_complete(&bench, run, 21).await?))
    };
    let results = bench.concurrently(16, writer).await?;
    let writers = results.iter().filter(|(all_appended, _)| *all_appended).count();
    let complete = results.iter().all(|(_, complete)| *complete);
    Ok(vec![format!("{writers} writers appended 20 entries"), format!("every journal has entries 1 to 21: {complete}")])
}

async fn contended(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let mut appended = 0;
    for length in 1..=10 {
        let results = bench.concurrently(16, |bench, _| async move { bench.append(append(run, length)).await }).await?;
        appended += results.iter().filter(|result| *result == "appended").count();
    }
    let complete = journal_is_complete(bench, run, 11).await?;
    Ok(vec![format!("{appended} appended of 160"), format!("the journal has entries 1 to 11: {complete}")])
}
