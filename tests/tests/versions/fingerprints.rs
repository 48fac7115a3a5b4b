//! Versions and fingerprints: a run stays bound to its definition across deploys.

use crate::fixtures::{FakeRemote, RemoteError, settings, virtual_store};
use saga_core::journal::Reason;
use saga_core::store::{Page, Store};
use saga_core::time::seconds;
use saga_core::{
    Awaits, BuildError, Client, Engine, RunOutcome, Saga, SagaType, Signal, StepCx, StepError, saga, signal, step,
};
use saga_faults::wait_until;
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Note(pub u32);

mod first {
    use super::*;
    #[saga(version = 1, owner = "editors")]
    pub async fn collect_notes(cx: &mut Saga) -> Result<Vec<u32>, StepError<RemoteError>> {
        let mut seen = Vec::new();
        for _ in 0..3 {
            if let Some(Note(number)) = signal::<Note>(cx).within(seconds(60)).await {
                seen.push(number);
            }
        }
        Ok(seen)
    }
}

mod changed {
    use super::*;
    #[saga(version = 1, owner = "editors")]
    pub async fn collect_notes(cx: &mut Saga) -> Result<Vec<u32>, StepError<RemoteError>> {
        let Some(Note(number)) = signal::<Note>(cx).within(seconds(60)).await else { return Ok(Vec::new()) };
        Ok(vec![number])
    }
}

pub mod second {
    use super::*;
    #[saga(version = 2, owner = "editors")]
    pub async fn collect_notes(cx: &mut Saga) -> Result<Vec<u32>, StepError<RemoteError>> {
        let Some(Note(number)) = signal::<Note>(cx).within(seconds(60)).await else { return Ok(Vec::new()) };
        Ok(vec![number])
    }
}

/// `count` returns a number here and a string in `strings`. The two modules are otherwise identical.
mod numbers {
    use super::*;
    #[step(read_only, idempotent)]
    pub async fn count(_cx: &StepCx<FakeRemote>) -> Result<u32, RemoteError> {
        Ok(7)
    }
    #[saga(version = 1, owner = "editors")]
    pub async fn counting(cx: &mut Saga) -> Result<String, StepError<RemoteError>> {
        let counted = count(cx).await?;
        let _ = signal::<Note>(cx).within(seconds(60)).await;
        Ok(counted.to_string())
    }
}

mod strings {
    use super::*;
    #[step(read_only, idempotent)]
    pub async fn count(_cx: &StepCx<FakeRemote>) -> Result<String, RemoteError> {
        Ok("seven".to_owned())
    }
    #[saga(version = 1, owner = "editors")]
    pub async fn counting(cx: &mut Saga) -> Result<String, StepError<RemoteError>> {
        let counted = count(cx).await?;
        let _ = signal::<Note>(cx).within(seconds(60)).await;
        Ok(counted.to_string())
    }
}

#[tokio::test(start_paused = true)]
async fn a_changed_output_type_quarantines_the_run_until_a_rollback() {
    let store = virtual_store();
    let start =
        async |builder: saga_core::EngineBuilder<FakeRemote>| builder.settings(settings()).start().await.unwrap();
    let builder = || Engine::builder(store.clone(), FakeRemote::default());
    let old = start(builder().saga::<numbers::counting>()).await;
    let run = old.start(numbers::counting()).await.unwrap().id();
    let handle = old.run::<numbers::counting>(run).await.unwrap();
    wait_until!(handle.status().await.unwrap().to_string().contains("waits"));
    old.stop(Duration::ZERO).await;
    handle.send(Note(1)).await.unwrap();
    let new = start(builder().saga::<strings::counting>()).await;
    let reviews = async || store.reviews(true, Page::first(9)).await.unwrap();
    wait_until!(!reviews().await.is_empty(), seconds = 120);
    let review = reviews().await.remove(0);
    assert_eq!((review.run, review.review, review.reason), (run, 0, Reason::JournalBroken));
    let message = review.last.message;
    assert!(
        message.contains("what call 0 recorded cannot be read by this code") && message.contains("cancel"),
        "{message}"
    );
    let cancelled = new.start(strings::counting()).await.unwrap();
    let _ = cancelled.cancel("anna", "no more").await.unwrap();
    assert!(matches!(cancelled.outcome().await.unwrap(), RunOutcome::Cancelled { .. }));
    new.stop(Duration::ZERO).await;
    let old = start(builder().saga::<numbers::counting>()).await;
    handle.send(Note(2)).await.unwrap();
    assert_eq!(handle.outcome().await.unwrap(), RunOutcome::Completed("7".to_owned()));
    assert!(reviews().await.is_empty(), "the review closes automatically");
    drop(old);
}

