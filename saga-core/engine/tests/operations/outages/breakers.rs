//! Calls wait at an open circuit breaker, and continue when its service recovers.

use super::bank::*;
use saga_core::contract::{Class, Retry};
use saga_core::decide::State;
use saga_core::journal::Reason;
use saga_core::operator::OperatorAction;
use saga_core::store::Store;
use saga_core::time::{hours, millis, minutes, seconds};
use saga_core::{Breaker, CallNumber, Engine, Failure, PlainFailure, Saga, StepCx, child, join, saga, step};
use tokio::time::sleep;

/// Opens the breaker with the failures of one order.
async fn trip(engine: &Engine<Bank>) {
    engine.start(order()).await.unwrap();
    sleep(seconds(6)).await;
}

#[tokio::test(start_paused = true)]
async fn outage_costs_less_than_a_tenth_of_the_requests_of_patient_retries() {
    let site = Site::new();
    let worker = async || site.builder().default_retry(Retry::PATIENT).start().await.unwrap();
    let workers = [worker().await, worker().await];
    site.time_out();
    for engine in workers.iter().cycle().take(200) {
        engine.start(order()).await.unwrap();
        engine.start(billing()).await.unwrap();
        sleep(seconds(3)).await;
    }
    let (with, without) = (site.requests("debit"), site.requests("fee"));
    assert!((55..75).contains(&with) && with * 10 < without, "{with} and {without}");
    site.recover();
    sleep(seconds(40)).await;
    assert_eq!((site.effects("debit"), site.reviews().await.len(), site.registers("breaker").await), (200, 0, 0));
}

#[tokio::test(start_paused = true)]
async fn traffic_doubles_after_a_probe_and_stops_at_a_relapse() {
    let site = Site::new();
    let engine = site.worker().await;
    site.go_down();
    trip(&engine).await;
    for _ in 1..200 {
        engine.start(order()).await.unwrap();
    }
    site.books().requests.clear();
    site.recover();
    for _ in 0..600 {
        if site.effects("debit") >= 15 {
            break;
        }
        sleep(millis(100)).await;
    }
    site.go_down();
    sleep(seconds(25)).await;
    let requests = site.books().requests.clone();
    let rounds = Vec::from_iter(requests.chunk_by(|one, next| next.1 - one.1 < millis(500)).map(<[_]>::len));
    assert_eq!(rounds, [1, 2, 4, 8, 16, 1, 1]);
    site.recover();
    sleep(minutes(1)).await;
    assert_eq!(site.count(State::Completed).await, 200);
}

#[tokio::test(start_paused = true)]
async fn waiting_run_is_not_claimed_and_continues_on_a_new_worker() {
    let site = Site::new();
    let engine = site.worker().await;
    site.go_down();
    trip(&engine).await;
    for _ in 0..99 {
        engine.start(order()).await.unwrap();
    }
    sleep(seconds(1)).await;
    drop(engine);
    let (engine, sent) = (site.worker().await, site.requests("debit"));
    let last = engine.start(order()).await.unwrap();
    sleep(seconds(1)).await;
    let before = site.store.run(last.id()).await.unwrap().unwrap();
    assert_eq!((site.requests("debit"), &before.worker), (sent, &None));
    sleep(minutes(10)).await;
    assert_eq!(site.store.run(last.id()).await.unwrap().unwrap().fence, before.fence);
    site.recover();
    sleep(minutes(1)).await;
    assert_eq!(site.count(State::Completed).await, 101);
}

#[tokio::test(start_paused = true)]
async fn refusals_do_not_open_the_breaker() {
    let site = Site::new();
    let engine = site.worker().await;
    site.books().fault = Some(("", PlainFailure::refused("no funds")));
    for _ in 0..20 {
        engine.start(order()).await.unwrap();
        sleep(millis(100)).await;
    }
    assert_eq!(site.count(State::Refused).await, 20);
}

#[tokio::test(start_paused = true)]
async fn call_that_always_fails_uses_up_its_attempts_while_others_succeed() {
    let site = Site::new();
    let engine = site.worker().await;
    site.books().fault = Some(("capture", PlainFailure::transient("a bug")));
    engine.start(sale()).await.unwrap();
    for _ in 0..4 {
        sleep(seconds(30)).await;
        engine.start(order()).await.unwrap();
    }
    sleep(seconds(1)).await;
    assert_eq!((site.count(State::Refused).await, site.count(State::Completed).await), (1, 4));
}

