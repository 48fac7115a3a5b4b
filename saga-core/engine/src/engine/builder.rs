//! Configures, validates and starts an engine.

pub(crate) mod registration;
mod run_due;
#[cfg(feature = "simulate")]
pub(crate) mod simulation;
mod tuning;

use super::build_error::BuildError;
use super::once_keys;
use super::{Engine, UntypedEngine};
use crate::authoring::RunsOn;
use crate::authoring::step_table::AnyStep;
use crate::client::Client;
use crate::encoding::{Encoding, PayloadCodec};
use crate::key_forms::{WorkerForms, WriteAhead};
use crate::runtime::breakers::LocalBreaker;
use crate::runtime::crash_throttle::CrashThrottle;
use crate::runtime::hooks::{AnyHook, AttemptHook};
use crate::runtime::incidents::LocalIncidents;
use crate::runtime::leases::StoreClock;
use crate::runtime::limits::{Declared, Limits};
use crate::runtime::losses::Losses;
use crate::runtime::overrides::{Overrides, Rejected, inherit_timeouts};
use crate::runtime::profile::Profile;
use crate::runtime::random::Random;
use crate::runtime::registry::{RegisteredSaga, Registry, describe};
use crate::runtime::settings::Settings;
use crate::runtime::shared::{PausedSagas, Shared};
use crate::runtime::slots::Slots;
use crate::storage::progress::ProgressRegisters;
use crate::storage::writer::Writer;
use crate::sync::Mutex;
use crate::telemetry::claim_stats::ClaimStats;
use crate::worker::Worker;
use crate::worker::incidents::Grouping;
use crate::worker::notifier::{IncidentNotifier, Notifier};
use crate::worker::notify::Notifications;
use saga_model::contract::{Breaker, Defaults, Retry, RetryFlaw};
use saga_model::decide::RetryDefaults;
use saga_model::definition::Definition;
use saga_model::journal::Phase;
use saga_store::blobs::Blobs;
use saga_store::{Capability, Store, WorkerId, limits, rules, start_keys};
use std::collections::BTreeMap;
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use tokio::sync::{Notify, OnceCell, SetOnce};
use tokio::task::JoinHandle;

/// Builds an [`Engine`]: register the sagas, change settings, then call [`EngineBuilder::start`].
#[must_use = "an engine that is not built does not run"]
pub struct EngineBuilder<P> {
    store: Arc<dyn Store>,
    /// `None` if a test only reads the declarations.
    environment: Option<Arc<P>>,
    registry: Registry,
    /// A saga that was registered twice with different bodies, and the Rust paths of both. The start reports it.
    duplicate: Option<(&'static Definition, [&'static str; 2])>,
    /// The children and detached sagas from `saga_with_children`. Each is registered when the engine starts, unless a
    /// registered saga already executes its runs.
    descendants: Vec<RegisteredSaga>,
    overrides: Overrides,
    /// An invalid override. The start reports it.
    rejected: Option<Rejected>,
    settings: Settings,
    has_selected_defaults: bool,
    notifier: Option<Notifications>,
    hooks: Vec<Arc<dyn AnyHook>>,
    encoding: Encoding,
    random: Random,
    profile: Profile,
    /// The store of a simulation, without its faults and delays.
    plain_store: Option<Arc<dyn Store>>,
}

impl<P> fmt::Debug for EngineBuilder<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EngineBuilder").field("sagas", &self.registry.rows()).finish_non_exhaustive()
    }
}

