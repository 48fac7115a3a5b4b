//! A step may give its error any code. The engine acts only on the codes that it has written itself.

use crate::fixtures::virtual_store;
use saga_core::contract::Class;
use saga_core::journal::Reason;
use saga_core::simulate::explore;
use saga_core::{
    Engine, Failure, PlainFailure, Saga, SagaType, Start, StepCx, StepError, child, continue_as_new, saga, step,
};
use saga_model::exchange::Code;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs;

#[derive(Debug, Clone, thiserror::Error, Serialize, Deserialize)]
#[error("the service says no")]
pub struct Coded {
    class: Class,
    code: String,
}

impl Failure for Coded {
    fn class(&self) -> Class {
        self.class
    }

    fn code(&self) -> Option<&str> {
        Some(&self.code)
    }
}

#[step(compensable(undo = release), idempotent)]
pub async fn reserve(cx: &StepCx<Coded>) -> Result<(), Coded> {
    Err(cx.env().clone())
}

pub async fn release(_cx: &StepCx<Coded>, _made: Option<&()>) -> Result<(), Coded> {
    Ok(())
}

#[step(compensable(undo = stuck_release), idempotent)]
pub async fn hold(_cx: &StepCx<Coded>) -> Result<(), Coded> {
    Ok(())
}

pub async fn stuck_release(cx: &StepCx<Coded>, _made: Option<&()>) -> Result<(), Coded> {
    Err(cx.env().clone())
}

#[step(irreversible, idempotent, retriable)]
pub async fn announce(cx: &StepCx<Coded>) -> Result<(), Coded> {
    Err(cx.env().clone())
}

#[saga(version = 1, owner = "shop")]
pub async fn failing_step(cx: &mut Saga) -> Result<(), StepError<Coded>> {
    reserve(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn failing_undo(cx: &mut Saga) -> Result<(), PlainFailure> {
    hold(cx).await.map_err(crate::harness::to_refusal)?;
    Err(PlainFailure::refused("out of stock"))
}

#[saga(version = 1, owner = "shop")]
pub async fn failing_retriable_step(cx: &mut Saga) -> Result<(), StepError<Coded>> {
    announce(cx).await?;
    Ok(())
}

/// Runs a saga until it ends or opens a review, and describes what it has done.
async fn course_of<S>(saga: impl Fn() -> Start<S>, class: Class, code: &str) -> String
where
    S: SagaType + saga_core::RunsOn<Coded>,
{
    let error = Coded { class, code: code.to_owned() };
    let engine = Engine::builder(virtual_store(), error).saga::<S>().start().await.unwrap();
    let handle = engine.start(saga()).await.unwrap();
    let _ = handle.outcome_or_review().await.unwrap();
    let run = engine.inspect(handle.id()).await.unwrap();
    let (_, step) = run.steps().next().unwrap();

    let (failure, _) = step.undo.last.as_deref().or(step.forward.last.as_deref()).unwrap();
    assert_eq!(failure.code.as_deref(), Some(code), "the step's failure keeps its code");
    let review = run.open_review().map(|review| {
        if Code::named(code).is_some_and(Code::is_reserved) {
            assert_eq!(review.last.code, None, "an operator's tool would take `{code}` for the engine's");
            assert_eq!(review.last.message, format!("{code}: the service says no"));
        } else {
            assert_eq!(review.last.code.as_deref(), Some(code));
        }
        (review.reason, review.actions.clone(), review.last.class)
    });
    let state = handle.status().await.unwrap().state;
    format!("{state:?} after {} attempts and {} undos, {review:?}", step.forward.started, step.undo.started)
}

async fn assert_codes_change_nothing<S>(saga: impl Fn() -> Start<S> + Copy, expected_when_refused: &str)
where
    S: SagaType + saga_core::RunsOn<Coded>,
{
    for class in [Class::Refused, Class::Transient, Class::Unknown] {
        let usual = course_of(saga, class, "no_slot").await;
        assert!(class != Class::Refused || usual.contains(expected_when_refused), "{usual}");
        // A step says with this code that the service is still working on its request.
        for code in Code::ALL.iter().filter(|code| **code != Code::InProgress) {
            assert_eq!(course_of(saga, class, code.name()).await, usual, "{class:?} with `{}`", code.name());
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_fails_alike_with_each_of_the_engines_codes() {
    assert_codes_change_nothing(failing_step, "after 1 attempts and 0 undos, None").await;
}

#[tokio::test(start_paused = true)]
async fn an_undo_fails_alike_with_each_of_the_engines_codes() {
    assert_codes_change_nothing(failing_undo, &format!("{:?}", Reason::UndoRefused)).await;
}

#[tokio::test(start_paused = true)]
async fn a_retriable_step_fails_alike_with_each_of_the_engines_codes() {
    assert_codes_change_nothing(failing_retriable_step, &format!("{:?}", Reason::ForwardExhausted)).await;
}

#[saga(version = 1, owner = "shop")]
pub async fn second_turn_with_child(cx: &mut Saga, is_first_turn: bool) -> Result<(), PlainFailure> {
    if is_first_turn {
        return continue_as_new(cx, second_turn_with_child(false)).await;
    }
    if reserve(cx).await.is_err() {
        child(cx, failing_step()).await.map_err(crate::harness::to_refusal)?;
    }
    Ok(())
}

#[test]
fn a_refusal_with_a_reserved_code_opens_no_review_in_a_later_turn_or_a_child() {
    let ends_with = |code: &'static str| {
        let error = move |_: &_| Coded { class: Class::Refused, code: code.to_owned() };
        let simulation = explore(|| second_turn_with_child(true)).environment(error);
        simulation.child::<failing_step>().faults(1).prove().ends
    };
    let usual = ends_with("no_slot");
    assert!(usual.keys().any(|end| end.contains("failing_step")), "no schedule reaches the child: {usual:?}");
    assert_eq!(ends_with("key_mismatch"), usual);
}

/// Returns the heading of the book's table that lists this code, and the code's row.
fn row_in_the_book(code: Code) -> (&'static str, String) {
    let (name, problem) = (code.name(), code.problem());
    let Some(advice) = code.advice() else {
        return ("Other codes", format!("| `{name}` | {problem} |\n"));
    };
    let heading = if name.starts_with("restored_") { "Codes after a restore" } else { "Error codes" };
    (heading, format!("| `{name}` | {problem} | {} | {} |\n", advice.look_up, advice.decide))
}

/// `UPDATE_GOLDENS=1`, which `cargo xtask bless` sets, rewrites the rows.
#[test]
fn the_book_shows_the_table_of_codes() {
    const END_OF_HEADER: &str = "| --- |\n";
    let mut tables = BTreeMap::<&str, String>::new();
    for code in Code::ALL {
        let (heading, row) = row_in_the_book(*code);
        tables.entry(heading).or_default().push_str(&row);
    }
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../book/src/reference/reviews-and-error-codes.md");
    for (heading, rows) in tables {
        let mut page = fs::read_to_string(path).unwrap();
        let section = page.find(&format!("\n## {heading}\n")).unwrap();
        let start = section + page[section..].find(END_OF_HEADER).unwrap() + END_OF_HEADER.len();
        let end = start + page[start..].find("\n\n").unwrap() + 1;
        if std::env::var_os("UPDATE_GOLDENS").is_some() {
            page.replace_range(start..end, &rows);
            fs::write(path, page).unwrap();
        } else {
            assert_eq!(&page[start..end], rows, "\"{heading}\" differs from the codes: run `cargo xtask bless`");
        }
    }
}
