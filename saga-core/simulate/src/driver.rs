//! The driver, which executes one schedule until all runs are idle. Virtual time advances whenever no task is ready.
//!
//! A *choice point* is a place where a fault or an event can occur, such as a commit. A *schedule* lists the choices
//! that deviate from the happy path. An execution is *pruned* when it reaches a state that is already explored.

mod end;

use super::backups::Backups;
use super::choice::event::Kind;
use super::choice::{Budget, Choice, Schedule};
use super::chooser::{Chooser, Strategy};
use super::context::{Context, FIXED_ID};
use super::events::adoption::Adoptable;
use super::events::{self, crash_loops, handovers, pauses, restores, sweeps};
use super::fleet::Fleet;
use super::invariants;
use super::invariants::base::End;
use super::names::{StepPath, definitions_of};
use super::network::real_io::BlockingThreads;
use super::notation::{Mode, Version};
use super::other_store::OtherStore;
use super::pace::{HORIZON, Pace};
use super::real_env::{EnvironmentSlot, RealEnv};
use super::real_env_test::Fixture;
use super::record::{Record, Rollout};
use super::runs::{Runs, signal_waits, timers};
use super::sagas::SagaSet;
use super::search::{ChoicePoint, ExploredStates};
use super::second_run;
use super::setup::{Setup, Starter};
use super::trace::Trace;
use super::transactional_start::start_in_a_transaction;
use super::world::{KEY, World};
use saga_engine::encoding::Encoding;
use saga_model::decide::{State, long_waits};
use saga_model::journal::{Run, WaitName};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_operator::OperatorClient;
use saga_store::blobs::{Blobs, MemoryBlobs};
use saga_store::{Clock, MemoryStore, OperatorStore, RunRow, VirtualClock, registers};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::runtime::Handle;

/// The most choice points in one execution. The cost of the search grows with the square of their number.
pub(crate) const MAX_CHOICE_POINTS: usize = 1_000;

/// The workers count as idle after this long without a commit. An attempt without a fault takes less time.
const IDLE: Duration = Duration::from_millis(5);

pub(crate) struct Execution {
    pub(crate) visited: Vec<ChoicePoint>,
    /// The explored state at which the execution was pruned.
    pub(crate) pruned_at: Option<u64>,
    pub(crate) end: ScheduleEnd,
    pub(crate) tried: BTreeSet<StepPath>,
    pub(crate) trace: Option<Trace>,
}

pub(crate) enum ScheduleEnd {
    /// All runs are idle or have ended, and all invariants hold, except for the excused checks with these names.
    Idle(Box<End>, Vec<String>),
    /// The execution reached an explored state.
    Pruned,
    /// A second run has called the checks of the steps with these names, and none of them has found an effect.
    SecondRunPassed(BTreeSet<String>),
    Endless,
    Violation(String),
}

/// The inputs that all executions share.
pub(crate) struct Simulation {
    pub(crate) sagas: Arc<SagaSet>,
    pub(crate) setup: Setup,
    pub(crate) adoptable: Adoptable,
}

impl Simulation {
    pub(crate) fn execute(
        &self,
        schedule: &Schedule,
        strategy: Strategy,
        known: Option<(ExploredStates, Budget)>,
    ) -> Execution {
        self.execute_on(None, Chooser::new(schedule, strategy, known))
    }

    pub(crate) fn execute_on(&self, other: Option<&OtherStore>, chooser: Chooser) -> Execution {
        match self.setup.real_env.as_ref().map(|test| test.start(None)) {
            None => self.execute_in(None, other, chooser),
            Some(Ok(fixture)) => self.execute_and_check(&fixture, chooser),
            Some(Err(error)) => {
                let end = ScheduleEnd::Violation(error);
                Execution { visited: Vec::new(), pruned_at: None, end, tried: BTreeSet::new(), trace: None }
            }
        }
    }

