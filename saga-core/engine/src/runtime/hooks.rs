//! Hooks that run around every attempt.
//!
//! The engine owns the attempt, and only lends it to a hook. The result never passes through the hook.

use super::body::catch_async_panic;
use crate::authoring::step::AttemptEnd;
use crate::authoring::step_table::AttemptFuture;
use crate::sync::Mutex;
use saga_model::contract::Class;
use saga_model::decide::Outcome;
use saga_model::exchange::{Code, FailureReport};
use saga_model::journal::{Phase, RunContext};
use saga_model::run::{CallNumber, RunId};
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// How long a hook may continue after its attempt has ended or timed out. Until it returns, the outcome is not stored.
const GRACE: Duration = Duration::from_secs(1);

/// Code that runs around every attempt of a step, a check or an undo, like a tower layer. Use it to set task-locals, to
/// report errors and to record metrics. See [`EngineBuilder::hook`](crate::EngineBuilder::hook).
///
/// A hook cannot skip or repeat an attempt, or change its result:
///
/// - If the hook returns or panics before the attempt has ended, the engine logs a warning and finishes the attempt
///   without that hook.
/// - The hook's time counts against the step's `timeout`. If that passes before the hook calls [`Next::run`], the step's
///   code does not run, and the attempt is a transient failure with the code `hook_timed_out`.
/// - One second after the attempt has ended or timed out, the hook is dropped. Spawn a task for slower work.
///
/// If the worker loses its lease or stops, it drops the attempt together with its hooks, which then see no result.
#[doc(alias("interceptor", "middleware", "layer"))]
pub trait AttemptHook: Send + Sync + 'static {
    /// Runs one attempt by awaiting `next.run()`. It is called inside the attempt's span.
    fn around(&self, attempt: &AttemptInfo, next: Next<'_>) -> impl Future<Output = ()> + Send;
}

/// The attempt that a hook is called for.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct AttemptInfo {
    /// The ID of the run.
    pub run: RunId,
    /// The name of the run's saga.
    pub saga: &'static str,
    /// The run's tenant; empty if it has none.
    pub tenant: String,
    /// The run's context.
    pub context: RunContext,
    /// The name of the step, also for its check and its undo.
    pub step: &'static str,
    /// The number of the call within the run.
    pub call: CallNumber,
    /// Whether the step, its check or its undo is attempted.
    pub phase: Phase,
    /// The number of the attempt within its phase, starting at 1. It repeats if the store fails in a transactional step.
    pub attempt: u32,
}

/// The remaining hooks and the attempt itself.
pub struct Next<'a>(&'a LentAttempt);

impl Next<'_> {
    /// Runs the attempt within the caller's future, so that it sees the caller's task-locals.
    ///
    /// A transactional step returns before its transaction is committed, which can still fail.
    ///
    /// # Errors
    /// Returns a copy of the attempt's failure. A panic has the code `panicked`, and a timeout `timed_out`. The message
    /// is not redacted.
    pub async fn run(self) -> Result<(), FailureReport> {
        std::future::poll_fn(|context| self.0.poll(context)).await
    }
}

impl fmt::Debug for Next<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Next").finish_non_exhaustive()
    }
}

struct LentAttempt {
    state: Mutex<State>,
    ended: Notify,
}

struct State {
    attempt: AttemptFuture,
    end: Option<AttemptEnd>,
}

impl LentAttempt {
    fn poll(&self, context: &mut Context<'_>) -> Poll<Result<(), FailureReport>> {
        let mut state = self.state.lock();
        let end = ready!(state.attempt.as_mut().poll(context));
        let result = result_of(&end);
        state.end = Some(end);
        self.ended.notify_one();
        Poll::Ready(result)
    }
}

fn result_of(end: &AttemptEnd) -> Result<(), FailureReport> {
    match end.as_ref().map(|result| &result.outcome) {
        Ok(Outcome::Failed(report, _) | Outcome::Deferred(report, ..)) => Err(report.clone()),
        Ok(_) => Ok(()),
        Err(error) => Err(Code::Unreadable.report(Class::Transient, error.to_string())),
    }
}

/// A type-erased [`AttemptHook`].
pub(crate) trait AnyHook: Send + Sync {
    fn call<'a>(&'a self, attempt: &'a AttemptInfo, next: Next<'a>) -> Pin<Box<dyn Future<Output = ()> + Send + 'a>>;
}

impl<H: AttemptHook> AnyHook for H {
    fn call<'a>(&'a self, attempt: &'a AttemptInfo, next: Next<'a>) -> Pin<Box<dyn Future<Output = ()> + Send + 'a>> {
        // The block defers the call, so that a panic before the hook's first `await` is caught too.
        Box::pin(async move { self.around(attempt, next).await })
    }
}

/// The hooks of one attempt, outermost first.
pub(crate) struct HookChain {
    pub(crate) hooks: Vec<Arc<dyn AnyHook>>,
    pub(crate) info: Arc<AttemptInfo>,
}

impl HookChain {
    /// Wraps an attempt that times out at `deadline`.
    pub(crate) fn wrap(&self, mut attempt: AttemptFuture, deadline: Instant) -> AttemptFuture {
        for hook in self.hooks.iter().rev() {
            attempt = Box::pin(run_hook(hook.clone(), self.info.clone(), attempt, deadline));
        }
        attempt
    }
}

async fn run_hook(
    hook: Arc<dyn AnyHook>,
    info: Arc<AttemptInfo>,
    attempt: AttemptFuture,
    deadline: Instant,
) -> AttemptEnd {
    let lent = LentAttempt { state: Mutex::new(State { attempt, end: None }), ended: Notify::new() };
    let overdue = async {
        let _ = tokio::time::timeout_at(deadline, lent.ended.notified()).await;
        tokio::time::sleep(GRACE).await;
    };
    tokio::select! {
        biased;
        returned = catch_async_panic(hook.call(&info, Next(&lent))) => match returned {
            Ok(()) if lent.state.lock().end.is_some() => {}
            Ok(()) => warn!("a hook returned before `next.run()` had ended: the attempt continues without it"),
            Err(panic) => warn!(panic, "a hook panicked: the attempt continues without it"),
        },
        () = overdue => warn!("a hook did not return in time: the attempt continues without it"),
    }
    let State { attempt, end } = lent.state.into_inner();
    match end {
        Some(end) => end,
        None => attempt.await,
    }
}
