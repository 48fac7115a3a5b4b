//! Workers on one store, which a test can deploy and kill, and the assertions about their runs.

use super::clients::{Api, ClientKind, Connection};
use super::logs::Logs;
use super::provider::{Provider, Request, Style};
use super::sagas::{PAID_TRIP, Place, Work, in_child, in_later_turn, in_root, under_exclusive};
use saga_core::decide::State;
use saga_core::store::{MemoryStore, Page, ReviewRow, RunFilter, RunRow, VirtualClock};
use saga_core::time::{millis, minutes, seconds};
use saga_core::{CancelResult, Client, Defaults, Engine, EngineBuilder, SagaType, Settings, Start};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

pub(super) type Builder = EngineBuilder<Api>;

/// The largest page that a store returns.
const PAGE_SIZE: u32 = 1_000;

/// The circumstances that must not affect a guarantee.
#[derive(Debug, Clone, Copy)]
pub(super) struct Setup {
    pub(super) client: ClientKind,
    pub(super) provider: Style,
    /// For `V0`, the engine selects no version, like a released program.
    pub(super) defaults: Defaults,
    pub(super) place: Place,
}

impl Setup {
    /// Returns a setup for each client, with the README's settings and the less forgiving provider.
    pub(super) fn each_client() -> impl Iterator<Item = Setup> {
        let setup = |client| Setup { client, provider: Style::Stripe, defaults: Defaults::V1, place: Place::Root };
        ClientKind::ALL.into_iter().map(setup)
    }

    /// Returns a setup for each client and version of the defaults.
    pub(super) fn each_version() -> impl Iterator<Item = Setup> {
        Setup::each_client().flat_map(|setup| [Setup { defaults: Defaults::V0, ..setup }, setup])
    }

    /// Returns whether the setup has the client that tells the engine least. It alone plays the tests that last a day.
    pub(super) fn has_plain_sdk(&self) -> bool {
        self.client == ClientKind::Sdk
    }

    /// Returns a setup for each client, version of the defaults and place.
    pub(super) fn each_place() -> impl Iterator<Item = Setup> {
        Setup::each_version().flat_map(|setup| Place::ALL.map(|place| Setup { place, ..setup }))
    }
}

/// The ways in which a worker ends.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Interruption {
    /// A rolling deploy: a new worker starts, and the old one gets this long to finish its attempts.
    Deploy { grace: Duration },
    /// A SIGKILL for all workers. Their requests go on at the provider, and their leases stay in the store.
    Kill,
}

impl Interruption {
    pub(super) const QUICK_DEPLOY: Interruption = Interruption::Deploy { grace: millis(100) };
    pub(super) const BOTH: [Interruption; 2] = [Interruption::QUICK_DEPLOY, Interruption::Kill];
}

struct Worker {
    engine: Engine<Api>,
    connection: Connection,
}

pub(super) struct Lab {
    pub(super) provider: Provider,
    pub(super) logs: Logs,
    setup: Setup,
    configure: Box<dyn Fn(Builder) -> Builder>,
    clock: VirtualClock,
    store: Arc<MemoryStore>,
    workers: Vec<Worker>,
    stopping: JoinSet<()>,
}

impl Lab {
    /// Starts a lab with one worker.
    pub(super) async fn new(setup: Setup) -> Lab {
        Lab::configured(setup, |builder| builder).await
    }

    /// Starts a lab with one worker. `configure` also applies to all later workers.
    pub(super) async fn configured(setup: Setup, configure: impl Fn(Builder) -> Builder + 'static) -> Lab {
        let register = move |builder: Builder| match setup.place {
            Place::Root => builder.saga::<in_root>(),
            Place::Child => builder.saga_with_children::<in_child>(),
            Place::LaterTurn => builder.saga::<in_later_turn>(),
            Place::Exclusive => builder.saga::<under_exclusive>(),
        };
        Lab::with_own_sagas(setup, move |builder| configure(register(builder))).await
    }

    /// Like [`Lab::configured`], but the workers have only the sagas that `configure` registers.
    pub(super) async fn with_own_sagas(setup: Setup, configure: impl Fn(Builder) -> Builder + 'static) -> Lab {
        let clock = VirtualClock::start();
        let mut lab = Lab {
            provider: Provider::new(setup.provider),
            logs: Logs::record(),
            setup,
            configure: Box::new(configure),
            store: Arc::new(MemoryStore::with_clock(clock.clone())),
            clock,
            workers: Vec::new(),
            stopping: JoinSet::new(),
        };
        lab.add_worker().await;
        lab
    }

