//! The workers of one execution. A worker that dies, stalls or stops is replaced. The newest worker starts the run.
//!
//! A worker's *generation* is the version of the code that it runs: old or new.

use super::context::Context;
use super::events::handovers;
use super::events::reports::LATENCY;
use super::fault_injector::{FaultInjector, FirstSenders};
use super::long_steps;
use super::network::real_io::BlockingThreads;
use super::real_step::Outside;
use super::record::{Generation, Rollout};
use super::setup::Setup;
use super::store::SimulatedStore;
use super::world::KEY;
use saga_engine::authoring::step_table::AnyStep;
use saga_engine::runtime::registry::describe;
use saga_engine::{BuildError, CreateResult, Engine, Settings};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinHandle;

pub(crate) struct Fleet<'a> {
    context: Arc<Context>,
    setup: &'a Setup,
    outside: Outside,
    first_senders: FirstSenders,
    /// Worker `n` is at index `n - 1`.
    workers: Vec<(Arc<Engine<()>>, Generation)>,
    /// The task in which a worker starts the run, or the runs of a cron schedule.
    starting: Option<JoinHandle<bool>>,
    /// Whether the run was ever created. Stays `true` after the run is archived.
    pub(crate) has_started: bool,
}

impl<'a> Fleet<'a> {
    pub(crate) fn new(context: Arc<Context>, setup: &'a Setup, threads: BlockingThreads) -> Fleet<'a> {
        let outside = Outside { traffic: setup.mocks.start(&context.world), threads };
        let first_senders = FirstSenders::default();
        Fleet { context, setup, outside, first_senders, workers: Vec::new(), starting: None, has_started: false }
    }

    pub(crate) fn poll_now(&self) {
        self.workers.iter().for_each(|(worker, _)| worker.poll_now());
    }

    fn workers_of(&self, generation: Generation) -> impl Iterator<Item = (u32, &Arc<Engine<()>>)> {
        let numbered = (1..).zip(&self.workers).filter(move |(_, (_, known))| *known == generation);
        numbered.map(|(number, (worker, _))| (number, worker))
    }

    /// Ensures that each active generation has a healthy worker, and that the run is being started.
    pub(crate) async fn ensure_workers(&mut self) -> Result<(), String> {
        let context = self.context.clone();
        // A dead worker would try to renew its leases every few seconds, also while a run sleeps for a year.
        for (number, (worker, _)) in (1..).zip(&self.workers) {
            if context.chooser.is_dead(number) {
                worker.halt();
            }
        }
        while let Some((number, until)) = context.chooser.take_disconnected() {
            tokio::time::sleep_until(until).await;
            self.workers[number as usize - 1].0.renew_now();
        }
        // Stop the workers that an event or a fault has asked to stop, and then replace the missing ones.
        let (stopping, generations) = {
            let mut record = context.record();
            (record.stopping.take(), record.rollout.generations())
        };
        for (number, worker) in stopping.into_iter().flat_map(|generation| self.workers_of(generation)) {
            if context.chooser.is_healthy(number) {
                worker.stop(Duration::ZERO).await;
                context.chooser.retire(number);
            }
        }
        if stopping.is_some() {
            long_steps::check_stop(&context).await?;
        }
        for &generation in generations {
            if self.workers_of(generation).last().is_none_or(|(number, _)| !context.chooser.is_healthy(number)) {
                self.start_worker(generation).await?;
                self.starting = None;
            }
        }
        // Have the newest worker start the run, unless it exists or a start is in progress.
        let is_starting = self.starting.as_ref().is_some_and(|starting| !starting.is_finished());
        let Some((worker, generation)) = self.workers.last().cloned() else { return Ok(()) };
        #[cfg(feature = "schedules")]
        if context.is_scheduled {
            self.has_started = self.has_started || !context.run_rows().await.is_empty();
            if !is_starting {
                self.starting = Some(tokio::spawn(async move { worker.start_scheduled().await }));
            }
            return Ok(());
        }
        self.has_started = self.has_started || context.store.find("", KEY).await.ok().flatten().is_some();
        if !self.has_started && !is_starting {
            let prepared = context.prepare_run(generation, None)?;
            self.starting = Some(tokio::spawn(async move {
                // Let a competitor take the `once` claim first, so that faults also hit the run that loses.
                if context.sagas.has_once() && !context.record().competitors.is_empty() {
                    tokio::time::sleep(LATENCY).await;
                }
                let started = worker.begin(prepared).await;
                context.chooser.wake_driver.notify_one();
                matches!(started, Ok(CreateResult::Created | CreateResult::Existing(_)))
            }));
        }
        Ok(())
    }

    async fn start_worker(&mut self, generation: Generation) -> Result<(), String> {
        let context = &self.context;
        let worker = u32::try_from(self.workers.len() + 1).unwrap_or(u32::MAX);
        let store = Arc::new(SimulatedStore::new(context.clone(), worker, generation));
        let mut settings = Settings::default();
        settings.name = format!("worker-{worker}");
        settings.lease = context.lease;
        settings.renew = context.lease / 2;
        settings.poll = Duration::from_secs(3_600);
        // With events, the invariants report any delay, so a run must never have to wait for a slot.
        settings.concurrency = if context.has_events { 256 } else { 4 };
        settings.missing_after = handovers::missing_after(generation);
        let injector = |step: Arc<dyn AnyStep>| -> Arc<dyn AnyStep> {
            let declared = self.setup.declared_output(step.contract(), context.sagas.definition());
            Arc::new(FaultInjector {
                step,
                context: context.clone(),
                worker,
                generation,
                declared,
                outside: self.outside.clone(),
                retries: self.setup.retries,
                first_senders: self.first_senders.clone(),
                hooks: None,
            })
        };
        let builder =
            (context.sagas.build_worker)(worker, generation, store, &context.world, &injector).settings(settings);
        let builder = match context.encoding.blobs() {
            Some(blobs) => builder.blobs(blobs.clone()),
            None => builder,
        };
        let builder = builder.with_retries(self.setup.retries);
        let builder = builder.deriving_ids(context.backups.is_some());
        let builder = builder.with_id_prefix(context.real_env.as_ref().map_or(0, |env| env.id_prefix));
        let engine =
            builder.simulating_events(context.has_events).with_plain_store(context.store.clone()).start().await;
        // If new code has started the run, the first old worker starts late. It stands for one that was up before the
        // deploy.
        let is_first_old_worker = generation == Generation::Old && self.workers_of(generation).next().is_none();
        let is_late = is_first_old_worker && !self.workers.is_empty();
        if is_late && engine.is_err() {
            // It refuses the open runs' definitions, so it would not have claimed them. `start-old` finds other errors.
            context.record().rollout = Rollout::Deployed;
            return Ok(());
        }
        let engine = Arc::new(engine.map_err(|error| describe_build_error(&error, generation))?);
        if context.has_events {
            let described = self.setup.described[generation as usize].get_or_init(|| engine.described());
            describe(&*context.store, described.clone()).await.map_err(|error| error.to_string())?;
        }
        if is_late && let Some(newer) = self.setup.described[Generation::New as usize].get() {
            describe(&*context.store, newer.clone()).await.map_err(|error| error.to_string())?;
        }
        context.add_worker(&engine);
        self.workers.push((engine, generation));
        Ok(())
    }
}

fn describe_build_error(error: &BuildError, generation: Generation) -> String {
    // Users' tests compare the engine's advice, so it must stay.
    let advice = match error {
        BuildError::ChildMissing { .. } if generation == Generation::Old => {
            " to an engine. A simulation's old workers need a parent and a child of the same release: name them with \
             `.deploy_from(..)` and `.old_child::<..>()`"
                .to_owned()
        }
        BuildError::ChildMissing { parent, child, version } => {
            let child = BuildError::type_of_child(parent, child, *version);
            format!(" to an engine, and `.child::<{child}>()` to a simulation")
        }
        _ => String::new(),
    };
    format!("the simulated worker cannot start: {error}{advice}")
}
