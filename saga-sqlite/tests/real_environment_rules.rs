//! The rules of simulations with a real environment that do not depend on the database.

use crate::database::Database;
use crate::real_environment::provider::{Provider, Sdk};
use crate::real_environment::shop::{Bug, Services, charge, checkout, register};
use crate::real_environment::{DOWNLOAD, check_books, database, services, simulation};
use saga_core::decide::State as RunState;
use saga_core::simulate::{End, Explore, Network, explore};
use saga_core::{PlainFailure, Saga, StepCx, UndoCx, child, continue_as_new, saga, step};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

/// Opens the database for a test without a runtime.
fn open() -> Arc<Database> {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(database())
}

fn download(
    create: impl AsyncFn(Network) -> (Services, Arc<Provider>) + Send + Sync + 'static,
) -> Explore<checkout, Services> {
    let check = async |services: &Services, provider: &Arc<Provider>, end: &End| {
        check_books(DOWNLOAD, &services.db, provider, end).await;
    };
    explore(|| checkout(DOWNLOAD, Bug::None)).real_environment(create, check)
}

#[test]
fn a_correct_payment_passes_in_a_test_without_a_runtime() {
    let summary = simulation(&open(), DOWNLOAD, Bug::None).prove();
    assert!(summary.to_string().contains("never ran: award_points, take_item, the undo of take_item\n"), "{summary}");
}

#[test]
fn a_check_that_sees_no_effect_is_no_proof() {
    let db = open();
    let found = explore(|| checkout(DOWNLOAD, Bug::None))
        .real_environment(
            async move |network| services(&db, &network).await,
            async |_, _, end| assert_eq!(end.state, RunState::Completed),
        )
        .faults(0)
        .run()
        .unwrap_err();
    assert!(found.fault.starts_with("this test proves nothing, because its check also accepts"), "{found}");
}

#[test]
fn tables_that_are_not_reset_are_reported() {
    let (db, is_first) = (open(), AtomicBool::new(true));
    let simulation = download(async move |network| {
        let created = services(&db, &network).await;
        if !is_first.swap(false, Ordering::Relaxed) {
            db.change("INSERT INTO orders VALUES (1)").await;
        }
        created
    });
    let found = simulation.run().unwrap_err();
    assert!(found.fault.contains("must reset the tables"), "{found}");
}

#[test]
fn a_mock_ends_with_its_schedule() {
    let (db, mocks) = (open(), Arc::new(Mutex::new(Vec::new())));
    let seen = mocks.clone();
    let simulation = download(async move |network| {
        let (services, provider) = services(&db, &network).await;
        seen.lock().unwrap().push(Arc::downgrade(&provider));
        (services, provider)
    });
    simulation.faults(0).prove();
    let mocks = mocks.lock().unwrap();
    assert!(mocks.len() > 1 && mocks.iter().all(|mock| mock.upgrade().is_none()));
}

#[test]
fn a_mock_that_does_not_listen_is_reported() {
    let (db, socket) = (open(), tokio::net::TcpSocket::new_v4().unwrap());
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let simulation = download(async move |network| {
        let (services, provider) = services(&db, &network).await;
        let payments = Sdk::new(network.proxy(format!("http://{}", socket.local_addr().unwrap())));
        (Services { payments, ..services }, provider)
    });
    let found = simulation.run().unwrap_err();
    assert!(found.fault.starts_with("the proxy cannot connect to the mock"), "{found}");
}

#[test]
fn a_late_request_arrives_after_the_retry() {
    let db = open();
    for fault in ["late", "in-progress"] {
        let schedule = format!("v3 2={fault}");
        simulation(&db, DOWNLOAD, Bug::None).replay(&schedule).unwrap();
        let found = simulation(&db, DOWNLOAD, Bug::KeyNotSent).replay(&schedule).unwrap_err();
        assert!(found.fault.contains("left: 2"), "{found}");
        assert!(found.to_string().lines().any(|line| line.contains("sends POST") && line.ends_with(fault)), "{found}");
    }
}

#[test]
fn a_model_is_named_in_the_summary() {
    let db = open();
    let summary = explore(|| checkout(DOWNLOAD, Bug::None))
        .real_environment(
            async move |network| services(&db, &network).await,
            async |services, _, end| {
                assert_eq!(services.db.count("orders").await, i64::from(end.state == RunState::Completed));
            },
        )
        .configure(register)
        .output::<charge>(String::new)
        .faults(0)
        .prove();
    assert!(summary.to_string().contains("replaced by a model: charge, the undo of charge\n"), "{summary}");
}

#[test]
fn events_and_restores_are_rejected() {
    let db = open();
    for add in [Explore::everything, Explore::restores] {
        let found = add(simulation(&db, DOWNLOAD, Bug::None)).run().unwrap_err();
        assert!(found.fault.contains("cannot be combined with events, deploys or restores"), "{found}");
    }
}

