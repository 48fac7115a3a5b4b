//! A check must not take the refunded payment of an earlier run for that of its own call.

use super::Decision;
use saga_core::decide::State;
use saga_core::simulate::{Counterexample, Explore, World, explore};
use saga_core::{
    CheckResult, Defaults, PlainFailure, RunsOn, Saga, Start, StepCx, UndoCx, child, continue_as_new, saga, signal,
    step,
};
use std::sync::{Arc, Mutex, MutexGuard};

type Outcome<T = ()> = Result<T, PlainFailure>;

const UNREACHED: &str = "checks that no second run reaches";

struct Payment {
    order: String,
    reference: String,
    is_refunded: bool,
}

/// Which payments of its order the check finds.
#[derive(Clone, Copy)]
enum Lookup {
    Any,
    ByReference,
    NotRefunded,
}

#[derive(Default)]
struct Books {
    payments: Mutex<Vec<Payment>>,
    baskets: Mutex<u32>,
}

/// A provider without idempotency keys. It has a world unless it is a real environment.
#[derive(Clone)]
pub struct Provider {
    books: Arc<Books>,
    lookup: Lookup,
    world: Option<World>,
}

impl Provider {
    fn payments(&self) -> MutexGuard<'_, Vec<Payment>> {
        self.books.payments.lock().unwrap()
    }
}

#[step(compensable(undo = refund), not_idempotent, verifiable(check = find_payment(order)), once(payment = order))]
pub async fn charge(cx: &StepCx<Provider>, order: &str) -> Outcome {
    let payment = Payment { order: order.to_owned(), reference: cx.key().to_owned(), is_refunded: false };
    cx.env().payments().push(payment);
    if let Some(world) = &cx.env().world {
        world.add(cx.key());
    }
    Ok(())
}

async fn refund(cx: &UndoCx<Provider>) -> Outcome {
    for payment in cx.env().payments().iter_mut().filter(|payment| payment.reference == cx.effect_key()) {
        payment.is_refunded = true;
    }
    if let Some(world) = &cx.env().world {
        world.revert(cx.effect_key());
    }
    Ok(())
}