    /// Executes a schedule in a real environment, and then runs the test's check. All transactions have ended by then.
    pub(crate) fn execute_and_check(&self, fixture: &Fixture, chooser: Chooser) -> Execution {
        let mut execution = self.execute_in(Some(fixture.env.clone()), None, chooser);
        if let ScheduleEnd::Idle(end, _) = &execution.end
            && let Err(violation) = fixture.check("check", Arc::new(end.duplicate()))
        {
            execution.end = ScheduleEnd::Violation(violation);
        }
        execution
    }

    pub(crate) fn execute_in(
        &self,
        real_env: Option<Arc<RealEnv>>,
        other: Option<&OtherStore>,
        chooser: Chooser,
    ) -> Execution {
        if self.setup.records_trace {
            chooser.start_trace();
        }
        let threads = BlockingThreads::default();
        let drive = async || {
            let clock = VirtualClock::start();
            let memory = MemoryStore::with_clock(clock.clone());
            let backups = if chooser.mode.has_restore { Some(Backups::of(memory.clone())) } else { None };
            let store: Arc<dyn OperatorStore> = match other {
                Some(other) => {
                    other.open(clock.clone()).map_err(|error| format!("the store cannot be opened: {error}"))?
                }
                None => Arc::new(memory),
            };
            Driver::new(self, store, backups, clock, chooser.clone(), threads.clone(), real_env.clone()).drive().await
        };
        let execute = || {
            let mut builder = tokio::runtime::Builder::new_current_thread();
            let threads = threads.clone();
            let runtime =
                builder.enable_time().start_paused(true).on_thread_start(move || threads.note_start()).build();
            let runtime = runtime.map_err(|error| format!("the simulator cannot run: {error}"));
            let end = runtime.and_then(|runtime| runtime.block_on(drive())).unwrap_or_else(ScheduleEnd::Violation);
            Execution {
                visited: chooser.visited(),
                pruned_at: chooser.pruned_at(),
                end,
                tried: chooser.tried(),
                trace: chooser.take_trace(),
            }
        };
        if Handle::try_current().is_err() {
            return execute();
        }
        // Runtimes cannot be nested, and an async test already has one.
        std::thread::scope(|scope| scope.spawn(execute).join())
            .unwrap_or_else(|panicked| std::panic::resume_unwind(panicked))
    }
}

struct Driver<'a> {
    simulation: &'a Simulation,
    context: Arc<Context>,
    fleet: Fleet<'a>,
    /// The waits for which a response has been chosen, each with the number of restores before that.
    decided: BTreeSet<(RunId, CallNumber, usize)>,
    /// The value of [`Pace::changes`] when the workers were last idle.
    changes_when_idle: u64,
}

/// What the driver's loop does next.
enum Next {
    /// Looks at the runs again at once.
    Again,
    /// Sleeps until something happens, at most for this long.
    Sleep(Duration),
    End,
}

