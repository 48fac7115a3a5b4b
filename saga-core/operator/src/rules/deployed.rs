//! Chooses the definition of a new run. Operator tools do not have a saga's code, so they follow its workers.
//!
//! The store also describes code that was edited or rolled back. No worker would take a run of such code, and a run
//! with an obsolete fingerprint keeps the current code from starting.

use crate::refusal::Checked;
use crate::{OperatorClient, Refusal};
use saga_engine::ClientError;
use saga_model::exchange::cut;
use saga_store::{DefinitionRow, WorkerRow};
use std::collections::HashMap;

impl OperatorClient {
    /// Returns the definition for a start. See [`NewStart::version`](crate::NewStart::version).
    pub(crate) async fn start_definition(&self, saga: &str, version: Option<u32>) -> Checked<DefinitionRow> {
        let known = self.unrestricted().store.machines().await?;
        let has_version = |row: &DefinitionRow| version.is_none_or(|only| only == row.version);
        let matching =
            Vec::from_iter(known.iter().filter(|row| row.definition.saga == saga && has_version(&row.definition)));
        let Some(newest) = matching.iter().max_by_key(|row| (row.definition.version, row.open)) else {
            return Ok(Err(unknown_saga(known.iter().map(|row| &row.definition))));
        };
        let deployed = self.deployed(Vec::from_iter(matching.iter().map(|row| row.definition.clone()))).await?;
        Ok(Ok(match deployed.into_iter().max_by_key(|row| row.version) {
            Some(definition) => definition,
            // The store remembers no worker. If the newest version has several fingerprints, this is the one with the
            // most open runs, because a worker can start only with the fingerprint of the open runs.
            None => newest.definition.clone(),
        }))
    }

    /// Returns the definition for a restart of a run of `old`: the same version if it is deployed, or else the newest.
    pub(crate) async fn restart_definition(&self, old: &DefinitionRow) -> Result<DefinitionRow, ClientError> {
        let mut known =
            Vec::from_iter(self.unrestricted().store.machines().await?.into_iter().map(|row| row.definition));
        known.retain(|row| row.saga == old.saga);
        let deployed = self.deployed(known).await?.into_iter();
        Ok(deployed.max_by_key(|row| (row.version == old.version, row.version)).unwrap_or_else(|| old.clone()))
    }

    /// Returns the candidates that workers have. The latest releases of parts, and then the most recently seen, come
    /// last, so they win a tie in `max_by_key`.
    async fn deployed(&self, candidates: Vec<DefinitionRow>) -> Result<Vec<DefinitionRow>, ClientError> {
        let workers = self.workers_to_follow(&candidates).await?;
        let rows = workers.into_iter().flat_map(|worker| worker.definitions);
        let mut deployed = Vec::from_iter(rows.filter(|row| candidates.contains(row)));
        // Suppose that a release adds a step to a part. Its workers also have the earlier revision of the same version,
        // to continue its runs. A new run of that revision would skip the step, so the revisions are ranked.
        let mut ranks = HashMap::new();
        for row in &candidates {
            let shares_version = deployed.iter().any(|other| other.version == row.version && other != row);
            if shares_version
                && let Some(values) = self.unrestricted().values(row).await?
                && let Some(revision) = values.revision
            {
                ranks.insert(row, revision.rank());
            }
        }
        deployed.sort_by_key(|row| ranks.get(row).copied().unwrap_or(0));
        Ok(deployed)
    }

    /// Returns the running workers, with the most recently seen last. If none of them has a candidate, as in the middle
    /// of a restart, returns the last workers that had one.
    async fn workers_to_follow(&self, candidates: &[DefinitionRow]) -> Result<Vec<WorkerRow>, ClientError> {
        let has_candidate = |worker: &WorkerRow| worker.definitions.iter().any(|row| candidates.contains(row));
        let mut workers = self.store.workers().await?;
        if !workers.iter().any(has_candidate) {
            workers = self.store.known_workers().await?;
            let last = workers.iter().filter(|worker| has_candidate(worker)).map(|worker| worker.until).max();
            workers.retain(|worker| Some(worker.until) == last);
        }
        workers.sort_by_key(|worker| worker.until);
        Ok(workers)
    }
}

fn unknown_saga<'a>(known: impl Iterator<Item = &'a DefinitionRow>) -> Refusal {
    let mut names = Vec::from_iter(known.map(|row| format!("{} v{}", row.saga, row.version)));
    names.dedup();
    let names = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
    Refusal::NotFound(cut(&format!("no worker has registered that saga; there are: {names}")))
}
