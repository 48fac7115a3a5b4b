//! Runs that wait for a signal: unconsumed signals, late signals and deadlines.

use crate::fixtures::{FakeRemote, RemoteError, reserve, settings, virtual_store};
use crate::versions::fingerprints::{Note, second};
use saga_core::{Client, Engine, RunOutcome, Saga, StepError, saga, signal};

#[tokio::test(start_paused = true)]
async fn unconsumed_signals_are_counted_and_a_late_signal_is_rejected() {
    let store = virtual_store();
    let client = Client::new(store.clone());
    let run = client.start(second::collect_notes()).await.unwrap();
    for number in [1, 2, 3] {
        run.send(Note(number)).await.unwrap();
    }
    run.send_once("n", Note(4)).await.unwrap();
    run.send_once("n", Note(4)).await.unwrap();
    let _engine =
        Engine::builder(store, ()).saga::<second::collect_notes>().settings(settings()).start().await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(vec![1]));
    let status = run.status().await.unwrap();
    assert_eq!(status.unconsumed_signals, 3, "{status}");
    let late = run.send(Note(5)).await.unwrap_err().to_string();
    assert!(late.ends_with("is already completed"), "{late}");
}

#[saga(version = 1, owner = "editors", deadline = "300ms")]
pub async fn hurried(cx: &mut Saga) -> Result<u32, StepError<RemoteError>> {
    let _slot = reserve(cx, "a").await?;
    let _: Note = signal::<Note>(cx).forever().await;
    Ok(1)
}

#[tokio::test(start_paused = true)]
async fn a_deadline_ends_forward_work_and_undoes_it() {
    let remote = FakeRemote::default();
    let engine =
        Engine::builder(virtual_store(), remote.clone()).saga::<hurried>().settings(settings()).start().await.unwrap();
    let run = engine.start(hurried()).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Cancelled("the saga's deadline passed".to_owned()));
    assert_eq!(remote.sent(), ["reserve", "unreserve"]);
}
