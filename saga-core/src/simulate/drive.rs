//! Plays one schedule from the start of a run to where it comes to rest.
//!
//! Decides who is there: a worker that dies or stands still is followed by another. Virtual time passes by itself when nobody has
//! anything to do.

use super::caller::start_in_a_transaction;
use super::cast::Cast;
use super::choice::{Choice, Schedule};
use super::director::{Beyond, Director};
use super::fault_injector::{Declared, FaultInjector};
use super::setup::{Setup, Starter};
use super::store::{SimulatedStore, Stage};
use super::verdict::{self, End};
use super::walk::{Known, Visited};
use super::world::{KEY, World};
use crate::blobs::{Blobs, MemoryBlobs};
use crate::decide::State;
use crate::definition::Definition;
use crate::engine::seal::Seal;
use crate::engine::{CreateResult, Engine, EngineBuilder, Settings};
use crate::journal::{Run, WaitKind};
use crate::run::{CallNumber, RunId};
use crate::saga::table::AnyStep;
use crate::store::{MemoryStore, RunRow, Store, VirtualClock, WorkerId};
use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;

/// No saga comes to more places on any of its ways, or it cannot be walked: what is played grows with the square of its places.
pub(crate) const MOST_PLACES: usize = 1_000;

/// How long an effect may still be under way when a run has come to rest.
const AFTERMATH: Duration = Duration::from_secs(3_600);

/// The machines of a saga and of all that can come of it, by name.
pub(crate) fn family(definition: &'static Definition) -> HashMap<&'static str, &'static Definition> {
    let mut known = HashMap::new();
    let mut new = vec![definition];
    while let Some(definition) = new.pop() {
        if known.insert(definition.name, definition).is_none() {
            new.extend(definition.children());
        }
    }
    known
}

/// What became of one schedule.
pub(crate) struct Played {
    pub(crate) visited: Vec<Visited>,
    /// The state that was known already.
    pub(crate) cut: Option<u64>,
    pub(crate) end: PlayResult,
    /// The steps that were attempted.
    pub(crate) tried: BTreeSet<&'static str>,
}

/// Where a schedule led.
pub(crate) enum PlayResult {
    /// To rest, with everything in order.
    Rest(Box<End>),
    /// To a state from which all was walked.
    KnownState,
    /// Nowhere: it has too many places.
    Endless,
    /// To something that must not be.
    Violation(String),
}

pub(crate) fn play(
    cast: &dyn Cast,
    setup: &Setup,
    schedule: &Schedule,
    beyond: Beyond,
    known: Option<(Known, usize)>,
) -> Played {
    if Handle::try_current().is_ok() {
        // A runtime cannot run within another one, such as that of an async test.
        let apart = || play_apart(cast, setup, schedule, beyond, known);
        return std::thread::scope(|scope| scope.spawn(apart).join())
            .unwrap_or_else(|panicked| std::panic::resume_unwind(panicked));
    }
    play_apart(cast, setup, schedule, beyond, known)
}

fn play_apart(
    cast: &dyn Cast,
    setup: &Setup,
    schedule: &Schedule,
    beyond: Beyond,
    known: Option<(Known, usize)>,
) -> Played {
    let director = Director::new(schedule, beyond, known);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    let end = match runtime {
        Ok(runtime) => runtime.block_on(Play::begin(cast, setup, director.clone()).drive()),
        Err(error) => PlayResult::Violation(format!("the simulator cannot run: {error}")),
    };
    Played { visited: director.visited(), cut: director.cut_at(), end, tried: director.tried() }
}

struct Play<'a> {
    cast: &'a dyn Cast,
    setup: &'a Setup,
    stage: Arc<Stage>,
    workers: Vec<Arc<Engine<()>>>,
    starting: Option<JoinHandle<bool>>,
    /// The waits that were decided about.
    decided: BTreeSet<(RunId, CallNumber)>,
}

