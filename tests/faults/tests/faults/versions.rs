//! Deploys and changed definitions.

use crate::harness::{on_all_stores, stop_all, until, until_review, until_state};
use crate::registry::{Fault, here};
use crate::steps::*;
use saga_core::journal::Reason;
use saga_core::time::seconds;
use saga_core::{BuildError, CancelResult, EngineBuilder, RunOutcome, Saga, Signal, saga, signal};
use serde::{Deserialize, Serialize};
use std::time::Duration;

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 51,
        source: "czpython/druks#619; dbos-inc/dbos-transact-golang#174 and #479",
        symptom: "After an upgrade, runs of the old code never resume and approvals go unread, yet every status looks \
                  healthy.",
        behaviour: "Such runs are counted and show why they are stuck, and their owner gets a review. Their signals \
                    are kept. The runs resume when the old version is registered next to the new one.",
        tests: &[here![runs_of_an_unregistered_version_are_reported_and_resume]],
        needs: None,
    },
    Fault {
        number: 52,
        source: "johanhaleby/occurrent#748",
        symptom: "Renaming a step at which runs are suspended causes a bare null error that names neither the run nor \
                  the step.",
        behaviour: "If the version number is unchanged, registering the saga fails. With a new version number, the old \
                    runs are quarantined. Once both versions are registered, the old runs can be cancelled and undone.",
        tests: &[here![renamed_step_needs_a_new_version_and_keeps_old_runs]],
        needs: None,
    },
];

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Go;

mod first {
    use super::*;
    #[saga(version = 1, owner = "support")]
    pub async fn trip(cx: &mut Saga, item: String) -> Result<u64, Failed> {
        book(cx, &item).await?;
        pay(cx, &item).await?;
        let _ = signal::<Go>(cx).within(seconds(600)).await;
        Ok(ship(cx, &item).await?.into_inner())
    }
}

/// The same version, with a renamed last step.
mod renamed {
    use super::*;
    #[saga(version = 1, owner = "support")]
    pub async fn trip(cx: &mut Saga, item: String) -> Result<u64, Failed> {
        book(cx, &item).await?;
        pay(cx, &item).await?;
        let _ = signal::<Go>(cx).within(seconds(600)).await;
        Ok(close(cx, &item).await?.into_inner())
    }
}

mod second {
    use super::*;
    #[saga(version = 2, owner = "support")]
    pub async fn trip(cx: &mut Saga, item: String) -> Result<u64, Failed> {
        book(cx, &item).await?;
        pay(cx, &item).await?;
        let _ = signal::<Go>(cx).within(seconds(600)).await;
        Ok(close(cx, &item).await?.into_inner())
    }
}

fn old(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<first::trip>()
}

fn changed(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<renamed::trip>()
}

fn new(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<second::trip>()
}

fn both(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<first::trip>().saga::<second::trip>()
}

/// czpython/druks#619.
#[test]
pub(crate) fn runs_of_an_unregistered_version_are_reported_and_resume() {
    on_all_stores(|mut store, remote| async move {
        store.settings.missing_after = Duration::from_millis(300);
        let workers = store.workers(&remote, old).await;
        let client = store.client();
        let mut runs = Vec::new();
        for _ in 0..3 {
            runs.push(client.start(first::trip(item())).await.unwrap());
        }
        for run in &runs {
            until_state(&client, run.id(), "waiting").await;
        }
        stop_all(workers).await;
        let workers = store.workers(&remote, new).await;
        for run in &runs {
            run.send(Go).await.unwrap();
            let review = until_review(&client, run.id()).await;
            assert_eq!((review.reason, review.owner.as_str()), (Reason::DefinitionMissing, "support"));
            let why = run.status().await.unwrap().why.unwrap();
            assert!(why.contains("no running worker has trip v1"), "{why}");
        }
        let health = client.store().health().await.unwrap();
        assert_eq!((health.without_worker, health.quarantined), (3, 3));
        stop_all(workers).await;
        let _workers = store.workers(&remote, both).await;
        for run in &runs {
            assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7), "the signal was kept");
        }
        assert_eq!((remote.count("book"), remote.count("ship"), remote.count("close")), (3, 3, 0));
        let health = client.store().health().await.unwrap();
        assert_eq!((health.without_worker, health.quarantined, health.open_reviews), (0, 0, 0));
    });
}

/// johanhaleby/occurrent#748.
#[test]
pub(crate) fn renamed_step_needs_a_new_version_and_keeps_old_runs() {
    on_all_stores(|mut store, remote| async move {
        store.settings.missing_after = Duration::from_millis(300);
        let workers = store.workers(&remote, old).await;
        let client = store.client();
        let run = client.start(first::trip(item())).await.unwrap();
        until_state(&client, run.id(), "waiting").await;
        stop_all(workers).await;
        let refused = store.try_worker(&remote, changed).await.err().unwrap();
        assert!(
            matches!(&refused, BuildError::ChangedDefinition { saga, version: 1, open: 1 } if saga == "trip"),
            "{refused}"
        );
        let workers = store.workers(&remote, new).await;
        assert_eq!(run.cancel("anna", "the trip is off").await.unwrap(), CancelResult::Accepted);
        until_review(&client, run.id()).await;
        assert_eq!(remote.sent(), ["book", "pay"], "nothing is undone without the definition");
        stop_all(workers).await;
        let _workers = store.workers(&remote, both).await;
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
        assert_eq!(remote.sent(), ["book", "pay", "unpay", "unbook"]);
        until("the review to close", async || (client.store().health().await.unwrap().open_reviews == 0).then_some(()))
            .await;
    });
}
