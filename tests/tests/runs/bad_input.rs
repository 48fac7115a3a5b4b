//! Invalid input to the engine and the client: the error says what was expected, and nothing is stored.

use crate::fixtures::{self, FakeRemote, approval, sleeper};
use saga_core::store::{MemoryStore, Page, Refused, RunFilter, Store};
use saga_core::{BuildError, Client, ClientError, Engine, RunId, Settings, journal};
use std::sync::Arc;
use std::time::Duration;

/// Returns the error message of an engine that is built with the changed settings.
async fn settings_error(change: impl FnOnce(&mut Settings)) -> String {
    let mut settings = Settings::default();
    change(&mut settings);
    let builder = Engine::builder(Arc::new(MemoryStore::default()), FakeRemote::default()).saga::<approval>();
    let error = builder.settings(settings).start().await.unwrap_err();
    assert!(matches!(error, BuildError::Setting { .. }));
    error.to_string()
}

#[tokio::test]
async fn settings_out_of_range_are_refused_with_their_range() {
    assert_eq!(
        settings_error(|settings| settings.lease = Duration::from_millis(99)).await,
        "lease must be 100ms to 24h"
    );
    assert_eq!(settings_error(|settings| settings.lease = Duration::MAX).await, "lease must be 100ms to 24h");
    assert!(
        settings_error(|settings| settings.renew = Duration::ZERO).await.starts_with("renew must be more than zero")
    );
    assert!(settings_error(|settings| settings.renew = settings.lease).await.ends_with("at most half of lease"));
    assert!(settings_error(|settings| settings.poll = Duration::ZERO).await.starts_with("poll must be"));
    assert_eq!(settings_error(|settings| settings.concurrency = 0).await, "concurrency must be 1 to 100000");
    assert!(
        settings_error(|settings| settings.name = "a\0b".to_owned()).await.starts_with("the worker's name must be")
    );
    assert!(settings_error(|settings| settings.name = "n".repeat(201)).await.starts_with("the worker's name must be"));
}

#[tokio::test]
async fn a_bad_start_stores_nothing() {
    let store = Arc::new(MemoryStore::default());
    let client = Client::new(store.clone());
    for key in [String::new(), "k".repeat(256), "a\0b".to_owned(), "line\nbreak".to_owned()] {
        let error = client.start(approval("a".to_owned())).key(key).await.unwrap_err();
        let expected = "a key must be 1 to 255 bytes of text without control characters";
        assert_eq!(error.to_string(), expected);
    }
    let error = client.start(approval("x".repeat(2 << 20))).await.unwrap_err();
    assert!(matches!(error, ClientError::Inputs(_)) && error.to_string().contains("the limit is 1048576"), "{error}");
    assert!(store.list(RunFilter::default(), Page::first(10)).await.unwrap().is_empty());
    client.start(approval("k".repeat(255))).key("k".repeat(255)).await.unwrap();
}

#[tokio::test]
async fn requests_to_the_wrong_run_return_clear_errors() {
    let client = Client::new(Arc::new(MemoryStore::default()));
    let unknown = RunId::fresh();
    assert_eq!(client.run::<approval>(unknown).await.unwrap_err().to_string(), format!("there is no run {unknown}"));
    assert!(client.find::<approval>("nobody").await.unwrap().is_none());
    let run = client.start(sleeper(1)).key("p").await.unwrap();
    let error = client.run::<approval>(run.id()).await.unwrap_err();
    assert_eq!(error.to_string(), format!("run {} is a run of `sleeper`, not of `approval`", run.id()));
    let error = client.start(approval("a".to_owned())).key("p").await.unwrap_err();
    assert!(matches!(error, ClientError::Refused(Refused::KeyTaken { other: "saga", .. })), "{error}");
    let error = client.decide(run.id(), 1, journal::Decision::Retry, "anna", "").await.unwrap_err();
    assert_eq!(error.to_string(), format!("review 1 of run {} is not open", run.id()));
    let error = run.cancel("anna", &"why ".repeat(3_000)).await.unwrap_err();
    assert!(error.to_string().ends_with("the limit is 8192"), "{error}");
    assert!(run.cancel("", "why").await.unwrap_err().to_string().starts_with("the sender must be"));
}

