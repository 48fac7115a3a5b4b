//! Calls of one step, check or undo with a test context.

use crate::attempt::{Failed, Request, Success, TestRun};
use crate::fail;
use saga_engine::authoring::reporter::Reporter;
use saga_engine::authoring::step_table::bind_step;
use saga_engine::authoring::test_hooks::{self, TestAttempt};
use saga_engine::authoring::{
    AttemptCx, Call, CheckResult, Done, FindsEnvironment, Provides, Step, StepCx, StepOutput, UndoCx,
};
use saga_model::contract::{DEFAULT_TIMEOUT, Defaults};
use saga_model::exchange::{Exchange, Reread, Saga};
use saga_model::journal::{Phase, RunContext};
use saga_model::journaled::Journaled;
use saga_model::key::KeyTarget;
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// A substitute for one run, in which a test calls steps: `TestCx::new(env).call(|cx| charge(cx, 500)).run().await`.
///
/// `P` is the environment, as an engine would have it. Each `TestCx` has a new run ID, and so new keys. It also has an
/// in-memory blob store.
///
/// A transactional step needs its store in the environment. Its transaction commits if the step succeeds, and rolls
/// back otherwise. Each such attempt leaves one ended run of the saga `unit_test` in that store.
pub struct TestCx<P = ()> {
    env: Arc<P>,
    pub(crate) run: Arc<TestRun>,
    tenant: Arc<str>,
    context: RunContext,
    attempt: u32,
    time_left: Option<Duration>,
    defaults: Defaults,
}

impl<P> fmt::Debug for TestCx<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TestCx").field("run", &self.run.id).finish_non_exhaustive()
    }
}

