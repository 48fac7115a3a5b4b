//! Reads a whole journal.

use saga_engine::ClientError;
use saga_model::run::RunId;
use saga_store::{Store, StoredEntry, limits};

pub(super) async fn journal(store: &dyn Store, run: RunId) -> Result<Vec<StoredEntry>, ClientError> {
    let mut entries: Vec<StoredEntry> = Vec::new();
    loop {
        let after = entries.last().map_or(0, |last| last.sequence);
        let page = store.journal(run, after, limits::LONGEST_BATCH).await?;
        let is_last = page.len() < limits::LONGEST_BATCH as usize;
        entries.extend(page);
        if is_last {
            return Ok(entries);
        }
    }
}