impl<'a> Driver<'a> {
    fn new(
        simulation: &'a Simulation,
        store: Arc<dyn OperatorStore>,
        backups: Option<Backups>,
        clock: VirtualClock,
        chooser: Chooser,
        threads: BlockingThreads,
        real_env: Option<Arc<RealEnv>>,
    ) -> Self {
        let Simulation { sagas, setup, .. } = simulation;
        let mut definitions = definitions_of(sagas.definition());
        if setup.events.is_some() {
            // A child runs its registered version, which may be later than the version that its parent refers to.
            definitions.extend(sagas.declarations.iter().rev().map(|saga| (saga.definition.name, saga.definition)));
        }
        let blobs = |above| Encoding::default().with_blobs(Blobs::new(MemoryBlobs::default()).above(above));
        let encoding = setup.blobs_above.map_or_else(Encoding::default, blobs);
        let mut operators = OperatorClient::new(store.clone());
        operators.client.encoding = encoding.clone().lenient();
        let Mode { version, has_restore } = chooser.mode;
        // Schedules name choice points by number, so a schedule of version 1 must still meet the same points. It runs
        // without direct claims if they could change the numbering.
        let has_direct_claims = version >= Version::V2 || has_restore || !sagas.can_use_direct_claims();
        let record = Record { has_direct_claims, has_sweeps: setup.has_sweeps, ..Record::default() };
        let world = World::with(setup.form.clone());
        if let Some(env) = &real_env {
            world.state::<EnvironmentSlot>().get_or_init(|| env.environment.clone());
        }
        let context = Arc::new(Context {
            sagas: sagas.clone(),
            chooser,
            store,
            pace: Mutex::new(Pace::new(clock.reading())),
            clock,
            world,
            real_env,
            executed: setup.executed.clone(),
            messages: setup.messages.clone(),
            folded: Mutex::default(),
            has_branches: definitions.values().any(|definition| definition.has_branches()),
            definitions,
            lease: setup.lease.unwrap_or(version.default_lease()),
            turns: setup.turns,
            encoding,
            has_events: setup.events.is_some() && backups.is_none(),
            backups: backups.map(Mutex::new),
            defaults: setup.retries.version(),
            has_mocks: !setup.mocks.is_empty(),
            allows_violation_reviews: setup.allows_violation_reviews,
            is_scheduled: !setup.starter.is_program(),
            delay: if let Starter::Caller(delay) = setup.starter { delay } else { None },
            operators,
            record: Mutex::new(record),
            changed: Default::default(),
            workers: Mutex::default(),
        });
        Driver {
            simulation,
            fleet: Fleet::new(context.clone(), setup, threads),
            context,
            decided: BTreeSet::new(),
            changes_when_idle: 0,
        }
    }

    /// Runs the schedule to its end. Returns an error if an invariant is violated.
    async fn drive(mut self) -> Result<ScheduleEnd, String> {
        self.prepare().await?;
        if !matches!(self.simulation.setup.starter, Starter::Worker) {
            self.context.take_backup();
        }
        if let Some(early_end) = self.run_until_idle().await? {
            return Ok(early_end);
        }
        match self.check_end().await.map_err(|violation| self.first_violation(violation))? {
            ScheduleEnd::Idle(end, _) if self.context.chooser.is_next(second_run::event()) => {
                self.drive_second_run(&end).await
            }
            end => Ok(end),
        }
    }

    async fn drive_second_run(&mut self, first: &End) -> Result<ScheduleEnd, String> {
        second_run::start(&self.context, first).await?;
        self.fleet.poll_now();
        // Only its checks count, and not how it ends.
        drop(self.run_until_idle().await);
        let second_run = std::mem::take(&mut self.context.record().second_run);
        match second_run.mistake {
            Some(mistake) => Err(mistake),
            None => Ok(ScheduleEnd::SecondRunPassed(second_run.checked)),
        }
    }

    /// Prefers a violation that was reported earlier, because it may have caused this one.
    fn first_violation(&self, violation: String) -> String {
        self.context.chooser.violation().unwrap_or(violation)
    }

    /// Returns `None` once the runs are idle, or the end of an execution that stops before that.
    async fn run_until_idle(&mut self) -> Result<Option<ScheduleEnd>, String> {
        let chooser = self.context.chooser.clone();
        loop {
            if let Some(violation) = chooser.violation() {
                return Err(violation);
            }
            if chooser.pruned_at().is_some() {
                return Ok(Some(ScheduleEnd::Pruned));
            }
            if chooser.count() > MAX_CHOICE_POINTS {
                return Ok(Some(ScheduleEnd::Endless));
            }
            self.fleet.ensure_workers().await?;
            if crash_loops::retry(&self.context).await.map_err(|error| error.to_string())? {
                self.fleet.poll_now();
            }
            let next = if self.context.has_events { self.next_with_events().await } else { Ok(self.next().await) };
            match next.map_err(|violation| self.first_violation(violation))? {
                Next::End if self.restore_or_recover().await? => self.fleet.poll_now(),
                Next::End if super::drain::is_interrupted(&self.context).await => self.fleet.poll_now(),
                Next::End => return Ok(None),
                Next::Sleep(at_most) if chooser.pruned_at().is_none() => tokio::select! {
                    biased;
                    () = chooser.wake_driver.notified() => {}
                    () = tokio::time::sleep(at_most) => self.fleet.poll_now(),
                },
                _ => {}
            }
        }
    }

