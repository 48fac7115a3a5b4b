//! A wrapper around each step that injects faults into whole attempts.
//!
//! The wrapped step runs either the user's code or a model with a declared output. The *world* is the
//! simulator's ledger of effects. To *deliver* a request is to run the step, so that its effect reaches the world.

mod options;

use super::choice::Choice;
use super::context::Context;
use super::events::{self, outages, reports, restores};
use super::invariants::{backoff, base, keys, limits, once};
use super::local_error;
use super::long_retries::EXPLORED_ATTEMPTS;
use super::long_steps;
use super::network::link::{arrive_before_next_attempt, arrive_late, finish_arrivals, keep_in_progress, late_delay};
use super::provider::StoredError;
use super::real_env::RealEnv;
use super::real_env_attempt::RealEnvAttempt;
use super::real_step::{Outside, RealAttempt, apply_modelled_effect};
use super::record::{Generation, Killed};
use super::second_run;
use super::store::SimulatedStore;
use saga_engine::authoring::step::Commit;
use saga_engine::authoring::step_table::{AnyStep, ApplyHooks, AttemptFuture, AttemptInput, AttemptResult};
use saga_engine::authoring::{AttemptCx, CheckResult, DecodeError, FailureReport};
use saga_model::contract::{Class, DEFAULT_MEMORY, Idempotency, StepContract};
use saga_model::decide::{Outcome, RetryDefaults, can_resume};
use saga_model::journal::{Phase, Run};
use saga_model::payload::{Payload, PayloadError};
use saga_model::run::{CallNumber, RunId};
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// The delay of a slow attempt, which lets concurrent attempts finish first.
const SLOW: Duration = Duration::from_millis(1);

/// How long an attempt holds its permit when other runs compete for the same limit. Long enough to make them wait.
const CONGESTED: Duration = Duration::from_secs(10);

/// Produces the output of a modelled step.
pub(crate) type Declared = Arc<dyn Fn() -> Result<Payload, DecodeError> + Send + Sync>;