#[tokio::test]
async fn a_call_that_would_block_the_runtime_is_rejected() {
    let found = simulation(&database().await, DOWNLOAD, Bug::None).run().unwrap_err();
    assert!(found.fault.contains("`.prove_async()`"), "{found}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_runtime_with_its_own_threads_may_be_blocked() {
    simulation(&database().await, DOWNLOAD, Bug::None).faults(0).prove();
}

#[step(read_only, idempotent, timeout = "1s")]
pub async fn look(_cx: &StepCx, hangs: bool) -> Result<(), PlainFailure> {
    if hangs {
        std::future::pending::<()>().await;
    }
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn browse(cx: &mut Saga, hangs: bool) -> Result<(), PlainFailure> {
    look(cx, hangs).await?;
    Ok(())
}

fn browsing(hangs: bool) -> Explore<browse> {
    explore(move || browse(hangs)).real_environment(async |_| ((), ()), async |_, _, _| {})
}

#[test]
fn a_run_without_an_effect_is_no_proof() {
    let found = browsing(false).run().unwrap_err();
    assert!(found.fault.contains("no real step has an effect"), "{found}");
}

#[test]
fn a_step_that_hangs_is_reported() {
    let found = browsing(true).replay("").unwrap_err();
    assert!(found.fault.starts_with("look (0) hangs: it has not returned after 5s"), "{found}");
}

#[derive(Default)]
pub struct Seat {
    is_held: AtomicBool,
}

#[step(compensable(undo = free_seat), idempotent)]
pub async fn hold_seat(cx: &StepCx<Seat>) -> Result<(), PlainFailure> {
    cx.env().is_held.store(true, Ordering::Relaxed);
    Ok(())
}

async fn free_seat(cx: &UndoCx<Seat>) -> Result<(), PlainFailure> {
    cx.env().is_held.store(false, Ordering::Relaxed);
    Ok(())
}

#[step(read_only, idempotent)]
pub async fn verify_card(_cx: &StepCx<Seat>, error: Option<String>) -> Result<(), PlainFailure> {
    error.map_or(Ok(()), |error| Err(PlainFailure::refused(error)))
}

#[saga(version = 1, owner = "shop")]
pub async fn ticket(cx: &mut Saga, holds_seat: bool, error: Option<String>) -> Result<(), PlainFailure> {
    if holds_seat {
        hold_seat(cx).await?;
    }
    verify_card(cx, error).await.map_err(|_| PlainFailure::refused("no ticket"))?;
    Ok(())
}

fn tickets(holds_seat: bool, error: Option<&'static str>) -> Explore<ticket, Seat> {
    explore(move || ticket(holds_seat, error.map(str::to_owned))).real_environment(
        async |_| (Seat::default(), ()),
        async |seat, (), end| {
            if !end.needs_person() {
                assert_eq!(seat.is_held.load(Ordering::Relaxed), end.state == RunState::Completed);
            }
        },
    )
}

#[test]
fn a_saga_that_never_completes_is_no_proof() {
    for holds_seat in [false, true] {
        let fault = tickets(holds_seat, Some("no such table: cards")).run().unwrap_err().fault;
        assert!(fault.starts_with("this test proves nothing, because the saga fails even without faults"), "{fault}");
        let step = format!("the step verify_card ({}): no such table: cards", u8::from(holds_seat));
        assert!(fault.contains(&step) && fault.contains("the saga ticket: no ticket"), "{fault}");
        assert!(fault.contains("`.expect_failure(") && !fault.contains("hold_seat"), "{fault}");
    }
}

#[test]
fn a_declined_card_can_be_tested_on_purpose() {
    for (holds_seat, text) in [(false, "declined"), (true, "declined"), (true, "no ticket")] {
        let summary = tickets(holds_seat, Some("the card was declined")).expect_failure(text).prove();
        assert!(summary.played > 1, "{summary}");
    }
}

#[test]
fn only_the_expected_failure_is_accepted() {
    let fault = tickets(true, Some("no such table: cards")).expect_failure("declined").run().unwrap_err().fault;
    assert!(fault.contains("fails differently") && fault.contains("no such table: cards"), "{fault}");
    let fault = tickets(true, None).expect_failure("declined").run().unwrap_err().fault;
    assert!(fault.ends_with("the saga does not fail without faults"), "{fault}");
    let fault = explore(|| browse(false)).expect_failure("declined").run().unwrap_err().fault;
    assert!(fault.contains("needs `.real_environment(..)`"), "{fault}");
}

#[saga(version = 1, owner = "shop")]
pub async fn season_ticket(cx: &mut Saga, is_second_turn: bool) -> Result<(), PlainFailure> {
    if !is_second_turn {
        return continue_as_new(cx, season_ticket(true)).await;
    }
    child(cx, ticket(true, Some("no such table: cards".to_owned()))).await?;
    Ok(())
}

#[test]
fn a_failure_in_a_child_of_a_later_turn_names_its_step() {
    let simulation =
        explore(|| season_ticket(false)).real_environment(async |_| (Seat::default(), ()), async |_, _, _| {});
    let fault = simulation.with_children().run().unwrap_err().fault;
    assert!(fault.contains("the step verify_card (1): no such table: cards"), "{fault}");
}
