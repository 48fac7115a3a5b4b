//! Versions, fingerprints, deadlines, signals, drawn values and environments: what a run keeps over restarts and deploys.

use crate::world::{Act, World, WorldError, reserve, settings, virtual_store};
use saga_core::journal::Reason;
use saga_core::store::{Page, Store};
use saga_core::time::{millis, seconds};
use saga_core::{
    Awaits, BuildError, Client, Engine, Environment, RunOutcome, Saga, SagaType, Signal, StepCx, StepError, UndoCx,
    saga, signal, step,
};
use saga_faults::wait_until;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Note(u32);

mod first {
    use super::*;
    #[saga(version = 1, owner = "editors")]
    pub async fn letters(cx: &mut Saga) -> Result<Vec<u32>, StepError<WorldError>> {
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
    pub async fn letters(cx: &mut Saga) -> Result<Vec<u32>, StepError<WorldError>> {
        let Some(Note(number)) = signal::<Note>(cx).within(seconds(60)).await else { return Ok(Vec::new()) };
        Ok(vec![number])
    }
}

mod second {
    use super::*;
    #[saga(version = 2, owner = "editors")]
    pub async fn letters(cx: &mut Saga) -> Result<Vec<u32>, StepError<WorldError>> {
        let Some(Note(number)) = signal::<Note>(cx).within(seconds(60)).await else { return Ok(Vec::new()) };
        Ok(vec![number])
    }
}

/// A step that counts in numbers, and the same in words: nothing else tells the two apart.
mod numbers {
    use super::*;
    #[step(read_only, idempotent)]
    pub async fn count(_cx: &StepCx<World>) -> Result<u32, WorldError> {
        Ok(7)
    }
    #[saga(version = 1, owner = "editors")]
    pub async fn counting(cx: &mut Saga) -> Result<String, StepError<WorldError>> {
        let counted = count(cx).await?;
        let _ = signal::<Note>(cx).within(seconds(60)).await;
        Ok(counted.to_string())
    }
}

mod words {
    use super::*;
    #[step(read_only, idempotent)]
    pub async fn count(_cx: &StepCx<World>) -> Result<String, WorldError> {
        Ok("seven".to_owned())
    }
    #[saga(version = 1, owner = "editors")]
    pub async fn counting(cx: &mut Saga) -> Result<String, StepError<WorldError>> {
        let counted = count(cx).await?;
        let _ = signal::<Note>(cx).within(seconds(60)).await;
        Ok(counted.to_string())
    }
}

#[tokio::test(start_paused = true)]
async fn a_changed_output_type_sets_the_run_aside_and_the_old_code_goes_on_with_it() {
    let store = virtual_store();
    let start = async |builder: saga_core::EngineBuilder<World>| builder.settings(settings()).start().await.unwrap();
    let builder = || Engine::builder(store.clone(), World::default());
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

#[tokio::test(start_paused = true)]
async fn signals_that_no_wait_took_up_are_counted_and_the_sender_of_a_late_one_is_told() {
    let store = virtual_store();
    let client = Client::new(store.clone());
    let run = client.start(second::letters()).await.unwrap();
    for number in [1, 2, 3] {
        run.send(Note(number)).await.unwrap();
    }
    run.send_once("n", Note(4)).await.unwrap();
    run.send_once("n", Note(4)).await.unwrap();
    let _engine = Engine::builder(store, ()).saga::<second::letters>().settings(settings()).start().await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(vec![1]));
    let status = run.status().await.unwrap();
    assert_eq!(status.unconsumed_signals, 3, "{status}");
    let late = run.send(Note(5)).await.unwrap_err().to_string();
    assert!(late.ends_with("is already completed"), "{late}");
}

#[saga(version = 1, owner = "editors", deadline = "300ms")]
pub async fn hurried(cx: &mut Saga) -> Result<u32, StepError<WorldError>> {
    let _slot = reserve(cx, "a").await?;
    let _: Note = signal::<Note>(cx).forever().await;
    Ok(1)
}

#[tokio::test(start_paused = true)]
async fn a_deadline_ends_forward_work_and_undoes_it() {
    let world = World::default();
    let engine =
        Engine::builder(virtual_store(), world.clone()).saga::<hurried>().settings(settings()).start().await.unwrap();
    let run = engine.start(hurried()).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Cancelled("the saga's deadline passed".to_owned()));
    assert_eq!(world.sent(), ["reserve", "unreserve"]);
}