    pub(super) async fn add_worker(&mut self) {
        let connection = Connection::new(self.provider.clone());
        let mut builder = Engine::builder(self.store.clone(), Api::new(self.setup.client, connection.clone()));
        if self.setup.defaults != Defaults::V0 {
            builder = builder.defaults(self.setup.defaults);
        }
        let engine = (self.configure)(builder).start().await.unwrap();
        self.workers.push(Worker { engine, connection });
    }

    pub(super) fn engine(&self, worker: usize) -> &Engine<Api> {
        &self.workers[worker].engine
    }

    /// Replaces all workers. After a deploy, the old ones may still be finishing their attempts.
    pub(super) async fn interrupt(&mut self, interruption: Interruption) {
        if interruption == Interruption::Kill {
            while self.stopping.join_next().await.is_some() {}
            // The old workers keep the old store, so whatever they write from now on is lost.
            self.store = Arc::new(self.store.fork(self.clock.clone()));
            for worker in &self.workers {
                worker.connection.cut();
            }
        }
        for old in std::mem::take(&mut self.workers) {
            let stop = |grace| async move {
                old.engine.stop(grace).await;
            };
            match interruption {
                Interruption::Deploy { grace } => {
                    self.stopping.spawn(stop(grace));
                }
                Interruption::Kill => self.logs.ignore(stop(Duration::ZERO)).await,
            }
            self.add_worker().await;
        }
    }

    fn client(&self) -> Client {
        Client::new(self.store.clone())
    }

    pub(super) async fn start_saga<S: SagaType>(&self, key: &str, start: Start<S>) {
        self.client().start(start).key(key).await.unwrap();
    }

    /// Starts the work in the setup's place.
    pub(super) async fn start(&self, key: &str, work: Work) {
        match self.setup.place {
            Place::Root => self.start_saga(key, in_root(work)).await,
            Place::Child => self.start_saga(key, in_child(work)).await,
            Place::LaterTurn => self.start_saga(key, in_later_turn(work, true)).await,
            Place::Exclusive => self.start_saga(key, under_exclusive(work, 1)).await,
        }
    }

    pub(super) async fn cancel_saga<S: SagaType>(&self, key: &str) -> CancelResult {
        let run = self.client().find::<S>(key).await.unwrap().unwrap();
        run.cancel("the customer", "a change of plans").await.unwrap()
    }

    /// Cancels a run that [`Lab::start`] has started.
    pub(super) async fn cancel(&self, key: &str) {
        let result = match self.setup.place {
            Place::Root => self.cancel_saga::<in_root>(key).await,
            Place::Child => {
                // The child has irreversible steps, so its parent is past its pivot. Only the child can be cancelled.
                let child = self.runs().await.into_iter().find(|run| run.definition.saga == "in_root").unwrap();
                let child = self.client().run::<in_root>(child.run).await.unwrap();
                child.cancel("the customer", "a change of plans").await.unwrap()
            }
            Place::LaterTurn => self.cancel_saga::<in_later_turn>(key).await,
            Place::Exclusive => self.cancel_saga::<under_exclusive>(key).await,
        };
        assert_eq!(result, CancelResult::Accepted);
    }

    pub(super) async fn runs(&self) -> Vec<RunRow> {
        let mut runs = Vec::new();
        loop {
            let page = Page { skip: runs.len() as u64, limit: PAGE_SIZE };
            let rows = self.client().runs(RunFilter::default(), page).await.unwrap();
            if rows.is_empty() {
                return runs;
            }
            runs.extend(rows);
        }
    }

    pub(super) async fn reviews(&self) -> Vec<ReviewRow> {
        self.client().reviews(Page::first(PAGE_SIZE)).await.unwrap()
    }

    /// Returns whether a run has neither ended nor stopped for a review.
    pub(super) async fn has_active_runs(&self) -> bool {
        let states = vec![State::Running, State::Waiting, State::Unwinding];
        let filter = RunFilter { states, ..RunFilter::default() };
        !self.client().runs(filter, Page::first(1)).await.unwrap().is_empty()
    }

