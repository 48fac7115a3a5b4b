//! Correct HTTP steps pass the simulator, and a step that would use the real network gets a clear message.

use crate::bank::{Ledger, Quirk, Shop, URL, purchase, router, simulation};
use axum::Router;
use axum::routing::post;
use saga_core::decide::State;
use saga_core::http::{HttpFailure, Remote, SendStep, StatusCode, item_key, segment};
use saga_core::simulate::{Explore, explore};
use saga_core::{CheckResult, KeyForm, Saga, StepCx, StepError, StepOutput, UndoCx, saga, step};
use std::sync::Mutex;

#[test]
fn correct_steps_pass_and_the_mock_agrees_with_the_inferred_effects() {
    let summary = simulation(Quirk::None)
        .check("the bank has the holds that the simulator believes in", |end| {
            let inferred = end.world.keys().iter().filter(|key| key.ends_with(":hold")).count();
            end.world.state::<Mutex<Ledger>>().lock().unwrap().held() == inferred
        })
        .walks(200, 7)
        .prove();
    assert!(summary.ends.len() > 4, "{summary}");
}

#[test]
fn correct_steps_pass_with_events() {
    let summary = simulation(Quirk::None).everything().faults(1).walks(100, 7).prove();
    assert_eq!(summary.skipped, ["adoption"]);
}

#[test]
fn a_refusal_in_a_successful_response_is_not_an_effect() {
    let summary =
        simulation(Quirk::DeclinesWithOk).check("declined", |end| end.state != State::Completed).faults(1).prove();
    assert!(summary.ends.keys().all(|end| end.ends_with("there: nothing")), "{summary}");
}

#[test]
fn a_check_may_find_the_effect_of_a_request_that_the_mock_failed() {
    let summary = simulation(Quirk::FailsAfterTheEffect).faults(1).prove();
    assert!(summary.ends.contains_key("completed, there: hold, pay"), "{summary}");
}

