//! One call of the step under test, with the means to observe its effect.

use crate::attempt::{Effect, FIRST_DELAY, MAX_DELAY, PANICKED, Request, Success, TIMED_OUT, TestRun};
use saga_model::contract::{Class, StepContract, Verification};
use saga_model::exchange::CheckResult;
use saga_model::journal::Phase;
use saga_model::payload::Payload;
use std::cell::Cell;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

pub(super) type LocalFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// Reads the user's count of live effects.
pub(super) type Count<'a> = Box<dyn Fn() -> LocalFuture<'a, Result<i64, String>> + 'a>;

/// The reason that an experiment cannot continue.
pub(super) struct Abort {
    pub(super) detail: String,
    /// The change to make, if the cause is known.
    pub(super) advice: Option<String>,
    /// Whether the step itself cannot be prepared, sent or counted, so that later experiments would prove nothing.
    pub(super) is_fatal: bool,
    /// The message, if the function returned an error of the class `unknown`.
    unknown: Option<String>,
}

impl Abort {
    pub(super) fn failed(detail: impl Into<String>) -> Abort {
        Abort { detail: detail.into(), advice: None, is_fatal: false, unknown: None }
    }

    pub(super) fn fatal(detail: impl Into<String>) -> Abort {
        Abort { is_fatal: true, ..Abort::failed(detail) }
    }

    /// Adds advice, unless a more specific cause is known.
    pub(super) fn advise(mut self, advice: impl Into<String>) -> Abort {
        self.advice.get_or_insert_with(|| advice.into());
        self
    }
}

/// The reply to a duplicate or a late request. A correct service may answer it with an error, such as a conflict.
pub(super) enum Reply {
    Output(Payload),
    Refused(String),
    Unknown(String),
}

/// The reply to a request that the remote service may refuse. The error is the message of the refusal.
pub(super) type Refusable<T> = Result<T, String>;

/// One call of the step under test, in a run of its own.
pub(super) struct Trial<'a> {
    pub(super) request: Request,
    run: Arc<TestRun>,
    count: Option<Count<'a>>,
    /// The count before anything was sent.
    baseline: i64,
    was_sent: Cell<bool>,
    /// How long to poll for a change that may lag.
    wait: Duration,
}

