//! An effect that the saga gives back on its way, and mails that may stay.

use saga_faults::wait_until;
use std::sync::{Arc, Mutex};
use typed_sagas::{
    Done, Engine, Made, MemoryStore, PlainFailure, RunOutcome, Saga, StepCx, UndoCx, decide::State, join,
    journal::Decision, saga, step, undo,
};

/// What was done outside, in order; and which undo is refused once.
#[derive(Debug, Default)]
pub struct Desk(Mutex<Vec<String>>);

impl Desk {
    fn does(&self, what: String) {
        self.0.lock().unwrap().push(what);
    }

    fn did(&self) -> Vec<String> {
        self.0.lock().unwrap().clone()
    }
}

#[step(compensable(undo = release), idempotent)]
pub async fn reserve(cx: &StepCx<Arc<Desk>>, what: u32) -> Result<u32, PlainFailure> {
    cx.env().does(format!("reserve {what}"));
    Ok(what)
}

pub async fn release(cx: &UndoCx<Arc<Desk>>, what: u32, _made: Made<'_, u32>) -> Result<(), PlainFailure> {
    cx.env().does(format!("release {what}"));
    if what == 13 && cx.attempt() == 1 { Err(PlainFailure::refused("nobody is there")) } else { Ok(()) }
}

#[step(may_stay, not_idempotent)]
pub async fn mail(cx: &StepCx<Arc<Desk>>, lost: bool) -> Result<(), PlainFailure> {
    cx.env().does("mail".to_owned());
    if lost { Err(PlainFailure::unknown("no reply")) } else { Ok(()) }
}

#[saga(version = 1, owner = "desk")]
pub async fn goes_another_way(cx: &mut Saga, first: u32) -> Result<u32, PlainFailure> {
    let first = reserve(cx, first).await?;
    let kept = reserve(cx, 20).await?;
    undo(cx, first).await?;
    let second = reserve(cx, 2).await?;
    if *second == 2 { Err(PlainFailure::refused("nobody pays")) } else { Ok(*kept) }
}

#[step(compensable(undo = tear_up), idempotent)]
pub async fn badge(cx: &StepCx<Arc<Desk>>, slot: Done<reserve>) -> Result<u32, PlainFailure> {
    cx.env().does(format!("badge {}", *slot));
    Ok(*slot)
}

pub async fn tear_up(cx: &UndoCx<Arc<Desk>>, slot: Done<reserve>, _made: Made<'_, u32>) -> Result<(), PlainFailure> {
    cx.env().does(format!("tear up {}", *slot));
    Ok(())
}

/// What is undone had taken something over.
#[saga(version = 1, owner = "desk")]
pub async fn undoes_a_chain(cx: &mut Saga) -> Result<u32, PlainFailure> {
    let slot = reserve(cx, 1).await?;
    let badge = badge(cx, slot).await?;
    undo(cx, badge).await?;
    Ok(reserve(cx, 2).await?.into_inner())
}

/// Branches that ask for several undos at once.
#[saga(version = 1, owner = "desk")]
pub async fn side_by_side(cx: &mut Saga) -> Result<u32, PlainFailure> {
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

#[saga(version = 1, owner = "desk")]
pub async fn tells(cx: &mut Saga, lost: bool, refuses: bool) -> Result<bool, PlainFailure> {
    let told = mail(cx, lost).await.is_ok();
    if refuses { Err(PlainFailure::refused("no")) } else { Ok(told) }
}

async fn engine(desk: &Arc<Desk>) -> Engine<Arc<Desk>> {
    let engine = Engine::builder(Arc::new(MemoryStore::new()), desk.clone());
    engine
        .saga::<goes_another_way>()
        .saga::<undoes_a_chain>()
        .saga::<side_by_side>()
        .saga::<tells>()
        .start()
        .await
        .unwrap()
}

#[tokio::test]
async fn an_effect_is_given_back_once_and_the_saga_goes_on() {
    let desk = Arc::new(Desk::default());
    let run = engine(&desk).await.start(goes_another_way(1)).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    assert_eq!(desk.did(), ["reserve 1", "reserve 20", "release 1", "reserve 2", "release 2", "release 20"]);
}

#[tokio::test]
async fn an_undo_that_is_refused_is_a_persons_question_and_then_the_saga_goes_on() {
    let desk = Arc::new(Desk::default());
    let engine = engine(&desk).await;
    let run = engine.start(goes_another_way(13)).await.unwrap();
    wait_until!(run.status().await.unwrap().state == State::Review);
    engine.decide(run.run(), 1, Decision::Retry, "somebody", "they are back").await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    let did = desk.did();
    assert_eq!(did[2..5], ["release 13", "release 13", "reserve 2"], "{did:?}");
}

#[tokio::test]
async fn what_an_undone_step_had_consumed_is_undone_behind_it() {
    let desk = Arc::new(Desk::default());
    let run = engine(&desk).await.start(undoes_a_chain()).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Completed(2)));
    assert_eq!(desk.did(), ["reserve 1", "badge 1", "tear up 1", "release 1", "reserve 2"]);
}

#[tokio::test]
async fn branches_undo_side_by_side() {
    let desk = Arc::new(Desk::default());
    let run = engine(&desk).await.start(side_by_side()).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Completed(3)));
    let mut did = desk.did();
    did.sort();
    assert_eq!(did, ["release 1", "release 2", "reserve 1", "reserve 2", "reserve 3"]);
}

#[tokio::test]
async fn nobody_is_asked_about_a_mail() {
    let desk = Arc::new(Desk::default());
    let engine = engine(&desk).await;
    let run = engine.start(tells(true, false)).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Completed(false)));
    // Sent once, because it is not idempotent; and it stays.
    let run = engine.start(tells(false, true)).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    assert_eq!(desk.did(), ["mail", "mail"]);
}