#[test]
fn a_service_without_a_mock_is_named() {
    let finding = explore(purchase).environment(|_| Shop::new(Quirk::None)).run().unwrap_err();
    assert!(finding.fault.contains(r#"has no mock: add `.mock("https://bank.test""#), "{finding}");
    let twice = simulation(Quirk::None).mock(format!("{URL}/"), |world| router(world.state(), Quirk::None));
    assert!(twice.run().unwrap_err().fault.contains("called twice"));
}

struct Mailer {
    url: String,
    client: reqwest::Client,
    is_plain: bool,
}

#[step(irreversible, not_idempotent, unknown = review)]
async fn mail(cx: &StepCx<Mailer>) -> Result<(), HttpFailure> {
    let request = cx.env().client.post(&cx.env().url);
    if cx.env().is_plain { Ok(request.send().await.map(drop)?) } else { request.send_step(cx).await.map(drop) }
}

#[saga(version = 1, owner = "support")]
async fn newsletter(cx: &mut Saga) -> Result<(), StepError<HttpFailure>> {
    mail(cx).await?;
    Ok(())
}

#[test]
fn a_reqwest_request_is_simulated_only_with_send_step() {
    let (url, _socket) = crate::server::closed_port();
    let simulation = |is_plain| {
        let (own_url, client) = (url.clone(), reqwest::Client::builder().no_proxy().build().unwrap());
        explore(newsletter)
            .environment(move |_| Mailer { url: own_url.clone(), client: client.clone(), is_plain })
            .mock(&url, |_| Router::new().route("/", post(async || {})))
            .faults(1)
    };
    assert!(simulation(false).prove().ends.contains_key("review (unknown_outcome), there: mail"));
    let finding = simulation(true).run().unwrap_err();
    assert!(finding.fault.starts_with("mail (0) does real I/O"), "{finding}");
}

struct Cards {
    bank: Remote,
    /// A status that the undo wrongly takes for a success.
    swallowed: Option<StatusCode>,
}

#[step(compensable(undo = void), verifiable(check = find), idempotent(key))]
async fn authorize(cx: &StepCx<Cards>) -> Result<(), HttpFailure> {
    cx.env().bank.post("/holds").send(cx).await.map(drop)
}

async fn find(cx: &StepCx<Cards>) -> Result<CheckResult<()>, HttpFailure> {
    let found = cx.env().bank.get(format!("/holds/{}", segment(cx.effect_key()))).send_optional(cx).await?;
    Ok(found.map_or(CheckResult::NotApplied, |_| CheckResult::Applied(())))
}

async fn void(cx: &UndoCx<Cards>, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    match cx.env().bank.delete(format!("/holds/{}", segment(cx.effect_key()))).send_optional(cx).await {
        Err(failure) if failure.status().is_some_and(|status| Some(status) == cx.env().swallowed) => Ok(()),
        result => result.map(drop),
    }
}

#[saga(version = 1, owner = "support")]
async fn sold_out(cx: &mut Saga) -> Result<(), StepError<HttpFailure>> {
    authorize(cx).await?;
    Err(StepError::Failed(HttpFailure::refused("sold out")))
}

fn cards(swallowed: Option<StatusCode>) -> Explore<sold_out, Cards> {
    explore(sold_out)
        .environment(move |_| Cards { bank: Remote::new(URL).unwrap(), swallowed })
        .mock(URL, |world| router(world.state(), Quirk::None))
        .check("no hold stays unnoticed", |end| {
            end.review.is_some() || end.world.state::<Mutex<Ledger>>().lock().unwrap().held() == 0
        })
}

#[test]
fn no_hold_stays_after_a_slow_request_or_a_proxy_error() {
    // The places are the step's attempt (1), and the requests of the step (2), the check (3) and the undo (6).
    let schedules = [
        "2=in-progress",
        "2=in-progress 3=cancel",
        "1=stopped",
        "1=local-error 2=cancel",
        "2=bad-gateway",
        "2=proxy-not-found",
        "3=proxy-not-found",
        "6=proxy-not-found",
    ];
    let findings = schedules.iter().filter_map(|schedule| cards(None).replay(schedule).err());
    let findings: String = findings.map(|finding| format!("{finding}\n")).collect();
    assert!(findings.is_empty(), "{findings}");
    cards(None).faults(1).walks(50, 7).prove();
}

#[test]
fn an_undo_that_believes_a_proxy_is_found() {
    let finding = cards(Some(StatusCode::BAD_GATEWAY)).faults(1).run().unwrap_err();
    assert!(finding.fault.contains("got a proxy's 502, so the effect may be left behind"), "{finding}");
    // The engine itself repeats an undo that has swallowed a proxy's 404.
    cards(Some(StatusCode::NOT_FOUND)).faults(1).prove();
}

const SEATS: [&str; 2] = ["A-1", "A-2"];

#[step(compensable(undo = free_seats), idempotent(key), retry(max_attempts = 2))]
async fn hold_seats(cx: &StepCx<(Remote, KeyForm)>) -> Result<(), HttpFailure> {
    for seat in SEATS {
        cx.env().0.post("/holds").json(seat).item(seat).send(cx).await?;
    }
    Ok(())
}

async fn free_seats(cx: &UndoCx<(Remote, KeyForm)>, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    for seat in SEATS {
        let key = item_key(cx.effect_key_in(cx.env().1), seat);
        cx.env().0.delete(format!("/holds/{}", segment(key))).item(seat).send(cx).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "support")]
async fn called_off(cx: &mut Saga) -> Result<(), StepError<HttpFailure>> {
    hold_seats(cx).await?;
    Err(StepError::Failed(HttpFailure::refused("the show is off")))
}

#[test]
fn writes_with_item_keys_pass_unless_the_service_misses_the_keys() {
    for form in [KeyForm::Long, KeyForm::Short, KeyForm::Uuid] {
        let simulation = |header: &'static str| {
            explore(called_off)
                .environment(move |_| (Remote::builder(URL).key_header(header).key_form(form).build().unwrap(), form))
                .mock(URL, |world| router(world.state(), Quirk::None))
                .faults(1)
        };
        let checked = simulation("idempotency-key").check("no seat stays unnoticed", |end| {
            end.review.is_some() || end.world.state::<Mutex<Ledger>>().lock().unwrap().held() == 0
        });
        checked.walks(30, 7).prove();
        let finding = simulation("x-key").run().unwrap_err();
        assert!(finding.fault.contains("took effect twice") && !finding.schedule.is_empty(), "{finding}");
    }
}
