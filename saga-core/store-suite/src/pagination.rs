//! Keyset pagination of runs.

use super::bench::{Bench, Lines};
use super::format;
use super::requests::new_run;
use saga_store::{Page, RunQuery, Write};

super::cases! {
    "a page continues after the last run, even among runs with the same creation time", pages =>
        ["e d", "c b", "a", "", "b a"];
}

async fn pages(bench: &Bench) -> Lines {
    for keys in [&["a"][..], &["b", "c", "d", "e"]] {
        bench.commit(keys.iter().map(|key| Write::Create(new_run(key))).collect()).await?;
        bench.advance(1).await;
    }
    let (mut query, mut lines) = (RunQuery::default(), Vec::new());
    for _ in 0..4 {
        let rows = bench.store.query_runs(query.clone(), Page::first(2)).await?;
        query.after = rows.last().map(|row| (row.created, row.run));
        lines.push(format::keys(&rows));
    }
    // `Page::skip` counts from `query.after`, not from the first run.
    query.after =
        bench.store.query_runs(RunQuery::default(), Page::first(2)).await?.last().map(|row| (row.created, row.run));
    lines.push(format::keys(&bench.store.query_runs(query, Page { skip: 1, limit: 9 }).await?));
    Ok(lines)
}
