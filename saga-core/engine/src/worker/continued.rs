//! Wakes the waiting runs of an earlier version after a deploy, if the version that `continues` it has a deadline or a
//! signal with `ask`. Otherwise such a run might never be loaded, and the new declarations would not apply to it.

use crate::client::Client;
use crate::client::error::ClientError;
use saga_model::decide::directive::Directive;
use saga_store::{DefinitionRow, RunFilter};
use std::time::Duration;

const RETRY: Duration = Duration::from_secs(10);

/// Wakes the waiting runs of `old`, which `version` continues.
pub(crate) async fn wake_continued(client: Client, old: DefinitionRow, version: u32) {
    while let Err(error) = wake_all(&client, &old, version).await {
        warn!(saga = old.saga, %error, "could not wake the runs of an earlier version; the worker tries again");
        tokio::time::sleep(RETRY).await;
    }
}

pub(super) async fn wake_all(client: &Client, old: &DefinitionRow, version: u32) -> Result<(), ClientError> {
    let filter = RunFilter { saga: Some(old.saga.clone()), version: Some(old.version), ..RunFilter::default() };
    let cause = format!("continued by version {version}");
    client.wake_waiting(filter, |_| true, &Directive::Continued { version }, "a deploy", &cause).await
}
