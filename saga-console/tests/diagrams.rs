//! A diagram tells the truth: the outcomes at its nodes, its edges and their labels.

use crate::positions::reaches;
use crate::run_page::{open_console, texts, visit, visit_run};
use crate::shapes::{Failed, Go, book, each, price, rebooking, settings, shapes, trip};
use crate::shop::{Act, FakeRemote, RemoteError};
use saga_core::definition::{Definition, StoredDefinition};
use saga_core::journal::Decision;
use saga_core::operator::OperatorAction;
use saga_core::time::days;
use saga_core::{Engine, Saga, SagaType, Signal, StepCx, StepError, all, child, join, saga, signal, step};
use saga_operator::diagram::{Diagram, Kind};
use saga_programs::skip_without;
use serde::{Deserialize, Serialize};

#[step(irreversible, idempotent, retriable)]
pub async fn print(_cx: &StepCx<FakeRemote>) -> Result<(), RemoteError> {
    Ok(())
}

#[step(read_only, idempotent, retriable)]
pub async fn log(_cx: &StepCx<FakeRemote>) -> Result<(), RemoteError> {
    Ok(())
}

#[step(irreversible, idempotent, retriable)]
pub async fn bill(_cx: &StepCx<FakeRemote>) -> Result<(), RemoteError> {
    Ok(())
}

#[saga(version = 1, owner = "tests")]
pub async fn beside(cx: &mut Saga) -> Result<(), Failed> {
    join!(
        cx,
        {
            print(cx).await?;
            Ok(())
        },
        {
            log(cx).await?;
            Ok(())
        },
    )
    .await?;
    bill(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "tests")]
pub async fn copies(cx: &mut Saga, count: u32) -> Result<(), Failed> {
    all!(cx, _copy in 0..count => { print(cx).await?; Ok(()) }).await?;
    bill(cx).await?;
    Ok(())
}

#[test]
fn only_calls_that_can_fail_have_an_edge_to_a_refusal() {
    let refusable = |definition: &Definition| {
        let diagram = Diagram::of(&StoredDefinition::of(definition));
        let refusals = diagram.edges.iter().filter(|edge| edge.is_refusal);
        Vec::from_iter(refusals.map(|edge| diagram.nodes[edge.from].text.as_str())).join(" ")
    };
    let sagas = [&beside::DEFINITION, &copies::DEFINITION, &rebooking::DEFINITION, &crate::orders::order::DEFINITION];
    // Without copies, `bill` is the first irreversible step.
    assert_eq!(sagas.map(refusable), ["print", "bill", "book book", "authorize capture shipment"]);
}

#[test]
fn ends_with_the_same_text_are_one_node() {
    for definition in [&crate::orders::order::DEFINITION, &auction::DEFINITION] {
        let diagram = Diagram::of(&StoredDefinition::of(definition));
        let ends = diagram.nodes.iter().filter(|node| matches!(node.kind, Kind::End | Kind::Refusal));
        let mut ends = Vec::from_iter(ends.map(|node| node.text.as_str()));
        ends.sort_unstable();
        assert_eq!(ends, ["completed", "undone and refused"]);
    }
}

#[saga(version = 1, owner = "tests")]
pub async fn leg(cx: &mut Saga, number: u32) -> Result<(), Failed> {
    book(cx, number).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "tests")]
pub async fn tour(cx: &mut Saga) -> Result<Vec<bool>, Failed> {
    all!(cx, number in 0..2 => { Ok(child(cx, leg(number)).await.is_ok()) }).await
}

/// The journal does not tell in which loop the second of three calls was made.
#[saga(version = 1, owner = "tests", allow(dropped_answer))]
pub async fn two_loops(cx: &mut Saga, count: u32) -> Result<u32, Failed> {
    let mut found = 0;
    for _ in 0..count {
        found += u32::from(price(cx).await.is_ok());
    }
    found += u32::from(price(cx).await.is_ok());
    for _ in 0..count {
        found += u32::from(price(cx).await.is_ok());
    }
    Ok(found)
}

#[tokio::test]
async fn a_later_success_does_not_hide_a_cancelled_or_abandoned_child() {
    let shapes = shapes().await;
    let builder = Engine::builder(shapes.store.clone(), shapes.remote.clone()).settings(settings());
    let engine = builder.saga::<tour>().saga::<leg>().start().await.unwrap();
    for abandons in [false, true] {
        let run = engine.start(tour()).await.unwrap().id();
        reaches(&shapes, run, "leg:Running*2@").await;
        let steps = shapes.admin.run(run, false).await.unwrap().steps;
        let [first, second] = [0, 1].map(|call| steps[call].view.child.unwrap());
        engine.run::<leg>(second).await.unwrap().send(Go).await.unwrap();
        shapes.until(first, "waits for the signal Go").await;
        shapes.remote.script("release", &[if abandons { Act::Refuse } else { Act::Apply }]);
        shapes.admin.perform(&OperatorAction::Cancel { run: first }, "a test").await.unwrap().unwrap();
        if !abandons {
            reaches(&shapes, run, "leg:Cancelled*2 completed:Reached").await;
            continue;
        }
        reaches(&shapes, run, "leg:InReview*2@").await;
        assert!(shapes.admin.decide(first, 1, Decision::Abandon, "a test", None).await.unwrap().is_accepted());
        reaches(&shapes, first, "book:UndoUnfinished Go:Stopped").await;
        shapes.until(run, "): review").await;
        let applied = Decision::MarkApplied { output: saga_core::Payload::from_bytes(*b"null") };
        assert!(shapes.admin.decide(run, 1, applied, "a test", None).await.unwrap().is_accepted());
        reaches(&shapes, run, "leg:Abandoned*2 completed:Reached").await;
    }
}

