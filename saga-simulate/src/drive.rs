//! Plays one schedule from the start of a run to where it comes to rest.
//!
//! Virtual time passes by itself when nobody has anything to do.

use super::caller::start_in_a_transaction;
use super::cast::Cast;
use super::choice::{Budget, Choice, Schedule};
use super::director::{Beyond, Director};
use super::event::Kind;
use super::events::adoption::Adoptable;
use super::events::{self, pauses};
use super::fleet::Fleet;
use super::invariants;
use super::other_store::OtherStore;
use super::pace::{HORIZON, Pace};
use super::runs::{Runs, timers};
use super::setup::{Setup, Starter};
use super::stage::Stage;
use super::verdict::{self, End};
use super::walk::{Known, Visited};
use super::world::World;
use saga_engine::storage::encoding::Encoding;
use saga_model::decide::State;
use saga_model::definition::Definition;
use saga_model::journal::{Run, WaitKind, WaitName};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_operator::OperatorClient;
use saga_store::blobs::{Blobs, MemoryBlobs};
use saga_store::{Clock, MemoryStore, OperatorStore, RunRow, VirtualClock};
use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::runtime::Handle;

/// No saga comes to more places on any of its ways, or it cannot be walked: what is played grows with the square of its places.
pub(crate) const MOST_PLACES: usize = 1_000;

/// How long an effect may still be under way when a run has come to rest.
const AFTERMATH: Duration = Duration::from_secs(3_600);

/// The workers are idle if they have committed nothing for this long. It is longer than an attempt that nothing holds
/// up.
const IDLE: Duration = Duration::from_millis(5);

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

/// A saga, and all that its schedules are played with.
pub(crate) struct Production {
    pub(crate) cast: Arc<dyn Cast>,
    pub(crate) setup: Setup,
    pub(crate) adoptable: Adoptable,
}

impl Production {
    pub(crate) fn play(&self, schedule: &Schedule, beyond: Beyond, known: Option<(Known, Budget)>) -> Played {
        self.play_on(None, Director::new(schedule, beyond, known))
    }

    /// Without another store, it plays on the memory store.
    pub(crate) fn play_on(&self, other: Option<&OtherStore>, director: Director) -> Played {
        let drive = async || {
            let clock = VirtualClock::start();
            let store = match other.map(|other| other.open(clock.clone())) {
                None => Arc::new(MemoryStore::with_clock(clock.clone())),
                Some(Ok(store)) => store,
                Some(Err(error)) => return PlayResult::Violation(format!("the store cannot be opened: {error}")),
            };
            Play::begin(self, store, clock, director.clone()).drive().await
        };
        let play = || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
            let end = match runtime {
                Ok(runtime) => runtime.block_on(drive()),
                Err(error) => PlayResult::Violation(format!("the simulator cannot run: {error}")),
            };
            Played { visited: director.visited(), cut: director.cut_at(), end, tried: director.tried() }
        };
        if Handle::try_current().is_err() {
            return play();
        }
        // A runtime cannot run within another one, such as that of an async test.
        std::thread::scope(|scope| scope.spawn(play).join())
            .unwrap_or_else(|panicked| std::panic::resume_unwind(panicked))
    }
}

struct Play<'a> {
    production: &'a Production,
    stage: Arc<Stage>,
    fleet: Fleet<'a>,
    /// The waits that were decided about.
    decided: BTreeSet<(RunId, CallNumber)>,
    /// How many changes there had been when the workers were last found idle.
    seen: u64,
}

/// What the driver does next.
enum Next {
    /// Looks again at once.
    Again,
    /// Lets time pass until something happens, at most for this long.
    Sleep(Duration),
    /// Judges the end.
    End,
}

impl<'a> Play<'a> {
    fn begin(
        production: &'a Production,
        store: Arc<dyn OperatorStore>,
        clock: VirtualClock,
        director: Director,
    ) -> Self {
        let Production { cast, setup, .. } = production;
        let mut definitions = family(cast.definition());
        if setup.events.is_some() {
            // A child runs the version that is registered, which may be a later one than its parent names.
            definitions.extend(cast.declarations().iter().rev().map(|saga| (saga.definition.name, saga.definition)));
        }
        let blobs = |above| Encoding::default().with_blobs(Blobs::new(MemoryBlobs::default()).above(above));
        let encoding = setup.blobs_above.map_or_else(Encoding::default, blobs);
        let mut operators = OperatorClient::new(store.clone());
        operators.client.encoding = encoding.clone().lenient();
        let stage = Arc::new(Stage {
            cast: cast.clone(),
            director,
            store,
            pace: Mutex::new(Pace::new(clock.reading())),
            clock,
            world: World::with(setup.form.clone()),
            messages: setup.messages.clone(),
            folded: Mutex::default(),
            has_branches: definitions.values().any(|definition| definition.has_branches()),
            definitions,
            lease: setup.lease,
            turns: setup.turns,
            encoding,
            has_events: setup.events.is_some(),
            is_scheduled: !setup.starter.is_a_program(),
            delay: if let Starter::Caller(delay) = setup.starter { delay } else { None },
            operators,
            record: Mutex::default(),
            changed: Default::default(),
            workers: Mutex::default(),
        });
        Play { production, fleet: Fleet::new(stage.clone(), setup), stage, decided: BTreeSet::new(), seen: 0 }
    }

