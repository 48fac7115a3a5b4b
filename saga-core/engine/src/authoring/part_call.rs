//! The future that a call of a part returns. Its type tells a body test which part a function is.
//!
//! A *body test* runs a saga's body without an engine. It can *stub* a part: supply its result instead of running it.

use saga_model::exchange::{Exchange, Limit, RequestKind, Saga, WrittenInputs};
use saga_model::payload::Payload;
use saga_model::run::CallNumber;
use std::any::{Any, TypeId};
use std::future::poll_fn;
use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

type Stubbed = Box<dyn Any + Send>;
type StubFuture = Pin<Box<dyn Future<Output = Option<Stubbed>> + Send + Sync>>;

/// A call of the part `P`, whose body is `F`. It does nothing until it is awaited.
#[must_use = "a part that is not awaited does not run: add `.await`"]
pub struct PartCall<P, F: Future> {
    stub: Option<StubFuture>,
    unpack: fn(Stubbed) -> F::Output,
    body: Pin<Box<F>>,
    part: PhantomData<fn() -> P>,
}

/// Prepares a call of the part `P`, and returns the function that adds its body. Used by generated code.
pub fn part_call<P: 'static, F: Future>(
    saga: &Saga,
    unpack: fn(Stubbed) -> F::Output,
) -> impl FnOnce(F) -> PartCall<P, F> + use<P, F> {
    let stub = if cfg!(feature = "testing") { stub_of(&saga.exchange, TypeId::of::<P>()) } else { None };
    move |body| PartCall { stub, unpack, body: Box::pin(body), part: PhantomData }
}

/// Erases the type of a stub's result.
pub fn pack_stub<T: Send + 'static>(result: T) -> Stubbed {
    Box::<Box<dyn Send + FnOnce(&()) -> T>>::new(Box::new(|()| result))
}

/// Reverses [`pack_stub`]. Generated code passes `dyn Send + FnOnce(&()) -> T` with the part's result as it is written.
///
/// A macro cannot see whether `T` hides a lifetime. The `&()` binds it, so the function's type is always `'static`.
#[allow(clippy::expect_used, reason = "only a body test has stubs, and a panic fails it")]
pub fn unpack_stub<Function: ?Sized + 'static>(stubbed: Stubbed) -> Box<Function> {
    *stubbed.downcast().expect("a part with a borrowed result cannot be stubbed: stub its steps")
}

impl<P, F: Future> Future for PartCall<P, F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        let Some(stub) = &mut self.stub else { return self.body.as_mut().poll(context) };
        match ready!(stub.as_mut().poll(context)) {
            Some(stubbed) => Poll::Ready((self.unpack)(stubbed)),
            // The test has supplied no result for this call.
            None => Poll::Pending,
        }
    }
}

/// Returns the future that replaces the part's body, or `None` if the test has not stubbed the part.
fn stub_of(exchange: &Exchange, part: TypeId) -> Option<StubFuture> {
    let delay = exchange.with_part_stubs(|stubs| stubs.delays.get(&part).copied())?;
    let exchange = exchange.clone();
    Some(Box::pin(async move {
        let waker = poll_fn(|context| Poll::Ready(context.waker().clone())).await;
        // The stubbed part appears as a sleep, which gives it a call number and lets the test's delay pass.
        let call = exchange.ask(RequestKind::Sleep { limit: Limit::After(delay) }, &waker);
        exchange.with_part_stubs(|stubs| stubs.calls.insert(call, part));
        answered(&exchange, call).await;
        // Then request the steps that the stub lists for this call, with empty inputs, and wait for all of them.
        let payload = Payload::from_bytes(*b"{}");
        let inputs = WrittenInputs { payload, needs: Vec::new(), consumes: Vec::new(), callee: None };
        let mut steps = Vec::new();
        for name in exchange.with_part_stubs(|stubs| stubs.steps.remove(&call))? {
            steps.push(exchange.ask(RequestKind::Step { name, inputs: inputs.clone() }, &waker));
        }
        for step in steps {
            answered(&exchange, step).await;
        }
        exchange.with_part_stubs(|stubs| stubs.results.remove(&call))
    }))
}

fn answered(exchange: &Exchange, call: CallNumber) -> impl Future<Output = ()> {
    poll_fn(move |context| exchange.take_answer(call, context.waker()).map_or(Poll::Pending, |_| Poll::Ready(())))
}
