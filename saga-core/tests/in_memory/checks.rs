//! The book's advice for a service without idempotency keys: send the key as the reference, and look for it there.

use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::time::minutes;
use saga_core::{CheckResult, Defaults, Engine, PlainFailure, RunOutcome, Saga, StepCx, UndoCx, saga, step};
use std::sync::{Arc, Mutex, MutexGuard};

type Outcome<T = ()> = Result<T, PlainFailure>;

pub struct Payment {
    order: String,
    reference: String,
    is_refunded: bool,
}

#[derive(Default)]
pub struct Books {
    payments: Vec<Payment>,
    loses_next_request: bool,
    loses_next_reply: bool,
}

#[derive(Clone, Default)]
pub struct Provider(Arc<Mutex<Books>>);

impl Provider {
    fn books(&self) -> MutexGuard<'_, Books> {
        self.0.lock().unwrap()
    }
}

#[step(compensable(undo = refund), not_idempotent, verifiable(check = find_payment(order)), once(payment = order))]
pub async fn charge(cx: &StepCx<Provider>, order: &str) -> Outcome {
    let mut books = cx.env().books();
    if std::mem::take(&mut books.loses_next_request) {
        return Err(PlainFailure::unknown("no reply"));
    }
    books.payments.push(Payment { order: order.to_owned(), reference: cx.key().to_owned(), is_refunded: false });
    if std::mem::take(&mut books.loses_next_reply) {
        return Err(PlainFailure::unknown("no reply"));
    }
    Ok(())
}

async fn refund(cx: &UndoCx<Provider>) -> Outcome {
    for payment in &mut cx.env().books().payments {
        if payment.reference == cx.effect_key() {
            payment.is_refunded = true;
        }
    }
    Ok(())
}

async fn find_payment(cx: &StepCx<Provider>, order: &str) -> Outcome<CheckResult<()>> {
    let is_of_this_call = |payment: &Payment| payment.order == order && payment.reference == cx.effect_key();
    let exists = cx.env().books().payments.iter().any(is_of_this_call);
    Ok(if exists { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[saga(version = 1, owner = "shop")]
pub async fn checkout(cx: &mut Saga, order: String, is_in_stock: bool) -> Outcome {
    charge(cx, &order).await?;
    if is_in_stock { Ok(()) } else { Err(PlainFailure::refused("sold out")) }
}

#[tokio::test(start_paused = true)]
async fn a_check_by_reference_finds_its_own_payment_but_not_the_refunded_one_of_an_earlier_run() {
    let provider = Provider::default();
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let builder = Engine::builder(store, provider.clone()).defaults(Defaults::V1).saga::<checkout>();
    let engine = builder.start().await.unwrap();

    let sold_out = engine.start(checkout("order-7".into(), false)).await.unwrap();
    assert!(matches!(sold_out.outcome().await.unwrap(), RunOutcome::Refused(_)));
    provider.books().loses_next_request = true;
    provider.books().loses_next_reply = true;
    let in_stock = engine.start(checkout("order-7".into(), true)).await.unwrap();

    assert!(matches!(in_stock.outcome().await.unwrap(), RunOutcome::Completed(())));
    let refunds: Vec<bool> = provider.books().payments.iter().map(|payment| payment.is_refunded).collect();
    assert_eq!(refunds, [true, false]);
    assert!(engine.stop(minutes(1)).await);
}
