//! Two clients beside the workers that note when they succeed: a bare one on each server, and one that uses the store's pool and outbox.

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

const PAUSE: Duration = Duration::from_millis(100);

/// The times at which something succeeded.
#[derive(Clone, Default)]
pub(crate) struct Times(Arc<Mutex<Vec<Duration>>>);

impl Times {
    fn note(&self) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(now());
    }

    pub(crate) fn all(&self) -> Vec<Duration> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

pub(crate) struct Probes {
    /// The commits of each server.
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
                    tokio::time::sleep(PAUSE).await;
                }
            });
        }
        let (store, times) = (store.clone(), probes.outbox.clone());
        tokio::spawn(async move {
            loop {
                if use_all(&store).await.unwrap_or(false) {
                    times.note();
                }
                tokio::time::sleep(PAUSE).await;
            }
        });
        Ok(probes)
    }
}

/// Until the connection is lost. A standby refuses each insert until it is promoted.
async fn insert(url: &str, times: &Times) -> Result<(), sqlx::Error> {
    let mut connection = PgConnection::connect(url).await?;
    loop {
        let is_standby: bool = sqlx::query_scalar("SELECT pg_is_in_recovery()").fetch_one(&mut connection).await?;
        if !is_standby {
            connection.execute("INSERT INTO probe DEFAULT VALUES").await?;
            times.note();
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// Taking the message is a write, which only the current primary can acknowledge.
async fn use_all(store: &PgStore) -> Outcome<bool> {
    store.journals(vec![RunId::fresh()], 1).await?;
    store.notices(Duration::from_secs(1), 1).await?;
    Ok(!store.take("", 1, Duration::ZERO).await?.is_empty())
}
