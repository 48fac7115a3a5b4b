//! What a test says before it explores a saga.
//!
//! Decides the words for it, and nothing about what is played.

use super::cast::{MakeStart, Member, Others, Troupe, untyped};
use super::exploration::Exploration;
use super::other_store::OtherStore;
use super::report::{Counterexample, Summary};
use super::setup::{Setup, Starter};
use super::stage::Message;
use super::verdict::End;
use super::world::World;
use saga_engine::authoring::{Awaits, RunsOn, SagaType, Signal, Start, Step};
use saga_engine::storage::codec::encode_command;
use saga_engine::storage::encoding::Encoding;
use saga_model::decide::Command;
use saga_model::payload::Payload;
use saga_store::{ManualClock, OperatorStore, StoreFuture};
use std::collections::HashMap;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

/// A walk that is being prepared.
#[must_use = "nothing is walked before `run`"]
pub struct Explore<S, P = ()> {
    start: MakeStart,
    saga: PhantomData<fn() -> S>,
    environment: Box<dyn Fn(&World) -> P + Send + Sync>,
    others: Others<P>,
    setup: Setup,
    wrong: Option<String>,
}

impl<S, P> fmt::Debug for Explore<S, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Explore")
            .field("faults", &self.setup.faults)
            .field("walks", &self.setup.walks)
            .finish_non_exhaustive()
    }
}

/// Prepares a simulation of everything that can go wrong in a saga: `explore(|| approval(submission()))`. Call [`Explore::run`] to run it.
pub fn explore<S: SagaType>(start: impl Fn() -> Start<S> + Send + Sync + 'static) -> Explore<S> {
    Explore {
        start: untyped(start),
        saga: PhantomData,
        environment: Box::new(|_| ()),
        others: Others::default(),
        setup: Setup {
            declared: HashMap::new(),
            messages: Vec::new(),
            checks: Vec::new(),
            form: None,
            starter: Starter::Worker,
            lease: Duration::from_secs(3_600),
            faults: 2,
            events: None,
            turns: 2,
            blobs_above: None,
            walks: 0,
            seed: 0,
            most: 1_000_000,
            only_walks: false,
            other_store: None,
            described: Default::default(),
        },
        wrong: None,
    }
}

impl<S: SagaType> Explore<S> {
    /// Runs the real code of the steps in this environment. The simulator makes a new environment for every worker of every schedule. Keep the effects
    /// in the [`World`] that the function gets.
    pub fn environment<P>(self, environment: impl Fn(&World) -> P + Send + Sync + 'static) -> Explore<S, P> {
        let Explore { start, saga, others, setup, wrong, .. } = self;
        let early = "say in which `.environment(..)` the steps run before `.child(..)`: that of its steps is the same";
        let wrong = wrong.or_else(|| (!others.children.is_empty()).then(|| early.to_owned()));
        let old =
            "call `.environment(..)` before `.deploy_from(..)` and `.old_child(..)`: old workers have the same one";
        let wrong = wrong.or_else(|| (!others.old.is_empty()).then(|| old.to_owned()));
        Explore { start, saga, environment: Box::new(environment), others: Others::default(), setup, wrong }
    }
}

impl<S: SagaType, P> Explore<S, P> {
    /// Replaces a step by what it declares: it returns this output, and its effect behaves as declared. The step's own code does not run.
    pub fn output<T: Step>(mut self, output: impl Fn() -> T::Output + Send + Sync + 'static) -> Self {
        self.setup.declared.insert(T::CONTRACT.name, Arc::new(move || Payload::of(&output())));
        self
    }

    /// Adds a signal that may arrive: in time, too early, too late, and twice.
    pub fn signal<M: Signal>(mut self, message: M) -> Self
    where
        S: Awaits<M>,
    {
        self.arrives(&message);
        self
    }

    /// Adds a child that the saga or one of its children starts. It runs in the simulation too, on the same workers.
    pub fn child<C: RunsOn<P>>(mut self) -> Self
    where
        P: Send + Sync + 'static,
    {
        self.others.children.push(Member::of::<C>());
        self
    }

    /// Also plays what operators, providers and other runs do: reports and disputes, pauses, rewinds, review decisions
    /// and answers, competing runs, adoption and archiving. Turns limits on, and checks the invariants that go with all
    /// this.
    ///
    /// A schedule has up to one such event besides its faults: see [`Explore::events`]. A deploy needs the old code:
    /// see [`Explore::deploy_from`].
    pub fn everything(mut self) -> Self {
        self.setup.events.get_or_insert(1);
        self
    }

