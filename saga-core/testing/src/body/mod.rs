//! Runs a saga's body along one path, with stubs for its steps, parts and children.

mod driver;
mod duplicates;
mod inputs;
mod outcome;
mod part;
mod real_steps;
mod record;
mod target;

pub use inputs::{Callable, StubInput};
pub use outcome::{BodyOutcome, BodyRun};
pub use part::StubbedPart;

use crate::fail;
use driver::{Driver, Stub};
use duplicates::Duplicates;
use inputs::{NOT_A_CALL, Reply, Respond, step_reply};
use real_steps::RealSteps;
use saga_engine::authoring::{
    Answers, Awaits, CheckResult, Part, Request, RunsOn, SagaType, Signal, Start, Step, definition_of_part, test_hooks,
};
use saga_engine::runtime::body::Body;
use saga_engine::runtime::registry::definition_of;
use saga_model::contract::{Defaults, Retry};
use saga_model::decide::{AuthoredOutcome, Command, Outcome, RetryDefaults};
use saga_model::definition::PartVersions;
use saga_model::exchange::Code;
use saga_model::journal::{Cause, End, Phase, Run};
use saga_model::payload::Payload;
use saga_model::run::Timestamp;
use std::fmt;
use std::marker::PhantomData;
use std::time::Duration;
use target::Target;

/// The default start of virtual time: 2030-01-01T00:00:00Z.
const START: Timestamp = Timestamp(1_893_456_000_000_000);

/// The most calls that a failure message lists.
const MAX_LISTED_CALLS: usize = 30;

/// Prepares a test of a saga's body: `body(order(7)).stub(charge, |cents| Ok(cents)).run()`.
///
/// The test needs no environment, store or async runtime. The engine's own decision function drives the body, so
/// retries, timeouts, the deadline and the order of undos are as in production. Limits, `exclusive` and the limit on
/// the size of payloads do not apply, and `once` applies only through [`BodyTest::duplicate`]. Detached runs and the
/// `after_undo` saga appear in [`BodyRun::calls`] and [`BodyRun::inputs`], but do not run.
///
/// Time is virtual. A wait for which the test has no signal times out at once. `new_uuid` returns the same distinct
/// values in every execution. The undo of a stub always succeeds, and retries take their longest delays.
///
#[doc = include_str!("../docs/body.md")]
pub fn body<'a, S: SagaType>(start: Start<S>) -> BodyTest<'a, S> {
    BodyTest {
        inputs: test_hooks::start_inputs(start),
        stubs: Vec::new(),
        duplicates: Vec::new(),
        real_steps: None,
        messages: Vec::new(),
        last: None,
        start: START,
        version: S::DEFINITION.version,
        part_versions: S::SINCE.part_versions(),
        turns: 1,
        retries: RetryDefaults::BUILT_IN,
        saga: PhantomData,
    }
}

/// A builder for a test of a saga's body, created by [`body()`].
#[must_use = "the body does not run until you call `run`"]
pub struct BodyTest<'a, S> {
    /// The saga's inputs, or the first mistake in the test's configuration.
    inputs: Result<Payload, String>,
    stubs: Vec<Stub<'a>>,
    duplicates: Vec<Duplicates<'a>>,
    real_steps: Option<RealSteps>,
    messages: Vec<(Duration, Command)>,
    last: Option<Added>,
    start: Timestamp,
    version: u32,
    part_versions: PartVersions,
    turns: u64,
    retries: RetryDefaults,
    saga: PhantomData<fn() -> S>,
}

/// The kind of item that [`BodyTest::after`] delays.
#[derive(Clone, Copy)]
enum Added {
    Stub,
    Message,
}

impl<S> fmt::Debug for BodyTest<'_, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let stubs: Vec<_> = self.stubs.iter().map(|stub| stub.target.label()).collect();
        f.debug_struct("BodyTest").field("stubs", &stubs).finish_non_exhaustive()
    }
}