    /// In an execution with a restore, continues when the runs are idle. Returns `false` if nothing is left to do.
    async fn restore_or_recover(&self) -> Result<bool, String> {
        let context = &*self.context;
        let mut options = restores::options(&self.context);
        if restores::start_late(context).await {
            return Ok(true);
        }
        // The first restore must happen, so it has no alternative. After it, the default is to restore nothing.
        if context.restores() > 0 {
            options.insert(0, Choice::Go);
        }
        if options.iter().any(|option| option.is_restore())
            && let Some(Choice::Event(event)) = context.choose(None, "the runs are idle".to_owned(), options).await
        {
            events::perform(context, event).await;
            return Ok(true);
        }
        restores::dismiss_a_review(context).await.map_err(|error| error.to_string())
    }

    /// Makes the choices that come before the first worker starts, such as adopting the run.
    async fn prepare(&self) -> Result<(), String> {
        let (context, Simulation { setup, adoptable, .. }) = (&*self.context, self.simulation);
        // The IDs of scheduled runs follow from the store's, and must sort in the same order in every execution.
        if context.chooser.mode.has_restore
            && let Some(store) = context.store.registers()
        {
            let (name, _) = registers::new_store_id();
            let fix = async {
                store.swap_register(name, registers::read(store, name).await?, Some(FIXED_ID.to_string())).await
            };
            fix.await.map_err(|error| error.to_string())?;
        }
        if context.has_events && !context.is_scheduled {
            let options = [Choice::Go].into_iter().chain(events::before_start(context, adoptable)).collect();
            match context.choose(None, "the run is about to start".to_owned(), options).await {
                Some(Choice::Event(event)) if matches!(event.kind, Kind::Adopt | Kind::AdoptInDoubt) => {
                    adoptable.adopt(context, event).await;
                    if !context.run_rows().await.is_empty() {
                        return Ok(());
                    }
                }
                Some(Choice::Event(event)) => events::perform(context, event).await,
                _ => {}
            }
        }
        let is_overlap = context.record().rollout == Rollout::Overlap;
        match setup.starter {
            // A worker would keep the run that it starts, so the start comes from a process without one.
            Starter::Worker if is_overlap => {
                let started = context.sagas.start(&context.operators.client, KEY, None).await;
                started.map(drop).map_err(|error| format!("the saga cannot be started: {error}"))
            }
            Starter::Worker => Ok(()),
            Starter::Caller(delay) => start_in_a_transaction(context, delay).await,
            #[cfg(feature = "schedules")]
            Starter::Schedule(overlap) => super::scheduled_start::declare(context, overlap).await,
        }
    }

    /// Returns the time at which a worker must claim the run, or `None` if it needs no claim. That is the case if only
    /// external input can advance the run, or if a healthy worker already holds it, for example.
    async fn due(&self, row: &RunRow) -> Option<Timestamp> {
        let context = &self.context;
        let due = row.due?;
        if context.has_healthy_worker(row) || !context.record().can_be_claimed(row) {
            return None;
        }
        if context.record().killed_at(context.now()).iter().any(|killed| row.worker.as_ref() == Some(&killed.worker)) {
            return Some(context.now());
        }
        if !context.pace().is_polling(row.run) {
            return Some(due);
        }
        context.with_run(row.run, |run| context.pace().due(row.run, due, timers(run))).await.unwrap_or(Some(due))
    }

