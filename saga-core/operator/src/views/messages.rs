//! The runs and the bodies of undelivered outbox messages.

use super::history::{PREVIEW_BYTES, PayloadFilter};
use crate::Operator;
use saga_engine::ClientError;
use saga_engine::client::step_view::MASK;
use saga_model::definition::StoredDefinition;
use saga_model::run::RunId;
use saga_store::{DescriptionRow, RunRow, UndeliveredRow};
use serde::Serialize;
use std::sync::Arc;

/// An undelivered message with its run and its body. See [`Operator::message_details`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct MessageDetails {
    /// The message and its delivery attempts.
    #[serde(flatten)]
    pub row: UndeliveredRow,
    /// The run whose step published it. `None` if it was published outside a step, or by an earlier release.
    pub run: Option<RunId>,
    /// The tenant of that run, unless the run has been purged.
    pub tenant: Option<String>,
    /// The key of that run, unless the run has been purged.
    pub run_key: Option<String>,
    /// The first 4 KiB of the body as text, masked as needed. Bytes that are not UTF-8 are escaped.
    pub body: String,
}

impl Operator {
    /// Adds the run and the body to each message. The body is masked if the run's saga redacts any value. If the run is
    /// unknown, it is masked if any saga does.
    pub async fn message_details(&self, rows: Vec<UndeliveredRow>) -> Result<Vec<MessageDetails>, ClientError> {
        let store = &self.client.store;
        let ids = rows.iter().map(|row| row.message).collect();
        let contents = store.message_contents(ids, PREVIEW_BYTES as u32).await?;
        let runs = store.runs_by_id(contents.iter().filter_map(|content| content.run).collect()).await?;
        let definitions = self.unrestricted().definitions().await?;
        let filter = PayloadFilter { definition: None, payloads: self.principal.payloads, max_bytes: usize::MAX };
        let details = |row: UndeliveredRow| {
            let content = contents.iter().find(|content| content.message == row.message);
            let run = content.and_then(|content| content.run);
            let stored = runs.iter().find(|stored| Some(stored.run) == run);
            let body = match content {
                _ if may_hold_secret(stored, &definitions) => MASK.to_owned(),
                Some(content) if (content.body.len() as u64) < row.size => {
                    format!("{}\u{2026} ({} bytes)", as_text(&content.body), row.size)
                }
                Some(content) => as_text(&content.body),
                None => String::new(),
            };
            let (tenant, run_key) = stored.map(|run| (run.tenant.clone(), run.key.clone())).unzip();
            MessageDetails { row, run, tenant, run_key, body: filter.text(body) }
        };
        Ok(rows.into_iter().map(details).collect())
    }
}

/// Returns whether a message of this run must be masked. If the run is unknown, any saga may have published it.
fn may_hold_secret(run: Option<&RunRow>, definitions: &[(DescriptionRow, Option<Arc<StoredDefinition>>)]) -> bool {
    let mut is_registered = false;
    for (row, definition) in definitions {
        if run.is_some_and(|run| run.definition != row.definition) {
            continue;
        }
        // A definition that cannot be read may redact something.
        if definition.as_ref().is_none_or(|definition| definition.redacts) {
            return true;
        }
        is_registered = true;
    }
    // So may a definition that no worker has registered.
    run.is_some() && !is_registered
}

fn as_text(bytes: &[u8]) -> String {
    bytes.utf8_chunks().map(|chunk| format!("{}{}", chunk.valid(), chunk.invalid().escape_ascii())).collect()
}
