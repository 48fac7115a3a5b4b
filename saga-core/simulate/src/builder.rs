//! [`Explore`], the builder that configures a simulation.

mod real_environment;

use super::context::Message;
use super::driver::Simulation;
use super::invariants::base::End;
use super::long_retries::MAX_ATTEMPTS;
use super::other_store::OtherStore;
use super::registration::{Registration, Registrations};
use super::report::{Counterexample, Summary};
use super::sagas::{Environment, MakeStart, SagaSet, untyped};
use super::setup::{Setup, Starter};
use super::world::World;
use saga_engine::authoring::{Awaits, DecodeError, RunsOn, SagaType, Signal, Start, Step};
use saga_engine::encoding::Encoding;
use saga_engine::storage::codec::encode_command;
use saga_engine::{ChildrenRunOn, Completion, EngineBuilder, Registrar};
use saga_model::contract::{Defaults, Retry};
use saga_model::decide::{Command, RetryDefaults};
use saga_model::payload::Payload;
use saga_store::{ManualClock, OperatorStore, StoreFuture};
use std::fmt;
use std::marker::PhantomData;
use std::mem::discriminant;
use std::sync::Arc;
use std::time::Duration;

/// A builder for a simulation, created by [`explore`].
#[must_use = "nothing is simulated until you call `run` or `prove`"]
pub struct Explore<S, P = ()> {
    start: MakeStart,
    saga: PhantomData<fn() -> S>,
    environment: Environment<P>,
    /// The registrations besides the explored saga: its children, old versions and `configure` functions.
    others: Registrations<P>,
    /// Starts the earlier release of [`Explore::deploy_from`].
    old_start: Option<MakeStart>,
    setup: Setup,
    /// A mistake in the calls of the builder. It is reported when the simulation runs.
    config_error: Option<String>,
}

impl<S, P> fmt::Debug for Explore<S, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Explore")
            .field("faults", &self.setup.faults)
            .field("walks", &self.setup.walks)
            .finish_non_exhaustive()
    }
}

/// Creates a simulation of the saga that `start` starts: `explore(|| approval(submission()))`.
///
/// Call [`Explore::prove`] or [`Explore::run`] to run it.
pub fn explore<S: SagaType>(start: impl Fn() -> Start<S> + Send + Sync + 'static) -> Explore<S> {
    Explore {
        start: untyped(start),
        saga: PhantomData,
        environment: Box::new(|_| Some(Arc::new(()))),
        others: Registrations::default(),
        old_start: None,
        setup: Setup { faults: 2, turns: 2, max_schedules: 1_000_000, ..Setup::default() },
        config_error: None,
    }
}

impl<S: SagaType> Explore<S> {
    /// Sets the environment in which the steps' real code runs.
    ///
    /// The function is called for every worker of every schedule. HTTP clients need no change: see `Explore::mock`.
    /// Replace any other client with a fake that records its effects in the [`World`], or use
    /// [`Explore::real_environment`].
    pub fn environment<P>(self, environment: impl Fn(&World) -> P + Send + Sync + 'static) -> Explore<S, P> {
        self.with_environment(Box::new(move |world| Some(Arc::new(environment(world)))))
    }

    /// Changes the type of the environment. Registrations are bound to that type, so any earlier one is an error.
    fn with_environment<P>(self, environment: Environment<P>) -> Explore<S, P> {
        let Explore { start, saga, others, setup, config_error, .. } = self;
        let misplaced = if setup.real_env.is_some() {
            Some("`.real_environment(..)` has already set the environment")
        } else if !others.new.is_empty() {
            Some("call `.environment(..)` before `.child(..)`: children use the same environment")
        } else if !others.old.is_empty() {
            Some("call `.environment(..)` before `.deploy_from(..)` and `.old_child(..)`: old workers use it too")
        } else if !others.configured.is_empty() {
            Some("call `.environment(..)` before registering or configuring sagas")
        } else {
            None
        };
        let config_error = config_error.or(misplaced.map(str::to_owned));
        Explore { start, saga, environment, others: Registrations::default(), old_start: None, setup, config_error }
    }
}

impl<S: SagaType, P> Explore<S, P> {
    /// Replaces a step's code with a model that returns this output and behaves as the step declares.
    ///
    /// The model takes effect once for each idempotency key, or every time if the step is `not_idempotent`. Its check
    /// and its undo are always correct. [`Summary::modelled`] lists such steps.
    ///
    /// With [`Explore::environment`], a transactional step needs a model, because it takes effect only with its commit.
    /// The environment then needs no store: see `testing::without_store!`.
    pub fn output<T: Step>(mut self, output: impl Fn() -> T::Output + Send + Sync + 'static) -> Self {
        let invalid = |source| DecodeError::Input { name: "the declared output", source };
        self.setup.declared.push((const { &T::CONTRACT }, Arc::new(move || Payload::of(&output()).map_err(invalid))));
        self
    }

