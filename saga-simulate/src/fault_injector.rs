//! A wrapper around each step that injects faults into its attempts and checks them against the step's contract.
//!
//! The contract determines which faults are possible. The wrapped step runs either the user's code or a model with a
//! declared output.

use super::choice::Choice;
use super::context::Context;
use super::events::{self, reports};
use super::invariants::{base, limits};
use super::record::Generation;
use super::reduction;
use super::store::SimulatedStore;
use saga_engine::authoring::step::Commit;
use saga_engine::authoring::step_table::{AnyStep, AttemptFuture, AttemptInput, AttemptResult, UNRECORDABLE};
use saga_engine::authoring::{AttemptCx, DecodeError, FailureReport, Found};
use saga_engine::runtime::body::catch_async_panic;
use saga_model::contract::duration::LONGEST;
use saga_model::contract::{Class, Idempotency, Reversibility, StepContract};
use saga_model::decide::Outcome;
use saga_model::journal::Phase;
use saga_model::payload::{Payload, PayloadError};
use saga_model::run::{CallNumber, RunId};
use std::sync::Arc;
use std::time::Duration;

/// The delay of a slow attempt, which lets concurrent attempts finish first.
const SLOW: Duration = Duration::from_millis(1);

/// The delay of a late effect if the step has no check.
const LATE: Duration = Duration::from_secs(1);

/// How long an attempt holds its permit when other runs compete for the same limit. Long enough to make them wait.
const CONGESTED: Duration = Duration::from_secs(10);

const OTHER_FORM: &str = ": make sure that it uses the same key format (long, short or UUID) as the step";

/// Produces the output of a modelled step.
pub(crate) type Declared = Arc<dyn Fn() -> Result<Payload, DecodeError> + Send + Sync>;

#[derive(Clone)]
pub(crate) struct FaultInjector {
    pub(crate) step: Arc<dyn AnyStep>,
    pub(crate) context: Arc<Context>,
    pub(crate) worker: u32,
    pub(crate) generation: Generation,
    pub(crate) declared: Option<Declared>,
}

impl AnyStep for FaultInjector {
    fn contract(&self) -> &'static StepContract {
        self.step.contract()
    }

    fn can_read(&self, run: RunId, input: &AttemptInput) -> Result<(), DecodeError> {
        self.step.can_read(run, input)
    }

    fn can_be_output(&self, output: &Payload) -> Result<(), PayloadError> {
        self.step.can_be_output(output)
    }

    fn attempt(&self, phase: Phase, cx: AttemptCx, input: AttemptInput) -> AttemptFuture {
        let injector = self.clone();
        Box::pin(async move {
            let (chooser, worker, run, call) = (injector.context.chooser.clone(), injector.worker, cx.run, cx.call);
            chooser.start_attempt(injector.contract().name, run, call);
            let attempted = injector.perform(phase, cx, input).await?;
            chooser.end_attempt(worker, run, call, &attempted.outcome);
            Ok(attempted)
        })
    }
}

