//! Type-erased attempts of a step, its check and its undo, and the record of their effects.

use crate::transaction::TransactionRun;
use saga_engine::authoring::step::AttemptResult;
use saga_engine::authoring::step_table::AnyStep;
use saga_engine::authoring::test_hooks::{Cancellation, TestAttempt, attempt_input};
use saga_engine::runtime::body::catch_async_panic;
use saga_model::contract::duration::LONGEST;
use saga_model::contract::{Class, StepContract};
use saga_model::decide::Outcome;
use saga_model::exchange::{CheckResult, Code, FailureReport, Reread};
use saga_model::journal::Phase;
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId};
use saga_store::blobs::{Blobs, MemoryBlobs};
use std::any::Any;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The first delay between retries or polls. It doubles up to [`MAX_DELAY`].
pub(crate) const FIRST_DELAY: Duration = Duration::from_millis(50);
pub(crate) const MAX_DELAY: Duration = Duration::from_secs(1);

/// The longest total delay that a remote service may request for one call, with `Retry-After` or the like.
const MAX_REQUESTED_DELAY: Duration = Duration::from_secs(120);

/// The state that the calls of one test context share.
pub(crate) struct TestRun {
    pub(crate) id: RunId,
    pub(crate) cancellation: Cancellation,
    pub(crate) blobs: Blobs,
    /// How long a contract test retries a transient error. `None` in a unit test, which never retries.
    pub(crate) retry_for: Option<Duration>,
    ledger: Mutex<Ledger>,
}

#[derive(Default)]
pub(crate) struct Ledger {
    last_call: u32,
    /// The outputs that evidence refers to.
    pub(crate) evidence: Vec<(CallNumber, Payload)>,
    /// The confirmed and possible effects that no undo has followed, oldest first.
    pub(crate) effects: Vec<Effect>,
}

#[derive(Clone)]
pub(crate) struct Effect {
    pub(crate) request: Request,
    /// `None` if the outcome is unknown.
    pub(crate) output: Option<Payload>,
}

impl TestRun {
    pub(crate) fn new(retry_for: Option<Duration>) -> TestRun {
        let (cancellation, ledger) = Default::default();
        TestRun { id: RunId::fresh(), cancellation, blobs: Blobs::new(MemoryBlobs::default()), retry_for, ledger }
    }

    pub(crate) fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns an unused call number. Number 0 belongs to the contexts that have no step.
    pub(crate) fn next_call(&self) -> CallNumber {
        let mut ledger = self.ledger();
        ledger.last_call += 1;
        CallNumber(ledger.last_call)
    }
}

/// A step with its inputs and keys.
#[derive(Clone)]
pub(crate) struct Request {
    pub(crate) step: Arc<dyn AnyStep>,
    pub(crate) inputs: Payload,
    pub(crate) read_output: fn(&Payload) -> Option<Reread>,
    pub(crate) consumes: Vec<CallNumber>,
    pub(crate) context: TestAttempt,
}

/// The result of a successful attempt.
pub(crate) enum Success {
    Done(Payload),
    Found(CheckResult<Payload>),
    Undone,
}

/// The result of a failed attempt.
pub(crate) struct Failed {
    pub(crate) report: FailureReport,
    /// The error value. `None` if the function did not return one, as after a timeout or a panic.
    pub(crate) error: Option<Box<dyn Any + Send + Sync>>,
    retry_after: Option<Duration>,
}

/// The codes of the failures that have no error value.
pub(crate) const PANICKED: &str = Code::Panicked.name();
pub(crate) const TIMED_OUT: &str = Code::TimedOut.name();

impl Failed {
    fn new(class: Class, message: impl AsRef<str>) -> Failed {
        Failed::with_code(class, "test", message)
    }

    fn with_code(class: Class, code: &'static str, message: impl AsRef<str>) -> Failed {
        Failed { report: FailureReport::internal(class, code, message), error: None, retry_after: None }
    }

    pub(crate) fn is(&self, code: &str) -> bool {
        self.error.is_none() && self.report.code.as_deref() == Some(code)
    }
}