impl<P: Send + Sync + 'static> EngineBuilder<P> {
    /// Registers a saga with this worker. Compiles only if the environment provides what the saga's steps need.
    pub fn saga<S: RunsOn<P>>(mut self) -> Self {
        self.add(RegisteredSaga::of::<S, P>(self.environment.as_ref()));
        self
    }

    /// Silences the warning that another worker has a registered saga at this Rust path, such as `shop::billing::payment`.
    ///
    /// It has no other effect: a store knows a saga by its name, so you can move one without this call.
    pub fn moved_from(mut self, path: impl Into<String>) -> Self {
        self.registry.earlier_paths.insert(path.into());
        self
    }

    /// Declares the schema of a type whose fields the library cannot infer: an enum with `#[serde(tag)]` or
    /// `#[serde(untagged)]`, or a struct with `#[serde(flatten)]`.
    ///
    /// The schema applies wherever the type occurs in an input, a signal, an answer or an output. The HTTP API, the
    /// console and the command then reject a value that does not fit, and the OpenAPI document describes the type.
    /// Without a schema, the library knows only the tag of a tagged enum and that tag's values.
    ///
    /// Enable the feature `schemars`, derive `schemars::JsonSchema` for the type, and call this on each engine that
    /// registers the saga. If the type is inside a newtype or another such type, declare the schema of the outer type.
    /// The engine logs a warning about a schema that has no effect.
    ///
    /// The check covers types, fields, variants and the ranges of integers. It leaves patterns, lengths, dates and the
    /// inner levels of a recursive type to the worker. A schema has no aliases, so enter each field by its own name.
    #[cfg(feature = "schemars")]
    pub fn schema<T: schemars::JsonSchema>(mut self) -> Self {
        let schema = schemars::generate::SchemaSettings::draft2020_12().into_generator().into_root_schema_for::<T>();
        self.registry.schemas.declare(std::any::type_name::<T>(), schema.as_value());
        self
    }

    /// Replaces the default settings.
    pub fn settings(mut self, settings: Settings) -> Self {
        self.settings = settings;
        self
    }

    /// Selects the version of the engine's defaults. New programs should pass [`Defaults::V1`].
    ///
    /// Without this call, the engine uses [`Defaults::V0`], and says so in a log line when it starts.
    pub fn defaults(mut self, defaults: Defaults) -> Self {
        self.registry.retries = RetryDefaults::new(defaults, self.registry.retries.configured());
        self.has_selected_defaults = true;
        self
    }

    /// Sets the retry policy of all steps that declare none, in place of the one from [`EngineBuilder::defaults`].
    ///
    /// Under [`Defaults::V0`], undos and checks that declare no policy use it too, if it lasts longer than their own
    /// default. They still give up after 1,000 attempts or a day of delays, so that a person learns of the effect.
    ///
    /// A declared policy is never replaced. The fields that `retry(max_attempts = 3)` omits come from the built-in
    /// default, not from this one.
    ///
    /// The policy is not stored. It applies to open runs too, and needs no new saga version. Give all engines of a
    /// store the same policy. [`EngineBuilder::start`] fails if it is invalid.
    pub fn default_retry(mut self, retry: Retry) -> Self {
        self.registry.retries = RetryDefaults::new(self.registry.retries.version(), Some(retry));
        self
    }

    /// Sets the notifier that informs the owners of reviews. Under [`Defaults::V1`], it gets one notice for each
    /// [cause](crate::IncidentCause), and also hears of steps that keep failing.
    ///
    /// Without a notifier, each review and each such step is logged once, and [`Client::reviews`] lists the open
    /// reviews. If only some workers of a store have a notifier, those workers send all notifications.
    pub fn notify(mut self, notifier: impl Notifier) -> Self {
        let notifier = Arc::new(notifier);
        let grouping = Grouping::for_any(notifier.clone());
        self.notifier = Some(Notifications { notifier, grouping, always_groups: false });
        self
    }

    /// Like [`EngineBuilder::notify`], but passes each cause as an [`Incident`](crate::Incident), which has the number
    /// of runs and a link, and reports the end. It groups the notices under any [`Defaults`].
    ///
    /// `console` is the URL of the operator console, such as `https://shop.example/admin`, for the links in the notices.
    pub fn notify_by_cause(mut self, notifier: impl IncidentNotifier, console: Option<&str>) -> Self {
        let notifier = Arc::new(notifier);
        let grouping = Grouping::new(notifier.clone(), console);
        self.notifier = Some(Notifications { notifier, grouping, always_groups: true });
        self
    }

    /// Adds a hook around every attempt of a step, a check or an undo. The first hook that is added is the outermost.
    pub fn hook(mut self, hook: impl AttemptHook) -> Self {
        self.hooks.push(Arc::new(hook));
        self
    }

    /// Sets the codec that encodes every payload before it is stored. All engines and clients of a store need the same
    /// codec.
    pub fn codec(mut self, codec: impl PayloadCodec) -> Self {
        self.encoding = self.encoding.with_codec(codec);
        self
    }

    /// Sets the blob store for large inputs and outputs, and for the blobs that steps write. All engines and clients of
    /// a store need the same blob store.
    pub fn blobs(mut self, blobs: Blobs) -> Self {
        let blobs = if self.profile.records_blob_ownership { blobs.for_store(self.store.clone()) } else { blobs };
        self.encoding = self.encoding.with_blobs(blobs);
        self
    }

    /// Makes randomness deterministic and wraps every step, for the simulator. Each `worker` generates distinct IDs.
    #[cfg(feature = "simulate")]
    #[doc(hidden)]
    pub fn simulated(self, worker: u32, wrap: &dyn Fn(Arc<dyn AnyStep>) -> Arc<dyn AnyStep>) -> EngineBuilder<()> {
        // The application's own configuration must not reach people or real storage.
        let builder =
            EngineBuilder { notifier: None, encoding: Encoding::default(), ..self.without_environment() }.resolved();
        EngineBuilder { registry: builder.registry.wrapped(wrap), ..builder }.for_simulation(worker)
    }

    fn for_simulation(self, worker: u32) -> Self {
        EngineBuilder { random: Random::deterministic(worker), profile: Profile::simulation(), ..self }
    }

    /// Erases the environment type. The registered steps keep their own reference to the environment.
    fn without_environment(self) -> EngineBuilder<()> {
        EngineBuilder {
            store: self.store,
            environment: None,
            registry: self.registry,
            duplicate: self.duplicate,
            descendants: self.descendants,
            overrides: self.overrides,
            rejected: self.rejected,
            settings: self.settings,
            has_selected_defaults: self.has_selected_defaults,
            notifier: self.notifier,
            hooks: self.hooks,
            encoding: self.encoding,
            random: self.random,
            profile: self.profile,
            plain_store: self.plain_store,
        }
    }

    /// Sets whether the simulation includes competing runs, and so enforces limits. Call it after `simulated`.
    #[cfg(feature = "simulate")]
    #[doc(hidden)]
    pub fn simulating_events(mut self, simulates_events: bool) -> Self {
        self.profile.enforces_limits = simulates_events;
        self
    }

    #[cfg(feature = "simulate")]
    #[doc(hidden)]
    pub fn with_plain_store(self, store: Arc<dyn Store>) -> Self {
        EngineBuilder { plain_store: Some(store), ..self }
    }

    /// Checks the registered sagas against the store, and starts the worker. Call it within a tokio runtime.
    ///
    /// # Errors
    /// Fails if a setting or override is invalid, the store is unavailable or lacks a [`Capability`] that a saga
    /// needs, a saga's body changed without a new version, or a saga starts a child that is not registered.
    pub async fn start(self) -> Result<Engine<P>, BuildError> {
        self.note_unselected_defaults();
        let environment = self.environment.clone();
        let (worker, client, loops) = self.without_environment().start_worker().await?;
        Ok(Engine { worker, client, loops: Mutex::new(loops), _environment: environment })
    }

    fn note_unselected_defaults(&self) {
        if !self.has_selected_defaults && self.profile.logs_advice {
            info!("this engine uses `Defaults::V0`; call `.defaults(Defaults::V1)` on its builder to outlast outages");
        }
    }
}

