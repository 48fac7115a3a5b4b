//! In every API style, the simulator accepts correct steps and finds each mistake.

use crate::provider::router;
use crate::styles::{Api, Mistake, Style, URL, keyed, provider, regret, simulate, simulate_saga};
use Style::*;
use axum::Router;
use axum::routing::{get, post};
use saga_core::decide::State;
use saga_core::http::{HttpFailure, Remote};
use saga_core::simulate::{End, explore};
use saga_core::{Saga, StepCx, StepError, all, child, first, saga, step};
use std::sync::Arc;

const KEYED: &[Style] = &[Stripe, Token, Adyen, BodyKey, Polling, GraphQl, JsonRpc];
const ALL: &[Style] = &[Stripe, Reqwest, Token, Adyen, BodyKey, Polling, GraphQl, JsonRpc, Put, Upsert, NoKeys];
/// One style for each kind of idempotency.
const SAMPLE: &[Style] = &[Stripe, Put, NoKeys];

fn is_short() -> bool {
    std::env::var_os("SAGA_SHORT_TESTS").is_some()
}

fn leaves_nothing(end: &End) -> bool {
    let is_in_review = |end: &End| end.state == State::Review;
    is_in_review(end) || end.children.iter().any(is_in_review) || provider(&end.world).lock().unwrap().count() == 0
}

#[test]
fn correct_steps_pass_in_every_style() {
    let findings = ALL.iter().chain(&[StoredError]).filter_map(|style| {
        let simulation = simulate(*style, Mistake::None).check("the mock is empty", leaves_nothing);
        // In a short test, the other styles meet faults only in the random schedules.
        let faults = if is_short() && !SAMPLE.contains(style) { 0 } else { 1 };
        simulation.faults(faults).walks(20, 1).run().err().map(|finding| format!("{style:?}: {finding}\n"))
    });
    let findings: String = findings.collect();
    assert!(findings.is_empty(), "{findings}");
}

/// Asserts that each style has a finding that contains one of the `expected` texts, and that the finding replays.
/// A short test plays only the styles of the [`SAMPLE`].
#[track_caller]
fn assert_found(styles: &[Style], mistake: Mistake, expected: &[&str]) {
    let played = Vec::from_iter(styles.iter().filter(|style| !is_short() || SAMPLE.contains(style)));
    assert!(!played.is_empty(), "the sample has none of {styles:?}");
    let misses = played.into_iter().filter_map(|style| match simulate(*style, mistake).run() {
        Ok(_) => Some(format!("{style:?}: not found\n")),
        Err(finding) if !expected.iter().any(|text| finding.fault.contains(text)) => {
            Some(format!("{style:?}: {}\n", finding.fault))
        }
        Err(finding) => {
            let replayed = simulate(*style, mistake).replay(&finding.schedule).err().map(|replayed| replayed.fault);
            // The messages contain run IDs, which differ between executions.
            let is_same = replayed.as_ref().is_some_and(|fault| expected.iter().any(|text| fault.contains(text)));
            (!is_same).then(|| format!("{style:?}: replays as {replayed:?}\n"))
        }
    });
    let misses: String = misses.collect();
    assert!(misses.is_empty(), "{mistake:?}:\n{misses}");
}

#[test]
fn a_wrong_class_is_found_in_every_style() {
    assert_found(ALL, Mistake::EveryErrorIsARefusal, &["returned a `refused` error when"]);
    assert_found(ALL, Mistake::TimeoutIsTransient, &["return an `unknown` error"]);
    assert_found(ALL, Mistake::StatusIsTransient(500), &["(500). That class means that there is no effect"]);
}

#[test]
fn a_gateway_timeout_that_counts_as_transient_is_found() {
    assert_found(&[Stripe, NoKeys], Mistake::StatusIsTransient(504), &["(504). That class means"]);
}

#[test]
fn throttling_that_counts_as_success_is_found_in_every_style() {
    assert_found(ALL, Mistake::ThrottlingIsASuccess, &["was throttled (429), so the saga would rely on an effect"]);
}

#[test]
fn a_swallowed_undo_error_is_found_in_every_style() {
    for mistake in [Mistake::UndoSwallowsErrors, Mistake::UndoSwallowsStatus(429), Mistake::UndoSwallowsStatus(500)] {
        assert_found(ALL, mistake, &["so the effect may be left behind: return the request's error"]);
    }
}

#[test]
fn an_undo_that_removes_nothing_is_found_in_every_style() {
    assert_found(ALL, Mistake::UndoDoesNothing, &["the effect is still there"]);
    assert_found(ALL, Mistake::UndoMissesItsTarget, &["use `cx.effect_key()` to identify the effect"]);
}

#[test]
fn a_missing_or_fresh_key_is_found_in_every_style() {
    assert_found(KEYED, Mistake::KeyIsNotSent, &["does not contain its key"]);
    assert_found(KEYED, Mistake::KeyChanges, &["with another idempotency key", "changes between attempts"]);
}

#[test]
fn a_service_that_ignores_keys_is_found_in_every_style() {
    assert_found(KEYED, Mistake::ServiceIgnoresKeys, &["took effect twice"]);
}