impl<P: Send + Sync + 'static> TestCx<P> {
    /// Creates a context with this environment. Pass `()` if the steps need none.
    pub fn new(env: P) -> TestCx<P> {
        TestCx::shared(Arc::new(env), Arc::new(TestRun::new(None)))
    }

    pub(crate) fn shared(env: Arc<P>, run: Arc<TestRun>) -> TestCx<P> {
        TestCx {
            env,
            run,
            tenant: "".into(),
            context: RunContext::default(),
            attempt: 1,
            time_left: None,
            defaults: Defaults::V0,
        }
    }

    /// Selects the version of the defaults, as `EngineBuilder::defaults` does. It decides which 404 a step's check
    /// trusts.
    pub fn defaults(self, defaults: Defaults) -> Self {
        TestCx { defaults, ..self }
    }

    /// Sets the tenant. By default there is none.
    pub fn tenant(self, tenant: &str) -> Self {
        TestCx { tenant: tenant.into(), ..self }
    }

    /// Adds a value to the run's context, as `StartRun::context` does.
    ///
    /// # Panics
    /// Panics if a start would refuse the context.
    #[track_caller]
    pub fn context(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.context.insert(name, value);
        if let Err(message) = self.context.validate() {
            fail(format_args!("{message}"));
        }
        self
    }

    /// Sets the attempt number that contexts report. The default is 1. See also [`TestCall::attempt`].
    pub fn attempt(self, attempt: u32) -> Self {
        TestCx { attempt, ..self }
    }

    /// Sets the time that contexts report as left. The default is the step's timeout, which applies in any case.
    pub fn time_left(self, time_left: Duration) -> Self {
        TestCx { time_left: Some(time_left), ..self }
    }

    /// Cancels the run, before or during an attempt. Steps and checks see the cancellation, but undos do not.
    pub fn cancel(&self) {
        self.run.cancellation.cancel();
    }

    /// Returns the environment.
    pub fn env(&self) -> &P {
        &self.env
    }

    /// Returns the ID of the run. It is unique, so inputs that must be fresh can include it.
    pub fn run_id(&self) -> RunId {
        self.run.id
    }

    /// Prepares a call, written as in a body but without `.await`: `test.call(|cx| charge(cx, 500))`.
    ///
    /// Each call has its own keys, which its step, check and undo share.
    ///
    /// # Panics
    /// Panics if an input cannot be serialized, or is evidence from another `TestCx`.
    #[track_caller]
    pub fn call<S>(&self, call: impl for<'a> FnOnce(&'a mut Saga) -> Call<'a, S>) -> TestCall<S>
    where
        S: Step<Lookup: FindsEnvironment<S::Env, P>>,
    {
        let name = S::CONTRACT.name;
        let mut saga = Saga { exchange: Exchange::new(self.run.id) };
        let (inputs, consumes) = match test_hooks::call_inputs(call(&mut saga)) {
            Ok(inputs) => inputs,
            Err(error) => fail(format_args!("`{name}` cannot be called: {error}")),
        };
        let mut context = self.test_attempt(self.run.next_call(), name, S::CONTRACT.timeout);
        context.needs_described_not_found = self.defaults.needs_described_not_found(&S::CONTRACT);
        let env = self.env.clone();
        TestCall {
            request: Request {
                step: bind_step::<S, P>(env.clone()),
                inputs,
                read_output: Reread::of::<S::Output>,
                consumes,
                context,
            },
            run: self.run.clone(),
            with_env: Arc::new(move |cx| test_hooks::step_cx(env.clone(), S::Lookup::find, cx)),
        }
    }

    /// Creates the evidence of a step without running it: `test.done::<reserve>(7).await`.
    ///
    /// The evidence is valid only for the calls of this context, and a real run rejects it. The method is `async` so
    /// that the compiler also rejects it in a saga's body.
    ///
    /// # Panics
    /// Panics if the output cannot be journaled.
    pub async fn done<S: Step>(&self, output: S::Output) -> Done<S> {
        let call = self.run.next_call();
        self.run.ledger().evidence.push((call, serialize::<S>(&output)));
        test_hooks::evidence(self.run.id, call, output)
    }

    /// Returns a context for calling a check or a helper function directly.
    ///
    /// It is the context of a lookup, so the HTTP client sends no idempotency key. Its key belongs to no step. To share
    /// keys with a step, use [`TestCall::step_cx`].
    pub fn step_cx<E: 'static>(&self) -> StepCx<E>
    where
        P: Provides<E>,
    {
        test_hooks::check_cx(self.direct(Phase::Check))
    }

    /// Returns a context for calling an undo directly. Its `effect_key` is the `key` of [`TestCx::step_cx`].
    pub fn undo_cx<E: 'static>(&self) -> UndoCx<E>
    where
        P: Provides<E>,
    {
        test_hooks::undo_cx(self.direct(Phase::Undo))
    }

    fn direct<E: 'static>(&self, phase: Phase) -> StepCx<E>
    where
        P: Provides<E>,
    {
        let cx = self.test_attempt(CallNumber(0), "test", DEFAULT_TIMEOUT).context(phase, None);
        test_hooks::step_cx(self.env.clone(), <P as Provides<E>>::provide, cx)
    }

    fn test_attempt(&self, call: CallNumber, step: &'static str, timeout: Duration) -> TestAttempt {
        TestAttempt {
            run: self.run.id,
            tenant: self.tenant.clone(),
            run_context: self.context.clone(),
            call,
            effect_key: KeyTarget::effect(self.run.id, call).long_key(step),
            undo_key: KeyTarget::undo(self.run.id, call, None).long_key(step),
            attempt: self.attempt,
            time_left: self.time_left.unwrap_or(timeout),
            needs_described_not_found: false,
            cancellation: self.run.cancellation.clone(),
            blobs: self.run.blobs.clone(),
            reporter: Arc::default(),
        }
    }
}