async fn find_payment(cx: &StepCx<Provider>, order: &str) -> Outcome<CheckResult<()>> {
    let fits = |payment: &Payment| match cx.env().lookup {
        Lookup::Any => true,
        Lookup::ByReference => payment.reference == cx.effect_key(),
        Lookup::NotRefunded => !payment.is_refunded,
    };
    let exists = cx.env().payments().iter().any(|payment| payment.order == order && fits(payment));
    Ok(if exists { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[step(irreversible, idempotent)]
pub async fn ship(_cx: &StepCx<Provider>) -> Outcome {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn checkout(cx: &mut Saga, order: String) -> Outcome {
    charge(cx, &order).await?;
    ship(cx).await?;
    Ok(())
}

fn with_fake<S: RunsOn<Provider>>(start: fn() -> Start<S>, lookup: Lookup) -> Explore<S, Provider> {
    let provider = move |world: &World| Provider { books: world.state(), lookup, world: Some(world.clone()) };
    explore(start).environment(provider).defaults(Defaults::V1).faults(1)
}

fn order_7() -> Start<checkout> {
    checkout("order-7".into())
}

#[track_caller]
fn assert_finds_the_refunded_payment(found: &Counterexample) {
    assert!(found.fault.starts_with("the check of charge finds the undone effect of an earlier run"), "{found}");
    let trace = found.to_string();
    let last_point = trace.lines().nth_back(2).unwrap();
    assert!(last_point.contains("the check of charge returns `Applied`"), "{found}");
}

#[test]
fn a_check_by_order_is_reported_with_its_place_and_a_schedule() {
    let found = with_fake(order_7, Lookup::Any).run().unwrap_err();
    assert_finds_the_refunded_payment(&found);
    assert!(found.fault.contains("second_runs.rs"), "{found}");

    assert_eq!(with_fake(order_7, Lookup::Any).replay(&found.schedule).unwrap_err().fault, found.fault);
    with_fake(order_7, Lookup::ByReference).replay(&found.schedule).unwrap();
}

#[test]
fn a_check_by_order_is_reported_if_only_random_schedules_undo_its_step() {
    let at_random = |lookup| with_fake(order_7, lookup).faults(0).walks(200, 1);
    let found = at_random(Lookup::Any).run().unwrap_err();
    assert_finds_the_refunded_payment(&found);
    assert_eq!(at_random(Lookup::Any).replay(&found.schedule).unwrap_err().fault, found.fault);
    at_random(Lookup::ByReference).prove();
}

#[test]
fn a_check_by_reference_passes() {
    let summary = with_fake(order_7, Lookup::ByReference).prove();
    assert!(!summary.skipped.contains(&UNREACHED), "{summary}");
}

#[test]
fn a_check_by_order_passes_if_it_skips_refunded_payments() {
    with_fake(order_7, Lookup::NotRefunded).prove();
}

#[test]
fn earlier_defaults_have_no_second_run() {
    with_fake(order_7, Lookup::Any).defaults(Defaults::V0).prove();
}

#[saga(version = 1, owner = "shop")]
pub async fn approved_checkout(cx: &mut Saga) -> Outcome {
    let _ = signal::<Decision>(cx).forever().await;
    charge(cx, "order-7").await?;
    ship(cx).await?;
    Ok(())
}

#[test]
fn the_second_run_gets_a_signal_that_may_arrive_only_once() {
    let approved = || with_fake(approved_checkout, Lookup::Any).signal(Decision(true)).times(1);
    assert_finds_the_refunded_payment(&approved().run().unwrap_err());
    assert_finds_the_refunded_payment(&approved().events(0).run().unwrap_err());
}

#[saga(version = 1, owner = "shop")]
pub async fn subscription(cx: &mut Saga, month: u32) -> Outcome {
    if month == 0 {
        return continue_as_new(cx, subscription(1)).await;
    }
    child(cx, checkout(format!("month-{month}"))).await?;
    Ok(())
}

#[test]
fn a_check_by_order_is_reported_in_the_child_of_a_later_turn() {
    let found = with_fake(|| subscription(0), Lookup::Any).child::<checkout>().run().unwrap_err();
    assert_finds_the_refunded_payment(&found);
}

#[step(read_only, idempotent)]
pub async fn new_basket(cx: &StepCx<Provider>) -> Outcome<String> {
    let mut baskets = cx.env().books.baskets.lock().unwrap();
    *baskets += 1;
    Ok(format!("basket-{baskets}"))
}

#[saga(version = 1, owner = "shop")]
pub async fn basket_checkout(cx: &mut Saga) -> Outcome {
    let basket = new_basket(cx).await?;
    charge(cx, &basket).await?;
    ship(cx).await?;
    Ok(())
}

#[test]
fn a_check_by_an_id_that_each_run_gets_anew_passes() {
    with_fake(basket_checkout, Lookup::Any).prove();
}

#[step(read_only, idempotent)]
pub async fn require_voucher(_cx: &StepCx<Provider>) -> Outcome {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn voucher_checkout(cx: &mut Saga) -> Outcome {
    if require_voucher(cx).await.is_err() {
        charge(cx, "order-7").await?;
    }
    ship(cx).await?;
    Ok(())
}

#[test]
fn a_check_that_only_a_fault_leads_to_is_listed_as_skipped() {
    let summary = with_fake(voucher_checkout, Lookup::Any).prove();
    assert!(summary.skipped.contains(&UNREACHED), "{summary}");
}

/// The test's assertion is about one run, so it would fail if it saw the payment of the second.
fn in_a_real_environment(lookup: Lookup) -> Explore<checkout, Provider> {
    explore(order_7)
        .real_environment(
            async move |_network| (Provider { books: Arc::default(), lookup, world: None }, ()),
            async |provider, (), end| {
                if !end.needs_person() {
                    let paid = provider.payments().iter().filter(|payment| !payment.is_refunded).count();
                    assert_eq!(paid, usize::from(end.state == State::Completed));
                }
            },
        )
        .defaults(Defaults::V1)
}

#[tokio::test]
async fn a_check_by_order_is_reported_in_a_real_environment() {
    assert_finds_the_refunded_payment(&in_a_real_environment(Lookup::Any).run_async().await.unwrap_err());
    in_a_real_environment(Lookup::ByReference).prove_async().await;
}