impl<'a, S: SagaType> BodyTest<'a, S> {
    /// Replaces a step, a child or a part with a closure: `.stub(reserve, |(title, copies)| Ok(7))`.
    ///
    /// The closure gets `()` for no inputs, the value itself for one, and a tuple for several. It is called for each
    /// attempt, and the class of its error determines whether the step is retried.
    ///
    /// The closure of a part gets a [`StubbedPart`] instead of the inputs, which need not be serializable. It makes up
    /// evidence: `.stub(secure, |part| Ok(part.done::<authorize>(7)))`.
    ///
    /// The compiler cannot infer the inputs of a step that takes a `&[u8]`. Use [`BodyTest::returns`] for such a step.
    pub fn stub<F: Callable<Signature>, Signature>(
        self,
        _function: F,
        stub: impl FnMut(F::Inputs) -> Result<F::Output, F::Error> + 'a,
    ) -> Self {
        self.add_stub(F::target(), Phase::Forward, F::respond(stub))
    }

    /// Replaces a step with a fixed result for all its attempts: `.returns::<charge>(Ok(7))`.
    pub fn returns<T: Step>(self, result: Result<T::Output, T::Error>) -> Self {
        let reply = step_reply::<T>(result);
        self.add_stub(
            Target::of::<T>(Some(T::CONTRACT.name)),
            Phase::Forward,
            Respond::Call(Box::new(move |_| reply.clone())),
        )
    }

    /// Replaces the check of a step: `.check(charge, |_| CheckResult::NotApplied)`. Only an unknown outcome leads to a
    /// check.
    pub fn check<F: Callable<Signature>, Signature>(
        self,
        _step: F,
        mut check: impl FnMut(F::Inputs) -> CheckResult<F::Output> + 'a,
    ) -> Self {
        let respond = Respond::Call(Box::new(move |inputs| {
            let found = match check(F::read(inputs)?) {
                CheckResult::Applied(output) => match F::reply(Ok(output))? {
                    Reply::Step(AuthoredOutcome { outcome: Outcome::Done(output), .. }) => CheckResult::Applied(output),
                    _ => return Err("only a step has a check".to_owned()),
                },
                CheckResult::NotApplied => CheckResult::NotApplied,
                CheckResult::Pending => CheckResult::Pending,
                CheckResult::CannotTell => CheckResult::CannotTell,
            };
            Ok(Reply::Step(Outcome::Found(found).into()))
        }));
        self.add_stub(F::target(), Phase::Check, respond)
    }

    /// Selects the calls of a `once` step whose effect another run has made: `.duplicate(pay, |person| person != 7)`.
    ///
    /// Such a call does not reach the step's stub. It returns a `Duplicate` if the body uses `or_duplicate`, and
    /// otherwise opens a review.
    pub fn duplicate<F: Callable<Signature>, Signature>(
        mut self,
        _step: F,
        mut is_duplicate: impl FnMut(F::Inputs) -> bool + 'a,
    ) -> Self {
        let target = F::target();
        let is_step = |name| S::DEFINITION.step(name).is_some() && S::DEFINITION.child(name).is_none();
        if !target.name.is_some_and(is_step) {
            self.reject(format!("`.duplicate(..)` needs a step of this saga, but `{}` is none", target.label()));
        }
        self.duplicates
            .push(Duplicates { target, selects: Box::new(move |inputs| Ok(is_duplicate(F::read(inputs)?))) });
        self
    }

    /// Runs the steps that have no stub, with their checks and undos, against this environment.
    ///
    /// Use it with a library's mock if the library's parts call private steps. Children still need stubs. The attempts
    /// run one at a time on a runtime of their own, while the test's thread is blocked, and take no virtual time.
    pub fn environment<P>(mut self, environment: P) -> Self
    where
        S: RunsOn<P>,
    {
        match RealSteps::new(test_hooks::steps_of::<S, P>(environment)) {
            Ok(steps) => self.real_steps = Some(steps),
            Err(error) => self.reject(format!("the runtime for the steps cannot start: {error}")),
        }
        self
    }

    /// Sends a signal. It is in the inbox from the start, unless [`BodyTest::after`] delays it.
    pub fn signal<M: Signal>(self, message: M) -> Self
    where
        S: Awaits<M>,
    {
        self.add_signal(&message)
    }

    /// Sends a request, like [`BodyTest::signal`]. [`BodyRun::answers`] returns the answer.
    pub fn request<M: Request>(self, message: M) -> Self
    where
        S: Answers<M>,
    {
        self.add_signal(&message)
    }