    /// Answers the steps' HTTP requests to `base_url` with a mock, such as an axum router:
    /// `.mock("https://pay.example", |_| payments_router())`.
    ///
    /// The steps keep their production environment. The simulator injects faults between their code and the mock, and
    /// infers from the mock's responses which effects exist. To interpret a response that a step has missed, it calls
    /// the step again with the recorded responses.
    ///
    /// `service` is called once per schedule, and must return a mock with fresh state. To examine that state in
    /// [`Explore::check`], keep it in [`World::state`]. The mock receives the whole path, including that of `base_url`.
    /// It replaces the remote's client, so it gets no headers from your tower middleware or from reqwest's
    /// `default_headers`.
    ///
    /// Make the mock behave as the real service does: deduplicate by idempotency key only if the service does, and give
    /// each new record a new `id`. A mock that rejects every request makes the test pass without testing much, so
    /// assert that [`Summary::ends`] has a completed run. In other tests, pass the router to `RemoteBuilder::service`.
    ///
    /// [Events](Explore::everything) do not reach a mock. If the simulated operator marks an effect as undone, the mock
    /// still has it. The events that adopt the run are skipped.
    #[cfg(feature = "http")]
    pub fn mock<M: saga_http::HttpService>(
        mut self,
        base_url: impl AsRef<str>,
        service: impl Fn(&World) -> M + Send + Sync + 'static,
    ) -> Self {
        let added = self.setup.mocks.add(base_url.as_ref(), Box::new(move |world| service(world).into_transport()));
        self.config_error = self.config_error.or(added.err());
        self
    }

    /// Adds a signal that may arrive on time, early, late or repeatedly.
    pub fn signal<M: Signal>(self, message: M) -> Self
    where
        S: Awaits<M>,
    {
        self.signal_of::<S, M>(message)
    }

    /// Registers a saga that is started by the explored saga or by one of its children. It runs on the same workers.
    pub fn child<C: RunsOn<P>>(mut self) -> Self
    where
        P: Send + Sync + 'static,
    {
        self.others.new.push(Registration::of::<C>());
        self
    }

    /// Registers all descendants of the explored saga, as `EngineBuilder::saga_with_children` does.
    pub fn with_children(self) -> Self
    where
        S: RunsOn<P> + ChildrenRunOn<P>,
        P: Send + Sync + 'static,
    {
        self.saga_with_children::<S>()
    }

    /// Applies the function that configures your engine to each simulated worker: `.configure(payments::register)`.
    ///
    /// The simulation uses its sagas, hooks, overrides and default retry policy. It replaces the settings, notifier,
    /// codec and blob store with its own. If the function takes another environment, use [`Explore::policies_of`].
    pub fn configure(
        mut self,
        configure: impl Fn(EngineBuilder<P>) -> EngineBuilder<P> + Send + Sync + 'static,
    ) -> Self {
        self.others.configured.push(Box::new(configure));
        self
    }

