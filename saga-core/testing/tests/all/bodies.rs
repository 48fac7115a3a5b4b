//! Bodies that run with stubs.

use crate::gateway::{GatewayError, add_fee, authorize, capture, charge};
use saga_core::testing::{BodyOutcome, body};
use saga_core::time::{days, hours, minutes, seconds};
use saga_core::{
    CheckResult, PlainFailure, Saga, Signal, StepCx, StepOutput, Timestamp, UndoCx, all, answer_request, child,
    continue_as_new, first, new_uuid, now, part, publish_state, request, saga, signal, sleep, start_detached, step,
};
use serde::{Deserialize, Serialize};

#[step(compensable(undo = release), idempotent)]
async fn reserve(_cx: &StepCx, _title: &str, _copies: u32) -> Result<u64, GatewayError> {
    unreachable!()
}

async fn release(_: &UndoCx, _: &str, _: u32, _: StepOutput<'_, u64>) -> Result<(), GatewayError> {
    unreachable!()
}

#[derive(Debug, Serialize, Deserialize, Signal)]
struct Shipped;

#[saga(version = 1, owner = "shop")]
async fn order(cx: &mut Saga, title: String, copies: u32) -> Result<u64, PlainFailure> {
    let reservation = reserve(cx, &title, copies).await?;
    charge(cx, 900 * u64::from(copies)).await?;
    signal::<Shipped>(cx).within(days(5)).await.ok_or(PlainFailure::refused("not shipped"))?;
    Ok(*reservation)
}