    /// As [`Explore::everything`], with up to this many events in one schedule. A response that a run asks for, such as
    /// the decision of a review, does not count. Random schedules have any number of events.
    pub fn events(mut self, events: usize) -> Self {
        self.setup.events = Some(events);
        self
    }

    /// Also starts the run on workers that have this earlier version, and then deploys the explored one:
    /// `.deploy_from(|| v1::order(7))`. Old and new workers overlap, and the deploy may be rolled back. Implies
    /// [`Explore::everything`].
    pub fn deploy_from<Old: RunsOn<P>>(mut self, start: impl Fn() -> Start<Old> + Send + Sync + 'static) -> Self
    where
        P: Send + Sync + 'static,
    {
        let (old, new) = (Old::DEFINITION.name, S::DEFINITION.name);
        if old != new {
            self.wrong = Some(format!("`.deploy_from(..)` expects an earlier version of `{new}`, and got `{old}`"));
        } else if self.others.old_start.is_some() {
            self.wrong = Some("`.deploy_from(..)` is called twice: an exploration has one old version".to_owned());
        }
        self.others.old_start = Some(untyped(start));
        self.old_child::<Old>()
    }

    /// Adds the version of a child that the workers have before a deploy, in place of the one from [`Explore::child`].
    /// Implies [`Explore::everything`].
    pub fn old_child<Old: RunsOn<P>>(mut self) -> Self
    where
        P: Send + Sync + 'static,
    {
        self.others.old.push(Member::of::<Old>());
        self.everything()
    }

    /// Adds a signal that may arrive at a child, likewise.
    pub fn signal_of<C: Awaits<M>, M: Signal>(mut self, message: M) -> Self {
        self.arrives(&message);
        self
    }

    /// Sets how often the message that was added last may arrive. Without it, the message may arrive any number of times.
    pub fn times(mut self, times: usize) -> Self {
        match self.setup.messages.last_mut() {
            Some(message) => message.times = Some(times),
            None => self.wrong = Some("`.times(..)` belongs behind the `.signal(..)` that it is about".to_owned()),
        }
        self
    }

    fn arrives<M: Signal>(&mut self, message: &M) {
        let encoded = |payload: Payload| {
            let mut command = Command::Signal { name: M::NAME.to_owned(), payload: payload.clone() };
            Ok(Message {
                name: M::NAME,
                payload,
                body: encode_command(&mut command, &Encoding::default())?,
                times: None,
            })
        };
        match Payload::round_tripped(message).and_then(encoded) {
            Ok(message) => self.setup.messages.push(message),
            Err(error) => self.wrong = Some(format!("signal `{}`: {error}", M::NAME)),
        }
    }

    /// Starts the run as `StartRun::inside` does: alone, or in one commit with a signal or a cancel. The caller may die
    /// before its commit, or miss the answer, and then repeats its transaction.
    pub fn in_a_transaction(mut self) -> Self {
        if !matches!(self.setup.starter, Starter::Caller(_)) {
            self.setup.starter = Starter::Caller(None);
        }
        self
    }

    /// As [`Explore::in_a_transaction`], with the delay of `StartRun::after`. The signal or the cancel comes before the body begins.
    pub fn after(mut self, delay: Duration) -> Self {
        self.setup.starter = Starter::Caller(Some(delay));
        self
    }

    /// Has a schedule start the saga at two times, a minute apart. Workers also die and stand still while they start its runs. The simulator checks that
    /// each time gets its run as `overlap` says. Your own checks find the second run in [`End::children`].
    #[cfg(feature = "schedules")]
    pub fn on_a_schedule(mut self, overlap: saga_model::schedule::Overlap) -> Self {
        self.setup.starter = Starter::Schedule(overlap);
        self
    }

    /// Sets the form in which the steps send their keys, for services that take no others: `.keys(|key| key.replace(':', "-"))`.
    pub fn keys(mut self, form: impl Fn(&str) -> String + Send + Sync + 'static) -> Self {
        self.setup.form = Some(Arc::new(form));
        self
    }

    /// Adds a condition that must hold whenever a run rests, besides the simulator's own. The name describes it, for people.
    pub fn check(mut self, name: &str, check: impl Fn(&End) -> bool + Send + Sync + 'static) -> Self {
        self.setup.checks.push((name.to_owned(), Box::new(check)));
        self
    }

    /// Sets how many turns of an endless saga run. The default is 2. The next turn is stored and left waiting. Your own checks find the later turns in
    /// [`End::children`].
    pub fn turns(mut self, turns: u64) -> Self {
        self.setup.turns = turns;
        self
    }

    /// Gives the workers a blob store in memory, for the blobs of steps and for payloads of more than this many bytes.
    pub fn blobs(mut self, above: usize) -> Self {
        self.setup.blobs_above = Some(above);
        self
    }

    /// Sets how many faults one schedule may have. The default is 2.
    pub fn faults(mut self, faults: usize) -> Self {
        self.setup.faults = faults;
        self
    }

    /// Adds this many random schedules, with any number of faults and events. The same seed gives the same schedules.
    pub fn walks(mut self, walks: u64, seed: u64) -> Self {
        (self.setup.walks, self.setup.seed) = (walks, seed);
        self
    }

    /// Plays only the random schedules of [`Explore::walks`], and does not count states.
    #[doc(hidden)]
    pub fn only_walks(mut self) -> Self {
        self.setup.only_walks = true;
        self
    }

    /// Plays each random schedule, and that of [`Explore::replay`], once more on another store, and fails if a run ends
    /// otherwise or leaves other effects than on the memory store. For the authors of stores.
    ///
    /// `open` makes an empty store that follows the given clock. The store's requests run on `runtime`, which needs
    /// threads of its own.
    #[doc(hidden)]
    pub fn also_on(
        mut self,
        runtime: tokio::runtime::Handle,
        open: impl Fn(ManualClock) -> StoreFuture<'static, Arc<dyn OperatorStore>> + Send + Sync + 'static,
    ) -> Self {
        self.setup.other_store = Some(OtherStore { runtime, open: Box::new(open) });
        self
    }

    /// Sets how long a worker's lease lasts. The default is an hour. When a worker dies, shorter time limits of steps pass before another one takes over.
    pub fn lease(mut self, lease: Duration) -> Self {
        self.setup.lease = lease;
        self
    }

    /// Sets the largest number of schedules. A simulation that needs more ends with an error. The default is a million.
    pub fn at_most(mut self, schedules: usize) -> Self {
        self.setup.most = schedules;
        self
    }
}

impl<S: SagaType, P: Send + Sync + 'static> Explore<S, P> {
    /// Runs the simulation.
    ///
    /// # Errors
    /// The shortest schedule that breaks a condition.
    pub fn run(self) -> Result<Summary, Box<Counterexample>>
    where
        S: RunsOn<P>,
    {
        self.prepared()?.run()
    }