    async fn drive(mut self) -> PlayResult {
        if let Err(fault) = self.prepare().await {
            return PlayResult::Violation(fault);
        }
        let director = self.stage.director.clone();
        loop {
            if let Some(fault) = director.found() {
                return PlayResult::Violation(fault);
            }
            if director.is_cut() {
                return PlayResult::KnownState;
            }
            if director.count() > MOST_PLACES {
                return PlayResult::Endless;
            }
            if let Err(fault) = self.fleet.staff().await {
                return PlayResult::Violation(fault);
            }
            let next = if self.stage.has_events { self.next_with_events().await } else { Ok(self.next().await) };
            match next {
                Err(fault) => return PlayResult::Violation(director.found().unwrap_or(fault)),
                Ok(Next::End) => return self.judged().await,
                Ok(Next::Sleep(at_most)) if !director.is_cut() => tokio::select! {
                    biased;
                    () = director.happened.notified() => {}
                    () = tokio::time::sleep(at_most) => self.fleet.poll_now(),
                },
                Ok(_) => {}
            }
        }
    }

    /// Plays what comes before the first worker.
    async fn prepare(&self) -> Result<(), String> {
        let (stage, Production { setup, adoptable, .. }) = (&*self.stage, self.production);
        if stage.has_events && !stage.is_scheduled {
            let options = [Choice::Go].into_iter().chain(events::before_the_start(stage, adoptable)).collect();
            match stage.choose(None, "the run is about to start".to_owned(), options).await {
                Some(Choice::Event(event)) if matches!(event.kind, Kind::Adopt | Kind::AdoptInDoubt) => {
                    adoptable.adopt(stage, event).await;
                    if !stage.family().await.is_empty() {
                        return Ok(());
                    }
                }
                Some(Choice::Event(event)) => events::perform(stage, event).await,
                _ => {}
            }
        }
        match setup.starter {
            Starter::Worker => Ok(()),
            Starter::Caller(delay) => start_in_a_transaction(stage, delay).await,
            #[cfg(feature = "schedules")]
            Starter::Schedule(overlap) => super::scheduled::declare(stage, overlap).await,
        }
    }

    /// When a worker has to claim the run; `None` if only something from outside can move it.
    async fn due(&self, row: &RunRow) -> Option<Timestamp> {
        let stage = &self.stage;
        // A worker that is well renews what it has.
        let due = row.due.filter(|_| !stage.is_at_work(row) && stage.record().can_be_claimed(row))?;
        if !stage.pace().is_polling(row.run) {
            return Some(due);
        }
        stage.with_run(row.run, |run| stage.pace().due(row.run, due, timers(run))).await.unwrap_or(Some(due))
    }

    async fn first_due(&self, rows: impl Iterator<Item = &RunRow>) -> Option<Timestamp> {
        let mut dues = vec![self.stage.schedule_due().await];
        for row in rows {
            dues.push(self.due(row).await);
        }
        dues.into_iter().flatten().min()
    }

    fn sleep_until(&self, due: Option<Timestamp>) -> Next {
        Next::Sleep(due.map_or(self.stage.lease, |due| due.since(self.stage.now()).max(Duration::from_millis(1))))
    }

    async fn next(&mut self) -> Next {
        let rows = self.stage.family().await;
        if !rows.is_empty() && self.rests(&rows).await && self.stage.schedule_due().await.is_none() {
            return Next::End;
        }
        self.sleep_until(self.first_due(rows.iter()).await)
    }