    /// Takes the defaults, the default retry policy and the overrides from the function that configures your engine:
    /// `.policies_of(shop::register)`.
    ///
    /// Use it instead of [`Explore::configure`] if the simulation has an environment type of its own. The function's
    /// sagas are bound to the other type, so register the children with [`Explore::with_children`].
    pub fn policies_of<Production: Send + Sync + 'static>(
        self,
        register: impl Fn(EngineBuilder<Production>) -> EngineBuilder<Production> + Send + Sync + 'static,
    ) -> Self
    where
        P: Send + Sync + 'static,
    {
        self.configure(move |builder| builder.with_policies_of(register(EngineBuilder::unbound())))
    }

    /// Also simulates the actions of operators, providers (the services that steps call) and other runs. These *events*
    /// are reports, disputes, pauses, rewinds, review decisions, answers, competing runs, adoption and archiving. It
    /// also enforces the steps' rate and concurrency limits, lets providers store errors and forget keys, and checks the
    /// invariants of all these features.
    ///
    /// Each schedule has up to one such event in addition to its faults; see [`Explore::events`]. To simulate deploys,
    /// use [`Explore::deploy_from`].
    pub fn everything(mut self) -> Self {
        self.setup.events.get_or_insert(1);
        self
    }

    #[doc = include_str!("docs/restores.md")]
    pub fn restores(mut self) -> Self {
        self.setup.has_restores = true;
        self
    }

    /// Like [`Explore::everything`], with up to this many events per schedule.
    ///
    /// Responses that a run asks for, such as review decisions, do not count. Abandoning a run and answering late do
    /// count. Random schedules ignore this bound.
    pub fn events(mut self, events: usize) -> Self {
        self.setup.events = Some(events);
        self
    }

    /// Also simulates a rolling deploy from this earlier release to the explored one: `.deploy_from(|| v1::order(7))`.
    ///
    /// Either release may start the run, an old worker may make any claim, and the deploy may be rolled back. Each such
    /// claim counts as an [event](Explore::events). Implies [`Explore::everything`].
    ///
    #[doc = include_str!("docs/deploy_from.md")]
    pub fn deploy_from<Old: RunsOn<P>>(mut self, start: impl Fn() -> Start<Old> + Send + Sync + 'static) -> Self
    where
        P: Send + Sync + 'static,
    {
        let old = Old::DEFINITION.name;
        let new = S::DEFINITION.name;
        if old != new {
            self.config_error =
                Some(format!("`.deploy_from(..)` expects an earlier version of `{new}`, but got `{old}`"));
        } else if self.old_start.is_some() {
            self.config_error =
                Some("`.deploy_from(..)` is called twice: an exploration has one old version".to_owned());
        }
        self.old_start = Some(untyped(start));
        self.old_child::<Old>()
    }

    /// Registers the version of a child that old workers run, instead of the version from [`Explore::child`]. Implies
    /// [`Explore::everything`].
    pub fn old_child<Old: RunsOn<P>>(mut self) -> Self
    where
        P: Send + Sync + 'static,
    {
        self.others.old.push(Registration::of::<Old>());
        self.everything()
    }

    /// Like [`Explore::signal`], for a signal that the child `C` waits for.
    pub fn signal_of<C: Awaits<M>, M: Signal>(mut self, message: M) -> Self {
        let encode = |payload: Payload| {
            let mut command = Command::Signal { name: M::NAME.to_owned(), payload: payload.clone() };
            let body = encode_command(&mut command, &Encoding::default())?;
            Ok(Message { name: M::NAME, payload, body, times: None })
        };
        match Payload::round_tripped(&message).and_then(encode) {
            Ok(message) => self.setup.messages.push(message),
            Err(error) => self.config_error = Some(format!("signal `{}`: {error}", M::NAME)),
        }
        self
    }

    /// Limits how often the most recently added signal may arrive. The default is no limit.
    pub fn times(mut self, times: usize) -> Self {
        match self.setup.messages.last_mut() {
            Some(message) => message.times = Some(times),
            None => self.config_error = Some("`.times(..)` must follow the `.signal(..)` that it limits".to_owned()),
        }
        self
    }

    /// Adds a value to the run's context, as `StartRun::context` does.
    pub fn context(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.setup.context.insert(name, value);
        self
    }

    /// Starts the run as `StartRun::in_transaction` does, either by itself or in one commit with a signal or a cancel.
    /// The caller may die before its commit or miss the response, and then retries its transaction.
    pub fn in_a_transaction(mut self) -> Self {
        if !matches!(self.setup.starter, Starter::Caller(_)) {
            self.start_by(Starter::Caller(None));
        }
        self
    }

    /// Like [`Explore::in_a_transaction`], with the delay of `StartRun::after`. The signal or cancel arrives before the
    /// body starts.
    pub fn after(mut self, delay: Duration) -> Self {
        self.start_by(Starter::Caller(Some(delay)));
        self
    }

    /// Starts the saga from a cron schedule that fires twice, one minute apart.
    ///
    /// Workers may die or stall while they start the runs. The simulator checks that runs are started or skipped as
    /// `overlap` requires. The second run is in [`End::children`].
    #[cfg(feature = "schedules")]
    pub fn on_a_schedule(mut self, overlap: saga_model::schedule::Overlap) -> Self {
        self.start_by(Starter::Schedule(overlap));
        self
    }

    /// Sets how the run is started. If the test has already chosen another kind of starter, the last one wins.
    ///
    /// Earlier releases accepted that conflict, so it is a warning and not an error.
    fn start_by(&mut self, starter: Starter) {
        let is_default = matches!(self.setup.starter, Starter::Worker);
        let is_same_kind = discriminant(&self.setup.starter) == discriminant(&starter);
        if !is_default && !is_same_kind {
            let warning = "warning: `.on_a_schedule(..)` cannot be combined with `.in_a_transaction()` or `.after(..)`, \
                           so only the last of them is simulated; use one simulation for each\n";
            // `eprintln!` would be captured, and discarded if the test passes.
            drop(std::io::Write::write_all(&mut std::io::stderr(), warning.as_bytes()));
        }
        self.setup.starter = starter;
    }

    /// Declares how the steps transform their keys before sending them: `.keys(|key| key.replace(':', "-"))`.
    pub fn keys(mut self, form: impl Fn(&str) -> String + Send + Sync + 'static) -> Self {
        self.setup.form = Some(Arc::new(form));
        self
    }

    /// Adds an invariant that must hold at the end of every schedule. `name` appears in the failure message.
    ///
    /// One secondary fault, such as `in-progress` or `stored-error`, can outlast every retry of a correct saga. If a review
    /// is open after one, a failed check is listed in [`Summary::excused`], and fails only a [replay](Explore::replay).
    /// The same holds in the schedules with the free refusal or cancel of [`faults(1)`](Explore::faults), and in those
    /// in which an operator skips a step.
    pub fn check(mut self, name: &str, check: impl Fn(&End) -> bool + Send + Sync + 'static) -> Self {
        self.setup.checks.push((name.to_owned(), Box::new(check)));
        self
    }

    /// Sets how many turns of an endless saga run. The default is 2.
    ///
    /// One more turn is stored and left waiting. The later turns are in [`End::children`].
    pub fn turns(mut self, turns: u64) -> Self {
        self.setup.turns = turns;
        self
    }

    /// Gives the workers an in-memory blob store, for the steps' blobs and for payloads larger than `above` bytes.
    pub fn blobs(mut self, above: usize) -> Self {
        self.setup.blobs_above = Some(above);
        self
    }

    /// Gives the workers this version of the defaults, as `EngineBuilder::defaults` does.
    ///
    /// If a step keeps failing, faults are injected only into its first four attempts and its last one. Each default
    /// policy is cut to 100 attempts.
    pub fn defaults(mut self, defaults: Defaults) -> Self {
        self.setup.defaults = Some(defaults);
        self
    }

    /// Gives the workers this default retry policy, as `EngineBuilder::default_retry` does. It is explored like those of
    /// [`Explore::defaults`].
    pub fn default_retry(mut self, retry: Retry) -> Self {
        self.setup.default_retry = Some(retry);
        self
    }

    /// Sets how many faults one schedule may have. The default is 2, or 1 with [`Explore::real_environment`].
    ///
    /// With one fault, a second search adds a free refusal or cancel before or after it, so that the fault can hit an
    /// undo. That search has no [events](Explore::events), and does not count against [`Explore::at_most`]. Larger
    /// numbers include its schedules. With `0`, nothing is refused or cancelled.
    pub fn faults(mut self, faults: usize) -> Self {
        self.setup.faults = faults;
        self.setup.has_chosen_faults = true;
        self
    }

    /// Adds this many random schedules, with any number of faults and events. The same seed gives the same schedules.
    pub fn walks(mut self, walks: u64, seed: u64) -> Self {
        self.setup.walks = walks;
        self.setup.seed = seed;
        self
    }

    /// Runs only the random schedules of [`Explore::walks`], and does not count states.
    #[doc(hidden)]
    pub fn only_walks(mut self) -> Self {
        self.setup.only_walks = true;
        self
    }

    /// Adds the event `sweep`, in which an idle worker runs its real sweeps once. It tests the engine, not the saga.
    /// Implies [`Explore::everything`].
    ///
    /// It is not among the default events, because it would change the counts and the random schedules of users' tests.
    #[doc(hidden)]
    pub fn sweeps(mut self) -> Self {
        self.setup.has_sweeps = true;
        self.everything()
    }

    /// Records every write of every schedule in `Summary::trace`.
    #[doc(hidden)]
    pub fn record_trace(mut self) -> Self {
        self.setup.records_trace = true;
        self
    }

    /// Accepts the reviews `once_conflict` and `effect_left_over`, to test the engine with sagas that have mistakes.
    #[doc(hidden)]
    pub fn allow_violation_reviews(mut self) -> Self {
        self.setup.allows_violation_reviews = true;
        self
    }

    /// Repeats each random or replayed schedule on another store, and fails if the final states or effects differ from
    /// those on the memory store. Intended for store authors.
    ///
    /// `open` creates an empty store that uses the given clock. The store's requests run on `runtime`, which needs its
    /// own threads.
    #[doc(hidden)]
    pub fn also_on(
        mut self,
        runtime: tokio::runtime::Handle,
        open: impl Fn(ManualClock) -> StoreFuture<'static, Arc<dyn OperatorStore>> + Send + Sync + 'static,
    ) -> Self {
        self.setup.other_store = Some(OtherStore { runtime, open: Box::new(open) });
        self
    }

    /// Sets the duration of a worker's lease. The default is that of a real worker, 15 seconds.
    ///
    /// When a worker dies, the next one takes over only after the lease expires, unless the fault is `killed`. If a
    /// step's time limit is shorter than the lease, it has also expired by then, so a long lease simulates an outage of all
    /// workers.
    pub fn lease(mut self, lease: Duration) -> Self {
        self.setup.lease = Some(lease);
        self
    }

    /// Sets how many non-random schedules may run before the simulation fails. The default is one million.
    pub fn at_most(mut self, schedules: usize) -> Self {
        self.setup.max_schedules = schedules;
        self
    }
}

