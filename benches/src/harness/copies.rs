//! Fills a store with many runs through the store API, without a worker.

use crate::Result;
use saga_core::RunId;
use saga_core::decide::RunSummary;
use saga_core::store::{Due, LeaseAction, NewEntry, NewRun, OperatorStore, RunRow, StoredEntry, Write};

/// Creates `runs` runs, 500 per commit.
pub(crate) async fn create(store: &dyn OperatorStore, runs: u32, new: impl Fn(u32) -> NewRun) -> Result<()> {
    for first in (0..runs).step_by(500) {
        let writes = (first..(first + 500).min(runs)).map(|number| Write::Create(new(number))).collect();
        store.commit(writes).await?.into_iter().collect::<Result<Vec<_>, _>>()?;
    }
    Ok(())
}

/// The stored form of a real run, as a template for copies.
pub(crate) struct Template {
    row: RunRow,
    journal: Vec<NewEntry>,
}

impl Template {
    /// Records a run that no worker is executing.
    pub(crate) async fn record(store: &dyn OperatorStore, run: RunId) -> Result<Template> {
        let row = store.run(run).await?.ok_or("the run is gone")?;
        let stored = store.journal(run, 0, u32::try_from(row.length)?).await?;
        let entry = |entry: StoredEntry| NewEntry {
            // `kind` must be `'static`. This leaks a few strings per template.
            kind: entry.kind.leak(),
            call: entry.call,
            step: entry.step,
            body: entry.body,
        };
        Ok(Template { row, journal: stored.into_iter().map(entry).collect() })
    }

    /// Keeps only the first journal entry, which makes copies cheaper. It suits runs whose journals are never read.
    pub(crate) fn without_steps(mut self) -> Template {
        self.journal.truncate(1);
        self
    }

    pub(crate) async fn copy(&self, store: &dyn OperatorStore, runs: u32, due: Due) -> Result<()> {
        create(store, runs, |_| self.new_run(due)).await
    }

    /// Returns a copy with its own ID and key.
    pub(crate) fn new_run(&self, due: Due) -> NewRun {
        let (row, run) = (self.row.clone(), RunId::fresh());
        NewRun {
            run,
            tenant: row.tenant,
            key: run.to_string(),
            definition: row.definition,
            owner: row.owner,
            input_digest: String::new(),
            input_size: 0,
            entries: self.journal.clone(),
            head: RunSummary {
                state: row.state,
                step: row.step,
                why: row.why,
                error: row.error,
                past_pivot: row.past_pivot,
                until: None,
            },
            claim: None,
            then: LeaseAction::Release(due),
        }
    }
}