    /// Waits until the workers are idle. Then plays an event, or a response to what a run waits for, or lets time pass.
    async fn next_with_events(&mut self) -> Result<Next, String> {
        let stage = &*self.stage;
        if tokio::time::timeout(IDLE, stage.director.happened.notified()).await.is_ok() {
            return Ok(Next::Again);
        }
        pauses::resume_saga_when_due(stage).await;
        let runs = stage.runs().await;
        let due = self.first_due(runs.iter().map(|run| &run.row)).await;
        if due.is_some_and(|due| due <= stage.now()) {
            self.fleet.poll_now();
            return Ok(Next::Again);
        }
        if !self.fleet.has_started() {
            return Ok(self.sleep_until(due));
        }
        let changes = stage.pace().changes;
        if std::mem::replace(&mut self.seen, changes) != changes {
            if self.is_settled(&runs) {
                invariants::when_settled(stage, &runs).await.map_or(Ok(()), Err)?;
            }
            events::forget_closed_topics(stage, &runs).await;
            let options = [Choice::Go].into_iter().chain(events::when_idle(stage, &runs).await).collect();
            match stage.choose(None, "the workers are idle".to_owned(), options).await {
                Some(Choice::Go) => {}
                Some(Choice::Event(event)) => {
                    events::perform(stage, event).await;
                    return Ok(Next::Again);
                }
                _ => return Ok(Next::Again),
            }
        }
        if events::respond(stage, &runs).await {
            return Ok(Next::Again);
        }
        let resumed = stage.record().saga_pause.as_ref().map(|pause| pause.until);
        if let Some(next) = due.into_iter().chain(resumed).min() {
            return Ok(self.sleep_until(Some(next)));
        }
        let is_quiet = stage.pace().idle_for(stage.now()) > HORIZON + stage.lease * 4;
        match runs.iter().find(|run| stage.is_at_work(&run.row)) {
            Some(run) if is_quiet && !run.is_attempting() => {
                let why = run.row.why.as_deref().unwrap_or_default();
                return Err(format!("a worker holds `{}` for days, and nothing moves it: {why}", run.saga));
            }
            Some(_) => return Ok(self.sleep_until(None)),
            None if stage.world.has_requests_under_way() => return Ok(self.sleep_until(None)),
            None => {}
        }
        invariants::before_release(stage, &runs).map_or(Ok(()), Err)?;
        Ok(if events::release(stage, &runs).await { Next::Again } else { Next::End })
    }

    /// Whether the workers have taken up all that has arrived: none holds a run, and none is kept from claiming one.
    fn is_settled(&self, runs: &Runs) -> bool {
        let record = self.stage.record();
        let is_settled = |row: &RunRow| row.worker.is_none() && row.quarantined.is_none() && record.can_be_claimed(row);
        runs.iter().filter(|run| run.is_open()).all(|run| is_settled(&run.row))
    }

    /// Whether nothing happens any more in any of the runs. Decides about the waits that it comes upon.
    async fn rests(&mut self, rows: &[RunRow]) -> bool {
        let mut all = true;
        for row in rows {
            let over = row.state.is_terminal() || row.state == State::Review;
            let rests = if over {
                true
            } else if self.stage.pace().is_polling(row.run) && row.worker.is_none() {
                // It waits for a key, whose holder may wait for a message.
                all &= self.due(row).await.is_none();
                continue;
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
            let messages = self.stage.messages_for(|signal| WaitName(&name).is_for(signal));
            let mut options: Vec<Choice> = messages.into_iter().map(Choice::Receive).collect();
            options.push(Choice::Nothing);
            let place = format!("the run waits for {name}");
            if let Some(Choice::Receive(message)) = self.stage.choose(Some(row.run), place, options).await {
                self.stage.send(row.run, message).await;
                self.fleet.poll_now();
            }
            return None;
        }
        Some(row.due.is_none())
    }

    async fn judged(&self) -> PlayResult {
        tokio::time::sleep(AFTERMATH).await;
        let (stage, setup) = (&*self.stage, &self.production.setup);
        let (runs, reviews) = (stage.runs().await, stage.open_reviews().await);
        let end = match verdict::end(stage, &runs, &reviews) {
            Ok(end) => end,
            Err(fault) => return PlayResult::Violation(stage.director.found().unwrap_or(fault)),
        };
        let mut wrong = verdict::after(stage, &end, &runs, &reviews)
            .or_else(|| verdict::unprovoked(stage, &end))
            .or_else(|| invariants::compounds::check(stage, &runs));
        if wrong.is_none() && stage.has_events {
            wrong = invariants::at_the_end(stage, &runs).await;
        }
        let end = verdict::without_competitors(stage, end);
        #[cfg(feature = "schedules")]
        if let Starter::Schedule(overlap) = setup.starter {
            wrong = wrong.or_else(|| super::scheduled::verdict(&end, overlap));
        }
        let own = || setup.checks.iter().find(|(_, check)| !check(&end)).map(|(name, _)| format!("not so: {name}"));
        match stage.director.found().or(wrong).or_else(own) {
            Some(fault) => PlayResult::Violation(fault),
            None => PlayResult::Rest(Box::new(end)),
        }
    }
}