    /// Waits until the provider has received this request.
    pub(super) async fn wait_for(&self, request: &Request) {
        let has_arrived = wait_until(minutes(5), async || !self.provider.arrivals(request).is_empty()).await;
        assert!(has_arrived, "{request:?} was never sent{}", self.describe().await);
    }

    /// Starts a trip, and waits until it has sent this request. Returns the effects that the trip should leave.
    ///
    /// If the request is an undo, the provider declines the confirmation, so that the run unwinds.
    pub(super) async fn run_trip_until(&self, request: &Request) -> &'static [&'static str] {
        let unwinds = matches!(request, Request::Undo(_));
        if unwinds {
            self.provider.decline("confirm-1");
        }
        self.start("first", Work::Trip).await;
        self.wait_for(request).await;
        if unwinds { &[] } else { &PAID_TRIP }
    }

    /// Waits until all runs have ended or a review has opened, and the provider has finished its work.
    async fn wait_for_end(&self, limit: Duration) {
        let has_stopped = async || !self.has_active_runs().await || !self.reviews().await.is_empty();
        wait_until(limit, async || has_stopped().await && self.provider.is_idle()).await;
    }

    /// Asserts that all runs end within `limit` and leave exactly these effects, without a review or a call for action.
    pub(super) async fn assert_ends_alone(&self, limit: Duration, effects: &[&str]) {
        self.wait_for_end(limit).await;
        let description = self.describe().await;
        assert!(self.reviews().await.is_empty(), "a needless review has opened{description}");
        assert!(!self.has_active_runs().await, "a run has not ended within {limit:?}{description}");
        assert!(self.provider.effects() == effects, "the effects should be {effects:?}{description}");
        assert!(self.logs.calls_for_action().is_empty(), "a needless warning was logged{description}");
    }

    /// Lets this time pass, and asserts that the engine is still trying.
    pub(super) async fn assert_keeps_trying(&self, duration: Duration) {
        sleep(duration).await;
        let description = self.describe().await;
        assert!(self.reviews().await.is_empty(), "a review has opened within {duration:?}{description}");
        assert!(self.has_active_runs().await, "all runs have ended within {duration:?}{description}");
    }

    /// Asserts that exactly one review opens within `limit`, and returns it.
    pub(super) async fn assert_opens_review(&self, limit: Duration) -> ReviewRow {
        wait_until(limit, async || !self.reviews().await.is_empty()).await;
        let mut reviews = self.reviews().await;
        assert!(reviews.len() == 1, "one review should open within {limit:?}{}", self.describe().await);
        reviews.remove(0)
    }

    async fn describe(&self) -> String {
        let runs: Vec<_> = self.runs().await.into_iter().map(|run| (run.state, run.why)).collect();
        let reviews: Vec<_> = self.reviews().await.into_iter().map(|row| (row.reason, row.last.message)).collect();
        let (effects, requests) = (self.provider.effects(), self.provider.traffic());
        let warnings = self.logs.calls_for_action();
        format!(
            "\n  runs: {runs:?}\n  reviews: {reviews:?}\n  effects: {effects:?}\n  requests: {requests:?}\n  \
             warnings: {warnings:?}"
        )
    }
}

/// Returns whether the condition has become true within `limit`. It is noticed at most 2% late.
pub(super) async fn wait_until(limit: Duration, condition: impl AsyncFn() -> bool) -> bool {
    let start = Instant::now();
    while !condition().await {
        if start.elapsed() > limit {
            return false;
        }
        sleep(millis(10).max(start.elapsed() / 50)).await;
    }
    true
}

/// Makes a worker poll its store seldom, which saves processor time in a test that lasts for hours.
pub(super) fn poll_seldom(builder: Builder) -> Builder {
    let mut settings = Settings::default();
    (settings.poll, settings.renew, settings.lease) = (seconds(10), minutes(1), minutes(2));
    builder.settings(settings)
}

/// Returns every pair of a setup and a variant of the test.
pub(super) fn combine<V: Clone, const N: usize>(
    setups: impl Iterator<Item = Setup>,
    variants: [V; N],
) -> impl Iterator<Item = (Setup, V)> {
    setups.flat_map(move |setup| variants.clone().map(|variant| (setup, variant)))
}