impl FaultInjector {
    async fn perform(self, phase: Phase, cx: AttemptCx, input: AttemptInput) -> Result<AttemptResult, DecodeError> {
        let (context, worker, contract) = (self.context.clone(), self.worker, self.contract());
        context.chooser.gate(worker).await;
        let verb = match phase {
            Phase::Forward => "runs",
            Phase::Check => "checks",
            Phase::Undo => "undoes",
        };
        let label = format!("worker {worker} {verb} {} ({}), attempt {}", contract.name, cx.call, cx.attempt);
        if context.chooser.is_past_schedule()
            && let Some(violation) = base::check_attempt(&context, contract, phase, &cx).await
        {
            context.chooser.report_violation(format!("{label}: {violation}"));
        }
        let _limit_guard = if context.has_events { self.send_request(phase, &cx).await } else { None };
        if !events::is_explored(&context, cx.run) {
            return self.deliver(phase, cx, input).await;
        }
        let state = context.state_hash(cx.run, &format!("{verb} {}", cx.call), &[]).await;
        let failure = |class, message: &str| {
            Ok(Outcome::Failed(FailureReport::internal(class, "simulated", message), None).into())
        };
        let mut options = options(contract, phase);
        options.extend(self.may_lag(phase, &cx).await.then_some(Choice::Lags));
        if context.has_concurrent_attempt(cx.run, cx.call).await {
            options.insert(1, Choice::Slow);
        }
        let must_not_repeat = phase == Phase::Forward && contract.idempotency == Idempotency::NotIdempotent;
        if !contract.is_transactional() && reduction::may_disconnect(&context, must_not_repeat) {
            options.push(Choice::Disconnect);
        }
        if context.has_events && cx.blobs.is_some() && self.declared.is_none() {
            options.push(Choice::BlobStoreFails);
        }
        reduction::filter_attempt_faults(&context, &mut options);
        let choice = context.chooser.at(label, options, state).await;
        if !choice.is_free() {
            context.chooser.mark_disturbed((cx.run, cx.call, phase));
        }
        if matches!(choice, Choice::DieBefore | Choice::DieAfter) {
            context.excuse_lost_worker();
        }
        if matches!(choice, Choice::Transient | Choice::Refused | Choice::RequestLost | Choice::DieBefore) {
            self.note_request(phase, (cx.run, cx.call), &cx.effect_key, None);
        }
        match choice {
            Choice::Slow => {
                tokio::time::sleep(SLOW).await;
                self.deliver(phase, cx, input).await
            }
            Choice::Transient => failure(Class::Transient, "try again"),
            Choice::Refused => failure(Class::Refused, "refused"),
            Choice::RequestLost => failure(Class::Unknown, "the request was lost"),
            Choice::Pending => Ok(Outcome::Found(Found::Pending).into()),
            Choice::Lags => Ok(Outcome::Found(Found::NotApplied).into()),
            Choice::CannotTell => Ok(Outcome::Found(Found::CannotTell).into()),
            Choice::DieBefore => context.chooser.die(worker).await,
            Choice::DieAfter => {
                let _ = self.deliver(phase, cx, input).await;
                context.chooser.die(worker).await
            }
            Choice::Disconnect => {
                let attempted = self.deliver(phase, cx, input).await;
                // The worker drops the attempt when its lease ends.
                context.disconnect(worker).await;
                attempted
            }
            Choice::BlobStoreFails => {
                cx.blobs.iter().for_each(|blobs| blobs.simulate_outage());
                self.deliver(phase, cx, input).await
            }
            Choice::ReplyLost => {
                self.deliver(phase, cx, input).await?;
                failure(Class::Unknown, "the reply was lost")
            }
            Choice::Late => {
                let late = contract.verification.map_or(LATE, |verification| verification.settle / 2);
                let key = context.world.sent_as(&cx.effect_key);
                context.world.mark_in_flight(&key);
                tokio::spawn(async move {
                    tokio::time::sleep(late).await;
                    self.context.world.mark_arrived(&key);
                    let _ = self.deliver(phase, cx, input).await;
                    if self.context.has_events {
                        self.context.change();
                        self.context.chooser.wake_driver.notify_one();
                    }
                });
                failure(Class::Unknown, "the request is delayed")
            }
            _ => self.deliver(phase, cx, input).await,
        }
    }

    /// Simulates the request's latency. Returns a guard that occupies the step's limit, if it has one.
    async fn send_request(&self, phase: Phase, cx: &AttemptCx) -> Option<limits::InFlight> {
        let (context, contract) = (&self.context, self.contract());
        let limit = context.with_run(cx.run, |run| context.limit_of(run, contract.name)).await.ok().flatten();
        // Old workers may not know the limit.
        let limit = limit.filter(|_| self.generation == Generation::New);
        let in_flight = limit.map(|limit| limits::begin(context, limit, self.worker));
        let is_congested = limit.is_some() && phase == Phase::Forward && !context.record().competitors.is_empty();
        tokio::time::sleep(if is_congested { CONGESTED.min(contract.timeout / 2) } else { reports::LATENCY }).await;
        in_flight
    }

    fn note_request(&self, phase: Phase, call: (RunId, CallNumber), key: &str, outcome: Option<&Outcome>) {
        let contract = self.contract();
        let is_remote = !contract.is_read_only() && !contract.is_transactional();
        if self.context.has_events && phase == Phase::Forward && is_remote {
            reports::note_request(&self.context, call, &self.context.world.sent_as(key), outcome);
        }
    }

    /// Whether a check may miss an existing effect. That is allowed within the `settle` window. If the step is
    /// `not_idempotent` and declares no window, it is allowed at any time.
    async fn may_lag(&self, phase: Phase, cx: &AttemptCx) -> bool {
        let (contract, context) = (self.contract(), &self.context);
        let (Phase::Check, Some(verification)) = (phase, contract.verification) else { return false };
        let since = context.with_run(cx.run, |run| run.step(cx.call).and_then(|step| step.doubt)).await.ok().flatten();
        // Ignore an unknown outcome recorded at or before the last clock jump: its timestamp may be the time after the
        // jump, although the request was sent much earlier.
        let since = since.filter(|since| Some(*since) > context.record().jumped_to);
        let in_time = || since.is_some_and(|since| context.now() < since.plus(verification.settle));
        let is_unbounded = !verification.declares_settle() && contract.idempotency == Idempotency::NotIdempotent;
        context.world.has_effect(&context.world.sent_as(&cx.effect_key)) && (is_unbounded || in_time())
    }

