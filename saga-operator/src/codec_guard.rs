//! Keeps an operator who has no codec from storing a value in plain text beside encoded ones.

use super::OperatorClient;
use saga_engine::{ClientError, storage::codec};
use saga_model::run::RunId;
use saga_store::{StoredEntry, limits};

impl OperatorClient {
    /// Whether the values of a run are encoded, and this client cannot encode another.
    pub(crate) async fn lacks_codec(&self, run: RunId) -> Result<bool, ClientError> {
        if self.client.encoding().has_codec() {
            return Ok(false);
        }
        let Some(row) = self.store.run(run).await? else { return Ok(false) };
        // The input alone does not tell: it may be in the blob store, or come from a start in SQL.
        let workers_encode = self.values(&row.definition).await?.map(|values| values.is_coded);
        if workers_encode == Some(true) {
            return Ok(true);
        }
        let payload = |stored: &StoredEntry| codec::decode(stored, self.client.encoding()).ok()?.payload_mut().cloned();
        match self.store.journal(run, 0, 1).await?.first().and_then(payload) {
            Some(input) if input.coded().is_some() => Ok(true),
            Some(input) if input.plain().is_err() => {
                let entries = self.store.journal(run, 1, limits::LONGEST_BATCH).await?;
                Ok(workers_encode.is_none() || entries.iter().filter_map(payload).any(|value| value.coded().is_some()))
            }
            _ => Ok(false),
        }
    }
}