/// A worker, a client in its process, and its background tasks.
type Started = (Worker, Client, Vec<JoinHandle<()>>);

impl EngineBuilder<()> {
    /// Boxed, so that the worker is compiled in this crate instead of in every crate that awaits it.
    fn start_worker(self) -> Pin<Box<dyn Future<Output = Result<Started, BuildError>> + Send>> {
        let builder = self.resolved();
        Box::pin(async move {
            let (worker, client, notifier) = builder.check_and_build().await?;
            let loops = worker.spawn_permanent_loops(&client, notifier);
            Ok((worker, client, loops))
        })
    }

    /// Fails if a registered saga needs `capability` and the store lacks it. This covers children and detached runs,
    /// because their sagas must be registered too.
    async fn require(&self, capability: Capability, needs: fn(&RegisteredSaga) -> bool) -> Result<(), BuildError> {
        let Some(&Definition { name: saga, version, .. }) = self.registry.find(needs) else { return Ok(()) };
        // Ignore an error, because `supports` can fail on a store that has the capability. If the store is down, the
        // next request reports the outage.
        let is_missing = matches!(self.store.supports(capability).await, Ok(false))
            // A wrapper may forward `supports` but not `registers`. Limits and `exclusive` would then be ignored.
            || (capability == Capability::Registers && self.store.registers().is_none());
        if is_missing {
            return Err(BuildError::CapabilityMissing { saga, version, capability });
        }
        Ok(())
    }