impl<'a> Trial<'a> {
    pub(super) async fn new(
        request: Request,
        run: Arc<TestRun>,
        count: Option<Count<'a>>,
        wait: Duration,
    ) -> Result<Trial<'a>, Abort> {
        let mut trial = Trial { request, run, count, baseline: 0, was_sent: Cell::new(false), wait };
        trial.reset_baseline().await?;
        Ok(trial)
    }

    pub(super) async fn reset_baseline(&mut self) -> Result<(), Abort> {
        self.baseline = self.baseline.saturating_add(self.count().await?.unwrap_or(0));
        Ok(())
    }

    /// Returns the inputs, and the outputs that their evidence refers to.
    pub(super) fn inputs(&self) -> Vec<Payload> {
        let ledger = self.run.ledger();
        ledger.evidence.iter().map(|(_, output)| output).chain([&self.request.inputs]).cloned().collect()
    }

    pub(super) fn contract(&self) -> &'static StepContract {
        self.request.contract()
    }

    pub(super) fn settle(&self) -> Duration {
        self.contract().verification.map_or(Duration::ZERO, |verification| verification.settle)
    }

    /// Formats an output for the table, unless the step redacts it.
    pub(super) fn show(&self, output: &Payload) -> String {
        const MAX_CHARS: usize = 60;
        let text = if self.contract().shows("output") { output.text() } else { "<redacted>".to_owned() };
        match text.char_indices().nth(MAX_CHARS) {
            Some((end, _)) => format!("{}..", &text[..end]),
            None => text,
        }
    }

    /// Sends the step, its check or its undo. A refusal by the service is a reply, and any other failure an [`Abort`].
    async fn call(
        &self,
        request: &Request,
        phase: Phase,
        output: Option<&Payload>,
    ) -> Result<Refusable<Success>, Abort> {
        if phase == Phase::Forward {
            self.was_sent.set(true);
        }
        let failed = match request.send(&self.run, phase, output).await {
            Ok(success) => return Ok(Ok(success)),
            Err(failed) if failed.report.class == Class::Refused && failed.error.is_some() => {
                return Ok(Err(failed.report.message));
            }
            Err(failed) => failed,
        };
        let function = if phase == Phase::Forward { "step" } else { phase.name() };
        let message = &failed.report.message;
        let abort = Abort::failed(format!("the {function} failed: {message}"));
        Err(match failed.report.class {
            _ if failed.is(PANICKED) => abort.advise("handle this case, or return an error, instead of panicking"),
            _ if failed.is(TIMED_OUT) => abort.advise("if the remote service is up, raise the step's `timeout`"),
            Class::Refused => abort,
            Class::Transient => Abort::failed(format!("the {function} failed with a transient error: {message}")),
            Class::Unknown => Abort {
                unknown: if failed.error.is_some() { Some(message.clone()) } else { None },
                ..Abort::failed(format!("the {function} failed with an unknown outcome: {message}"))
            },
        })
    }

    /// Sends the step, which must succeed.
    pub(super) async fn send(&self) -> Result<Payload, Abort> {
        match self.try_send(&self.request).await.map_err(|abort| Abort { is_fatal: true, ..abort })? {
            Reply::Output(output) => Ok(output),
            Reply::Refused(reason) => Err(Abort::fatal(format!("the step was refused: {reason}"))),
            Reply::Unknown(reason) => Err(Abort::fatal(format!("the step failed with an unknown outcome: {reason}"))),
        }
    }

    /// Sends the step with the same key, as a retry would.
    pub(super) async fn resend(&self) -> Result<Reply, Abort> {
        self.try_send(&self.request.repeated()).await
    }

    pub(super) async fn try_send(&self, request: &Request) -> Result<Reply, Abort> {
        match self.call(request, Phase::Forward, None).await {
            Ok(Ok(Success::Done(output))) => Ok(Reply::Output(output)),
            Ok(Ok(_)) => Err(Abort::failed("the step returned no output")),
            Ok(Err(refusal)) => Ok(Reply::Refused(refusal)),
            Err(Abort { unknown: Some(message), .. }) => Ok(Reply::Unknown(message)),
            Err(abort) => Err(abort),
        }
    }

    pub(super) async fn undo(&self, output: Option<&Payload>) -> Result<Refusable<()>, Abort> {
        Ok(self.call(&self.request, Phase::Undo, output).await?.map(drop))
    }

    pub(super) async fn undo_again(&self, output: Option<&Payload>) -> Result<Refusable<()>, Abort> {
        Ok(self.call(&self.request.repeated(), Phase::Undo, output).await?.map(drop))
    }

    pub(super) async fn check(&self) -> Result<Refusable<CheckResult<Payload>>, Abort> {
        match self.call(&self.request, Phase::Check, None).await? {
            Ok(Success::Found(found)) => Ok(Ok(found)),
            Ok(_) => Err(Abort::failed("the check returned no answer")),
            Err(refusal) => Ok(Err(refusal)),
        }
    }

    /// Polls the check until `is_expected` accepts its answer, or `settle` and the wait have passed.
    pub(super) async fn check_until(
        &self,
        mut is_expected: impl FnMut(&CheckResult<Payload>, Duration) -> bool,
    ) -> Result<Refusable<CheckResult<Payload>>, Abort> {
        let mut poller = Poller::new(self.settle(), self.wait);
        loop {
            let elapsed = poller.started.elapsed();
            let found = self.check().await?;
            let is_final = match &found {
                Ok(found) => is_expected(found, elapsed),
                Err(_refusal) => true,
            };
            if is_final || !poller.pause().await {
                return Ok(found);
            }
        }
    }

    /// Returns how many more effects are live than before the trial, or `None` if the test has no count.
    pub(super) async fn count(&self) -> Result<Option<i64>, Abort> {
        let Some(count) = &self.count else { return Ok(None) };
        let mut poller = Poller::new(Duration::ZERO, self.wait);
        let timeout = self.contract().timeout;
        loop {
            let error = match tokio::time::timeout(timeout, count()).await {
                Ok(Ok(count)) => return Ok(Some(count.saturating_sub(self.baseline))),
                Ok(Err(error)) => error,
                Err(_) => format!("no answer within {timeout:?}"),
            };
            if !poller.pause().await {
                let advice = "if the remote service is up, correct the function in `.effects(..)`";
                return Err(Abort::fatal(format!("the count of effects failed: {error}")).advise(advice));
            }
        }
    }

    /// Polls the count until `is_expected` accepts it, or `settle` and the wait have passed. Also returns how long the
    /// count lagged.
    pub(super) async fn count_until(&self, is_expected: fn(i64) -> bool) -> Result<Option<(i64, Duration)>, Abort> {
        let mut poller = Poller::new(self.settle(), self.wait);
        loop {
            let lag = poller.started.elapsed();
            let Some(count) = self.count().await? else { return Ok(None) };
            if is_expected(count) || !poller.pause().await {
                return Ok(Some((count, lag)));
            }
        }
    }

    /// Returns whether this trial's effect has been sent since its last undo.
    pub(super) fn is_live(&self) -> bool {
        self.run.ledger().effects.iter().any(|effect| self.owns(effect))
    }

    pub(super) fn was_sent(&self) -> bool {
        self.was_sent.get()
    }

    fn owns(&self, effect: &Effect) -> bool {
        effect.request.context.call == self.request.context.call
    }

    /// Forgets all but the first `count` of this trial's effects, because the later replies were shown to have none.
    pub(super) fn keep_effects(&self, count: usize) {
        let mut seen = 0;
        self.run.ledger().effects.retain(|effect| {
            if !self.owns(effect) {
                return true;
            }
            seen += 1;
            seen <= count
        });
    }

    /// Undoes this trial's effects, but not those of earlier steps. Returns the reason for each one that remains.
    pub(super) async fn undo_effects(&self) -> Vec<String> {
        let effects: Vec<_> = self.run.ledger().effects.extract_if(.., |effect| self.owns(effect)).collect();
        let mut left = Vec::new();
        for Effect { request, output } in effects.into_iter().rev() {
            left.extend(undo(&self.run, &request, output).await.err());
        }
        self.keep_effects(0);
        left
    }
}