#[test]
fn an_order_that_is_not_shipped_is_undone() {
    let run = body(order("Dune".to_owned(), 2))
        .stub(reserve, |(_title, copies)| if copies < 10 { Ok(7) } else { Err(GatewayError::Declined) })
        .stub(charge, |_cents| Ok(1))
        .run();

    assert_eq!(run.outcome, BodyOutcome::Refused(PlainFailure::refused("not shipped")));
    assert_eq!(run.inputs(charge), [1800]);
    assert_eq!(run.undone(), ["charge", "reserve"]);
    assert_eq!(run.calls()[..4], [r#"reserve("Dune", 2)"#, "charge(1800)", "timeout Shipped", "undo charge(1800)"]);
}

fn reserved<'a>() -> saga_core::testing::BodyTest<'a, order> {
    body(order("a \"quoted\" title".to_owned(), 1)).returns::<reserve>(Ok(7))
}

#[test]
fn a_signal_arrives_at_its_time() {
    let run = reserved().stub(charge, |_| Ok(1)).signal(Shipped).after(days(4)).run();
    assert_eq!(run.outcome, BodyOutcome::Completed(7));
    assert_eq!(run.elapsed(), days(4));
    assert_eq!(run.inputs(reserve), [("a \"quoted\" title", 1)]);
}

#[test]
fn a_transient_error_is_retried() {
    let mut results = vec![Ok(1), Err(GatewayError::Down), Err(GatewayError::Down)];
    let run = reserved().stub(charge, |_| results.pop().unwrap()).signal(Shipped).run();
    assert_eq!(run.calls()[1..], ["charge(900)", "signal Shipped"]);
    assert!(results.is_empty());
}

#[test]
fn an_unknown_outcome_is_checked() {
    let run = reserved().stub(charge, |_| Err(GatewayError::Lost)).check(charge, |_| CheckResult::NotApplied).run();
    assert_eq!(run.calls()[1..4], ["charge(900)", "check charge(900)", "undo charge(900)"]);
    assert_eq!(run.undone(), ["reserve"]);
}

#[test]
fn a_slow_step_times_out_and_is_undone() {
    let run = body(order("Dune".to_owned(), 1)).stub(reserve, |_| Ok(7)).after(minutes(1)).run();
    assert_eq!(run.outcome, BodyOutcome::Refused(PlainFailure::refused("no answer within 30s")));
    assert_eq!(run.undone(), ["reserve"]);
}

#[test]
fn a_cancel_undoes_the_run() {
    let run = reserved().stub(charge, |_| Ok(1)).cancel().after(hours(1)).run();
    assert_eq!(run.outcome, BodyOutcome::Cancelled);
    assert_eq!(run.undone(), ["charge", "reserve"]);
}

#[test]
#[should_panic(expected = "the body calls charge(900), which has no stub: add `.stub(charge, ..)`")]
fn a_missing_stub_fails() {
    drop(reserved().run());
}

#[test]
#[should_panic(expected = "its check has no stub")]
fn a_missing_check_fails() {
    drop(reserved().stub(charge, |_| Err(GatewayError::Lost)).run());
}

#[test]
#[should_panic(expected = "`capture` has a stub, but was never called; the signal `Shipped` was never received")]
fn an_unused_stub_and_a_late_signal_fail() {
    drop(reserved().stub(charge, |_| Ok(1)).stub(capture, |_| Ok(())).signal(Shipped).after(days(6)).run());
}

#[test]
#[should_panic(expected = "`reserve` has two stubs")]
fn a_second_stub_fails() {
    drop(reserved().returns::<reserve>(Ok(8)).run());
}

#[saga(version = 1, owner = "shop")]
async fn patient(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Shipped>(cx).forever().await;
    Ok(())
}

#[test]
#[should_panic(expected = "the body waits forever for `Shipped`")]
fn an_endless_wait_fails() {
    drop(body(patient()).run());
}

#[saga(version = 1, owner = "shop")]
async fn polling(cx: &mut Saga) -> Result<(), PlainFailure> {
    while signal::<Shipped>(cx).within(hours(1)).await.is_none() {}
    Ok(())
}

#[test]
#[should_panic(expected = "without end")]
fn an_endless_loop_fails() {
    drop(body(polling()).run());
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Address {
    city: String,
}

#[step(no_undo, idempotent)]
async fn label(_cx: &StepCx, _to: &Address, _parcels: &[u32], _from: Address) -> Result<(), GatewayError> {
    unreachable!()
}

#[step(read_only, idempotent)]
async fn ping(_cx: &StepCx) -> Result<bool, GatewayError> {
    unreachable!()
}

#[part]
async fn prepare(cx: &mut Saga, to: Address) -> Result<(), PlainFailure> {
    let _ = ping(cx).await?;
    label(cx, &to, &[1, 2], to.clone()).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", parts(prepare))]
async fn checkout(cx: &mut Saga, to: Address) -> Result<(), PlainFailure> {
    prepare(cx, to).await?;
    let authorization = authorize(cx, 5).await?;
    add_fee(cx, &authorization).await?;
    capture(cx, authorization).await?;
    Ok(())
}

#[test]
fn stubs_see_references_slices_and_evidence() {
    let oslo = Address { city: "Oslo".to_owned() };
    let run = body(checkout(oslo.clone()))
        .stub(ping, |()| Ok(true))
        .stub(label, |(to, parcels, from)| {
            assert_eq!((to.city.as_str(), parcels, &from), ("Oslo", &[1, 2][..], &oslo));
            Ok(())
        })
        .stub(authorize, |_| Ok(41))
        .stub(add_fee, |payment| if **payment == 41 { Ok(()) } else { Err(GatewayError::NotFound) })
        .stub(capture, |payment| if *payment == 41 { Err(GatewayError::Lost) } else { Ok(()) })
        .run();
    assert_eq!(run.calls()[2..], ["authorize(5)", "add_fee(41)", "capture(41)"]);
    assert_eq!(run.outcome, BodyOutcome::InReview("no reply".to_owned()));
}

#[step(read_only, idempotent)]
#[allow(clippy::ptr_arg, clippy::too_many_arguments, reason = "these are the forms under test")]
async fn wide(
    _cx: &StepCx,
    _a: &str,
    _b: &String,
    _c: &Vec<u8>,
    _d: Vec<u8>,
    _e: &[String],
    _f: Option<u8>,
    _g: (u8, u8),
    _h: u128,
    _i: &u8,
    _j: (),
    _k: f64,
    _l: String,
) -> Result<(), GatewayError> {
    unreachable!()
}

#[step(read_only, idempotent)]
async fn upload(_cx: &StepCx, _bytes: &[u8]) -> Result<(), GatewayError> {
    unreachable!()
}

#[saga(version = 1, owner = "shop")]
async fn many_inputs(cx: &mut Saga, text: String) -> Result<(), PlainFailure> {
    let bytes = vec![1];
    wide(cx, "a", &text, &bytes, vec![2], &[], None, (3, 4), u128::MAX, &5, (), 0.5, String::new()).await?;
    upload(cx, &bytes).await?;
    Ok(())
}

#[test]
fn twelve_inputs_are_inferred() {
    let run = body(many_inputs("b".to_owned())).stub(wide, |_| Ok(())).returns::<upload>(Ok(())).run();
    let (a, b, c, .., h, _, (), _, _) = run.inputs(wide).remove(0);
    assert_eq!((a, b.as_str(), &c[..], h), ("a", "b", &[1][..], u128::MAX));
    assert_eq!(run.calls()[1], "upload([1])");
}

#[saga(version = 1, owner = "shop")]
async fn shipment(cx: &mut Saga, parcel: u32) -> Result<u64, PlainFailure> {
    Ok(reserve(cx, "van", parcel).await?.into_inner())
}

#[saga(version = 1, owner = "shop")]
async fn apology(cx: &mut Saga, _parcels: usize) -> Result<(), PlainFailure> {
    let _ = ping(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", deadline = "2d", after_undo = |_| apology(parcels.len()))]
async fn delivery(cx: &mut Saga, parcels: Vec<u32>) -> Result<Vec<u64>, PlainFailure> {
    let vans = all!(cx, parcel in parcels => { child(cx, shipment(parcel)).await }).await?;
    start_detached(cx, patient()).await;
    Ok(vans)
}

#[test]
fn children_are_stubbed_and_detached_starts_are_listed() {
    let run = body(delivery(vec![1, 2])).stub(shipment, |parcel| Ok(u64::from(parcel) * 10)).run();
    assert_eq!(run.outcome, BodyOutcome::Completed(vec![10, 20]));
    assert_eq!(run.calls(), ["child shipment(1)", "child shipment(2)", "start_detached patient()"]);
}

#[test]
fn a_failed_child_undoes_its_siblings() {
    let full = PlainFailure::refused("full");
    let run = body(delivery(vec![1, 2, 3])).stub(shipment, |n| if n == 3 { Err(full.clone()) } else { Ok(1) }).run();
    assert_eq!(run.outcome, BodyOutcome::Refused(full));
    assert_eq!(run.calls()[3..], ["undo shipment(2)", "undo shipment(1)", "after_undo apology(3)"]);
    assert_eq!(run.inputs(apology), [3]);
}

#[test]
fn the_deadline_recalls_a_slow_child() {
    let run = body(delivery(vec![1])).stub(shipment, |_| Ok(1)).after(days(3)).run();
    assert_eq!(run.outcome, BodyOutcome::DeadlineExceeded);
    assert_eq!((run.undone(), run.elapsed()), (vec!["shipment"], days(2)));
}

#[saga(version = 1, owner = "shop")]
async fn race(cx: &mut Saga) -> Result<bool, PlainFailure> {
    first!(
        cx,
        {
            charge(cx, 5).await?;
            Ok(true)
        },
        {
            sleep(cx, seconds(10)).await;
            Ok(false)
        },
    )
    .await
}

#[test]
fn a_delay_decides_a_race() {
    assert_eq!(body(race()).stub(charge, |_| Ok(1)).run().outcome, BodyOutcome::Completed(true));
    let run = body(race()).stub(charge, |_| Ok(1)).after(seconds(20)).run();
    assert_eq!(run.outcome, BodyOutcome::Completed(false));
    assert_eq!(run.calls(), ["charge(5)", "sleep 10s", "undo charge(5)"]);
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(matching = by)]
struct Vote {
    by: String,
}

#[saga(version = 1, owner = "shop")]
async fn vote_or_charge(cx: &mut Saga) -> Result<(), PlainFailure> {
    first!(
        cx,
        {
            charge(cx, 5).await?;
            Ok(())
        },
        {
            signal::<Vote>(cx).matching("anna").forever().await;
            Ok(())
        },
    )
    .await
}

#[test]
fn a_step_that_loses_before_it_is_sent_is_not_listed() {
    assert_eq!(body(vote_or_charge()).signal(Vote { by: "anna".to_owned() }).run().calls(), ["signal Vote"]);
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(answer = u32)]
struct Add(u32);

#[saga(version = 1, owner = "shop")]
async fn counter(cx: &mut Saga, total: u32) -> Result<(Timestamp, bool), PlainFailure> {
    publish_state::<u32>(cx, total).await;
    if let Some((Add(more), reply)) = request::<Add>(cx).within(days(1)).await {
        answer_request(cx, reply, total + more).await;
        return continue_as_new(cx, counter(total + more)).await;
    }
    let (one, another) = (new_uuid(cx).await, new_uuid(cx).await);
    Ok((now(cx).await, one != another))
}

#[test]
fn turns_requests_and_states_are_recorded() {
    let run = body(counter(1)).request(Add(2)).run();
    assert_eq!(run.outcome, BodyOutcome::Again);
    assert_eq!(run.calls(), ["signal Add", "again counter(3)"]);

    let run = body(counter(1)).request(Add(2)).request(Add(4)).turns(9).starts_at(Timestamp(5)).run();
    assert_eq!(run.outcome, BodyOutcome::Completed((Timestamp(5).plus(days(1)), true)));
    assert_eq!((run.answers::<Add>(), run.shown::<u32>()), (vec![3, 7], vec![1, 3, 7]));
}
