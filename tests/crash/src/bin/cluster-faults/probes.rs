//! Probes that record the times at which the cluster works. A bare client (a plain SQL connection) probes each server,
//! and another client probes the store's pool and outbox.

use saga_cluster::Patroni;
use saga_core::RunId;
use saga_core::outbox::Outbox;
use saga_core::store::{Store, TransactionalStore};
use saga_crash::acknowledged::now;
use saga_crash::load::Outcome;
use saga_postgres::sqlx::{self, Connection, Executor, PgConnection};
use saga_postgres::{PgStore, PgTransaction};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

const INTERVAL: Duration = Duration::from_millis(100);

/// The times at which a probe succeeded.
#[derive(Clone, Default)]
pub(crate) struct Times(Arc<Mutex<Vec<Duration>>>);

impl Times {
    fn record(&self) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(now());
    }

    pub(crate) fn all(&self) -> Vec<Duration> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

pub(crate) struct Probes {
    /// The commits of the bare client on each server.
    pub(crate) bare: Vec<Times>,
    pub(crate) outbox: Times,
}

impl Probes {
    pub(crate) async fn start(store: &PgStore, cluster: &Patroni) -> Outcome<Probes> {
        let mut transaction: PgTransaction = store.begin(Duration::from_secs(60)).await?;
        transaction.publish("probe", "probe", "it is never delivered").await?;
        transaction.execute("CREATE TABLE probe (); COMMIT").await?;
        let probes =
            Probes { bare: cluster.nodes.iter().map(|_| Times::default()).collect(), outbox: Times::default() };
        for (node, times) in cluster.nodes.iter().zip(&probes.bare) {
            let (url, times) = (Patroni::url([node.port()]), times.clone());
            tokio::spawn(async move {
                loop {
                    drop(insert(&url, &times).await);
                    tokio::time::sleep(INTERVAL).await;
                }
            });
        }
        let (store, times) = (store.clone(), probes.outbox.clone());
        tokio::spawn(async move {
            loop {
                if probe_store(&store).await.unwrap_or(false) {
                    times.record();
                }
                tokio::time::sleep(INTERVAL).await;
            }
        });
        Ok(probes)
    }
}

/// Inserts rows until the connection is lost. On a standby, it waits for the promotion.
async fn insert(url: &str, times: &Times) -> Result<(), sqlx::Error> {
    let mut connection = PgConnection::connect(url).await?;
    loop {
        let is_standby: bool = sqlx::query_scalar("SELECT pg_is_in_recovery()").fetch_one(&mut connection).await?;
        if !is_standby {
            connection.execute("INSERT INTO probe DEFAULT VALUES").await?;
            times.record();
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Reads journals, notices and the outbox. Taking the outbox message is a write, which only the current primary can
/// acknowledge.
async fn probe_store(store: &PgStore) -> Outcome<bool> {
    store.journals(vec![RunId::fresh()], 1).await?;
    store.notices(Duration::from_secs(1), 1).await?;
    Ok(!store.take("", 1, Duration::ZERO).await?.is_empty())
}
