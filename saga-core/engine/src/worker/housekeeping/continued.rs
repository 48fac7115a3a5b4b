//! Wakes the waiting runs of an earlier version after a deploy, if the version that `continues` it has a deadline or a
//! signal with `ask`. Otherwise such a run might never be loaded, and the new declarations would not apply to it.

use super::scheduler::{Context, Spawner, Ticker, warn_if_failed};
use crate::client::Client;
use crate::client::error::ClientError;
use saga_model::decide::directive::Directive;
use saga_store::{DefinitionRow, RunFilter};

pub(super) fn start(spawner: &mut Spawner<'_>) {
    for (old, version) in spawner.cx.shared.registry.to_wake() {
        spawner.spawn(|cx, ticker| run(cx, ticker, old, version));
    }
}

async fn run(Context { client, .. }: Context, mut ticker: Ticker, old: DefinitionRow, version: u32) {
    while ticker.tick().await {
        let Err(error) = wake_all(&client, &old, version).await else { return };
        warn!(saga = old.saga, %error, "could not wake the runs of an earlier version; the worker tries again");
    }
}

/// Does the pass of an invocation.
pub(super) async fn wake_once(Context { shared, client }: &Context) {
    for (old, version) in shared.registry.to_wake() {
        warn_if_failed("wake the runs of an earlier version", wake_all(client, &old, version).await);
    }
}

/// Wakes the waiting runs of `old`, which `version` continues.
async fn wake_all(client: &Client, old: &DefinitionRow, version: u32) -> Result<(), ClientError> {
    let filter = RunFilter { saga: Some(old.saga.clone()), version: Some(old.version), ..RunFilter::default() };
    let cause = format!("continued by version {version}");
    client.wake_waiting(filter, |_| true, &Directive::Continued { version }, "a deploy", &cause).await
}