#[test]
fn a_request_that_changes_is_found_in_every_style() {
    let styles = [KEYED, &[Reqwest, Put, Upsert]].concat();
    assert_found(&styles, Mistake::BodyChanges, &["with a body that changes between attempts"]);
    assert_found(&styles, Mistake::UrlChanges, &["a request that changes between attempts"]);
}

#[test]
fn a_check_that_lies_is_found_in_every_style() {
    assert_found(ALL, Mistake::CheckAlwaysFinds, &["returned `Applied`, but the effect does not exist"]);
    assert_found(ALL, Mistake::CheckSwallowsErrors, &["it may miss an existing effect"]);
}

#[test]
fn a_check_that_never_finds_its_effect_is_found_despite_a_settle_window() {
    let styles = [Stripe, Polling, JsonRpc, Put, NoKeys];
    assert_found(&styles, Mistake::CheckNeverFinds, &["`NotApplied`, but the effect exists", "`NotApplied` although"]);
}

#[test]
fn an_undo_that_is_declined_with_200_leaves_the_effect() {
    let simulation = explore(|| regret(0)).environment(|_| Api::new(URL, Adyen, Mistake::None)).mock(URL, |world| {
        provider(world).lock().unwrap().rejects_undos = true;
        router(provider(world))
    });
    let is_known = |end: &End| end.world.keys().len() == provider(&end.world).lock().unwrap().count();
    let finding = simulation.check("the effect is known", is_known).faults(0).run().unwrap_err();
    assert!(finding.fault.contains("fails each time, although nothing disturbs it: declined"), "{finding}");
}

#[test]
fn a_mock_without_the_steps_route_is_reported() {
    for mock in
        [Router::new().route("/charges", post(async || "1")), Router::new().route("/v1/charges", get(async || {}))]
    {
        let simulation = explore(|| regret(0)).environment(|_| Api::new(URL, Stripe, Mistake::None));
        let finding = simulation.mock(URL, move |_| mock.clone()).faults(0).run().unwrap_err();
        assert!(finding.fault.contains("the mock has no route for POST /v1/charges"), "{finding}");
    }
    let missing = Router::new().route("/v1/charges", post(async || http::StatusCode::NOT_FOUND));
    let simulation = explore(|| regret(0)).environment(|_| Api::new(URL, Stripe, Mistake::None));
    simulation.mock(URL, move |_| missing.clone()).faults(0).prove();
}

#[saga(version = 1, owner = "support")]
async fn single(cx: &mut Saga) -> Result<(), StepError<HttpFailure>> {
    keyed(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "support")]
async fn composite(cx: &mut Saga, shape: u8) -> Result<(), StepError<HttpFailure>> {
    if shape == 0 {
        child(cx, single()).await.map_err(|error| StepError::Failed(HttpFailure::refused(error.to_string())))?;
    } else if shape == 1 {
        all!(cx, _item in [1, 2] => { keyed(cx).await.map(drop) }).await?;
    } else {
        first!(cx, { keyed(cx).await.map(drop) }, { keyed(cx).await.map(drop) }).await?;
    }
    Err(StepError::Failed(HttpFailure::refused("no longer wanted")))
}

#[test]
fn steps_in_children_branches_and_races_get_the_same_verdicts() {
    for shape in 0..3 {
        let simulation = |mistake| simulate_saga(move || composite(shape), Stripe, mistake).child::<single>().faults(1);
        let correct = simulation(Mistake::None).check("the mock is empty", leaves_nothing);
        let correct = if is_short() { correct.faults(0).walks(100, 1) } else { correct };
        correct.prove();
        for mistake in [Mistake::EveryErrorIsARefusal, Mistake::UndoSwallowsErrors, Mistake::CheckSwallowsErrors] {
            let finding = simulation(mistake).run().unwrap_err();
            assert!(finding.fault.contains("keyed ("), "{shape}, {mistake:?}: {finding}");
        }
    }
}

#[test]
fn a_missing_child_is_reported_with_the_simulators_own_method() {
    let finding = simulate_saga(|| composite(0), Stripe, Mistake::None).run().unwrap_err();
    assert!(finding.fault.contains("`.child::<single>()` to a simulation"), "{finding}");
}

#[step(irreversible, idempotent(key), retry(max_attempts = 2))]
async fn ship(cx: &StepCx<Api>) -> Result<(), HttpFailure> {
    Remote::new("https://carrier.test/v1").unwrap().post("/charges").send(cx).await.map(drop)
}

#[saga(version = 1, owner = "support")]
async fn order(cx: &mut Saga) -> Result<(), StepError<HttpFailure>> {
    keyed(cx).await?;
    ship(cx).await?;
    Ok(())
}

#[test]
fn each_remote_has_its_own_mock() {
    let simulation =
        simulate_saga(order, Stripe, Mistake::None).mock("https://carrier.test", |_| router(Arc::default()));
    let is_known =
        |end: &End| provider(&end.world).lock().unwrap().count() == usize::from(end.state == State::Completed);
    let summary = simulation.check("only a completed order is paid", is_known).faults(1).prove();
    assert!(summary.ends.contains_key("completed, there: keyed, ship"), "{summary}");
}

#[test]
fn a_simulation_with_mocks_is_deterministic() {
    let run = || simulate(Polling, Mistake::None).faults(1).walks(20, 3).prove();
    let (first, second) = (run(), run());
    assert_eq!((first.ends, first.states, first.played), (second.ends, second.states, second.played));
}
