//! Explicit `undo` calls in the middle of a saga, and `no_undo` steps.

use saga_faults::wait_until;
use std::sync::{Arc, Mutex};
use typed_sagas::{
    Done, Engine, MemoryStore, PlainFailure, RunOutcome, Saga, StepCx, StepOutput, UndoCx, decide::State, join,
    journal::Decision, saga, step, undo,
};

/// The effects that the steps and undos have performed, in order.
#[derive(Debug, Default)]
pub struct EffectLog(Mutex<Vec<String>>);

impl EffectLog {
    fn record(&self, effect: String) {
        self.0.lock().unwrap().push(effect);
    }

    fn effects(&self) -> Vec<String> {
        self.0.lock().unwrap().clone()
    }
}

#[step(compensable(undo = release), idempotent)]
pub async fn reserve(cx: &StepCx<Arc<EffectLog>>, slot: u32) -> Result<u32, PlainFailure> {
    cx.env().record(format!("reserve {slot}"));
    Ok(slot)
}

/// The first attempt to release slot 13 is refused.
pub async fn release(cx: &UndoCx<Arc<EffectLog>>, slot: u32, _made: StepOutput<'_, u32>) -> Result<(), PlainFailure> {
    cx.env().record(format!("release {slot}"));
    if slot == 13 && cx.attempt() == 1 { Err(PlainFailure::refused("nobody is there")) } else { Ok(()) }
}

#[step(no_undo, not_idempotent)]
pub async fn mail(cx: &StepCx<Arc<EffectLog>>, lost: bool) -> Result<(), PlainFailure> {
    cx.env().record("mail".to_owned());
    if lost { Err(PlainFailure::unknown("no reply")) } else { Ok(()) }
}

#[saga(version = 1, owner = "support")]
pub async fn changes_course(cx: &mut Saga, first: u32) -> Result<u32, PlainFailure> {
    let first = reserve(cx, first).await?;
    let kept = reserve(cx, 20).await?;
    undo(cx, first).await?;
    let second = reserve(cx, 2).await?;
    if *second == 2 { Err(PlainFailure::refused("nobody pays")) } else { Ok(*kept) }
}

#[step(compensable(undo = tear_up), idempotent)]
pub async fn badge(cx: &StepCx<Arc<EffectLog>>, slot: Done<reserve>) -> Result<u32, PlainFailure> {
    cx.env().record(format!("badge {}", *slot));
    Ok(*slot)
}

pub async fn tear_up(
    cx: &UndoCx<Arc<EffectLog>>,
    slot: Done<reserve>,
    _made: StepOutput<'_, u32>,
) -> Result<(), PlainFailure> {
    cx.env().record(format!("tear up {}", *slot));
    Ok(())
}

/// Undoes a step that has consumed the evidence of another.
#[saga(version = 1, owner = "support")]
pub async fn undoes_a_chain(cx: &mut Saga) -> Result<u32, PlainFailure> {
    let slot = reserve(cx, 1).await?;
    let badge = badge(cx, slot).await?;
    undo(cx, badge).await?;
    Ok(reserve(cx, 2).await?.into_inner())
}

/// Undoes two effects in concurrent branches.
#[saga(version = 1, owner = "support")]
pub async fn concurrent_undos(cx: &mut Saga) -> Result<u32, PlainFailure> {
    let (one, two) = (reserve(cx, 1).await?, reserve(cx, 2).await?);
    let (three, ()) = join!(
        cx,
        {
            undo(cx, one).await?;
            Ok(reserve(cx, 3).await?.into_inner())
        },
        { undo(cx, two).await.map_err(PlainFailure::from) }
    )
    .await?;
    Ok(three)
}

#[saga(version = 1, owner = "support")]
pub async fn sends_mail(cx: &mut Saga, lost: bool, refuses: bool) -> Result<bool, PlainFailure> {
    let is_sent = mail(cx, lost).await.is_ok();
    if refuses { Err(PlainFailure::refused("no")) } else { Ok(is_sent) }
}

async fn engine(log: &Arc<EffectLog>) -> Engine<Arc<EffectLog>> {
    let engine = Engine::builder(Arc::new(MemoryStore::new()), log.clone());
    engine
        .saga::<changes_course>()
        .saga::<undoes_a_chain>()
        .saga::<concurrent_undos>()
        .saga::<sends_mail>()
        .start()
        .await
        .unwrap()
}

#[tokio::test]
async fn an_effect_is_undone_once_and_the_saga_continues() {
    let log = Arc::new(EffectLog::default());
    let run = engine(&log).await.start(changes_course(1)).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    assert_eq!(log.effects(), ["reserve 1", "reserve 20", "release 1", "reserve 2", "release 2", "release 20"]);
}

#[tokio::test]
async fn a_refused_undo_opens_a_review_and_then_the_saga_continues() {
    let log = Arc::new(EffectLog::default());
    let engine = engine(&log).await;
    let run = engine.start(changes_course(13)).await.unwrap();
    wait_until!(run.status().await.unwrap().state == State::Review);
    engine.decide(run.id(), 1, Decision::Retry, "somebody", "they are back").await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    let effects = log.effects();
    assert_eq!(effects[2..5], ["release 13", "release 13", "reserve 2"], "{effects:?}");
}

#[tokio::test]
async fn undoing_a_step_also_undoes_the_effect_that_it_consumed() {
    let log = Arc::new(EffectLog::default());
    let run = engine(&log).await.start(undoes_a_chain()).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Completed(2)));
    assert_eq!(log.effects(), ["reserve 1", "badge 1", "tear up 1", "release 1", "reserve 2"]);
}

#[tokio::test]
async fn branches_can_undo_concurrently() {
    let log = Arc::new(EffectLog::default());
    let run = engine(&log).await.start(concurrent_undos()).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Completed(3)));
    let mut effects = log.effects();
    effects.sort();
    assert_eq!(effects, ["release 1", "release 2", "reserve 1", "reserve 2", "reserve 3"]);
}

#[tokio::test]
async fn a_no_undo_step_never_opens_a_review() {
    let log = Arc::new(EffectLog::default());
    let engine = engine(&log).await;
    let run = engine.start(sends_mail(true, false)).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Completed(false)));
    // Each mail is sent once, because the step is not idempotent, and is never undone.
    let run = engine.start(sends_mail(false, true)).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    assert_eq!(log.effects(), ["mail", "mail"]);
}