    async fn first_due(&self, rows: impl Iterator<Item = &RunRow>) -> Option<Timestamp> {
        let mut dues = vec![self.context.schedule_due().await];
        for row in rows {
            dues.push(self.due(row).await);
        }
        dues.into_iter().flatten().min()
    }

    fn sleep_until(&self, due: Option<Timestamp>) -> Next {
        Next::Sleep(due.map_or(self.context.lease, |due| due.since(self.context.now()).max(Duration::from_millis(1))))
    }

    async fn next(&mut self) -> Next {
        let rows = self.context.run_rows().await;
        if !rows.is_empty() && self.all_idle(&rows).await && self.context.schedule_due().await.is_none() {
            return Next::End;
        }
        self.sleep_until(self.first_due(rows.iter()).await)
    }

    /// Waits until the workers are idle. Then performs an event, responds to a waiting run, or lets time pass.
    async fn next_with_events(&mut self) -> Result<Next, String> {
        let context = &*self.context;
        let are_workers_busy = tokio::time::timeout(IDLE, context.chooser.wake_driver.notified()).await.is_ok();
        if are_workers_busy {
            return Ok(Next::Again);
        }
        pauses::resume_saga_when_due(context).await;
        let runs = context.runs().await;
        let due = self.first_due(runs.iter().map(|run| &run.row)).await;
        if due.is_some_and(|due| due <= context.now()) {
            self.fleet.poll_now();
            return Ok(Next::Again);
        }
        if !self.fleet.has_started {
            return Ok(self.sleep_until(due));
        }
        if due.is_some() && handovers::is_under_way(context, &runs) {
            return Ok(self.sleep_until(due));
        }

        // The workers are idle. Check the invariants and offer events, but only if something has changed since last
        // time.
        let changes = context.pace().changes;
        let has_changed = changes != self.changes_when_idle;
        self.changes_when_idle = changes;
        if has_changed && !context.record().long_retries.skipped_last_commit {
            if self.is_settled(&runs)
                && let Some(violation) = invariants::when_settled(context, &runs).await
            {
                return Err(violation);
            }
            events::forget_closed_topics(context, &runs).await;
            match self.choose_idle_event(&runs).await {
                Some(Choice::Go) => {}
                Some(Choice::Event(event)) => {
                    events::perform(context, event).await;
                    return Ok(Next::Again);
                }
                _ => return Ok(Next::Again),
            }
        }
        if events::respond(context, &runs).await {
            return Ok(Next::Again);
        }

        // Nothing needs a response. Let time pass until a run is due or the saga's pause ends.
        let pause_end = context.record().saga_pause.as_ref().map(|pause| pause.until);
        if let Some(earliest) = due.into_iter().chain(pause_end).min() {
            return Ok(self.sleep_until(Some(earliest)));
        }
        self.next_without_timers(&runs).await
    }

    /// Chooses between no event and the events that can hit idle workers. Returns `None` if the execution is pruned.
    async fn choose_idle_event(&self, runs: &Runs) -> Option<Choice> {
        let context = &*self.context;
        let mut options = vec![Choice::Go];
        options.extend(events::when_idle(context, runs).await);
        // An ended run may leave a register for the sweep, such as its `exclusive` key. The state hash covers the
        // label but not that register, so without its own label this state would be pruned as already explored.
        let label = if sweeps::has_leftovers(context, runs).await {
            "the workers are idle, and an ended run has left a register"
        } else {
            "the workers are idle"
        };
        context.choose(None, label.to_owned(), options).await
    }

    /// Waits for attempts and requests in flight. Once there are none, finishes a deploy, ends the pauses, or else ends
    /// the execution.
    async fn next_without_timers(&self, runs: &Runs) -> Result<Next, String> {
        let context = &*self.context;
        let is_long_idle = context.pace().idle_for(context.now()) > HORIZON + context.lease * 4;
        if let Some(run) = runs.iter().find(|run| context.has_healthy_worker(&run.row)) {
            if is_long_idle && !run.is_attempting() {
                let reason = run.row.why.as_deref().unwrap_or_default();
                return Err(format!("a worker has held `{}` for days without progress: {reason}", run.saga));
            }
            return Ok(self.sleep_until(None));
        }
        if context.world.has_requests_in_flight() {
            return Ok(self.sleep_until(None));
        }
        if let Some(violation) = invariants::pauses::check_ends(context, runs) {
            return Err(violation);
        }
        Ok(if events::release(context, runs).await { Next::Again } else { Next::End })
    }