impl Request {
    pub(crate) fn contract(&self) -> &'static StepContract {
        self.step.contract()
    }

    pub(crate) fn is_same_output(&self, left: &Payload, right: &Payload) -> bool {
        Reread::is_same(left, right, self.read_output)
    }

    /// Makes one attempt, within the step's timeout. `made` is the output that an undo receives.
    pub(crate) async fn attempt(&self, run: &TestRun, phase: Phase, made: Option<&Payload>) -> Result<Success, Failed> {
        let result = self.perform(run, phase, made).await;
        let effects = &mut run.ledger().effects;
        let is_of_this_call = |effect: &Effect| effect.request.context.call == self.context.call;
        let output = match (&result, phase) {
            (Ok(Success::Done(output)), _) => Some(output.clone()),
            (Err(failed), Phase::Forward) if failed.report.class == Class::Unknown => None,
            (Err(_), Phase::Forward) if self.context.reporter.checkpoint().is_some() => None,
            (Ok(Success::Undone), _) => {
                effects.retain(|effect| !is_of_this_call(effect));
                return result;
            }
            _ => return result,
        };
        // A step that was sent twice may have two effects with different outputs.
        let covers_output = |known: &Effect| output.is_none() || known.output == output;
        let is_known = effects.iter().any(|known| is_of_this_call(known) && covers_output(known));
        if !is_known && !self.contract().is_read_only() {
            effects.retain(|known| !is_of_this_call(known) || known.output.is_some());
            effects.push(Effect { request: self.clone(), output });
        }
        result
    }

    /// Calls the function and commits its transaction. Fails only if the function returned no result.
    pub(crate) async fn execute(
        &self,
        run: &TestRun,
        phase: Phase,
        made: Option<&Payload>,
    ) -> Result<AttemptResult, Failed> {
        let contract = self.contract();
        let timeout = contract.timeout.min(LONGEST);
        let refused = |message: String| Failed::new(Class::Refused, message);
        let transaction =
            if contract.is_transactional() { Some(TransactionRun::new(timeout).map_err(refused)?) } else { None };
        let cx = self.context.context(phase, transaction.as_ref().map(|run| run.store.clone()));
        let input = attempt_input(self.inputs.clone(), run.ledger().evidence.clone(), made.cloned());
        let unknown = if contract.is_transactional() { Class::Transient } else { Class::Unknown };
        let attempt = catch_async_panic(self.step.attempt(phase, cx, input));
        let mut result = match tokio::time::timeout(timeout, attempt).await {
            Ok(Ok(result)) => result.map_err(|error| refused(error.to_string())),
            Ok(Err(message)) => Err(Failed::with_code(unknown, PANICKED, format!("it panicked: {message}"))),
            Err(_) => {
                Err(Failed::with_code(unknown, TIMED_OUT, format!("no answer within its timeout of {timeout:?}")))
            }
        };
        if let Some(transaction) = transaction {
            let commit = result.as_mut().ok().and_then(|result| result.commit.take());
            transaction.finish(commit).await.map_err(refused)?;
        }
        result
    }

    async fn perform(&self, run: &TestRun, phase: Phase, made: Option<&Payload>) -> Result<Success, Failed> {
        let AttemptResult { outcome, error, .. } = self.execute(run, phase, made).await?;
        match outcome {
            Outcome::Done(output) => Ok(Success::Done(output)),
            Outcome::Found(found) => Ok(Success::Found(found)),
            Outcome::Undone => Ok(Success::Undone),
            Outcome::Failed(report, _) => Err(Failed { report, error, retry_after: None }),
            Outcome::Deferred(report, _, delay) => Err(Failed { report, error, retry_after: Some(delay) }),
            _ => Err(Failed::new(Class::Unknown, "it was interrupted")),
        }
    }

    /// Like [`Request::attempt`], but retries for as long as the run allows.
    ///
    /// The first attempt of a step is never retried after an unknown outcome. A false `idempotent` would double the
    /// effect, and the experiment would blame the check or the undo.
    pub(crate) async fn send(&self, run: &TestRun, phase: Phase, made: Option<&Payload>) -> Result<Success, Failed> {
        let Some(retry_for) = run.retry_for else { return self.attempt(run, phase, made).await };
        let may_repeat = match phase {
            Phase::Forward => self.context.attempt > 1 && self.contract().may_be_sent_again(),
            Phase::Check | Phase::Undo => true,
        };
        let mut request = self.clone();
        let started = Instant::now();
        let mut backoff = FIRST_DELAY;
        // The total delay that the remote service has requested.
        let mut requested = Duration::ZERO;
        loop {
            let mut failed = match request.attempt(run, phase, made).await {
                Ok(success) => return Ok(success),
                Err(failed) => failed,
            };
            let is_final = match failed.report.class {
                Class::Refused => true,
                Class::Unknown => !may_repeat,
                Class::Transient => false,
            };
            if is_final || failed.is(PANICKED) {
                return Err(failed);
            }
            let delay = failed.retry_after.map_or(backoff, |delay| delay.max(backoff));
            if failed.retry_after.is_some() {
                requested = requested.saturating_add(delay);
                if requested > MAX_REQUESTED_DELAY {
                    failed.report.message += " (the remote service asks to wait for more than two minutes)";
                    return Err(failed);
                }
            } else if started.elapsed() >= retry_for.saturating_add(requested) {
                return Err(failed);
            }
            sleep(delay).await;
            backoff = (backoff * 2).min(MAX_DELAY);
            request.context.attempt = request.context.attempt.saturating_add(1);
        }
    }

    /// Returns this request as a retry of itself, with the same keys.
    pub(crate) fn repeated(&self) -> Request {
        let mut request = self.clone();
        request.context.attempt = request.context.attempt.saturating_add(1);
        request
    }
}