impl<'a> Play<'a> {
    fn begin(cast: &'a dyn Cast, setup: &'a Setup, director: Director) -> Self {
        let definitions = family(cast.definition());
        let clock = VirtualClock::start();
        let stage = Stage {
            director,
            store: MemoryStore::with_clock(clock.clone()),
            clock,
            world: World::with(setup.form.clone()),
            messages: setup.messages.clone(),
            folded: Mutex::default(),
            has_branches: definitions.values().any(|definition| definition.has_branches()),
            definitions,
            lease: setup.lease,
            turns: setup.turns,
            seal: setup.blobs_above.map_or_else(Seal::default, |above| {
                Seal::default().with_blobs(Blobs::new(MemoryBlobs::default()).above(above))
            }),
        };
        Play { cast, setup, stage: Arc::new(stage), workers: Vec::new(), starting: None, decided: BTreeSet::new() }
    }

    async fn drive(mut self) -> PlayResult {
        let prepared = match self.setup.starter {
            Starter::Worker => Ok(()),
            Starter::Caller(delay) => start_in_a_transaction(&self.stage, self.cast, delay).await,
            #[cfg(feature = "schedules")]
            Starter::Schedule(overlap) => super::scheduled::declare(&self.stage, self.cast, overlap).await,
        };
        if let Err(fault) = prepared {
            return PlayResult::Violation(fault);
        }
        loop {
            let director = self.stage.director.clone();
            if let Some(fault) = director.found() {
                return PlayResult::Violation(fault);
            }
            if director.is_cut() {
                return PlayResult::KnownState;
            }
            if director.count() > MOST_PLACES {
                return PlayResult::Endless;
            }
            if let Err(fault) = self.staffed().await {
                return PlayResult::Violation(fault);
            }
            let rows = self.stage.family().await;
            if let Some(root) = rows.first().map(|root| root.run)
                && self.rests(&rows).await
                && self.stage.schedule_due().await.is_none()
            {
                return self.judged(root).await;
            }
            if director.is_cut() {
                continue;
            }
            // Whoever is well renews what it has.
            let left = rows.iter().filter(|row| row.worker.as_ref().is_none_or(|worker| !self.is_at_work(worker)));
            let due = left.filter_map(|row| row.due).chain(self.stage.schedule_due().await).min();
            let now = self.stage.store.now().await.ok();
            let until =
                due.zip(now).map_or(self.setup.lease, |(due, now)| due.since(now).max(Duration::from_millis(1)));
            tokio::select! {
                biased;
                () = director.happened.notified() => {}
                () = tokio::time::sleep(until) => self.workers.iter().for_each(|worker| worker.poke()),
            }
        }
    }

    fn is_at_work(&self, worker: &WorkerId) -> bool {
        let number = self.workers.iter().position(|known| known.worker() == worker);
        number.is_some_and(|number| self.stage.director.is_well(u32::try_from(number).unwrap_or(u32::MAX) + 1))
    }

    /// There is a worker that could take the run up, and the run is being started.
    async fn staffed(&mut self) -> Result<(), String> {
        let number = u32::try_from(self.workers.len()).unwrap_or(u32::MAX);
        if number == 0 || !self.stage.director.is_well(number) {
            let worker = self.hire(number + 1).await?;
            self.workers.push(Arc::new(worker));
            self.starting = None;
        }
        let there = self.stage.store.find("", KEY).await.ok().flatten().is_some();
        let tried = self.starting.as_ref().is_some_and(|starting| !starting.is_finished());
        #[cfg(feature = "schedules")]
        if let Starter::Schedule(_) = self.setup.starter {
            if let Some(worker) = self.workers.last().cloned().filter(|_| !tried) {
                self.starting = Some(tokio::spawn(async move { worker.start_scheduled().await }));
            }
            return Ok(());
        }
        if let Some(worker) = self.workers.last().cloned()
            && !there
            && !tried
        {
            let now = self.stage.store.now().await.map_err(|error| error.to_string())?;
            let beginning =
                self.cast.beginning(now, None).map_err(|error| format!("the saga cannot be started: {error}"))?;
            let happened = self.stage.director.happened.clone();
            self.starting = Some(tokio::spawn(async move {
                let started = worker.begin(beginning).await;
                happened.notify_one();
                matches!(started, Ok(CreateResult::Created | CreateResult::Existing(_)))
            }));
        }
        Ok(())
    }