    /// Whether the workers have consumed all input: no open run is leased, quarantined or unclaimable.
    fn is_settled(&self, runs: &Runs) -> bool {
        let record = self.context.record();
        let is_settled = |row: &RunRow| row.worker.is_none() && row.quarantined.is_none() && record.can_be_claimed(row);
        runs.iter().filter(|run| run.is_open()).all(|run| is_settled(&run.row))
    }

    /// Whether no run can make progress. Chooses a response to each new wait that it finds.
    async fn all_idle(&mut self, rows: &[RunRow]) -> bool {
        let mut are_all_idle = true;
        // Only after a restore does anybody decide a review.
        let is_restored = self.context.loss().is_some();
        // A worker may freeze while a cancel settles the run's review, and commit that when it resumes.
        let has_frozen = self.context.chooser.has_frozen_a_worker();
        for row in rows.iter().filter(|row| !row.state.is_terminal()) {
            let awaits_decision = is_restored && row.quarantined.is_none();
            let may_commit_later = has_frozen && row.worker.is_some();
            let is_active = row.state != State::Review || awaits_decision || may_commit_later;
            if !is_active && !self.may_close_own_review(row).await {
                continue;
            }
            if row.worker.is_some() {
                return false;
            }
            if self.context.pace().is_polling(row.run) {
                // The run is waiting for an `exclusive` key. If the key's holder is waiting for a message, this run
                // eventually stops polling and counts as idle.
                are_all_idle &= self.due(row).await.is_none();
            } else if row.state == State::Waiting {
                let Some(waits_forever) = self.respond_to_wait(row).await else { return false };
                // Keep going, because other runs may need a response too.
                are_all_idle &= waits_forever;
            } else if row.due.is_some() {
                // The run will be claimed again, for example after a quarantine. An unwind that waits for a child has
                // no due time.
                return false;
            }
        }
        are_all_idle
    }

    /// Whether the run's review is about a long wait, and so may close without a person.
    async fn may_close_own_review(&self, row: &RunRow) -> bool {
        let is_about_wait = |run: &Run| long_waits::under_review(run).is_some();
        row.quarantined.is_none() && self.context.with_run(row.run, is_about_wait).await.unwrap_or(false)
    }

    /// Chooses a response to a new wait and returns `None`. If there is no new wait, returns whether the run waits
    /// forever.
    async fn respond_to_wait(&mut self, row: &RunRow) -> Option<bool> {
        let restores = self.context.restores();
        let undecided = |run: &Run| {
            let (call, name) =
                signal_waits(run).find(|(call, _)| !self.decided.contains(&(row.run, *call, restores)))?;
            Some((call, name.to_owned()))
        };
        let undecided = self.context.with_run(row.run, undecided).await.ok()?;
        let Some((call, name)) = undecided else { return Some(row.due.is_none()) };
        self.decided.insert((row.run, call, restores));
        let messages = self.context.messages_for(|signal| WaitName(&name).is_for(signal));
        let options = messages.into_iter().map(Choice::Receive).chain([Choice::Nothing]).collect();
        let label = format!("the run waits for {name}");
        if let Some(choice @ Choice::Receive(_)) = self.context.choose(Some(row.run), label, options).await {
            self.context.send(row.run, choice).await;
            self.fleet.poll_now();
        }
        None
    }
}

/// Users compare this text in their tests, so it must not change.
pub(crate) fn failed_check(name: &str) -> String {
    format!("not so: {name}")
}
