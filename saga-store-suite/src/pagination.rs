//! Keyset pagination of runs.

use super::bench::{Bench, new_run};
use saga_store::{RunQuery, StoreError, Write};

super::cases! {
    "a page continues after the last run, also among runs with one creation time", pages => ["e d", "c b", "a", ""];
}

async fn pages(bench: &Bench) -> Result<Vec<String>, StoreError> {
    for keys in [&["a"][..], &["b", "c", "d", "e"]] {
        bench.commit(keys.iter().map(|key| Write::Create(new_run(key))).collect()).await?;
        bench.pass(1).await;
    }
    let (mut query, mut lines) = (RunQuery::default(), Vec::new());
    for _ in 0..4 {
        let rows = bench.store.query_runs(query.clone(), 2).await?;
        query.after = rows.last().map(|row| (row.created, row.run));
        lines.push(rows.into_iter().map(|row| row.key).collect::<Vec<_>>().join(" "));
    }
    Ok(lines)
}
