//! One call of the step under test, with the means to observe its effect.

use crate::attempt::{Effect, FIRST_DELAY, MAX_DELAY, Request, Success, TestRun};
use saga_model::contract::{Class, StepContract};
use saga_model::exchange::Found;
use saga_model::journal::Phase;
use saga_model::payload::Payload;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

pub(super) type LocalFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// Reads the user's count of live effects.
pub(super) type Count<'a> = Box<dyn Fn() -> LocalFuture<'a, Result<i64, String>> + 'a>;

/// The reason that an experiment cannot continue.
pub(super) enum Abort {
    /// The step itself cannot be prepared or sent, so later experiments would prove nothing either.
    Unusable(String),
    /// A check, an undo, a repeated request or the count failed.
    Failed(String),
}

/// The reply to a request that the remote service may refuse. The error is the message of the refusal.
pub(super) type Refusable<T> = Result<T, String>;

pub(super) struct Trial<'a> {
    pub(super) request: Request,
    run: Arc<TestRun>,
    count: Option<Count<'a>>,
    /// The count before anything was sent.
    baseline: i64,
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
        let mut trial = Trial { request, run, count, baseline: 0, wait };
        trial.baseline = trial.count().await?.unwrap_or(0);
        Ok(trial)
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

    async fn call(&self, request: &Request, phase: Phase, made: Option<&Payload>) -> Result<Refusable<Success>, Abort> {
        let report = match request.send(&self.run, phase, made).await {
            Ok(success) => return Ok(Ok(success)),
            Err(failed) if failed.report.class == Class::Refused && failed.error.is_some() => {
                return Ok(Err(failed.report.message));
            }
            Err(failed) => failed.report,
        };
        let function = if phase == Phase::Forward { "step" } else { phase.name() };
        let class = if report.class == Class::Transient { "a transient error" } else { "an unknown outcome" };
        Err(Abort::Failed(format!("the {function} failed with {class}: {}", report.message)))
    }

    /// Sends the step, which must succeed.
    pub(super) async fn send(&self) -> Result<Payload, Abort> {
        match self.try_send(&self.request).await {
            Ok(Ok(output)) => Ok(output),
            Ok(Err(refusal)) => Err(Abort::Unusable(format!("the step was refused: {refusal}"))),
            Err(Abort::Failed(reason) | Abort::Unusable(reason)) => Err(Abort::Unusable(reason)),
        }
    }

    /// Sends the step with the same key, as a retry would.
    pub(super) async fn resend(&self) -> Result<Refusable<Payload>, Abort> {
        self.try_send(&self.request.repeated()).await
    }

    pub(super) async fn try_send(&self, request: &Request) -> Result<Refusable<Payload>, Abort> {
        match self.call(request, Phase::Forward, None).await? {
            Ok(Success::Done(output)) => Ok(Ok(output)),
            Ok(_) => Err(Abort::Failed("the step returned no output".to_owned())),
            Err(refusal) => Ok(Err(refusal)),
        }
    }

    pub(super) async fn undo(&self, made: Option<&Payload>) -> Result<Refusable<()>, Abort> {
        Ok(self.call(&self.request, Phase::Undo, made).await?.map(drop))
    }

    pub(super) async fn undo_again(&self, made: Option<&Payload>) -> Result<Refusable<()>, Abort> {
        Ok(self.call(&self.request.repeated(), Phase::Undo, made).await?.map(drop))
    }

    pub(super) async fn check(&self) -> Result<Refusable<Found<Payload>>, Abort> {
        match self.call(&self.request, Phase::Check, None).await? {
            Ok(Success::Found(found)) => Ok(Ok(found)),
            Ok(_) => Err(Abort::Failed("the check returned no answer".to_owned())),
            Err(refusal) => Ok(Err(refusal)),
        }
    }

    /// Polls the check until `is_expected` accepts its answer, or `settle` and the wait have passed.
    pub(super) async fn check_until(
        &self,
        mut is_expected: impl FnMut(&Found<Payload>, Duration) -> bool,
    ) -> Result<Refusable<Found<Payload>>, Abort> {
        let mut poller = Poller::new(self.settle(), self.wait);
        loop {
            let elapsed = poller.started.elapsed();
            let found = self.check().await?;
            if found.as_ref().map_or(true, |found| is_expected(found, elapsed)) || !poller.pause().await {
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
                return Err(Abort::Unusable(format!("the count of effects failed: {error}")));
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
        self.run.ledger().effects.iter().any(|effect| effect.request.context.call == self.request.context.call)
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
    let (mut left, mut permanent, mut is_past_pivot) = (Vec::new(), Vec::new(), false);
    for Effect { request, output } in effects.into_iter().rev() {
        let contract = request.contract();
        let reason = if !contract.is_compensable() {
            is_past_pivot |= contract.is_irreversible();
            permanent.extend(request.consumes.iter().copied());
            "the step has no undo".to_owned()
        } else if is_past_pivot || permanent.contains(&request.context.call) {
            "a later step without an undo made it permanent".to_owned()
        } else {
            let Some(reason) = undo(run, &request, output).await.err() else { continue };
            reason
        };
        left.push((request, reason));
    }
    left
}

async fn undo(run: &TestRun, request: &Request, mut output: Option<Payload>) -> Result<(), String> {
    let contract = request.contract();
    if output.is_none()
        && let Some(verification) = contract.verification
    {
        sleep(verification.settle).await;
        if let Ok(Success::Found(Found::Applied(found))) = request.send(run, Phase::Check, None).await {
            output = Some(found);
        }
    }
    if output.is_none() && !contract.undo_is_safe_when_absent() {
        return Err("its outcome is unknown, and its undo needs the output".to_owned());
    }
    let undone = request.send(run, Phase::Undo, output.as_ref()).await;
    undone.map(drop).map_err(|failed| format!("its undo failed: {}", failed.report.message))
}
