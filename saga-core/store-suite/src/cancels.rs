//! Cancel requests, and the four reasons to refuse one.

use super::bench::{Bench, Lines};
use super::requests::{append, post, transition};
use saga_model::decide::State;
use saga_model::run::RunId;
use saga_store::{Append, InboxKind, Write};

super::cases! {
    "a repeated cancel returns the result of the first", accepted =>
        ["posted 1", "posted 1", "waiting length 2 fence 1 free due claims 0 inbox 1 signals 0 cancel",
         "same time true"];
    "a cancel is remembered after it was consumed", remembered =>
        ["appended", "posted 1", "running length 2 fence 1 leased due later claims 0 inbox 1 signals 0 cancel"];
    "a cancel of an unwinding run is refused", cancel_in(State::Unwinding) => ["already unwinding"];
    "a cancel after the pivot is refused", cancel_past_pivot(State::Running) => ["past the pivot"];
    "a cancel of an ended run is refused with the run's final state", cancel_in(State::Refused) => ["already refused"];
    "a cancel of an unknown run is refused", unknown => ["no such run"];
    "the end of a run takes precedence over its pivot as the reason to refuse a cancel",
        cancel_past_pivot(State::Abandoned) => ["already abandoned"];
    "a cancel of a run in review is accepted", cancel_in(State::Review) => ["posted 1"];
    "a refused cancel stores nothing", nothing_stored =>
        ["past the pivot", "running length 2 fence 1 leased due later claims 0 pivot", "0 items"];
    "16 concurrent cancels create one inbox item", concurrent => ["16 results are posted 1", "1 items"];
}

async fn cancel_in(bench: &Bench, state: State) -> Lines {
    let run = bench.leased("a", "w1").await?;
    bench.append(transition(run, state)).await?;
    Ok(vec![bench.cancel(run).await?])
}

async fn cancel_past_pivot(bench: &Bench, state: State) -> Lines {
    let run = bench.past_pivot("a", state).await?;
    Ok(vec![bench.cancel(run).await?])
}

async fn accepted(bench: &Bench) -> Lines {
    let run = bench.suspended("a").await?;
    let first = bench.cancel(run).await?;
    bench.advance(1).await;
    let at = bench.store.inbox(run, 0, 1).await?.pop().map(|item| item.at);
    let again = bench.write_time(Write::Post(post(run, InboxKind::Cancel))).await?;
    Ok(vec![first, bench.cancel(run).await?, bench.summary(run).await?, format!("same time {}", at == Some(again))])
}

async fn remembered(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    bench.cancel(run).await?;
    let consumed = bench.append(Append { inbox_taken: vec![1], ..append(run, 1) }).await?;
    Ok(vec![consumed, bench.cancel(run).await?, bench.summary(run).await?])
}

async fn unknown(bench: &Bench) -> Lines {
    Ok(vec![bench.cancel(RunId::fresh()).await?])
}

async fn nothing_stored(bench: &Bench) -> Lines {
    let run = bench.past_pivot("a", State::Running).await?;
    Ok(vec![bench.cancel(run).await?, bench.summary(run).await?, bench.item_count(run).await?])
}

async fn concurrent(bench: &Bench) -> Lines {
    let run = bench.suspended("a").await?;
    let results = bench.concurrently(16, |bench, _| async move { bench.cancel(run).await }).await?;
    let as_first = results.iter().filter(|result| *result == "posted 1").count();
    Ok(vec![format!("{as_first} results are posted 1"), bench.item_count(run).await?])
}