    /// Compares the registered sagas with those of the store, and registers the worker there.
    async fn enroll(&mut self) -> Result<WorkerId, BuildError> {
        let reader = self.plain_store.as_deref().unwrap_or(&*self.store);
        let stored = reader.descriptions().await?;
        let others = self.registry.continue_revisions(&stored);
        if self.profile.logs_advice {
            self.registry.warn_of_other_paths(&stored);
        }
        if self.profile.inherits_timeouts {
            let now = reader.now().await?;
            for row in &stored {
                let Some(saga) = self.registry.sagas.get_mut(&row.definition) else { continue };
                inherit_timeouts(saga, &row.machine, now);
            }
        }
        let worker = WorkerId::fresh(&self.settings.name);
        let rows = self.registry.rows();
        let other_fingerprints = self.store.enroll(&worker, rows, self.settings.lease).await?;
        if other_fingerprints.iter().any(|open| *open > 0)
            && let Some(conflict) = others.conflict(reader, &self.registry).await?
        {
            // While no worker runs, new runs get the definitions of the worker that enrolled last. This one will never
            // run, so clear its definitions before it leaves.
            self.store.enroll(&worker, Vec::new(), self.settings.lease).await?;
            self.store.leave(&worker).await?;
            return Err(BuildError::changed_definition(conflict));
        }
        Ok(worker)
    }

    /// Gives a store without a key policy that of [`Defaults::V1`]. Each shard has its own engine, and its own policy.
    async fn remember_purged_keys(&self) -> Result<(), BuildError> {
        if self.registry.retries.version() < Defaults::V1 || !self.profile.sets_start_key_policy {
            return Ok(());
        }
        if !start_keys::set_default_policy(&*self.store).await? {
            warn!(
                "this store cannot remember the keys of purged runs: a start that is repeated after a purge runs again"
            );
        }
        Ok(())
    }

    /// Validates the configuration, registers the worker in the store, and builds it without starting its loops.
    async fn check_and_build(mut self) -> Result<(Worker, Client, Option<Notifications>), BuildError> {
        if self.profile.validates_settings {
            validate_settings(&self.settings)?;
        }
        validate_retry(self.registry.retries.of(Phase::Forward))?;
        self.check_registry()?;
        self.check_notifier().await?;
        let mut limits = self.registry.limits().ok_or(BuildError::Setting {
            setting: "all limits with one name",
            range: "the same: share one constant, and give all or none of its steps a `limit_key`",
        })?;
        let mut breakers = self.registry.breakers().ok_or(BuildError::Setting {
            setting: "all breakers with one name",
            range: "the same: share one constant",
        })?;
        self.require(Capability::EndlessSagas, |saga| saga.definition.is_endless()).await?;
        if self.profile.enforces_limits {
            self.require(Capability::Registers, RegisteredSaga::needs_registers).await?;
        } else {
            breakers.clear();
            limits.clear();
        }
        if self.profile.registers_metrics {
            crate::worker::register_metrics(&self.registry);
        }
        if self.profile.logs_advice {
            once_keys::warn_of_shared_names(&self.registry);
        }

        let worker = self.enroll().await?;
        self.store_descriptions().await?;
        self.warn_of_transactions().await?;
        self.remember_purged_keys().await?;

        let notifier = self.notifier.take();
        let shared = self.into_shared(worker, limits, breakers).await?;
        if shared.registry.find(RegisteredSaga::needs_store_id).is_some() {
            shared.load_store_id().await?;
        }
        let client = local_client(&shared);
        once_keys::find_changes(&shared).await;
        Ok((Worker::new(shared), client, notifier))
    }