    /// Cancels the run before its first call, or at the time that [`BodyTest::after`] sets.
    pub fn cancel(self) -> Self {
        self.add_message(Command::Cancel { by: "the test".to_owned(), reason: "cancelled".to_owned() })
    }

    /// Delays the most recently added stub, signal, request or cancel.
    ///
    /// A message arrives this long after the start of the run. A stub replies this long after each call, which decides
    /// races. If the delay exceeds a step's timeout, its attempts time out.
    pub fn after(mut self, delay: Duration) -> Self {
        let target = match self.last {
            Some(Added::Stub) => self.stubs.last_mut().map(|stub| &mut stub.delay),
            Some(Added::Message) => self.messages.last_mut().map(|(delay, _)| delay),
            None => None,
        };
        match target {
            Some(target) => *target = delay,
            None => self.reject("`.after(..)` must follow the stub, signal or cancel that it delays".to_owned()),
        }
        self
    }

    /// Sets the time at which the run starts. The default is 2030-01-01T00:00:00Z.
    pub fn starts_at(self, time: impl Into<Timestamp>) -> Self {
        BodyTest { start: time.into(), ..self }
    }

    /// Starts the run under an earlier version that the saga `continues`. This determines the result of `since`.
    pub fn started_under(mut self, version: u32) -> Self {
        let current = S::DEFINITION.version;
        if version > current {
            self.reject(format!("`.started_under({version})` must be at most the saga's version, {current}"));
        }
        BodyTest { version, ..self }
    }

    /// Starts the run under an earlier `version` of a part. This determines the result of `since` in that part.
    pub fn part_started_under<T: Part>(mut self, version: u32) -> Self {
        let name = definition_of_part::<T>().name;
        match self.part_versions.get_mut(name).filter(|current| (1..=**current).contains(&version)) {
            Some(current) => *current = version,
            None => self.reject(format!(
                "`.part_started_under({version})` needs a later `version` of the part `{name}` in this saga"
            )),
        }
        self
    }

    /// Sets the most turns of an endless saga that run. The default is 1.
    pub fn turns(mut self, turns: u64) -> Self {
        if turns == 0 {
            self.reject("`.turns(..)` must be at least 1".to_owned());
        }
        BodyTest { turns, ..self }
    }

    /// Selects the version of the defaults, as `EngineBuilder::defaults` does.
    pub fn defaults(self, defaults: Defaults) -> Self {
        BodyTest { retries: RetryDefaults::new(defaults, self.retries.configured()), ..self }
    }

    /// Sets the retry policy of the steps that declare none, as `EngineBuilder::default_retry` does.
    pub fn default_retry(mut self, retry: Retry) -> Self {
        match saga_engine::validate_retry(retry) {
            Ok(()) => self.retries = RetryDefaults::new(self.retries.version(), Some(retry)),
            Err(error) => self.reject(error.to_string()),
        }
        self
    }

    /// Runs the body until the run ends or opens a review.
    ///
    /// # Panics
    /// Panics if a step or child has no stub, a stub or message is unused, a stub is for another function of the same
    /// name, or the body panics or never ends. The message lists the calls so far.
    #[track_caller]
    pub fn run(self) -> BodyRun<S> {
        let BodyTest { inputs, stubs, real_steps, messages, start, version, turns, retries, .. } = self;
        let mut driver = Driver::new(definition_of::<S>(), S::KEEPS, Body::of::<S>, stubs, messages, start, retries);
        driver.duplicates = self.duplicates;
        driver.real_steps = real_steps;
        driver.part_versions = Some(self.part_versions);
        let outcome = inputs.and_then(|inputs| run_turns::<S>(&mut driver, version, inputs, turns));
        let problem = match (outcome, driver.unused()) {
            (Ok(outcome), unused) if unused.is_empty() => {
                return BodyRun { outcome, elapsed: driver.now.since(start), record: driver.record };
            }
            (Ok(outcome), unused) => format!("{}; {}", unused.join("; "), describe_end(&outcome)),
            (Err(problem), _) => problem,
        };
        let calls = list_last_calls(&driver);
        fail(format_args!("the test of `{}` failed: {problem}\nthe last calls:\n  {calls}", S::DEFINITION.name))
    }