#[derive(Clone, Environment)]
pub struct Whole {
    world: World,
    mailer: Mailer,
}
#[derive(Clone, Default)]
pub struct Mailer(Arc<std::sync::Mutex<Vec<String>>>);

#[step(irreversible, idempotent(key), retriable)]
pub async fn mail(cx: &StepCx<Mailer>, text: &str) -> Result<(), WorldError> {
    cx.env().0.lock().unwrap().push(format!("{} {text}", cx.key()));
    Ok(())
}

#[saga(version = 1, owner = "editors")]
pub async fn stamped(cx: &mut Saga) -> Result<(i64, uuid::Uuid), StepError<WorldError>> {
    let at = saga_core::now(cx).await;
    let id = saga_core::new_uuid(cx).await;
    let _slot = reserve(cx, "a").await?;
    saga_core::sleep(cx, millis(1_200)).await;
    mail(cx, &format!("{} {id}", at.0)).await?;
    Ok((at.0, id))
}

#[tokio::test(start_paused = true)]
async fn what_was_drawn_is_the_same_after_a_restart_and_each_step_has_its_environment() {
    let store = virtual_store();
    let whole = Whole { world: World::default(), mailer: Mailer::default() };
    let start = || Engine::builder(store.clone(), whole.clone()).saga::<stamped>().settings(settings()).start();
    let engine = start().await.unwrap();
    let run = engine.start(stamped()).await.unwrap().run();
    tokio::time::sleep(Duration::from_millis(200)).await;
    engine.stop(Duration::ZERO).await;
    drop(engine);
    let engine = start().await.unwrap();
    let run = engine.run::<stamped>(run).await.unwrap();
    let RunOutcome::Completed((at, id)) = run.outcome().await.unwrap() else { panic!("{run:?}") };
    assert_eq!(*whole.mailer.0.lock().unwrap(), [format!("{}:4:mail {at} {id}", run.run())]);
    assert_eq!(whole.world.sent(), ["reserve"]);
}

#[saga(version = 1, owner = "editors")]
pub async fn reserves(cx: &mut Saga) -> Result<u32, StepError<WorldError>> {
    let _slot = reserve(cx, "a").await?;
    Ok(1)
}

#[tokio::test(start_paused = true)]
async fn a_panicking_worker_world_is_an_unknown_outcome_and_nothing_else_stops() {
    let world = World::default();
    world.script("reserve", &[Act::Panic, Act::Panic, Act::Panic]);
    let engine =
        Engine::builder(virtual_store(), world.clone()).saga::<reserves>().settings(settings()).start().await.unwrap();
    let run = engine.start(reserves()).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(StepError::Unanswered(_))));
    assert!(world.effects().is_empty());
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

#[step(compensable(undo = uncharge), idempotent(key), redact(card, output))]
pub async fn charge(cx: &StepCx<World>, card: &str, amount: u64) -> Result<String, WorldError> {
    let _ = amount;
    cx.env().act("charge", cx.key(), 1).await.map(|_| format!("receipt of {card}"))
}
pub async fn uncharge(cx: &UndoCx<World>, _card: &str, _amount: u64, _made: Option<&String>) -> Result<(), WorldError> {
    cx.env().act("uncharge", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "tills")]
pub async fn sale(cx: &mut Saga, card: String) -> Result<String, StepError<WorldError>> {
    Ok(charge(cx, &card, 18_446_744_073_709_551_615).await?.into_inner())
}

#[tokio::test(start_paused = true)]
async fn what_is_redacted_is_masked_for_people_and_numbers_keep_their_digits() {
    let engine = Engine::builder(virtual_store(), World::default()).saga::<sale>().start().await.unwrap();
    let run = engine.start(sale("4242".to_owned())).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed("receipt of 4242".to_owned()));
    let step = run.steps().await.unwrap().remove(0);
    let shown = [("amount", "18446744073709551615"), ("card", "[redacted]")];
    assert_eq!(step.inputs, shown.map(|(name, text)| (name.to_owned(), text.to_owned())));
    assert_eq!((step.output.as_deref(), step.state), (Some("[redacted]"), "applied"));
}
