//! Chooses the definition of a new run. Operator tools do not have a saga's code, so they follow its workers.
//!
//! The store also describes code that was edited or rolled back. No worker would claim a run of such code, and a run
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
        let matching = known.iter().filter(|row| row.definition.saga == saga);
        let matching = Vec::from_iter(matching.filter(|row| version.is_none_or(|only| only == row.definition.version)));
        // The fallback, if the store remembers no worker. A worker can start only with the fingerprint of the open runs.
        let Some(newest) = matching.iter().max_by_key(|row| (row.definition.version, row.open)) else {
            let name = |row: &DefinitionRow| format!("{} v{}", row.saga, row.version);
            let mut names = Vec::from_iter(known.iter().map(|row| name(&row.definition)));
            names.dedup();
            let names = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
            return Ok(Err(Refusal::NotFound(cut(&format!("no worker has registered that saga; there are: {names}")))));
        };
        let deployed = self.deployed(Vec::from_iter(matching.iter().map(|row| row.definition.clone()))).await?;
        Ok(Ok(deployed.into_iter().max_by_key(|row| row.version).unwrap_or_else(|| newest.definition.clone())))
    }

    /// Returns the definition for a restart of a run of `old`: the same version if it is deployed, or else the newest.
    pub(crate) async fn restart_definition(&self, old: &DefinitionRow) -> Result<DefinitionRow, ClientError> {
        let mut known =
            Vec::from_iter(self.unrestricted().store.machines().await?.into_iter().map(|row| row.definition));
        known.retain(|row| row.saga == old.saga);
        let deployed = self.deployed(known).await?.into_iter();
        Ok(deployed.max_by_key(|row| (row.version == old.version, row.version)).unwrap_or_else(|| old.clone()))
    }

    /// Returns the candidates that running workers have, or else those of the last worker that had any. The latest
    /// releases of parts, and then the most recently seen, come last, so they win a tie in `max_by_key`.
    async fn deployed(&self, candidates: Vec<DefinitionRow>) -> Result<Vec<DefinitionRow>, ClientError> {
        let has_candidate = |worker: &WorkerRow| worker.definitions.iter().any(|row| candidates.contains(row));
        let mut workers = self.store.workers().await?;
        if !workers.iter().any(has_candidate) {
            workers = self.store.known_workers().await?;
            let last = workers.iter().filter(|worker| has_candidate(worker)).map(|worker| worker.until).max();
            workers.retain(|worker| Some(worker.until) == last);
        }
        workers.sort_by_key(|worker| worker.until);
        let rows = workers.into_iter().flat_map(|worker| worker.definitions);
        let mut deployed = Vec::from_iter(rows.filter(|row| candidates.contains(row)));
        // A worker also has the revisions that it continues. A new run of those would skip the calls of later releases.
        let mut ranks = HashMap::new();
        let has_siblings =
            |row: &&DefinitionRow| deployed.iter().any(|other| other.version == row.version && other != *row);
        for row in Vec::from_iter(candidates.iter().filter(has_siblings)) {
            let revision = self.unrestricted().values(row).await?.and_then(|values| values.revision);
            ranks.extend(revision.map(|revision| (row, revision.rank())));
        }
        deployed.sort_by_key(|row| ranks.get(row).copied().unwrap_or(0));
        Ok(deployed)
    }
}