/// Follows the advice of the tutorial's page "Call a service over HTTP".
#[tokio::test]
async fn a_changed_body_starts_after_the_files_of_the_sqlite_store_are_deleted() {
    let root = tempfile::tempdir().unwrap();
    let [before, after] = ["before", "after"].map(|name| root.path().join(name));
    let open = |folder: &Path| Arc::new(saga_sqlite::SqliteStore::open(folder.join("ads.db")).unwrap());
    let start_changed = async |store| Engine::builder(store, ()).saga::<changed::collect_notes>().start().await;
    std::fs::create_dir(&before).unwrap();
    let store = open(&before);
    Client::new(store.clone()).start(first::collect_notes()).await.unwrap();
    assert!(matches!(start_changed(store.clone()).await, Err(BuildError::ChangedDefinition { .. })));
    // The reader's process has ended by now. This one still has the store open, so the new store needs another path.
    std::fs::rename(before, &after).unwrap();
    for file in std::fs::read_dir(&after).unwrap().map(Result::unwrap) {
        assert!(file.file_name().to_string_lossy().starts_with("ads.db"), "{file:?}");
        std::fs::remove_file(file.path()).unwrap();
    }
    start_changed(open(&after)).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn changing_a_body_with_open_runs_requires_a_new_version() {
    let store = virtual_store();
    let client = Client::new(store.clone());
    let run = client.start(first::collect_notes()).await.unwrap();
    let refused = Engine::builder(store.clone(), ()).saga::<changed::collect_notes>().start().await.unwrap_err();
    assert!(matches!(refused, BuildError::ChangedDefinition { version: 1, open: 1, .. }), "{refused}");
    // Registered alongside its successor, the old version continues the run and consumes the signals that arrived
    // meanwhile.
    for number in [1, 2, 3] {
        run.send(Note(number)).await.unwrap();
    }
    let only_new =
        Engine::builder(store.clone(), ()).saga::<second::collect_notes>().settings(settings()).start().await.unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    let status = run.status().await.unwrap();
    assert!(status.why.as_ref().unwrap().starts_with("no running worker has collect_notes v1"), "{status}");
    only_new.stop(Duration::ZERO).await;
    let both = Engine::builder(store, ())
        .saga::<second::collect_notes>()
        .saga::<first::collect_notes>()
        .settings(settings())
        .start()
        .await
        .unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(vec![1, 2, 3]));
    let new = both.start(second::collect_notes()).await.unwrap();
    new.send(Note(9)).await.unwrap();
    assert_eq!(new.outcome().await.unwrap(), RunOutcome::Completed(vec![9]));
    assert!(
        Engine::builder(virtual_store(), ())
            .saga::<first::collect_notes>()
            .saga::<changed::collect_notes>()
            .start()
            .await
            .is_err()
    );
}

#[test]
fn a_definition_lists_its_signals_and_is_fingerprinted_by_shape() {
    fn waits<S: Awaits<Note>>() -> Vec<&'static str> {
        S::DEFINITION.signals()
    }
    assert_eq!(waits::<first::collect_notes>(), ["Note"]);
    assert_ne!(first::collect_notes::DEFINITION.fingerprint(), changed::collect_notes::DEFINITION.fingerprint());
    assert_eq!(second::collect_notes::DEFINITION.fingerprint(), changed::collect_notes::DEFINITION.fingerprint());
}