/// Paces a polling loop, with one poll right when `settle` has passed.
struct Poller {
    started: Instant,
    settle: Duration,
    limit: Duration,
    delay: Duration,
}

impl Poller {
    fn new(settle: Duration, wait: Duration) -> Poller {
        Poller { started: Instant::now(), settle, limit: settle.saturating_add(wait), delay: FIRST_DELAY }
    }

    /// Sleeps until the next poll. Returns `false` if the time is up.
    async fn pause(&mut self) -> bool {
        let elapsed = self.started.elapsed();
        if elapsed >= self.limit {
            return false;
        }
        let next_limit = if elapsed < self.settle { self.settle } else { self.limit };
        sleep(self.delay.min(next_limit - elapsed)).await;
        self.delay = (self.delay * 2).min(MAX_DELAY);
        true
    }
}

/// Undoes the effects of a run in reverse order, as an unwind would. Returns the effects that remain, with the reason.
pub(super) async fn unwind(run: &TestRun) -> Vec<(Request, String)> {
    let effects = run.ledger().effects.clone();
    let mut left = Vec::new();
    // The calls whose evidence a step without an undo has consumed.
    let mut permanent = Vec::new();
    let mut is_past_pivot = false;
    for Effect { request, output } in effects.into_iter().rev() {
        let contract = request.contract();
        let reason = if !contract.is_compensable() {
            is_past_pivot |= contract.is_irreversible();
            permanent.extend(request.consumes.iter().copied());
            "the step has no undo".to_owned()
        } else if is_past_pivot || permanent.contains(&request.context.call) {
            "a later step without an undo made it permanent".to_owned()
        } else {
            let Err(reason) = undo(run, &request, output).await else { continue };
            reason
        };
        left.push((request, reason));
    }
    left
}

/// Undoes one effect, after asking the check for its output if that is unknown. Fails with the reason why it may
/// remain.
async fn undo(run: &TestRun, request: &Request, mut output: Option<Payload>) -> Result<(), String> {
    let contract = request.contract();
    if output.is_none()
        && let Some(verification) = contract.verification
    {
        sleep(verification.settle).await;
        if let Ok(Success::Found(CheckResult::Applied(found))) = request.send(run, Phase::Check, None).await {
            output = Some(found);
        }
    }
    if output.is_none() && !contract.undo_is_safe_when_absent() {
        return Err("its outcome is unknown, and its undo needs the output".to_owned());
    }
    let undone = request.send(run, Phase::Undo, output.as_ref()).await;
    undone.map_err(|failed| format!("its undo failed: {}", failed.report.message))?;
    if output.is_none() && !has_settle(contract) {
        return Err("its outcome is unknown, and its request may still arrive after the undo".to_owned());
    }
    Ok(())
}

/// Returns whether the step declares a time within which any request has arrived.
pub(super) fn has_settle(contract: &StepContract) -> bool {
    contract.verification.is_some_and(|check| check.settle > Verification::EXPLICIT_ZERO)
}
