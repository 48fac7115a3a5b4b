//! A worker: the engine, and the relay that delivers the outbox to the kitchen.

use super::db;
use super::kitchen::Kitchen;
use super::order::{Shop, process_order};
use super::payments::Payments;
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;
use typed_sagas::{
    Defaults, Engine, Settings,
    outbox::{Relay, RelaySettings},
};

/// Runs a worker until Ctrl-C. `database` and `kitchen` are URLs, and `payments` is `host:port`.
///
/// # Errors
/// Fails if a URL is invalid, or the store cannot be opened.
pub async fn run(database: &str, payments: &str, kitchen: &str, cluster: bool) -> Result<(), Box<dyn Error>> {
    let store = db::open(database, cluster).await?;
    let shop = Shop { store: store.clone(), payments: Payments::at(payments) };
    let mut settings = Settings::default();
    // A short lease, because the demo kills workers. On a production cluster, use `Settings::replicated()`.
    (settings.lease, settings.renew) = (Duration::from_secs(2), Duration::from_millis(400));
    // Each transactional step holds a connection while it runs.
    settings.concurrency = 32;
    let engine = Engine::builder(Arc::new(store.clone()), shop).defaults(Defaults::V1).settings(settings);
    let engine = engine.saga::<process_order>().start().await?;
    let relay = Relay::start(store, Kitchen::at(kitchen)?, RelaySettings::default());
    tokio::signal::ctrl_c().await?;
    engine.stop(Duration::from_secs(5)).await;
    relay.stop().await;
    Ok(())
}
