//! Versions and fingerprints: what a run keeps over deploys.

use crate::fixtures::{FakeRemote, RemoteError, settings, virtual_store};
use saga_core::journal::Reason;
use saga_core::store::{Page, Store};
use saga_core::time::seconds;
use saga_core::{
    Awaits, BuildError, Client, Engine, RunOutcome, Saga, SagaType, Signal, StepCx, StepError, saga, signal, step,
};
use saga_faults::wait_until;
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Note(pub u32);

mod first {
    use super::*;
    #[saga(version = 1, owner = "editors")]
    pub async fn letters(cx: &mut Saga) -> Result<Vec<u32>, StepError<RemoteError>> {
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
    pub async fn letters(cx: &mut Saga) -> Result<Vec<u32>, StepError<RemoteError>> {
        let Some(Note(number)) = signal::<Note>(cx).within(seconds(60)).await else { return Ok(Vec::new()) };
        Ok(vec![number])
    }
}

pub mod second {
    use super::*;
    #[saga(version = 2, owner = "editors")]
    pub async fn letters(cx: &mut Saga) -> Result<Vec<u32>, StepError<RemoteError>> {
        let Some(Note(number)) = signal::<Note>(cx).within(seconds(60)).await else { return Ok(Vec::new()) };
        Ok(vec![number])
    }
}

/// A step that counts in numbers, and the same in words: nothing else tells the two apart.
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

mod words {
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
async fn a_changed_output_type_sets_the_run_aside_and_the_old_code_goes_on_with_it() {
    let store = virtual_store();
    let start =
        async |builder: saga_core::EngineBuilder<FakeRemote>| builder.settings(settings()).start().await.unwrap();
    let builder = || Engine::builder(store.clone(), FakeRemote::default());
    let old = start(builder().saga::<numbers::counting>()).await;
    let run = old.start(numbers::counting()).await.unwrap().run();
    let handle = old.run::<numbers::counting>(run).await.unwrap();
    wait_until!(handle.status().await.unwrap().to_string().contains("waits"));
    old.stop(Duration::ZERO).await;
    handle.send(Note(1)).await.unwrap();
    let new = start(builder().saga::<words::counting>()).await;
    let reviews = async || store.reviews(true, Page::first(9)).await.unwrap();
    wait_until!(!reviews().await.is_empty());
    let review = reviews().await.remove(0);
    assert_eq!((review.run, review.review, review.reason), (run, 0, Reason::JournalBroken));
    let told = review.last.message;
    assert!(told.contains("what call 0 recorded cannot be read by this code") && told.contains("cancel"), "{told}");
    let cancelled = new.start(words::counting()).await.unwrap();
    let _ = cancelled.cancel("anna", "no more").await.unwrap();
    assert!(matches!(cancelled.outcome().await.unwrap(), RunOutcome::Cancelled { .. }));
    new.stop(Duration::ZERO).await;
    let old = start(builder().saga::<numbers::counting>()).await;
    handle.send(Note(2)).await.unwrap();
    assert_eq!(handle.outcome().await.unwrap(), RunOutcome::Completed("7".to_owned()));
    assert!(reviews().await.is_empty(), "the question closes by itself");
    drop(old);
}

#[tokio::test(start_paused = true)]
async fn a_changed_body_under_an_unchanged_version_is_refused_while_runs_are_open() {
    let store = virtual_store();
    let client = Client::new(store.clone());
    let run = client.start(first::letters()).await.unwrap();
    let refused = Engine::builder(store.clone(), ()).saga::<changed::letters>().start().await.unwrap_err();
    assert!(matches!(refused, BuildError::ChangedDefinition { version: 1, open: 1, .. }), "{refused}");
    // Side by side with its successor it goes on, and takes up the signals that came meanwhile.
    for number in [1, 2, 3] {
        run.send(Note(number)).await.unwrap();
    }
    let only_new =
        Engine::builder(store.clone(), ()).saga::<second::letters>().settings(settings()).start().await.unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    let status = run.status().await.unwrap();
    assert!(status.why.as_ref().unwrap().starts_with("no running worker has letters v1"), "{status}");
    only_new.stop(Duration::ZERO).await;
    let both = Engine::builder(store, ())
        .saga::<second::letters>()
        .saga::<first::letters>()
        .settings(settings())
        .start()
        .await
        .unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(vec![1, 2, 3]));
    let new = both.start(second::letters()).await.unwrap();
    new.send(Note(9)).await.unwrap();
    assert_eq!(new.outcome().await.unwrap(), RunOutcome::Completed(vec![9]));
    assert!(
        Engine::builder(virtual_store(), ()).saga::<first::letters>().saga::<changed::letters>().start().await.is_err()
    );
}

#[test]
fn a_definition_says_what_it_waits_for() {
    fn waits<S: Awaits<Note>>() -> Vec<&'static str> {
        S::DEFINITION.signals()
    }
    assert_eq!(waits::<first::letters>(), ["Note"]);
    assert_ne!(first::letters::DEFINITION.fingerprint(), changed::letters::DEFINITION.fingerprint());
    assert_eq!(second::letters::DEFINITION.fingerprint(), changed::letters::DEFINITION.fingerprint());
}