    fn add_stub(mut self, target: Target, phase: Phase, respond: Respond<'a>) -> Self {
        if phase == Phase::Check && target.name.is_none() {
            self.reject(NOT_A_CALL.to_owned());
        }
        if self.stubs.iter().any(|stub| stub.target.id == target.id && stub.phase == phase) {
            let name = target.label();
            self.reject(format!("`{name}` has two stubs: use one closure that returns a result for each call"));
        }
        self.stubs.push(Stub { target, phase, respond, delay: Duration::ZERO, is_used: false });
        BodyTest { last: Some(Added::Stub), ..self }
    }

    fn add_signal<M: Signal>(mut self, message: &M) -> Self {
        match Payload::round_tripped(message) {
            Ok(payload) => return self.add_message(Command::Signal { name: M::NAME.to_owned(), payload }),
            Err(error) => self.reject(format!("the signal `{}` cannot be journaled: {error}", M::NAME)),
        }
        self
    }

    fn add_message(mut self, command: Command) -> Self {
        self.messages.push((Duration::ZERO, command));
        BodyTest { last: Some(Added::Message), ..self }
    }

    /// Keeps the first mistake in the configuration, which [`BodyTest::run`] reports.
    fn reject(&mut self, mistake: String) {
        if self.inputs.is_ok() {
            self.inputs = Err(mistake);
        }
    }
}

fn list_last_calls(driver: &Driver<'_>) -> String {
    let lines = &driver.record.lines;
    let first_listed = lines.len().saturating_sub(MAX_LISTED_CALLS);
    let calls: Vec<_> = lines[first_listed..].iter().map(|line| line.text.as_str()).collect();
    if calls.is_empty() { "none".to_owned() } else { calls.join("\n  ") }
}

fn describe_end<T>(outcome: &BodyOutcome<T, impl fmt::Display>) -> String {
    match outcome {
        BodyOutcome::Completed(_) => "the run completed".to_owned(),
        BodyOutcome::Refused(error) => format!("the body failed: {error}"),
        BodyOutcome::Cancelled => "the run was cancelled".to_owned(),
        BodyOutcome::DeadlineExceeded => "the saga's deadline passed".to_owned(),
        BodyOutcome::Again => "the last turn called `continue_as_new`: to run more turns, use `.turns(..)`".to_owned(),
        BodyOutcome::InReview(reason) => format!("a review opened: {reason}"),
    }
}

type OutcomeOf<S> = Result<BodyOutcome<<S as SagaType>::Output, <S as SagaType>::Error>, String>;

fn run_turns<S: SagaType>(driver: &mut Driver<'_>, mut version: u32, mut inputs: Payload, turns: u64) -> OutcomeOf<S> {
    for _ in 0..turns {
        match driver.run_turn(version, inputs)? {
            (_, Some(next_inputs)) => {
                // Only the first turn can start under an earlier version.
                version = S::DEFINITION.version;
                inputs = next_inputs;
            }
            (run, None) => return outcome_of::<S>(driver, &run),
        }
    }
    Ok(BodyOutcome::Again)
}

fn outcome_of<S: SagaType>(driver: &mut Driver<'_>, run: &Run) -> OutcomeOf<S> {
    if let Some(review) = run.open_review() {
        let message = review.last.message.clone();
        if Code::of(&review.last) == Some(Code::JournalLimit) {
            return Err(format!("the body loops, or a step is retried, without end: {message}"));
        }
        return Ok(BodyOutcome::InReview(message));
    }
    let cause = run.cause.as_deref();
    if let Some(cause) = cause
        && let Some((saga, inputs)) = test_hooks::after_undo::<S>(run, cause)?
    {
        driver.record.add_start("after_undo ", run, saga, &inputs)?;
    }
    let outcome = match (run.ended(), cause) {
        (Some(End::Completed { output }), _) => output.read().map(BodyOutcome::Completed),
        (Some(End::Refused { error }), _) => error.read().map(BodyOutcome::Refused),
        (_, Some(Cause::DeadlineExceeded)) => Ok(BodyOutcome::DeadlineExceeded),
        _ => Ok(BodyOutcome::Cancelled),
    };
    outcome.map_err(|error| format!("the body's result cannot be journaled: {error}"))
}
