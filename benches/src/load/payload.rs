//! The stored copies of a large input that five steps receive unchanged. The size is the number of runs.

use super::figure::{Count, per};
use super::sagas::document;
use super::trial::Trial;
use crate::Result;
use crate::workload::sagas::expect_completed;
use saga_core::store::limits::LONGEST_BATCH;
use std::hash::{BuildHasher as _, RandomState};

const INPUT_BYTES: u32 = 100_000;

pub(super) async fn count(trial: &Trial) -> Result<Vec<Count>> {
    let worker = trial.worker().await?.saga::<document>().start().await?;
    // Returns the size of the run's journal.
    let run = async || -> Result<usize> {
        let run = worker.start(document(random_text())).await?;
        expect_completed(run.outcome().await?, ())?;
        Ok(trial.store.journal(run.id(), 0, LONGEST_BATCH).await?.iter().map(|entry| entry.body.len()).sum())
    };
    // The first run also allocates the first page of each table and index.
    run().await?;
    let (before, mut journal_bytes) = (trial.site.table_bytes().await?, 0);
    for _ in 0..trial.size {
        journal_bytes += run().await?;
    }
    let growth = trial.site.table_bytes().await?.zip(before).map(|(after, before)| after - before);
    worker.stop(trial.timeout).await;
    // Rounding removes the overhead of entries and pages.
    let copies =
        |what: &str, bytes: f64| Count::new(what, per(bytes / f64::from(INPUT_BYTES), trial.size).round()).at_most(2);
    let mut counts = vec![copies("copies of a 100 KB input in the journal", journal_bytes as f64)];
    counts.extend(growth.map(|bytes| copies("copies of a 100 KB input, by table size", bytes)));
    Ok(counts)
}

/// Returns text without repetitions, which a database's compression would remove.
fn random_text() -> String {
    let hasher = RandomState::new();
    (0..INPUT_BYTES / 16).map(|number| format!("{:016x}", hasher.hash_one(number))).collect()
}
