//! Posts that apply only if the run has not changed since it was read.

use super::bench::{Bench, Lines, Result};
use super::format;
use super::requests::{append, post};
use saga_model::decide::State;
use saga_model::run::RunId;
use saga_store::InboxKind;

super::cases! {
    "a conditional cancel of an unchanged run is an ordinary cancel", unchanged =>
        ["posted 1", "waiting length 2 fence 1 free due claims 0 inbox 1 signals 0 cancel"];
    "a conditional post is refused after a new journal entry", after_append =>
        ["appended", "wrong length 1, found 2", "0 items"];
    "a conditional post of an unchanged run can still be refused", past_pivot => ["past the pivot", "no such run"];
    "of 16 concurrent conditional posts, one is accepted", concurrent => ["15 results are inbox moved to 1", "1 items"];
}

/// Cancels a run if its journal has this length, and its inbox has had no item.
async fn cancel_at(bench: &Bench, run: RunId, length: u64) -> Result<String> {
    Ok(format::written(&bench.store.post_if_unchanged(post(run, InboxKind::Cancel), length, 0).await?))
}

async fn unchanged(bench: &Bench) -> Lines {
    let run = bench.suspended("a").await?;
    Ok(vec![cancel_at(bench, run, 2).await?, bench.summary(run).await?])
}

async fn after_append(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    Ok(vec![bench.append(append(run, 1)).await?, cancel_at(bench, run, 1).await?, bench.item_count(run).await?])
}

async fn past_pivot(bench: &Bench) -> Lines {
    let run = bench.past_pivot("a", State::Running).await?;
    Ok(vec![cancel_at(bench, run, 2).await?, cancel_at(bench, RunId::fresh(), 2).await?])
}

async fn concurrent(bench: &Bench) -> Lines {
    let run = bench.suspended("a").await?;
    let results = bench.concurrently(16, |bench, _| async move { cancel_at(&bench, run, 2).await }).await?;
    let refused = results.iter().filter(|result| *result == "inbox moved to 1").count();
    Ok(vec![format!("{refused} results are inbox moved to 1"), bench.item_count(run).await?])
}