#[tokio::test]
async fn a_refusal_is_not_done_even_if_its_place_is_uncertain() {
    let shapes = shapes().await;
    let builder = Engine::builder(shapes.store.clone(), shapes.remote.clone()).settings(settings());
    let engine = builder.saga::<two_loops>().start().await.unwrap();
    for (others, visit) in [(Act::Refuse, "Refused"), (Act::Apply, "Ambiguous")] {
        shapes.remote.script("price", &[others, Act::Refuse, others]);
        let run = engine.start(two_loops(1)).await.unwrap().id();
        reaches(&shapes, run, &format!("price:? price:{visit} price:? completed:Reached")).await;
    }
    shapes.remote.script("book", &[Act::Refuse, Act::Apply]);
    let run = shapes.engine.start(each(2, 2)).await.unwrap().id();
    reaches(&shapes, run, "echo:Passed*2 book:Refused*2 Go:- echo:- undone and refused:Reached").await;
}

#[tokio::test]
async fn a_recalled_child_does_not_end_as_completed() {
    let shapes = shapes().await;
    let run = shapes.engine.start(trip()).await.unwrap().id();
    shapes.until(run, "waits for the signal Go").await;
    let child = shapes.admin.run(run, false).await.unwrap().steps[1].view.child.unwrap();
    shapes.admin.perform(&OperatorAction::Cancel { run }, "a test").await.unwrap().unwrap();
    reaches(&shapes, child, "price:Passed book:Undone completed:Undone").await;
}

fn worth_it(cents: u64) -> Result<(), Failed> {
    if cents > 1_000 { Ok(()) } else { Err(StepError::Failed(RemoteError::Refused)) }
}

#[saga(version = 1, owner = "tests")]
pub async fn estimate(cx: &mut Saga) -> Result<(), Failed> {
    let cents = price(cx).await?.into_inner();
    worth_it(cents)
}

#[tokio::test]
async fn an_end_for_either_outcome_shows_a_refusal() {
    let shapes = shapes().await;
    let engine = Engine::builder(shapes.store.clone(), shapes.remote.clone()).saga::<estimate>().start().await.unwrap();
    let run = engine.start(estimate()).await.unwrap().id();
    reaches(&shapes, run, "price:Passed completed, or undone and refused:Refused").await;
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub enum Bid {
    Accept,
    Counter { cents: u32, is_final: bool },
    Later(String),
    Leave,
}

#[saga(version = 1, owner = "tests", allow(dropped_answer))]
pub async fn auction(cx: &mut Saga) -> Result<(), Failed> {
    for round in 0..9 {
        match signal::<Bid>(cx).within(days(1)).await {
            Some(Bid::Accept) => break,
            Some(Bid::Counter { cents: 1..=9, is_final: true }) => {
                book(cx, round).await?;
            }
            Some(Bid::Counter { cents, .. }) if cents > 500 => {
                log(cx).await?;
            }
            Some(Bid::Leave) | None => return Ok(()),
            Some(_) => {}
        }
    }
    match price(cx).await {
        Ok(_) => Ok(()),
        Err(StepError::Failed(RemoteError::Busy | RemoteError::Lost)) => {
            log(cx).await?;
            Ok(())
        }
        Err(error) => Err(error),
    }
}

#[test]
fn patterns_become_words() {
    let edges = Diagram::of(&StoredDefinition::of(&auction::DEFINITION)).edges;
    let mut labels = Vec::from_iter(edges.iter().map(|edge| edge.label.as_str()).filter(|label| !label.is_empty()));
    labels.sort_unstable();
    let expected = [
        "Accept",
        "Counter, if cents > 500",
        "Counter: cents is 1 to 9, is_final is true",
        "Leave or timed out",
        "failed",
        "failed: Busy or Lost\u{2026}",
        "received",
        "succeeded",
    ];
    assert_eq!(labels, expected, "{edges:#?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_labels_of_many_arms_in_a_loop_touch_nothing() {
    skip_without!(Chromium);
    let shapes = shapes().await;
    let builder = Engine::builder(shapes.store.clone(), shapes.remote.clone()).settings(settings());
    let engine = builder.saga::<auction>().start().await.unwrap();
    let run = engine.start(auction()).await.unwrap();
    run.send(Bid::Counter { cents: 900, is_final: false }).await.unwrap();
    reaches(&shapes, run.id(), "Bid:Waiting*2@ book:- log:Passed price:- log:-").await;
    visit_run(&open_console(&shapes.client).await, "position-auction", run.id()).await;
}

#[saga(version = 1, owner = "tests", state = BookingState)]
pub async fn booking(cx: &mut Saga) -> Result<(), Failed> {
    book(cx, 1).await?;
    signal::<Go>(cx).forever().await;
    print(cx).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_diagram_has_the_names_of_the_state_type() {
    skip_without!(Chromium);
    let shapes = shapes().await;
    let builder = Engine::builder(shapes.store.clone(), shapes.remote.clone()).settings(settings());
    let engine = builder.saga::<booking>().start().await.unwrap();
    let run = engine.start(booking()).await.unwrap();
    shapes.until(run.id(), "waits for the signal Go").await;

    let browser = open_console(&shapes.client).await;
    visit_run(&browser, "position-typed", run.id()).await;
    assert_eq!(texts(&browser, "p.position").await, [format!("Now at: {}", run.state().await.unwrap().kind())]);
    let names = ".node.step text.name, .node.wait text.name";
    assert_eq!(texts(&browser, names).await, ["Book", "WaitForGo", "Print"]);
    visit(&browser, "saga-typed", "/sagas/booking/1").await;
    assert_eq!(texts(&browser, names).await, ["Book", "WaitForGo", "Print"]);
}