mod copied {
    use crate::fixtures::RemoteError;
    use saga_core::{Saga, StepError, saga};
    #[saga(version = 1, owner = "editors")]
    pub async fn sleeper(cx: &mut Saga, number: u32) -> Result<u32, StepError<RemoteError>> {
        saga_core::sleep(cx, saga_core::time::days(2)).await;
        Ok(number + 1)
    }
}

#[tokio::test]
async fn two_sagas_with_the_same_name_and_version_are_rejected() {
    let builder = Engine::builder(Arc::new(MemoryStore::default()), ()).saga::<sleeper>().saga::<copied::sleeper>();
    assert!(matches!(builder.start().await.unwrap_err(), BuildError::RegisteredTwice { saga: "sleeper", version: 1 }));
}

#[saga_core::saga(version = 1, owner = "editors")]
pub async fn many_uuids(
    cx: &mut saga_core::Saga,
    count: u32,
) -> Result<u32, saga_core::StepError<fixtures::RemoteError>> {
    let slot = fixtures::reserve(cx, "a").await?.into_inner();
    for _ in 0..count {
        let _ = saga_core::new_uuid(cx).await;
    }
    let again = fixtures::reserve(cx, "b").await?.into_inner();
    Ok(u32::try_from(slot + again).unwrap())
}

#[tokio::test]
async fn entries_beyond_the_append_limit_are_split_across_appends() {
    let remote = FakeRemote::default();
    let engine =
        Engine::builder(Arc::new(MemoryStore::default()), remote.clone()).saga::<many_uuids>().start().await.unwrap();
    let run = engine.start(many_uuids(3_000)).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), saga_core::RunOutcome::Completed(14));
    assert_eq!(remote.sent(), ["reserve", "reserve"]);
}

#[saga_core::step(compensable(undo = unweigh), idempotent, retry(max_attempts = 2, initial_interval = "1ms"))]
pub async fn weigh(cx: &saga_core::StepCx<FakeRemote>) -> Result<f64, fixtures::RemoteError> {
    cx.env().act("weigh", cx.key(), 1).await.map(|_| f64::NAN)
}
pub async fn unweigh(cx: &saga_core::StepCx<FakeRemote>, made: Option<&f64>) -> Result<(), fixtures::RemoteError> {
    assert!(made.is_none());
    cx.env().act("unweigh", cx.key(), -1).await.map(drop)
}

#[saga_core::saga(version = 1, owner = "editors")]
pub async fn weighing(
    cx: &mut saga_core::Saga,
    minimum: f64,
) -> Result<f64, saga_core::StepError<fixtures::RemoteError>> {
    Ok(weigh(cx).await?.max(minimum))
}

#[tokio::test]
async fn a_value_that_does_not_round_trip_is_rejected_before_use() {
    let remote = FakeRemote::default();
    let engine =
        Engine::builder(Arc::new(MemoryStore::default()), remote.clone()).saga::<weighing>().start().await.unwrap();
    let error = engine.start(weighing(f64::NAN)).await.unwrap_err();
    assert!(matches!(error, ClientError::Unreadable(_)), "{error}");
    let run = engine.start(weighing(1.0)).await.unwrap();
    let outcome = run.outcome().await.unwrap();
    assert!(matches!(outcome, saga_core::RunOutcome::Refused(saga_core::StepError::Unanswered(_))), "{outcome:?}");
    assert!(remote.effects().is_empty());
}

pub struct PanicsOnDrop;
impl Drop for PanicsOnDrop {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            panic!("this value panics when it is dropped");
        }
    }
}

#[saga_core::saga(version = 1, owner = "editors")]
pub async fn panics_on_drop(cx: &mut saga_core::Saga) -> Result<u32, saga_core::StepError<fixtures::RemoteError>> {
    let _guard = PanicsOnDrop;
    saga_core::sleep(cx, saga_core::time::days(1)).await;
    Ok(1)
}

#[tokio::test]
async fn a_body_that_panics_on_drop_does_not_block_shutdown() {
    let engine = Engine::builder(Arc::new(MemoryStore::default()), ()).saga::<panics_on_drop>().start().await.unwrap();
    let run = engine.start(panics_on_drop()).await.unwrap();
    let _ = run.cancel("anna", "done").await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), saga_core::RunOutcome::Cancelled(_)));
    assert!(engine.stop(Duration::from_secs(1)).await);
}