    /// Reports a bug in the step, its undo or its check, with the step's source location.
    fn report_bug(&self, message: String) {
        let location = self.step.place().map_or_else(String::new, |location| format!("\n  --> {location}"));
        self.context.chooser.report_violation(message + &location);
    }

    /// Executes the request, and records its outcome so that the simulated provider can report it later.
    async fn deliver(&self, phase: Phase, cx: AttemptCx, input: AttemptInput) -> Result<AttemptResult, DecodeError> {
        let (call, key) = ((cx.run, cx.call), cx.effect_key.clone());
        let attempted = self.take_effect(phase, cx, input).await?;
        self.note_request(phase, call, &key, Some(&attempted.outcome));
        Ok(attempted)
    }

    /// Runs the step's code or its model, and compares the outcome with the world.
    async fn take_effect(
        &self,
        phase: Phase,
        cx: AttemptCx,
        input: AttemptInput,
    ) -> Result<AttemptResult, DecodeError> {
        let (contract, world) = (self.contract(), &self.context.world);
        let (key, has_output) = (world.sent_as(&cx.effect_key), input.made.is_some());
        if contract.is_transactional() {
            return self.model_transaction(phase, key);
        }
        if let Some(output) = &self.declared {
            if phase == Phase::Forward {
                apply_modelled_effect(world, contract, &key);
            }
            let outcome = match phase {
                Phase::Forward => Outcome::Done(output()?),
                Phase::Check if world.has_effect(&key) => Outcome::Found(Found::Applied(output()?)),
                Phase::Check => Outcome::Found(Found::NotApplied),
                Phase::Undo => {
                    world.revert_any_form(&key);
                    Outcome::Undone
                }
            };
            return Ok(outcome.into());
        }
        let (existed, own_key) = (world.has_effect(&key), world.sent_as(&cx.key));
        world.announce(&cx.effect_key, cx.effect_target());
        world.announce(&cx.key, cx.target());
        let sent = world.sent(&key);
        let may_lag = self.may_lag(phase, &cx).await;
        world.start_attempt(&key);
        let (label, blobs) = (format!("{} ({})", contract.name, cx.call), cx.blobs.clone());
        let mut attempt = std::pin::pin!(catch_async_panic(self.step.attempt(phase, cx, input)));
        // Count accesses only during a poll, because other tasks use the world while this one is pending.
        let mut used_world = false;
        let attempt = std::future::poll_fn(|task_context| {
            let accesses = world.accesses();
            let polled = attempt.as_mut().poll(task_context);
            used_world |= world.accesses() > accesses;
            polled
        });
        let result = match tokio::time::timeout(contract.timeout.min(LONGEST), attempt).await {
            Ok(Ok(attempted)) => Ok(attempted?.outcome),
            Ok(Err(message)) => Err(format!("{} panics: {message}", describe_phase(phase, &label))),
            Err(_) => Err(format!(
                "{} takes longer than its limit of {:?}, although no delay was injected",
                describe_phase(phase, &label),
                contract.timeout
            )),
        };
        let had_no_overlap = world.end_attempt(&key);
        let outcome = match result {
            Ok(outcome) => outcome,
            Err(message) => {
                let report = FailureReport::internal(Class::Unknown, "simulated", message.clone());
                self.report_bug(message);
                return Ok(Outcome::Failed(report, None).into());
            }
        };
        if used_world || had_no_overlap && world.sent(&key) > sent {
            world.add_user(contract.name);
        }
        if phase == Phase::Forward && had_no_overlap && world.sent(&key) > sent + 1 {
            self.report_bug(format!(
                "{label} sends {} requests in one attempt. If a later request fails, the effects of the earlier ones \
                 remain. The remote service may also drop requests that share a key. Make each request a separate \
                 step",
                world.sent(&key) - sent
            ));
        }
        let uses_world = world.is_used_by(contract.name);
        match (&outcome, phase) {
            // The blob store failed, so the engine reports that error instead of the step's.
            (Outcome::Failed(..), _) if blobs.is_some_and(|blobs| blobs.failure().is_some()) => {}
            (Outcome::Failed(report, None), Phase::Forward) if report.code.as_deref() != Some(UNRECORDABLE) => {
                self.report_bug(format!(
                    "{label} fails with an error that cannot be read back from JSON ({}), so the saga would never see \
                     it: serde cannot tag a variant that holds a plain string or number, so give it a named field",
                    report.message
                ));
            }
            (Outcome::Done(_), Phase::Forward) if !uses_world => apply_modelled_effect(world, contract, &key),
            (Outcome::Undone, Phase::Undo) if !uses_world => world.revert_any_form(&key),
            (Outcome::Undone, Phase::Undo) if world.has_effect(&key) => {
                let hint = if world.was_reverted(&own_key) {
                    ": the undo used its own key; use `cx.effect_key()` to identify the effect"
                } else if world.has_alias(&key) {
                    OTHER_FORM
                } else if !has_output {
                    ": it was called without an output, because the outcome was unknown"
                } else {
                    ""
                };
                // Users' tests compare this message, so it must not change.
                self.report_bug(format!(
                    "the undo of {label} says that it is undone, and the effect is still there{hint}"
                ));
            }
            (Outcome::Failed(report, _), Phase::Undo) if report.class == Class::Refused && !existed => {
                self.report_bug(format!(
                    "the undo of {label} returned a `refused` error when there was nothing to undo ({}): it must \
                     succeed in that case, because an undo may come twice, or after a request that had no effect",
                    report.message
                ));
            }
            (Outcome::Failed(report, _), Phase::Forward)
                if report.class == Class::Refused && existed && contract.idempotency != Idempotency::NotIdempotent =>
            {
                self.report_bug(format!(
                    "{label} returned a `refused` error on a retry, although its earlier attempt took effect ({}): an \
                     idempotent step must return the original result when it is retried after a lost reply",
                    report.message
                ));
            }
            // A lag that the contract allows is not a bug.
            (Outcome::Found(Found::NotApplied), Phase::Check) if existed && !may_lag => {
                let form = if world.has_alias(&key) { OTHER_FORM } else { "" };
                self.report_bug(format!(
                    "the check of {label} returned `NotApplied`, but the effect exists (the check says that it is not \
                     there, and it is){form}; if the check can lag, declare the maximum lag with `settle = \"..\"`"
                ));
            }
            (Outcome::Found(Found::Applied(_)), Phase::Check) if !existed && !contract.is_read_only() => {
                self.report_bug(format!(
                    "the check of {label} returned `Applied`, but the effect does not exist (the check says that it \
                     is there, and it is not)"
                ));
            }
            _ => {}
        }
        Ok(outcome.into())
    }