    /// Runs the simulation in a test: `explore(|| trip("Oslo")).prove();`.
    ///
    /// # Panics
    /// With the shortest schedule that breaks a condition; also if the saga waits for a message that the test never sends.
    #[track_caller]
    #[allow(clippy::panic, reason = "that is how a test fails")]
    pub fn prove(self) -> Summary
    where
        S: RunsOn<P>,
    {
        if let Some(wrong) = &self.wrong {
            panic!("{wrong}");
        }
        let sent = |name: &&str| self.setup.messages.iter().any(|message| message.name == *name);
        if let Some(name) = S::DEFINITION.signals().iter().find(|name| !sent(name)) {
            panic!(
                "the saga waits for `{name}`, and this test never sends one, so it proves nothing of what follows: add `.signal(..)`"
            );
        }
        self.run().unwrap_or_else(|found| panic!("{found}"))
    }

    /// Runs one schedule, as a [`Counterexample`] gives it.
    ///
    /// # Errors
    /// As [`Explore::run`]; also if a fault of the schedule cannot happen at its place, or the run never reaches that place.
    pub fn replay(self, schedule: &str) -> Result<Summary, Box<Counterexample>>
    where
        S: RunsOn<P>,
    {
        self.prepared()?.replay(schedule)
    }

    fn prepared(self) -> Result<Exploration, Box<Counterexample>>
    where
        S: RunsOn<P>,
    {
        let Explore { start, environment, others, setup, wrong, .. } = self;
        match wrong {
            Some(wrong) => Err(Counterexample::unplayable(wrong)),
            None => Ok(Exploration::new(Arc::new(Troupe::of::<S>(start, environment, others)), setup)),
        }
    }
}