    /// Checks the requirements of [`EngineBuilder::notify_by_cause`], if it was called.
    async fn check_notifier(&self) -> Result<(), BuildError> {
        let Some(Notifications { grouping, always_groups: true, .. }) = &self.notifier else { return Ok(()) };
        if !grouping.has_valid_url() {
            let range = "an http:// or https:// URL without a query or spaces";
            return Err(BuildError::Setting { setting: "the console's URL", range });
        }
        self.require(Capability::Registers, |_| true).await
    }

    /// Stores the descriptions that let tools display a saga without its code.
    async fn store_descriptions(&self) -> Result<(), BuildError> {
        if self.profile.stores_descriptions {
            describe(&*self.store, self.registry.described(self.encoding.has_codec())).await?;
            for name in self.registry.schemas.unused() {
                warn!(
                    schema = name,
                    "a schema has no effect: if a saga uses this type, declare the schema of the type that contains it"
                );
            }
        }
        Ok(())
    }

    /// Logs the store's warning about transactions, if it has one and a step is transactional.
    async fn warn_of_transactions(&self) -> Result<(), BuildError> {
        let transactional = self.registry.find(|saga| saga.steps.contracts().any(|step| step.is_transactional()));
        if transactional.is_some()
            && let Some(warning) = self.store.transaction_warning().await?
        {
            warn!("{warning}");
        }
        Ok(())
    }

    /// Loads the stored state that the worker needs before it claims a run, and assembles the state that its tasks
    /// share.
    async fn into_shared(
        self,
        worker: WorkerId,
        limits: BTreeMap<&'static str, Declared>,
        breakers: BTreeMap<&'static str, Breaker>,
    ) -> Result<Arc<Shared>, BuildError> {
        let now = self.store.now().await?;
        let paused = PausedSagas::default();
        paused.replace(self.store.paused().await?);
        let limits = Limits::new(limits);
        if self.profile.polls_store {
            limits.read_settings(&*self.store).await?;
        }
        let breakers =
            LocalBreaker::load_all(self.plain_store.as_deref().unwrap_or(&*self.store), breakers, now).await?;
        let plain_store = self.plain_store.clone().unwrap_or_else(|| self.store.clone());
        let defaults = self.registry.retries.version();
        let losses = Losses::load(plain_store, worker.clone(), self.settings.lease, &self.profile, defaults).await?;
        let slots = Slots::new(self.settings.concurrency, self.registry.saga_count());
        let write_ahead = WriteAhead {
            store: self.plain_store.unwrap_or_else(|| self.store.clone()),
            spawns_register_writes: self.profile.spawns_register_writes,
        };
        let key_forms = if self.profile.remembers_key_forms {
            Some(WorkerForms::new(self.store.clone(), worker.clone()))
        } else {
            None
        };
        let has_fixed_store_id = !self.profile.creates_store_id && self.random.derives_ids();
        let store_id = if has_fixed_store_id { OnceCell::from(uuid::Uuid::nil()) } else { OnceCell::new() };
        Ok(Arc::new(Shared {
            writer: Writer::start(self.store.clone()),
            incidents: LocalIncidents::new(self.store.clone()),
            key_forms,
            progress: Arc::new(ProgressRegisters { registers: write_ahead.clone(), encoding: self.encoding.clone() }),
            write_ahead,
            store: self.store,
            registry: self.registry,
            worker,
            store_id,
            clock: StoreClock::new(now),
            leases: Arc::default(),
            stopping: SetOnce::new(),
            budget: Default::default(),
            due: Arc::default(),
            completions: Arc::default(),
            review_opened: Notify::new(),
            hooks: self.hooks,
            encoding: self.encoding,
            random: self.random,
            slots,
            crash_throttle: CrashThrottle::new(self.settings.concurrency),
            unsent: Default::default(),
            paused_time: Default::default(),
            renews: AtomicBool::new(true),
            peers: 1.into(),
            paused,
            losses,
            claims: ClaimStats::new(),
            limits,
            breakers,
            key_scans: Default::default(),
            vitals: Default::default(),
            warnings: Default::default(),
            settings: self.settings,
            profile: self.profile,
        }))
    }
}