    /// Models a transactional step, which takes effect exactly when its outcome is committed. Its own code cannot run,
    /// because there is no database.
    fn model_transaction(&self, phase: Phase, key: String) -> Result<AttemptResult, DecodeError> {
        let Some(output) = &self.declared else {
            let name = self.contract().name;
            self.context.chooser.report_violation(format!(
                "`{name}` is transactional, but the simulator has no database: add `.output::<{name}>(..)`"
            ));
            return Ok(Outcome::Interrupted.into());
        };
        let outcome = if phase == Phase::Undo { Outcome::Undone } else { Outcome::Done(output()?) };
        let store = SimulatedStore { context: self.context.clone(), worker: self.worker, generation: self.generation };
        let world = self.context.world.clone();
        // No deduplication by key: every commit takes effect.
        let effect = move || match phase {
            Phase::Undo => world.revert_any_form(&key),
            _ => world.add(&key),
        };
        let commit: Commit =
            Box::new(move |append| Box::pin(async move { store.commit_append(append, None, &effect).await }));
        Ok(AttemptResult { commit: Some(commit), ..outcome.into() })
    }
}

fn describe_phase(phase: Phase, label: &str) -> String {
    match phase {
        Phase::Forward => label.to_owned(),
        Phase::Check => format!("the check of {label}"),
        Phase::Undo => format!("the undo of {label}"),
    }
}

/// Applies the effect as the contract declares it, for a step that does not use the world itself.
fn apply_modelled_effect(world: &super::World, contract: &StepContract, key: &str) {
    world.accept_any_form(key);
    match (contract.reversibility, contract.idempotency) {
        (Reversibility::ReadOnly, _) => {}
        (_, Idempotency::NotIdempotent) => world.add(key),
        _ => drop(world.apply(key)),
    }
}

fn options(contract: &StepContract, phase: Phase) -> Vec<Choice> {
    if contract.is_transactional() {
        // The remaining faults are injected when the transaction commits.
        let mut options = vec![Choice::Go, Choice::Transient, Choice::DieBefore];
        options.extend((phase == Phase::Undo || !contract.retriable).then_some(Choice::Refused));
        return options;
    }
    let mut options = vec![Choice::Go, Choice::Transient, Choice::DieBefore, Choice::DieAfter];
    match phase {
        Phase::Forward => {
            options.extend([Choice::RequestLost, Choice::ReplyLost]);
            options.extend((!contract.retriable).then_some(Choice::Refused));
            // A late effect can only be handled if a settle window bounds the delay, or if the remote service rejects a
            // request that arrives after its undo.
            let window = contract.verification.is_some_and(|verification| verification.declares_settle());
            let late = window || contract.undo_is_safe_when_absent();
            options.extend(late.then_some(Choice::Late));
        }
        Phase::Check => options.extend([Choice::Pending, Choice::CannotTell]),
        Phase::Undo => options.extend([Choice::RequestLost, Choice::ReplyLost, Choice::Refused]),
    }
    options
}