impl<S: SagaType, P: Send + Sync + 'static> Explore<S, P> {
    /// Runs the simulation.
    ///
    /// # Errors
    /// Returns a short schedule that violates an invariant. Also fails if the configuration is invalid.
    pub fn run(self) -> Result<Summary, Box<Counterexample>>
    where
        S: RunsOn<P>,
    {
        self.build()?.run()
    }

    /// Runs the simulation in a test: `explore(|| trip("Oslo")).prove();`.
    ///
    /// # Panics
    /// Panics if [`Explore::run`] fails, or if the saga waits for a signal that the test never sends.
    #[track_caller]
    #[allow(clippy::panic, reason = "that is how a test fails")]
    pub fn prove(self) -> Summary
    where
        S: RunsOn<P>,
    {
        if let Some(config_error) = &self.config_error {
            panic!("{config_error}");
        }
        let is_sent = |name: &&str| self.setup.messages.iter().any(|message| message.name == *name);
        if let Some(name) = S::DEFINITION.signals().iter().find(|name| !is_sent(name)) {
            panic!(
                "the saga waits for `{name}`, but this test never sends one, so the code after that wait is not \
                 tested: add `.signal(..)`"
            );
        }
        // A panic in the closure of `unwrap_or_else` would not report the caller's location.
        match self.run() {
            Ok(summary) => summary,
            Err(counterexample) => panic!("{counterexample}"),
        }
    }

    /// Runs a single schedule, such as [`Counterexample::schedule`].
    ///
    /// A schedule may start with a version, such as `v3`, so that those of earlier releases keep their meaning. Before
    /// `v3`, the default [lease](Explore::lease) is one hour.
    ///
    /// # Errors
    /// Fails like [`Explore::run`]. Also fails if the schedule lists a choice that is impossible at its choice point,
    /// or a choice point that is never reached.
    pub fn replay(self, schedule: &str) -> Result<Summary, Box<Counterexample>>
    where
        S: RunsOn<P>,
    {
        self.build()?.replay(schedule)
    }

    fn build(self) -> Result<Simulation, Box<Counterexample>>
    where
        S: RunsOn<P>,
    {
        let Explore { start, environment, mut others, old_start, mut setup, config_error, .. } = self;
        if let Some(config_error) = config_error.or(real_environment::config_error(&setup).map(str::to_owned)) {
            return Err(Counterexample::without_schedule(config_error));
        }
        others.new.insert(0, Registration::of::<S>());
        let read_outcome = |completion: Completion| completion.read::<S::Output, S::Error>().map(drop);
        let mut sagas = SagaSet::new(start, read_outcome, environment, others, old_start);
        sagas.context = setup.checked_context().map_err(Counterexample::without_schedule)?;
        // The test's own settings take precedence over those of `configure`.
        let defaults = setup.defaults.unwrap_or(sagas.retries.version());
        let default_retry = setup.default_retry.or(sagas.retries.configured());
        setup.retries = RetryDefaults::new(defaults, default_retry).cut_to(MAX_ATTEMPTS);
        Ok(Simulation::new(sagas, setup))
    }
}

impl<S: SagaType, P: Send + Sync + 'static> Registrar<P> for Explore<S, P> {
    fn configure(self, configure: impl Fn(EngineBuilder<P>) -> EngineBuilder<P> + Send + Sync + 'static) -> Self {
        Explore::configure(self, configure)
    }
}