/// The code and environment that first executed each call, for old and for new workers.
/// The key includes the step's name, because a restored run can use a call number for another step.
pub(crate) type FirstSenders = Arc<Mutex<[HashMap<(RunId, CallNumber, &'static str), Arc<dyn AnyStep>>; 2]>>;

#[derive(Clone)]
pub(crate) struct FaultInjector {
    pub(crate) step: Arc<dyn AnyStep>,
    pub(crate) context: Arc<Context>,
    pub(crate) worker: u32,
    pub(crate) generation: Generation,
    pub(crate) declared: Option<Declared>,
    pub(crate) outside: Outside,
    pub(crate) retries: RetryDefaults,
    pub(crate) first_senders: FirstSenders,
    /// The hooks of one attempt in the real environment.
    pub(crate) hooks: Option<ApplyHooks>,
}

/// Whether faults can hit the individual requests that a step's code sends. They cannot if the attempt already has a
/// fault as a whole.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RequestFaults {
    On,
    Off,
}

/// What earlier faults and events mean for a new attempt. For example, an outage that began before the attempt rejects
/// it, and no new fault is chosen.
struct Conditions {
    /// The attempt's failure, if the service rejects it.
    rejection: Option<FailureReport>,
    /// Whether the service performs the request, but its reply is lost.
    loses_reply: bool,
    /// Whether the attempt gets no choice point, because it waits out a lasting fault or is one of many retries.
    is_skipped: bool,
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

    fn with_hooks(&self, hooks: &ApplyHooks) -> Option<Arc<dyn AnyStep>> {
        self.real_env()?;
        Some(Arc::new(FaultInjector { hooks: Some(hooks.clone()), ..self.clone() }))
    }

    fn attempt(&self, phase: Phase, cx: AttemptCx, input: AttemptInput) -> AttemptFuture {
        let injector = self.clone();
        Box::pin(async move {
            let context = injector.context.clone();
            let worker = injector.worker;
            let run = cx.run;
            let call = cx.call;
            let policy = injector.retries.policy(injector.contract(), phase);
            context.record().attempt_starts.insert((run, call), Instant::now());
            context.chooser.start_attempt(injector.contract().function(), run, call);
            let attempted = injector.perform(phase, cx, input).await?;
            backoff::note_outcome(&context, (run, call), phase, policy, &attempted.outcome).await;
            context.chooser.end_attempt(worker, run, call, &attempted.outcome);
            Ok(attempted)
        })
    }
}

impl FaultInjector {
    /// Runs one attempt: checks the invariants, chooses a fault, and acts it out.
    async fn perform(self, phase: Phase, cx: AttemptCx, input: AttemptInput) -> Result<AttemptResult, DecodeError> {
        let context = self.context.clone();
        let worker = self.worker;
        let contract = self.contract();
        context.chooser.gate(worker).await;
        let label = format!("worker {worker} {} {} ({}), attempt {}", verb(phase), contract.name, cx.call, cx.attempt);
        self.note_start(phase, &cx, &label).await;
        let _limit_guard = if context.has_events { self.send_request(phase, &cx).await } else { None };
        finish_arrivals(&context, &cx).await;

        let call = (cx.run, cx.call);
        let Conditions { rejection, loses_reply, is_skipped } = self.conditions(phase, &cx).await;
        if let Some(report) = rejection {
            return Ok(Outcome::Failed(report, None).into());
        }
        if loses_reply {
            self.deliver(phase, cx, input, RequestFaults::Off).await?;
            return Ok(simulated_failure(Class::Unknown, "the reply was lost"));
        }
        if is_skipped || !events::is_explored(&context, cx.run) {
            return self.deliver(phase, cx, input, RequestFaults::Off).await;
        }

        let choice = self.choose_fault(phase, &cx, label).await;
        if phase == Phase::Forward && second_run::take_check(&context, &*self.step) {
            let checked = self.take_effect(Phase::Check, cx.clone(), input.clone(), RequestFaults::Off).await?;
            second_run::judge_check(&context, &*self.step, &checked.outcome).await;
        }
        match choice {
            Choice::Slow => {
                tokio::time::sleep(SLOW).await;
                self.deliver(phase, cx, input, RequestFaults::Off).await
            }
            Choice::Transient => Ok(simulated_failure(Class::Transient, "try again")),
            Choice::Refused => Ok(simulated_failure(Class::Refused, "refused")),
            Choice::RequestLost => Ok(simulated_failure(Class::Unknown, "the request was lost")),
            Choice::Pending => Ok(Outcome::Found(CheckResult::Pending).into()),
            Choice::Lags => Ok(Outcome::Found(CheckResult::NotApplied).into()),
            Choice::CannotTell => Ok(Outcome::Found(CheckResult::CannotTell).into()),
            Choice::DieBefore => context.chooser.die(worker).await,
            Choice::DieAfter => {
                let _ = self.deliver(phase, cx, input, RequestFaults::Off).await;
                context.chooser.die(worker).await
            }
            Choice::Killed => {
                self.kill(cx, input).await;
                context.chooser.die(worker).await
            }
            Choice::Disconnect => {
                let attempted = self.deliver(phase, cx, input, RequestFaults::Off).await;
                // The worker drops the attempt when its lease ends.
                context.disconnect(worker).await;
                attempted
            }
            Choice::BlobStoreFails => {
                cx.blobs.iter().for_each(|blobs| blobs.simulate_outage());
                self.deliver(phase, cx, input, RequestFaults::Off).await
            }
            Choice::ReplyLost => {
                self.deliver(phase, cx, input, RequestFaults::Off).await?;
                Ok(simulated_failure(Class::Unknown, "the reply was lost"))
            }
            Choice::Late => {
                let late_cx = cx.clone();
                let arrival = async move { drop(self.deliver(phase, late_cx, input, RequestFaults::Off).await) };
                arrive_before_next_attempt(&context, contract, &cx, late_delay(contract), arrival);
                Ok(simulated_failure(Class::Unknown, "the request is delayed"))
            }
            Choice::InProgress => {
                self.keep_in_progress(cx, input).await;
                Ok(simulated_failure(Class::Unknown, "the request is still in progress"))
            }
            Choice::DieAfterCheckpoint => {
                context.allow_delays_of_lost_worker();
                let _ = match self.real_env_attempt(phase) {
                    Some(attempt) => RealEnvAttempt { stops_at_checkpoint: true, ..attempt }.run(cx, input).await,
                    None => {
                        let reporter = cx.reporter.clone();
                        long_steps::until_checkpoint(reporter, self.deliver(phase, cx, input, RequestFaults::Off)).await
                    }
                };
                context.chooser.die(worker).await
            }
            Choice::Stall => {
                self.keep_in_progress(cx, input).await;
                std::future::pending().await
            }
            Choice::Stopped => self.stop(phase, cx, input).await,
            Choice::LocalError => {
                let real = self.deliver(phase, cx.clone(), input.clone(), RequestFaults::Off).await?;
                Ok(simulated_failure(local_error::class(real, cx, input).await?, local_error::MESSAGE))
            }
            Choice::StoredError => {
                if phase == Phase::Forward {
                    self.deliver(phase, cx.clone(), input, RequestFaults::Off).await?;
                }
                Ok(self.store_error(phase, &cx, Class::Unknown))
            }
            Choice::StoredRefusal => Ok(self.store_error(phase, &cx, Class::Refused)),
            Choice::KeyForgotten => {
                let attempted = self.deliver(phase, cx, input, RequestFaults::Off).await;
                let memory = contract.remembered().unwrap_or(DEFAULT_MEMORY);
                context.record().faults.forgotten.push((call, phase, Instant::now() + memory));
                context.disconnect_for(worker, memory).await;
                attempted
            }
            _ => self.deliver_with_faults(phase, cx, input).await,
        }
    }

    /// Reports a violated invariant under the attempt's `label`, and records the attempt for later checks.
    async fn note_start(&self, phase: Phase, cx: &AttemptCx, label: &str) {
        let context = &self.context;
        if let Some(violation) = self.check_start(phase, cx).await {
            context.chooser.report_violation(format!("{label}: {violation}"));
        }
        if phase == Phase::Forward && self.generation == Generation::Old {
            once::note_old_request(context, (cx.run, cx.call), self.contract().name).await;
        }
        restores::note_attempt(context, phase, &cx.key).await;
    }

    /// Checks the invariants that must hold when an attempt starts.
    async fn check_start(&self, phase: Phase, cx: &AttemptCx) -> Option<String> {
        let context = &self.context;
        let too_early = backoff::check(context, (cx.run, cx.call), phase).await;
        if !context.chooser.is_past_schedule() {
            return None;
        }
        base::check_attempt(context, self.contract(), phase, cx)
            .await
            .or(too_early)
            .or(keys::check(context, phase, cx).await)
    }

    /// Returns what earlier faults and events mean for this attempt.
    async fn conditions(&self, phase: Phase, cx: &AttemptCx) -> Conditions {
        let context = &self.context;
        let contract = self.contract();
        let call = (cx.run, cx.call);
        let outages::Arrival { failure, loses_reply, is_probe } = outages::arrive(context, call).await;
        let rejection = failure.or_else(|| context.record().faults.rejection(contract, phase, cx));

        let is_repeated_check = phase == Phase::Check && cx.attempt > 1;
        let is_polling = is_repeated_check && context.record().faults.is_in_progress(call);
        let must_fail = loses_reply || rejection.is_some();
        let is_late_probe = is_probe && cx.attempt > EXPLORED_ATTEMPTS;
        let is_waiting = is_polling || must_fail || is_late_probe;
        let is_skipped = context.record().long_retries.skips_attempt(&self.retries, contract, phase, cx, is_waiting);
        Conditions { rejection, loses_reply, is_skipped }
    }

    /// Chooses the attempt's fault, and records it for the invariants. Never completes if the execution is pruned.
    async fn choose_fault(&self, phase: Phase, cx: &AttemptCx, label: String) -> Choice {
        let context = &self.context;
        let state = context.state_hash(cx.run, &format!("{} {}", verb(phase), cx.call), &[]).await;
        let options = self.options(phase, cx).await;
        let choice = context.chooser.at(label, options, state).await;
        if !choice.is_free() {
            context.chooser.mark_disturbed((cx.run, cx.call, phase));
        }
        if matches!(choice, Choice::DieBefore | Choice::DieAfter | Choice::Killed) {
            context.allow_delays_of_lost_worker();
        }
        // These requests are never delivered, but the simulated provider can still report that they have failed.
        if matches!(choice, Choice::Transient | Choice::Refused | Choice::RequestLost | Choice::DieBefore) {
            self.note_request(phase, (cx.run, cx.call), &cx.effect_key, None);
        }
        choice
    }

    async fn keep_in_progress(&self, cx: AttemptCx, input: AttemptInput) {
        let injector = self.clone();
        let late_cx = cx.clone();
        let arrival = async move {
            let late_cx = late_cx.with_timeout(injector.contract().timeout);
            drop(injector.deliver(Phase::Forward, late_cx, input, RequestFaults::Off).await);
        };
        keep_in_progress(&self.context, self.contract(), &cx, arrival).await;
    }

    /// Sends the request, and has the driver stop the worker. Never completes, so the engine interrupts the attempt.
    async fn stop(&self, phase: Phase, cx: AttemptCx, input: AttemptInput) -> Result<AttemptResult, DecodeError> {
        let call = (cx.run, cx.call);
        let is_resumable = can_resume(self.contract(), cx.reporter.has_checkpoints);
        if phase == Phase::Forward {
            self.keep_in_progress(cx, input).await;
        } else {
            self.deliver(phase, cx, input, RequestFaults::Off).await?;
        }
        if is_resumable {
            long_steps::use_up_budget(&self.context, self.worker, call).await;
        }
        self.context.record().stopping = Some(self.generation);
        self.context.chooser.wake_driver.notify_one();
        std::future::pending().await
    }

    fn store_error(&self, phase: Phase, cx: &AttemptCx, class: Class) -> AttemptResult {
        let stored = StoredError { call: (cx.run, cx.call), phase, key: cx.key.clone(), class, is_marked: false };
        let outcome = Outcome::Failed(stored.report(), None);
        self.context.record().faults.stored.push(stored);
        outcome.into()
    }

    /// Tells the store that the worker is dead, and delivers its request. A request that must not be repeated arrives
    /// just before the lease ends, which is the latest time that the engine allows for.
    async fn kill(self, cx: AttemptCx, input: AttemptInput) {
        let context = self.context.clone();
        let row = context.store.run(cx.run).await.ok().flatten();
        let Some((worker, lease_end)) = row.and_then(|row| row.worker.zip(row.due)) else { return };
        context.record().killed.push(Killed { worker, call: (cx.run, cx.call), lease_end });
        let key = context.world.sent_as(&cx.effect_key);
        let is_late = !self.contract().may_be_sent_again();
        let arrival = async move { drop(self.deliver(Phase::Forward, cx, input, RequestFaults::Off).await) };
        if is_late {
            let delay = lease_end.since(context.now()).saturating_sub(Duration::from_secs(1));
            arrive_late(context, delay, key, arrival);
        } else {
            arrival.await;
        }
    }

    /// Simulates the request's latency. Returns a guard that occupies the step's limit, if it has one.
    async fn send_request(&self, phase: Phase, cx: &AttemptCx) -> Option<limits::InFlight> {
        let context = &self.context;
        let contract = self.contract();
        let limit = context.with_run(cx.run, |run| context.keyed_limit_of(run, cx.call)).await.ok().flatten();
        // Old workers may not know the limit.
        let limit = if self.generation == Generation::New { limit } else { None };
        let in_flight = limit.map(|limit| limits::begin(context, limit, self.worker));
        let is_congested = in_flight.is_some() && phase == Phase::Forward && !context.record().competitors.is_empty();
        tokio::time::sleep(if is_congested { CONGESTED.min(contract.timeout / 2) } else { reports::LATENCY }).await;
        in_flight
    }

    fn note_request(&self, phase: Phase, call: (RunId, CallNumber), key: &str, outcome: Option<&Outcome>) {
        if self.context.has_events && phase == Phase::Forward && reports::is_remote(self.contract()) {
            reports::note_request(&self.context, call, &self.context.world.sent_as(key), outcome);
        }
    }

    /// Whether a check may miss an existing effect. That is allowed for the time of `settle`. If the step is
    /// `not_idempotent` and declares none, it is allowed at any time.
    async fn may_lag(&self, phase: Phase, cx: &AttemptCx) -> bool {
        let contract = self.contract();
        let context = &self.context;
        let (Phase::Check, Some(verification)) = (phase, contract.verification) else { return false };
        let doubt_of_call = |run: &Run| run.step(cx.call).and_then(|step| step.doubt);
        let unknown_since = context.with_run(cx.run, doubt_of_call).await.ok().flatten();
        // Ignore an unknown outcome recorded at or before the last clock jump: its timestamp may be the time after the
        // jump, although the request was sent much earlier.
        let unknown_since = unknown_since.filter(|since| Some(*since) > context.record().jumped_to);
        let is_settling = || unknown_since.is_some_and(|since| context.now() < since.plus(verification.settle));
        let is_unbounded = !verification.declares_settle() && contract.idempotency == Idempotency::NotIdempotent;
        if !context.world.has_effect(&context.world.sent_as(&cx.effect_key)) {
            return false;
        }
        is_unbounded || is_settling()
    }

    /// Executes the request, and records its outcome so that the simulated provider can report it later.
    async fn deliver(
        &self,
        phase: Phase,
        cx: AttemptCx,
        input: AttemptInput,
        faults: RequestFaults,
    ) -> Result<AttemptResult, DecodeError> {
        let call = (cx.run, cx.call);
        let key = cx.effect_key.clone();
        let attempted = self.take_effect(phase, cx, input, faults).await?;
        self.note_request(phase, call, &key, Some(&attempted.outcome));
        once::after_effect(&self.context).await;
        Ok(attempted)
    }

    /// Runs the step's code or its model.
    async fn take_effect(
        &self,
        phase: Phase,
        cx: AttemptCx,
        input: AttemptInput,
        faults: RequestFaults,
    ) -> Result<AttemptResult, DecodeError> {
        let contract = self.contract();
        let world = &self.context.world;
        let key = world.sent_as(&cx.effect_key);
        let has_faults = faults == RequestFaults::On;
        if let Some(attempt) = self.real_env_attempt(phase) {
            return RealEnvAttempt { has_faults, ..attempt }.run(cx, input).await;
        }
        if contract.is_transactional() {
            return self.model_transaction(phase, key);
        }
        if let Some(output) = &self.declared {
            if phase == Phase::Forward {
                apply_modelled_effect(world, contract, &key);
            }
            let outcome = match phase {
                Phase::Forward => Outcome::Done(output()?),
                Phase::Check if world.has_effect(&key) => Outcome::Found(CheckResult::Applied(output()?)),
                Phase::Check => Outcome::Found(CheckResult::NotApplied),
                Phase::Undo => {
                    world.revert_any_form(&key);
                    Outcome::Undone
                }
            };
            return Ok(outcome.into());
        }
        let may_lag = self.may_lag(phase, &cx).await;
        let step = &self.sender(&cx);
        let attempt = RealAttempt { step, has_faults, may_lag, ..self.real(phase) };
        long_steps::run(cx.reporter.clone(), attempt.run(cx, input)).await
    }

    /// Returns the code and environment for an attempt. Some tests keep a service's state in the environment, such as a
    /// map of payments, and a new worker starts with an empty one. Such a test would fail only because of the extra
    /// schedules with a secondary or a free fault. In those, a call therefore keeps the environment that first ran it.
    fn sender(&self, cx: &AttemptCx) -> Arc<dyn AnyStep> {
        let mut senders = self.first_senders.lock().unwrap_or_else(PoisonError::into_inner);
        let call = (cx.run, cx.call, self.contract().name);
        let first = senders[self.generation as usize].entry(call).or_insert_with(|| self.step.clone());
        let chooser = &self.context.chooser;
        if chooser.has_free_fault || chooser.has_taken(Choice::is_secondary) {
            first.clone()
        } else {
            self.step.clone()
        }
    }

    /// Returns the real environment, if the step's code runs in one.
    fn real_env(&self) -> Option<&Arc<RealEnv>> {
        if self.declared.is_none() { self.context.real_env.as_ref() } else { None }
    }

    fn real_env_attempt(&self, phase: Phase) -> Option<RealEnvAttempt<'_>> {
        let FaultInjector { step, context, hooks, .. } = self;
        let env = self.real_env()?;
        let worker = self.worker;
        Some(RealEnvAttempt { step, context, env, hooks, worker, phase, has_faults: false, stops_at_checkpoint: false })
    }

    fn real(&self, phase: Phase) -> RealAttempt<'_> {
        let FaultInjector { step, context, outside, .. } = self;
        RealAttempt { step, context, outside, phase, has_faults: false, may_lag: false }
    }

    /// Executes an attempt that has no fault as a whole, so that faults can hit its requests.
    ///
    /// The engine calls a check only after one or more faults, which leaves few or none for the check's own requests.
    /// With mocks, the check is therefore also tried before and after a step's first attempt on the happy path. With a
    /// fake, it is tried only afterwards, because only the attempt shows whether the step uses the simulated network.
    async fn deliver_with_faults(
        &self,
        phase: Phase,
        cx: AttemptCx,
        input: AttemptInput,
    ) -> Result<AttemptResult, DecodeError> {
        let contract = self.contract();
        let chooser = &self.context.chooser;
        let runs_user_code = self.declared.is_none() && !contract.is_transactional();
        let is_first_write = phase == Phase::Forward && cx.attempt == 1 && !contract.is_read_only();
        let verification = match contract.verification {
            Some(verification) if runs_user_code && is_first_write && chooser.is_happy_path() => verification,
            _ => return self.deliver(phase, cx, input, RequestFaults::On).await,
        };
        let has_mocks = self.outside.traffic.has_mocks();
        if has_mocks {
            self.real(Phase::Check).run(cx.clone(), input.clone()).await?;
        }
        let attempted = self.deliver(phase, cx.clone(), input.clone(), RequestFaults::On).await?;
        let uses_network = has_mocks || self.context.world.is_network_user(contract.function());
        if uses_network && matches!(attempted.outcome, Outcome::Done(_)) && chooser.is_happy_path() {
            let may_lag = verification.declares_settle();
            RealAttempt { has_faults: true, may_lag, ..self.real(Phase::Check) }.run(cx, input).await?;
        }
        Ok(attempted)
    }

    /// Models a transactional step, which takes effect exactly when its outcome is committed. Its own code cannot run,
    /// because there is no database.
    fn model_transaction(&self, phase: Phase, key: String) -> Result<AttemptResult, DecodeError> {
        let Some(output) = &self.declared else {
            let (_, name) = self.contract().function();
            self.context.chooser.report_violation(format!(
                "`{name}` is transactional, but the simulator has no database: use `.real_environment(..)`, or replace \
                 the step with `.output::<{name}>(..)`"
            ));
            return Ok(Outcome::Interrupted.into());
        };
        let outcome = if phase == Phase::Undo { Outcome::Undone } else { Outcome::Done(output()?) };
        let store = SimulatedStore::new(self.context.clone(), self.worker, self.generation);
        let world = self.context.world.clone();
        // No deduplication by key: every commit takes effect.
        let effect = move || match phase {
            Phase::Undo => world.revert_any_form(&key),
            _ => world.add(&key),
        };
        let commit: Commit = Box::new(move |append| {
            Box::pin(async move {
                let result = store.commit_append(append, None, &effect).await;
                once::after_effect(&store.context).await;
                result
            })
        });
        Ok(AttemptResult { commit: Some(commit), ..outcome.into() })
    }
}

fn verb(phase: Phase) -> &'static str {
    match phase {
        Phase::Forward => "runs",
        Phase::Check => "checks",
        Phase::Undo => "undoes",
    }
}

fn simulated_failure(class: Class, message: &str) -> AttemptResult {
    Outcome::Failed(FailureReport::internal(class, "simulated", message), None).into()
}
