//! Body tests of a saga that uses a library, whose part calls a private step.

use saga_core::testing::{BodyOutcome, body};
use saga_core::time::hours;
use saga_core::{PlainFailure, Saga, StepCx, join, saga, step, undo_on_error};

mod payments {
    use saga_core::{Done, PlainFailure, Saga, StepCx, UndoCx, part, step};
    use std::sync::{Arc, Mutex};

    #[derive(Clone, Default)]
    pub struct Mock(Arc<Mutex<Vec<String>>>);

    impl Mock {
        pub fn requests(&self) -> Vec<String> {
            self.0.lock().unwrap().clone()
        }
    }

    #[step(read_only, idempotent, name = "payments.assess")]
    async fn assess(_cx: &StepCx<Mock>, cents: u64) -> Result<(), PlainFailure> {
        tokio::time::sleep(std::time::Duration::from_millis(1)).await;
        if cents > 1_000 { Err(PlainFailure::refused("too risky")) } else { Ok(()) }
    }

    #[step(compensable(undo = void), idempotent, requires(assess))]
    pub async fn authorize(cx: &StepCx<Mock>, cents: u64) -> Result<u64, PlainFailure> {
        cx.env().0.lock().unwrap().push(format!("authorize {cents}"));
        Ok(7)
    }

    async fn void(cx: &UndoCx<Mock>, cents: u64, _hold: Option<&u64>) -> Result<(), PlainFailure> {
        cx.env().0.lock().unwrap().push(format!("void {cents}"));
        Ok(())
    }

    #[step(irreversible, idempotent)]
    pub async fn capture(_cx: &StepCx<Mock>, hold: Done<authorize>) -> Result<u64, PlainFailure> {
        Ok(*hold)
    }

    #[part]
    pub async fn secure(cx: &mut Saga, _customer: &str, cents: u64) -> Result<Done<authorize>, PlainFailure> {
        assess(cx, cents).await?;
        Ok(authorize(cx, cents).await?)
    }
}

#[saga(version = 1, owner = "shop", deadline = "1d", parts(payments::secure))]
async fn order(cx: &mut Saga, cents: u64) -> Result<u64, PlainFailure> {
    let hold = payments::secure(cx, "anna", cents).await?;
    Ok(payments::capture(cx, hold).await?.into_inner())
}

#[saga(version = 1, owner = "shop", parts(payments::secure))]
async fn shared_order(cx: &mut Saga) -> Result<bool, PlainFailure> {
    let both = undo_on_error!(cx, {
        join!(cx, { payments::secure(cx, "anna", 1).await }, { payments::secure(cx, "ben", 2).await }).await
    })
    .await;
    Ok(both.is_ok())
}

/// Has the name of the library's step.
#[step(irreversible, idempotent)]
async fn capture(_cx: &StepCx) -> Result<u64, PlainFailure> {
    Ok(0)
}

fn declined<T>() -> Result<T, PlainFailure> {
    Err(PlainFailure::refused("declined"))
}

#[test]
fn a_stubbed_part_can_fail_or_take_too_long() {
    let test = || body(order(500)).stub(payments::secure, |_| declined());
    assert_eq!(test().run().outcome, BodyOutcome::Refused(PlainFailure::refused("declined")));
    assert_eq!(test().after(hours(25)).run().outcome, BodyOutcome::DeadlineExceeded);
}

#[test]
fn a_stubbed_part_returns_evidence_that_is_undone() {
    // ANCHOR: part
    let run = body(order(500))
        .stub(payments::secure, |part| Ok(part.done::<payments::authorize>(41)))
        .stub(payments::capture, |_hold| declined())
        .run();
    assert_eq!(run.calls(), ["part secure", "capture(41)", "undo authorize()"]);
    // ANCHOR_END: part
}

#[test]
fn made_up_steps_belong_to_their_branches_and_never_reach_the_environment() {
    let mock = payments::Mock::default();
    let run = body(shared_order())
        .environment(mock.clone())
        .stub(payments::secure, |part| declined::<()>().and(Ok(part.done(1))))
        .run();
    assert_eq!((run.undone(), &run.outcome), (vec!["authorize"; 2], &BodyOutcome::Completed(false)));
    assert!(mock.requests().is_empty());
}

#[test]
fn steps_without_a_stub_and_their_undos_run_against_the_environment() {
    // ANCHOR: environment
    let mock = payments::Mock::default();
    let run = body(order(500)).environment(mock.clone()).stub(payments::capture, |_hold| declined()).run();
    assert_eq!(run.undone(), ["authorize"]);
    assert_eq!(mock.requests(), ["authorize 500", "void 500"]);
    // ANCHOR_END: environment
}

#[tokio::test]
async fn an_environment_works_in_an_async_test_and_its_errors_reach_the_body() {
    let outcome = |cents| body(order(cents)).environment(payments::Mock::default()).run().outcome;
    assert_eq!(outcome(5), BodyOutcome::Completed(7));
    assert_eq!(outcome(5_000), BodyOutcome::Refused(PlainFailure::refused("too risky")));
}

#[test]
#[should_panic(expected = "payments.assess(5), which has no stub: add `.stub(assess, ..)`, or run it with")]
fn advice_names_the_function_and_not_the_declared_name() {
    let _ = body(order(5)).run();
}

#[test]
#[should_panic(expected = "libraries::payments::capture`, which is also called `capture`")]
fn the_stub_of_a_namesake_is_refused() {
    let _ = body(order(5)).environment(payments::Mock::default()).returns::<capture>(Ok(1)).run();
}

#[test]
#[should_panic(expected = "libraries::capture`, which the saga never calls")]
fn made_up_evidence_of_a_namesake_is_refused() {
    let _ = body(order(5)).stub(payments::secure, |part| Ok(part.done(*part.done::<capture>(1)))).run();
}