/// One call of the step `S`, with fixed inputs and keys. Created by [`TestCx::call`].
///
/// Each method makes one attempt, and can be repeated. Inputs and outputs are serialized and deserialized, as in a run.
#[must_use = "nothing is called until you await `run`, `check` or `undo`"]
pub struct TestCall<S: Step> {
    pub(crate) request: Request,
    pub(crate) run: Arc<TestRun>,
    with_env: Arc<dyn Fn(AttemptCx) -> StepCx<S::Env> + Send + Sync>,
}

impl<S: Step> fmt::Debug for TestCall<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TestCall").field("key", &self.key()).finish_non_exhaustive()
    }
}

impl<S: Step> TestCall<S> {
    /// Returns the same call with another attempt number: `call.attempt(2).run().await`.
    pub fn attempt(&self, attempt: u32) -> TestCall<S> {
        let mut request = self.request.clone();
        request.context.attempt = attempt;
        TestCall { request, run: self.run.clone(), with_env: self.with_env.clone() }
    }

    /// Returns the same call as after an attempt that has saved this checkpoint.
    ///
    /// # Panics
    /// Panics if the checkpoint cannot be journaled.
    #[track_caller]
    pub fn with_checkpoint<T: Journaled>(mut self, checkpoint: &T) -> TestCall<S> {
        match Payload::round_tripped(checkpoint) {
            Ok(checkpoint) => self.request.context.reporter = Arc::new(Reporter::resuming(Some(checkpoint))),
            Err(error) => fail(format_args!("the checkpoint of `{}`: {error}", S::CONTRACT.name)),
        }
        self
    }

    /// Returns the last checkpoint, which the call's next attempt, its check and its undo read.
    ///
    /// # Panics
    /// Panics if the checkpoint is not a `T`.
    #[track_caller]
    pub fn checkpoint<T: Journaled>(&self) -> Option<T> {
        match self.request.context.reporter.checkpoint()?.read() {
            Ok(checkpoint) => Some(checkpoint),
            Err(error) => fail(format_args!("the checkpoint of `{}`: {error}", S::CONTRACT.name)),
        }
    }

    /// Returns the progress that the call has reported last. A unit test does not enforce the step's `heartbeat`.
    pub fn progress(&self) -> Option<String> {
        self.request.context.reporter.progress()
    }

    /// Returns the idempotency key of the step and its check. It is the undo's `effect_key`.
    pub fn key(&self) -> String {
        self.request.context.key(Phase::Forward)
    }

    /// Returns the idempotency key of the undo's own request.
    pub fn undo_key(&self) -> String {
        self.request.context.key(Phase::Undo)
    }

    /// Returns the context that the check gets. Use it to call the check directly, or for `key_in`.
    ///
    /// It has the step's key, but the HTTP client does not send that key with a lookup.
    pub fn step_cx(&self) -> StepCx<S::Env> {
        test_hooks::check_cx((self.with_env)(self.request.context.context(Phase::Check, None)))
    }

    /// Returns the context that the undo gets, for calling the undo directly.
    pub fn undo_cx(&self) -> UndoCx<S::Env> {
        test_hooks::undo_cx((self.with_env)(self.request.context.context(Phase::Undo, None)))
    }

    /// Runs the step. The evidence dereferences to the output, and later calls of the same context accept it.
    ///
    /// # Errors
    /// Returns the step's own error.
    ///
    /// # Panics
    /// Panics if the step fails without an error value: it panics or times out, its output cannot be journaled, or its
    /// transaction cannot begin or commit.
    pub async fn run(&self) -> Result<Done<S>, S::Error> {
        let Success::Done(output) = self.send(Phase::Forward, None).await? else { unexpected::<S>() };
        let call = self.request.context.call;
        let value = deserialize::<S>(&output);
        let evidence = &mut self.run.ledger().evidence;
        evidence.retain(|(known, _)| *known != call);
        evidence.push((call, output));
        Ok(test_hooks::evidence(self.run.id, call, value))
    }