#[tokio::test(start_paused = true)]
async fn maintenance_sends_nothing_but_cancels_and_deadlines_apply() {
    let site = Site::new();
    let engine = site.worker().await;
    site.maintain(Some(hours(3))).await;
    sleep(seconds(6)).await;
    engine.start(order()).await.unwrap();
    engine.start(urgent()).await.unwrap();
    let cancelled = engine.start(sale()).await.unwrap();
    sleep(minutes(4)).await;
    let _ = cancelled.cancel("ada", "changed her mind").await.unwrap();
    sleep(seconds(70)).await;
    assert_eq!(site.count(State::Cancelled).await, 2);
    sleep(minutes(174)).await;
    assert_eq!((site.reviews().await.len(), site.books().requests.len()), (0, 0));
    sleep(minutes(1)).await;
    assert_eq!((site.count(State::Completed).await, site.books().requests.len()), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn key_expiry_opens_a_review_on_time_and_prevents_the_retry() {
    let site = Site::new();
    let engine = site.worker().await;
    site.time_out();
    engine.start(sale()).await.unwrap();
    sleep(seconds(5)).await;
    site.maintain(Some(hours(1))).await;
    sleep(minutes(30)).await;
    assert_eq!(site.reviews_with_code("key_forgotten").await, [Reason::UnknownOutcome]);
    site.recover();
    sleep(hours(1)).await;
    assert_eq!(site.effects("capture"), 0);
}

#[tokio::test(start_paused = true)]
async fn waiting_undo_gets_a_review_before_it_expires_and_is_not_sent_afterwards() {
    let site = Site::new();
    let engine = site.worker().await;
    site.books().fault = Some(("credit", PlainFailure::refused("locked")));
    engine.start(returned()).await.unwrap();
    sleep(minutes(2)).await;
    site.recover();
    site.maintain(Some(hours(5))).await;
    sleep(seconds(6)).await;
    site.retry_all().await;
    sleep(minutes(190)).await;
    assert!(site.reviews().await[0].last.message.contains("`debit` can be undone until then"));
    site.retry_all().await;
    sleep(minutes(1)).await;
    drop(engine);
    sleep(hours(2)).await;
    let _engine = site.worker().await;
    sleep(minutes(1)).await;
    assert_eq!(site.reviews_with_code("undo_too_late").await, [Reason::UndoFailed]);
}

#[tokio::test(start_paused = true)]
async fn total_timeout_ends_the_wait_of_a_step_that_was_sent() {
    let site = Site::new();
    let builder = site.builder().breaker(BANK.probe_interval(hours(1)));
    let engine = builder.step_policy::<debit>(|policy| policy.total_timeout(minutes(5))).start().await.unwrap();
    site.go_down();
    trip(&engine).await;
    assert_eq!(site.count(State::Refused).await, 0);
    sleep(minutes(5)).await;
    assert_eq!(site.count(State::Refused).await, 1);
}

#[tokio::test(start_paused = true)]
async fn long_outage_opens_reviews_that_one_retry_settles() {
    let site = Site::new();
    let engine = site.builder().breaker(BANK.max_wait(minutes(10))).start().await.unwrap();
    engine.start(returned()).await.unwrap();
    sleep(seconds(1)).await;
    site.go_down();
    engine.start(payroll()).await.unwrap();
    sleep(minutes(9)).await;
    assert_eq!(site.reviews().await, []);
    sleep(minutes(3)).await;
    assert_eq!(site.reviews_with_code("breaker_open").await, [Reason::ForwardExhausted, Reason::UndoFailed]);
    site.recover();
    site.retry_all().await;
    sleep(minutes(1)).await;
    assert_eq!((site.effects("salary"), site.effects("credit"), site.reviews().await.len()), (100, 1, 0));
}

#[tokio::test(start_paused = true)]
async fn undo_outlasts_its_attempts_until_max_wait_even_if_the_breaker_stays_closed() {
    for (outage, expected) in [(minutes(30), (1, 0)), (hours(3), (0, 1))] {
        let site = Site::new();
        let engine = site.builder().breaker(BANK.failure_threshold(1_000)).start().await.unwrap();
        site.books().fault = Some(("credit", PlainFailure::unknown("no reply")));
        engine.start(returned()).await.unwrap();
        sleep(outage).await;
        site.recover();
        sleep(minutes(5)).await;
        assert_eq!((site.effects("credit"), site.reviews().await.len()), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn undo_with_one_attempt_is_not_repeated_after_an_unknown_outcome() {
    let site = Site::new();
    let engine = site.builder().step_policy::<debit>(|policy| policy.undo_retry(Retry::ONCE)).start().await.unwrap();
    site.books().fault = Some(("credit", PlainFailure::unknown("no reply")));
    engine.start(returned()).await.unwrap();
    sleep(minutes(5)).await;
    assert_eq!((site.requests("credit"), site.reviews().await.len()), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn calls_that_cannot_be_repeated_are_the_last_choice_for_a_probe() {
    for (orders, unknown) in [(3, 0), (0, 5 + 6)] {
        let site = Site::new();
        let engine = site.worker().await;
        site.time_out();
        for _ in 0..orders {
            trip(&engine).await;
        }
        for _ in 0..40 {
            engine.start(payout()).await.unwrap();
            sleep(millis(100)).await;
        }
        sleep(minutes(10)).await;
        site.recover();
        site.maintain(None).await;
        sleep(seconds(25)).await;
        assert_eq!(
            (site.reviews().await.len(), site.effects("wire"), site.requests("wire")),
            (unknown, 40 - unknown, 40)
        );
    }
}

#[tokio::test(start_paused = true)]
async fn probe_that_always_fails_does_not_starve_calls_that_cannot_be_repeated() {
    let site = Site::new();
    let engine = site.worker().await;
    site.books().fault = Some(("debit", PlainFailure::transient("a bug")));
    for _ in 0..9 {
        trip(&engine).await;
        engine.start(payout()).await.unwrap();
    }
    sleep(minutes(16)).await;
    assert_eq!(site.effects("wire"), 9);
}

#[tokio::test(start_paused = true)]
async fn deploy_that_removes_a_breaker_releases_its_runs() {
    let site = Site::new();
    let old = site.builder().step_policy::<fee>(|policy| policy.breaker(Breaker::named("fees"))).start().await.unwrap();
    site.go_down();
    old.start(billing()).await.unwrap();
    sleep(seconds(9)).await;
    old.stop(seconds(1)).await;
    site.recover();
    assert_eq!(site.registers("breaker").await, 2);
    let _new = site.worker().await;
    sleep(seconds(45)).await;
    assert_eq!(site.registers("breaker").await, 2, "another worker may still serve it");
    sleep(minutes(1)).await;
    assert_eq!((site.count(State::Completed).await, site.registers("breaker").await), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn invalid_breakers_are_refused() {
    let site = Site::new();
    for (builder, expected) in [
        (site.builder().breaker(Breaker::named("banks")), "banks"),
        (site.builder().breaker(BANK.failure_threshold(0)), "`failure_threshold` of 1 or more"),
        (site.builder().breaker(BANK.max_wait(hours(25))), "at most one day"),
        (site.builder().breaker(BANK.probe_interval(millis(1))), "100 ms or more"),
        (site.builder().step_policy::<fee>(|policy| policy.breaker(Breaker::named("a b"))), "without spaces"),
        (site.builder().step_policy::<fee>(|policy| policy.breaker(BANK.max_wait(hours(1)))), "share one constant"),
    ] {
        let error = builder.start().await.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn step_with_one_attempt_is_not_repeated_after_a_probe_with_an_unknown_outcome() {
    let site = Site::new();
    let engine = site.builder().step_policy::<capture>(|policy| policy.retry(Retry::ONCE)).start().await.unwrap();
    site.time_out();
    trip(&engine).await;
    engine.start(sale()).await.unwrap();
    sleep(minutes(10)).await;
    assert_eq!(site.requests("capture"), 0);
    sleep(minutes(6)).await;
    assert_eq!((site.requests("capture"), site.reviews().await.len()), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn long_retry_after_does_not_count_as_a_wait_in_a_later_outage() {
    let site = Site::new();
    let engine = site.worker().await;
    site.books().fault = Some(("", PlainFailure::transient("later").not_before(hours(3))));
    engine.start(sale()).await.unwrap();
    sleep(minutes(179)).await;
    site.go_down();
    trip(&engine).await;
    sleep(minutes(2)).await;
    site.recover();
    sleep(minutes(1)).await;
    assert_eq!(site.count(State::Completed).await, 2);
}

#[tokio::test(start_paused = true)]
async fn calls_reach_a_person_after_a_window_that_ended_early() {
    let site = Site::new();
    let engine = site.worker().await;
    site.maintain(Some(hours(100))).await;
    sleep(seconds(6)).await;
    site.go_down();
    for _ in 0..30 {
        engine.start(payout()).await.unwrap();
    }
    sleep(minutes(1)).await;
    site.maintain(None).await;
    sleep(minutes(121)).await;
    assert_eq!(site.reviews_with_code("breaker_open").await.len(), 30);
}

#[tokio::test(start_paused = true)]
async fn working_lookups_do_not_hide_failing_writes() {
    let site = Site::new();
    let engine = site.worker().await;
    site.books().fault = Some(("deposit", PlainFailure::unknown("no reply")));
    engine.start(saving()).await.unwrap();
    // Each deposit is looked up until its quiet time, which is 30 seconds later.
    sleep(seconds(127)).await;
    assert_eq!((site.requests("deposit"), site.registers("breaker ").await), (5, 1));
}

#[tokio::test(start_paused = true)]
async fn runs_that_could_not_probe_get_a_review_only_if_the_service_is_still_down() {
    for (cause, recovers) in [("run", true), ("saga", true), ("worker", true), ("saga", false)] {
        let site = Site::new();
        let mut engine = Some(site.worker().await);
        site.go_down();
        let mut runs = Vec::new();
        for _ in 0..3 {
            runs.push(engine.as_ref().unwrap().start(order()).await.unwrap().id());
            sleep(seconds(6)).await;
        }
        let (saga, version) = ("order".to_owned(), 1);
        let of_run = |run| (OperatorAction::PauseRun { run }, OperatorAction::ResumeRun { run });
        let actions = match cause {
            "run" => runs.into_iter().map(of_run).collect(),
            "saga" => vec![(
                OperatorAction::PauseSaga { saga: saga.clone(), version },
                OperatorAction::ResumeSaga { saga, version },
            )],
            _ => Vec::new(),
        };
        engine.take_if(|_| cause == "worker");
        for (pause, _) in actions.clone() {
            site.perform(pause).await;
        }
        sleep(minutes(130)).await;
        if recovers {
            site.recover();
        }
        let _second = site.worker().await;
        for (_, resume) in actions {
            site.perform(resume).await;
        }
        sleep(minutes(16)).await;
        let expected = if recovers { (3, 0) } else { (0, 3) };
        assert_eq!((site.count(State::Completed).await, site.reviews().await.len()), expected, "{cause}");
    }
}

#[tokio::test(start_paused = true)]
async fn failing_calls_of_one_tenant_do_not_hold_back_another() {
    for (failing, healthy) in [("acme", "globex"), ("globex", "acme"), ("", "acme"), ("acme", "")] {
        let site = Site::new();
        let engine = site.worker().await;
        site.books().fault = Some(("debit", PlainFailure::transient("the account is locked")));
        for _ in 0..100 {
            let start = engine.start(order());
            if failing.is_empty() { start } else { start.tenant(failing) }.await.unwrap();
            sleep(millis(50)).await;
        }
        for _ in 0..50 {
            let start = engine.start(sale());
            if healthy.is_empty() { start } else { start.tenant(healthy) }.await.unwrap();
        }
        sleep(seconds(30)).await;
        assert_eq!(site.effects("capture"), 50, "{failing:?} fails");
        site.recover();
        sleep(minutes(1)).await;
        assert_eq!(site.count(State::Completed).await, 150);
    }
}

#[derive(Debug, thiserror::Error, serde::Serialize, serde::Deserialize)]
#[error("too many requests")]
struct Throttled;

impl Failure for Throttled {
    fn class(&self) -> Class {
        Class::Transient
    }

    fn code(&self) -> Option<&str> {
        Some("http_429")
    }

    fn retry_after(&self) -> Option<std::time::Duration> {
        Some(seconds(1))
    }
}

#[step(read_only, idempotent, breaker = BANK)]
async fn balance(_cx: &StepCx) -> Result<(), Throttled> {
    Err(Throttled)
}

#[saga(version = 1, owner = "finance")]
async fn audit(cx: &mut Saga) -> Result<(), PlainFailure> {
    balance(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn throttling_does_not_open_the_breaker() {
    let site = Site::new();
    let engine = site.builder().saga::<audit>().start().await.unwrap();
    engine.start(audit()).await.unwrap();
    sleep(seconds(30)).await;
    assert_eq!((site.count(State::Running).await, site.registers("breaker").await), (1, 0));
}

#[saga(version = 1, owner = "finance", deadline = "210m")]
async fn audited_order(cx: &mut Saga) -> Result<(), PlainFailure> {
    join!(
        cx,
        {
            balance(cx).await?;
            Ok(())
        },
        {
            child(cx, returned()).await?;
            Ok(())
        }
    )
    .await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn rewind_that_waits_for_a_child_is_not_listed_as_retrying_another_branch() {
    let site = Site::new();
    let engine = site.builder().saga::<audited_order>().start().await.unwrap();
    site.books().fault = Some(("credit", PlainFailure::refused("locked")));
    let run = engine.start(audited_order()).await.unwrap().id();
    sleep(seconds(5)).await;
    assert_eq!(engine.inspect(run).await.unwrap().failing_calls().len(), 1);
    let preview = site.operator().preview_rewind(run, CallNumber(0)).await.unwrap();
    assert!(site.operator().rewind(&preview, "again").await.unwrap().is_accepted());
    sleep(minutes(1)).await;
    let row = site.store.run(run).await.unwrap().unwrap();
    assert!(row.state == State::Waiting && row.why.as_ref().unwrap().starts_with("waits for its child"), "{row:?}");
    assert_eq!(engine.inspect(run).await.unwrap().failing_calls(), []);
}
