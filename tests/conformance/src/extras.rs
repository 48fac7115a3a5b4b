//! What the PostgreSQL store needs beyond the suite of all stores: local steps, the outbox, notifications, and rows that others have locked.

use crate::Outcome;
use saga_core::outbox;
use saga_core::store::conformance::requests;
use saga_core::store::{Claim, NewRun, Store, TransactionalStore, WorkerId, Write};
use saga_postgres::sqlx::Executor;
use saga_postgres::{PgStore, PgTransaction};
use std::collections::BTreeSet;
use std::time::Duration;

const LONG: Duration = Duration::from_secs(60);

#[derive(Debug, Clone, Copy)]
pub(crate) enum Extra {
    LocalStep,
    Outbox,
    Notifications,
    Claims,
}

impl Extra {
    pub(crate) const ALL: [(&str, Extra); 4] = [
        ("a local step is committed with its entry, or not at all", Extra::LocalStep),
        ("the outbox gives each key its turn", Extra::Outbox),
        ("another process is notified of new runs (optional: see `PgOptions::listen`)", Extra::Notifications),
        ("two workers that claim at the same time get different runs", Extra::Claims),
    ];

    /// Both stores are open on the same empty schema.
    pub(crate) async fn check(self, store: PgStore, other: PgStore) -> Outcome<()> {
        match self {
            Extra::LocalStep => local_step(&store).await,
            Extra::Outbox => {
                Ok(outbox::conformance::check(&store, async |key| drop(publish(&store, key).await)).await?)
            }
            Extra::Notifications => notifications(&store, &other).await,
            Extra::Claims => claims(&store, &other).await,
        }
    }
}

async fn publish(store: &PgStore, key: &str) -> Outcome<()> {
    let mut transaction: PgTransaction = store.begin(LONG).await?;
    transaction.publish("topic", key, "body").await?;
    Ok(transaction.execute("COMMIT").await.map(drop)?)
}

async fn local_step(store: &PgStore) -> Outcome<()> {
    let new = NewRun { claim: Some((WorkerId("w0".to_owned()), LONG)), ..requests::new_run("local") };
    let run = new.run;
    store.commit(vec![Write::Create(new)]).await?;
    // The second append names a length that the journal no longer has.
    for key in ["kept", "refused"] {
        let mut transaction: PgTransaction = store.begin(LONG).await?;
        transaction.publish("topic", key, "body").await?;
        drop(store.finish(transaction, requests::append(run, 1)).await?);
    }
    let keys: Vec<String> =
        outbox::Outbox::take(store, "", 9, LONG).await?.into_iter().map(|message| message.key).collect();
    let length = store.journal(run, 0, 9).await?.len();
    if keys == ["kept"] && length == 2 {
        Ok(())
    } else {
        Err(format!("{length} entries, and the messages {keys:?}").into())
    }
}

async fn notifications(store: &PgStore, other: &PgStore) -> Outcome<()> {
    // Twice: a store also looks once when it begins to listen.
    for key in ["first", "second"] {
        let changed = other.changed();
        store.commit(vec![Write::Create(requests::new_run(key))]).await?;
        tokio::time::timeout(Duration::from_secs(10), changed)
            .await
            .map_err(|_| "nothing was heard within 10 seconds")?;
    }
    Ok(())
}

async fn claims(store: &PgStore, other: &PgStore) -> Outcome<()> {
    store.commit((0..100).map(|key| Write::Create(requests::new_run(&key.to_string()))).collect()).await?;
    let claim = |worker: &str| Claim::new(WorkerId(worker.to_owned()), LONG, 10, vec![requests::definition()]);
    let mut runs = Vec::new();
    for _ in 0..10 {
        let (one, two) = tokio::try_join!(store.claim(claim("one")), other.claim(claim("two")))?;
        runs.extend(one.iter().chain(&two).map(|claimed| claimed.row.run));
    }
    let distinct = runs.iter().collect::<BTreeSet<_>>().len();
    if (runs.len(), distinct) == (100, 100) {
        Ok(())
    } else {
        Err(format!("{} claims of {distinct} runs, of 100", runs.len()).into())
    }
}
