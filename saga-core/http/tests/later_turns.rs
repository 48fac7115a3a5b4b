//! The simulator plays the rules about HTTP evidence in the child of a later turn.

use axum::Router;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use saga_core::http::{HttpFailure, Remote};
use saga_core::simulate::{End, Explore, explore};
use saga_core::{
    CheckResult, KeyForm, PlainFailure, RunsOn, Saga, StepCx, StepOutput, UndoCx, child, continue_as_new, saga, step,
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

const URL: &str = "https://venue.test";

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
enum Case {
    Conflict,
    Seats(u32),
    Print,
    Hasty,
}

#[step(irreversible, verifiable(check = find), idempotent(key), retry(max_attempts = 2))]
async fn pay(cx: &StepCx<Remote>) -> Result<(), PlainFailure> {
    Ok(cx.env().post("/busy").send(cx).await.map(drop)?)
}

async fn find(_cx: &StepCx<Remote>) -> Result<CheckResult<()>, PlainFailure> {
    Ok(CheckResult::NotApplied)
}

#[step(compensable(undo = release), idempotent(key), retry(max_attempts = 1))]
async fn hold(cx: &StepCx<Remote>, seats: u32) -> Result<(), HttpFailure> {
    for seat in 0..seats {
        cx.env().post(format!("/{seat}")).item(seat).send(cx).await?;
    }
    Ok(())
}

/// Leaves it to the client to give each request its own key.
async fn release(cx: &UndoCx<Remote>, seats: u32, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    for seat in 0..seats {
        cx.env().delete(format!("/{seat}")).send_optional(cx).await?;
    }
    Ok(())
}

/// Takes every failure for a decline.
#[step(compensable(undo = release), idempotent(key), retry(max_attempts = 1))]
async fn hold_or_refuse(cx: &StepCx<Remote>, _seats: u32) -> Result<(), HttpFailure> {
    cx.env().post("/0").send(cx).await.map(drop).map_err(|_| HttpFailure::refused("sold out"))
}

/// Reads a form of its key that it does not send.
#[step(compensable(undo = shred), idempotent(key))]
async fn print(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    let key = cx.key_in(KeyForm::Short);
    tracing::info!(key);
    cx.env().post("/ticket").send(cx).await.map(drop)
}

async fn shred(cx: &UndoCx<Remote>, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    let names = (cx.run(), cx.effect_key_in(KeyForm::Short));
    cx.env().delete("/ticket").json(&names).send_optional(cx).await.map(drop)
}

#[saga(version = 1, owner = "support")]
async fn visit(cx: &mut Saga, case: Case) -> Result<(), PlainFailure> {
    match case {
        Case::Conflict => {
            pay(cx).await?;
            return Ok(());
        }
        Case::Hasty => {
            hold_or_refuse(cx, 1).await?;
        }
        Case::Print => {
            print(cx).await?;
        }
        Case::Seats(seats) => {
            hold(cx, seats).await?;
        }
    }
    Err(PlainFailure::refused("the show is off"))
}

#[saga(version = 1, owner = "support")]
async fn season(cx: &mut Saga, case: Case, is_first: bool) -> Result<(), PlainFailure> {
    if is_first {
        return continue_as_new(cx, season(case, false)).await;
    }
    child(cx, visit(case)).await?;
    Ok(())
}

/// A service that replays its first response to a key, and accepts a hold that arrives after its undo.
#[derive(Default)]
struct Venue {
    responses: BTreeMap<Vec<u8>, StatusCode>,
    held: Vec<String>,
}

impl Venue {
    fn respond(&mut self, method: &Method, path: &str, key: &[u8]) -> StatusCode {
        *self.responses.entry(key.to_owned()).or_insert_with(|| {
            match *method {
                _ if path == "/busy" => return StatusCode::CONFLICT,
                Method::POST => self.held.push(path.to_owned()),
                _ if self.held.iter().any(|held| held == path) => self.held.retain(|held| held != path),
                _ => return StatusCode::NOT_FOUND,
            }
            StatusCode::OK
        })
    }
}

fn held(end: &End) -> usize {
    end.world.state::<Mutex<Venue>>().lock().unwrap().held.len()
}

fn simulation(case: Case) -> Explore<season, Remote> {
    let setup = explore(move || season(case, true)).environment(|_| Remote::new(URL).unwrap()).child::<visit>();
    setup.mock(URL, |world| {
        let venue = world.state::<Mutex<Venue>>();
        Router::new().fallback(async move |method: Method, uri: Uri, headers: HeaderMap| {
            (venue.lock().unwrap().respond(&method, uri.path(), headers["idempotency-key"].as_bytes()), "{}")
        })
    })
}

/// Replays `choices` at all places at which they can follow each other, and returns the distinct ends of the child.
#[track_caller]
pub(crate) fn ends<S: RunsOn<Remote>>(setup: &impl Fn() -> Explore<S, Remote>, choices: &[&str]) -> Vec<String> {
    let (mut prefixes, mut ends) = (vec![("v2".to_owned(), 0)], BTreeSet::new());
    for choice in choices {
        ends.clear();
        for (prefix, first) in std::mem::take(&mut prefixes) {
            for place in first.. {
                let schedule = format!("{prefix} {place}={choice}");
                match setup().replay(&schedule) {
                    Ok(summary) => {
                        ends.extend(
                            summary.ends.keys().filter_map(|end| Some(end.split_once("; visit ")?.1.to_owned())),
                        );
                        prefixes.push((schedule, place + 1));
                    }
                    Err(found) if found.fault.contains("` never happens") => break,
                    Err(found) => assert!(found.fault.contains("` cannot happen"), "{found}"),
                }
            }
        }
    }
    Vec::from_iter(ends)
}

#[test]
fn a_conflict_after_an_unanswered_request_opens_a_review() {
    let ends = ends(&|| simulation(Case::Conflict), &["request-lost"]);
    // The conflict is unrelated if it precedes the lost request.
    assert_eq!(ends, ["refused, there: nothing", "review (unknown_outcome), there: nothing"]);
}

#[test]
fn an_undo_waits_for_a_request_in_progress() {
    let setup = || simulation(Case::Seats(1)).check("no seat stays", |end| held(end) == 0);
    assert_eq!(ends(&setup, &["in-progress"]), ["refused, there: nothing"]);
}

#[test]
fn each_delete_has_its_own_key() {
    let setup = || simulation(Case::Seats(3)).check("no seat stays", |end| held(end) == 0);
    assert_eq!(ends(&setup, &["reply-lost"]), ["refused, there: nothing"]);
}

#[test]
fn a_reported_failure_does_not_hide_an_earlier_item() {
    let setup = || simulation(Case::Seats(2)).everything().check("no seat stays", |end| held(end) == 0);
    let ends = ends(&setup, &["request-lost", "report-failed-2.0.0"]);
    assert_eq!(ends, ["refused, there: nothing"]);
}

#[test]
fn a_request_that_the_client_withholds_is_a_mistake() {
    let found = simulation(Case::Print).faults(0).run().unwrap_err();
    assert!(found.fault.contains("sends DELETE /ticket with a key that the step has not sent"), "{found}");
}

#[test]
fn a_refusal_after_a_gateway_timeout_is_reported() {
    let found = simulation(Case::Hasty).replay("v2 5=gateway-timeout").unwrap_err();
    assert!(found.fault.contains("POST /0 may have taken effect"), "{found}");
    // The schedule ends while the undo waits for the quiet time.
    assert!(!found.to_string().contains("step_failed"), "{found}");
}