    /// Returns whether an attempt of the step succeeded or left its outcome unknown, and no undo has succeeded since.
    ///
    /// The class of an error does not tell: a converted error, such as that of `or_transient()`, counts as unknown.
    pub fn has_possible_effect(&self) -> bool {
        self.run.ledger().effects.iter().any(|effect| effect.request.context.call == self.request.context.call)
    }

    /// Runs the step's check.
    ///
    /// # Errors
    /// Returns the check's error.
    ///
    /// # Panics
    /// Panics like [`TestCall::run`], if the step has no check, or if the check fails with another error type than the
    /// step's. Call such a check directly, with [`TestCall::step_cx`].
    pub async fn check(&self) -> Result<CheckResult<S::Output>, S::Error> {
        if S::CONTRACT.verification.is_none() {
            fail(format_args!("`{}` has no check: it does not declare `verifiable`", S::CONTRACT.name));
        }
        let Success::Found(found) = self.send(Phase::Check, None).await? else { unexpected::<S>() };
        Ok(match found {
            CheckResult::Applied(output) => CheckResult::Applied(deserialize::<S>(&output)),
            CheckResult::NotApplied => CheckResult::NotApplied,
            CheckResult::Pending => CheckResult::Pending,
            CheckResult::CannotTell => CheckResult::CannotTell,
        })
    }

    /// Runs the step's undo. Pass `StepOutput::Known(&output)`, or `StepOutput::Unknown` as after a lost reply.
    ///
    /// # Errors
    /// Returns the undo's error.
    ///
    /// # Panics
    /// Panics like [`TestCall::run`], if the step has no undo, if the undo needs an output and gets
    /// `StepOutput::Unknown`, or if it fails with another error type than the step's. Call such an undo directly, with
    /// [`TestCall::undo_cx`].
    pub async fn undo(&self, made: StepOutput<'_, S::Output>) -> Result<(), S::Error> {
        let name = S::CONTRACT.name;
        let made = match made {
            _ if !S::CONTRACT.is_compensable() => {
                fail(format_args!("`{name}` has no undo: it does not declare `compensable`"))
            }
            StepOutput::Known(output) => Some(serialize::<S>(output)),
            StepOutput::Unknown if S::CONTRACT.undo_is_safe_when_absent() => None,
            StepOutput::Unknown => {
                fail(format_args!("`{name}` declares `needs = output`: pass `StepOutput::Known(&output)`"))
            }
        };
        self.send(Phase::Undo, made.as_ref()).await.map(drop)
    }

    async fn send(&self, phase: Phase, made: Option<&Payload>) -> Result<Success, S::Error> {
        self.request.send(&self.run, phase, made).await.map_err(|Failed { report, error, .. }| {
            let name = S::CONTRACT.name;
            let message = report.message;
            let (function, context) = match phase {
                Phase::Forward => (format!("`{name}`"), "step_cx"),
                Phase::Check => (format!("the check of `{name}`"), "step_cx"),
                Phase::Undo => (format!("the undo of `{name}`"), "undo_cx"),
            };
            match error.map(|error| error.downcast()) {
                Some(Ok(error)) => *error,
                Some(Err(_)) => fail(format_args!(
                    "{function} failed with another error type than the step's ({message}): to get that error, call \
                     the function directly with `&call.{context}()`"
                )),
                None => fail(format_args!("{function} failed without an error value: {message}")),
            }
        })
    }
}

fn serialize<S: Step>(output: &S::Output) -> Payload {
    Payload::round_tripped(output)
        .unwrap_or_else(|error| fail(format_args!("the output of `{}` cannot be journaled: {error}", S::CONTRACT.name)))
}

fn deserialize<S: Step>(output: &Payload) -> S::Output {
    output.read().unwrap_or_else(|error| fail(format_args!("the output of `{}`: {error}", S::CONTRACT.name)))
}

fn unexpected<S: Step>() -> ! {
    fail(format_args!("`{}` returned the result of another phase", S::CONTRACT.name))
}