    async fn hire(&self, number: u32) -> Result<Engine<()>, String> {
        let store = Arc::new(SimulatedStore { stage: self.stage.clone(), worker: number });
        let settings = Settings {
            name: format!("worker-{number}"),
            lease: self.setup.lease,
            renew: self.setup.lease / 2,
            poll: Duration::from_secs(3_600),
            concurrency: 4,
            missing_after: Duration::from_secs(86_400),
            ..Settings::default()
        };
        let injector = |step: Arc<dyn AnyStep<()>>| -> Arc<dyn AnyStep<()>> {
            let declared: Option<Declared> = self.setup.declared.get(step.contract().name).cloned();
            Arc::new(FaultInjector { step, stage: self.stage.clone(), worker: number, declared })
        };
        let engine = self.cast.worker(number, store, &self.stage.world, &injector).settings(settings);
        let engine = self.stage.seal.blobs().cloned().into_iter().fold(engine, EngineBuilder::blobs).start().await;
        engine.map_err(|error| format!("the simulated worker cannot start: {error}"))
    }

    /// Whether nothing happens any more in any of the runs. Decides about the waits that it comes upon.
    async fn rests(&mut self, rows: &[RunRow]) -> bool {
        let mut all = true;
        for row in rows {
            let over = row.state.is_terminal() || row.state == State::Review;
            let rests = if over {
                true
            } else if row.state == State::Waiting && row.worker.is_none() {
                // Others may be waiting for somebody as well.
                match self.waits(row).await {
                    Some(for_ever) => {
                        all &= for_ever;
                        continue;
                    }
                    None => false,
                }
            } else {
                // One whose unwind waits for a child; a run that is set aside is due again.
                row.worker.is_none() && row.due.is_none()
            };
            if !rests {
                return false;
            }
        }
        all
    }

    /// Decides about a wait, once. Afterwards: whether the run waits for what will never come.
    async fn waits(&mut self, row: &RunRow) -> Option<bool> {
        let undecided = |run: &Run| {
            let mut open = run.open_waits().filter_map(|(call, wait)| match &wait.kind {
                WaitKind::Signal { name, .. } => Some((call, name.clone())),
                WaitKind::Sleep { .. } => None,
            });
            open.find(|(call, _)| !self.decided.contains(&(row.run, *call)))
        };
        let undecided = self.stage.with_run(row.run, undecided).await.ok()?;
        if let Some((call, name)) = undecided {
            self.decided.insert((row.run, call));
            let messages = self.stage.messages_for(|known| {
                name.strip_prefix(known).is_some_and(|chosen| chosen.is_empty() || chosen.starts_with('['))
            });
            let mut options: Vec<Choice> = messages.into_iter().map(Choice::Receive).collect();
            options.push(Choice::Nothing);
            let place = format!("the run waits for {name}");
            if let Some(Choice::Receive(message)) = self.stage.choose(Some(row.run), place, options).await {
                self.stage.send(row.run, message).await;
                self.workers.iter().for_each(|worker| worker.poke());
            }
            return None;
        }
        Some(row.due.is_none())
    }

    async fn judged(&self, run: RunId) -> PlayResult {
        tokio::time::sleep(AFTERMATH).await;
        let end = match verdict::end(&self.stage, run).await {
            Ok(end) => end,
            Err(fault) => return PlayResult::Violation(fault),
        };
        let wrong = verdict::after(&end, &self.stage.definitions)
            .or_else(|| verdict::unprovoked(&end, &self.stage.definitions, &self.stage.director));
        #[cfg(feature = "schedules")]
        let wrong = match self.setup.starter {
            Starter::Schedule(overlap) => wrong.or_else(|| super::scheduled::verdict(&end, overlap)),
            _ => wrong,
        };
        let own =
            || self.setup.checks.iter().find(|(_, check)| !check(&end)).map(|(name, _)| format!("not so: {name}"));
        match self.stage.director.found().or(wrong).or_else(own) {
            Some(fault) => PlayResult::Violation(fault),
            None => PlayResult::Rest(Box::new(end)),
        }
    }
}
