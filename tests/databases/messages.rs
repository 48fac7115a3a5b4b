//! Writes outbox messages without an engine.

use crate::database::{StepTransaction, Store, publish};
use saga_core::RunId;
use saga_core::store::conformance::requests::{append, new_run};
use saga_core::store::{NewRun, Store as _, TransactionalStore, WorkerId, Write};
use std::time::Duration;

/// A duration that outlasts any test.
pub(crate) const LONG: Duration = Duration::from_secs(600);

/// The open transaction of a step, and the run whose journal entry will commit it.
pub(crate) struct OpenStep {
    store: Store,
    run: RunId,
    transaction: StepTransaction,
}

impl OpenStep {
    /// Publishes messages with these keys and bodies.
    pub(crate) async fn publishing(store: &Store, messages: &[(&str, &str)]) -> OpenStep {
        let new = NewRun { claim: Some((WorkerId("w".to_owned()), LONG)), ..new_run(&RunId::fresh().to_string()) };
        let run = new.run;
        store.commit(vec![Write::Create(new)]).await.unwrap().remove(0).unwrap();
        let mut transaction = store.begin_for_a_step(LONG).await.unwrap();
        for (key, body) in messages {
            publish(&mut transaction, "orders", key, body).await.unwrap();
        }
        OpenStep { store: store.clone(), run, transaction }
    }

    pub(crate) async fn commit(self) {
        self.store.finish(self.transaction, append(self.run, 1)).await.unwrap().unwrap();
    }
}

/// Commits messages with these keys and bodies.
pub(crate) async fn write(store: &Store, messages: &[(&str, &str)]) {
    OpenStep::publishing(store, messages).await.commit().await;
}