/// Returns a client that shares the worker's writer and leases.
fn local_client(shared: &Shared) -> Client {
    Client {
        store: shared.store.clone(),
        writer: shared.writer.clone(),
        due: shared.due.clone(),
        completions: shared.completions.clone(),
        leases: Some(shared.leases.clone()),
        descriptions: Arc::default(),
        id_seed: Arc::default(),
        local_sagas: shared.registry.identities().into(),
        encoding: shared.encoding.clone(),
    }
}

fn validate_settings(settings: &Settings) -> Result<(), BuildError> {
    let invalid = |setting, range| Err(BuildError::Setting { setting, range });
    if limits::name("the worker's name", &settings.name).is_err() || settings.name.len() > 200 {
        return invalid("the worker's name", "1 to 200 bytes of text without control characters");
    }
    if settings.lease < Duration::from_millis(100) || settings.lease > Duration::from_secs(86_400) {
        return invalid("lease", "100ms to 24h");
    }
    if settings.renew.is_zero() || settings.renew > settings.lease / 2 {
        return invalid("renew", "more than zero and at most half of lease");
    }
    if settings.poll.is_zero() || settings.poll > Duration::from_secs(3_600) {
        return invalid("poll", "more than zero and at most 1h");
    }
    if settings.missing_after < Duration::from_millis(100) || settings.missing_after > Duration::from_secs(86_400) {
        return invalid("missing_after", "100ms to 24h");
    }
    if settings.notify_within < Duration::from_millis(100) || settings.notify_within > rules::LONGEST_NOTIFY_WAIT {
        return invalid("notify_within", "100ms to 1h");
    }
    if settings.tenants.named().any(|(tenant, _)| limits::name("a tenant", tenant).is_err()) {
        return invalid("the name of a tenant with a limit", "1 to 255 bytes of text without control characters");
    }
    if settings.concurrency == 0 || settings.concurrency > 100_000 {
        return invalid("concurrency", "1 to 100000");
    }
    Ok(())
}

/// Applies the rules that `Retry::check` applies to a declared policy at compile time.
pub fn validate_retry(retry: Retry) -> Result<(), BuildError> {
    let invalid = |setting, range| Err(BuildError::Setting { setting, range });
    match retry.flaw() {
        Some(RetryFlaw::Times) => {
            invalid("`times` of default_retry", "at least 1, because it counts the first attempt")
        }
        Some(RetryFlaw::Factor) => invalid("`factor` of default_retry", "1 to 1000"),
        Some(RetryFlaw::Base) => invalid("`base` of default_retry", "more than zero"),
        Some(RetryFlaw::Cap) => invalid("`cap` of default_retry", "at least its `base`"),
        None => Ok(()),
    }
}

impl Engine<()> {
    /// Returns a builder for an engine on this store.
    ///
    /// Steps get `environment` from [`StepCx::env`](crate::authoring::StepCx::env). Pass `()` if they need none.
    pub fn builder<P: Send + Sync + 'static>(store: Arc<dyn Store>, environment: P) -> EngineBuilder<P> {
        EngineBuilder::new(store, Some(Arc::new(environment)))
    }
}

impl<P> EngineBuilder<P> {
    fn new(store: Arc<dyn Store>, environment: Option<Arc<P>>) -> Self {
        EngineBuilder {
            store,
            environment,
            registry: Registry::default(),
            duplicate: None,
            descendants: Vec::new(),
            overrides: Overrides::default(),
            rejected: None,
            settings: Settings::default(),
            has_selected_defaults: false,
            notifier: None,
            hooks: Vec::new(),
            encoding: Encoding::default(),
            random: Random::default(),
            profile: Profile::production(),
            plain_store: None,
        }
    }
}

impl UntypedEngine<'_> {
    /// Returns a builder for an engine with the same sagas on another store. `wrap` replaces each step, so that nothing
    /// has an external effect.
    pub(crate) fn sandbox(
        &self,
        store: Arc<dyn Store>,
        wrap: &dyn Fn(Arc<dyn AnyStep>) -> Arc<dyn AnyStep>,
    ) -> EngineBuilder<()> {
        let shared = &self.worker.shared;
        let registry = shared.registry.wrapped(wrap).without_limits_or_claims();
        let builder = EngineBuilder { registry, ..Engine::builder(store, ()) };
        // In a simulation, the sandbox must not start threads or read the system clock either.
        if shared.random.is_deterministic() { builder.for_simulation(0) } else { builder }
    }
}
