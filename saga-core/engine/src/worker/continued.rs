//! Wakes the waiting runs of an earlier version after a deploy, if the version that `continues` it has a deadline or a
//! signal with `ask`. Otherwise such a run might never be loaded, and the new declarations would not apply to it.

use crate::client::Client;
use crate::client::error::ClientError;
use saga_model::decide::State;
use saga_model::decide::directive::Directive;
use saga_store::{DefinitionRow, InboxPost, RunFilter, RunPages};
use std::time::Duration;

const RETRY: Duration = Duration::from_secs(10);

/// Wakes the waiting runs of `old`, which `version` continues.
pub(crate) async fn wake_continued(client: Client, old: DefinitionRow, version: u32) {
    while let Err(error) = wake_all(&client, &old, version).await {
        warn!(saga = old.saga, %error, "could not wake the runs of an earlier version; the worker tries again");
        tokio::time::sleep(RETRY).await;
    }
}

async fn wake_all(client: &Client, old: &DefinitionRow, version: u32) -> Result<(), ClientError> {
    let (states, saga) = (vec![State::Waiting], Some(old.saga.clone()));
    let mut runs = RunPages::new(RunFilter { states, saga, version: Some(old.version), ..RunFilter::default() });
    while let page = runs.next(&*client.store).await?
        && !page.is_empty()
    {
        for row in page {
            let item = client.directive_item(row.run, &Directive::Continued { version }, "a deploy")?;
            // Each run is woken once, however many workers start.
            let once = Some(format!("run {} continued by version {version}", row.run));
            match client.post(InboxPost { once, ..item }).await {
                Ok(_) | Err(ClientError::Refused(_)) => {}
                Err(error) => return Err(error),
            }
        }
    }
    Ok(())
}
