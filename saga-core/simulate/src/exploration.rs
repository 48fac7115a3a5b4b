//! The top-level loop: an exhaustive search up to the fault bound, followed by random schedules.
//!
//! Nothing here is generic over the saga, so it is compiled only once.
//!
//! A *schedule* lists the faults and events of one execution. A *walk* is a random schedule. A check of the user's is
//! *excused* if it fails only in a schedule that the test could not have expected; the summary then lists it.

use super::choice::event::Kind;
use super::choice::{Budget, Choice, Schedule};
use super::chooser::{Chooser, Strategy};
use super::coverage;
use super::driver::{Execution, MAX_CHOICE_POINTS, ScheduleEnd, Simulation, failed_check};
use super::events::adoption::Adoptable;
use super::invariants::base::End;
use super::names::{StepPath, definitions_of};
use super::notation::{Mode, Version};
use super::other_store::OtherStore;
use super::report::{Counterexample, Summary};
use super::restore_search;
use super::sagas::SagaSet;
use super::search::Search;
use super::second_run;
use super::setup::Setup;
use saga_model::contract::Defaults;
use saga_model::definition::Definition;
use std::collections::{BTreeSet, HashSet, VecDeque};
use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

/// How many schedules are executed in parallel before their results are merged.
const BATCH: usize = 64;

/// What the executions so far have reached.
#[derive(Default)]
struct Reached {
    tried: BTreeSet<StepPath>,
    /// The names of the steps that a schedule has undone.
    undone: BTreeSet<String>,
    /// Those of them whose checks a second run has called.
    checked: BTreeSet<String>,
}

impl Simulation {
    pub(crate) fn new(sagas: SagaSet, setup: Setup) -> Simulation {
        let mut simulation = Simulation { sagas: Arc::new(sagas), setup, adoptable: Adoptable::default() };
        // Adoption needs step outputs, which only an execution can provide. A mock would not know the adopted effects,
        // and the simulator does not know the IDs of their records.
        if simulation.setup.events.is_some()
            && simulation.setup.mocks.is_empty()
            && simulation.setup.starter.is_program()
            && let ScheduleEnd::Idle(end, _) = simulation.execute(&Schedule::default(), Strategy::HappyPath, None).end
        {
            simulation.setup.has_record_ids = !end.world.resources(|resources| resources.is_empty());
            if !simulation.setup.has_record_ids {
                simulation.adoptable = Adoptable::of(&end.run, simulation.sagas.definition());
            }
        }
        simulation
    }

    /// The schedules of a real environment run one at a time, because they may share a database.
    fn batch_size(&self) -> usize {
        if self.setup.real_env.is_some() { 1 } else { BATCH }
    }

    pub(crate) fn run(&self) -> Result<Summary, Box<Counterexample>> {
        let started = Instant::now();
        let mut summary = Summary::default();
        let happy_path = self.repeat_happy_path().map_err(Counterexample::without_schedule)?;
        if !self.setup.only_walks {
            self.check_messages_are_bounded()?;
        }
        // Run the exhaustive search.
        let mut reached = Reached::default();
        let budget = Budget::new(self.setup.faults, self.setup.events.unwrap_or(0));
        let search = self.search(budget, &mut summary, &mut reached)?;
        (summary.ends, summary.states) = search.ends();
        summary.schedules = summary.ends.values().fold(0, |all, times| all.saturating_add(*times));
        summary.pruned = summary.schedules.saturating_sub(summary.played);
        let new_states = self.run_random_schedules(&search, &mut summary, &mut reached)?;
        if self.setup.events.is_some() && self.sagas.can_use_direct_claims() {
            // Users' tests look for this name among the events.
            let separate = summary.events.get(Kind::SeparateClaims.event().name()).copied().unwrap_or(0);
            summary.events.insert(Kind::DirectClaims.event().name(), summary.played - separate);
        }
        if self.setup.has_restores {
            self.search_restores(&mut summary)?;
        }
        if self.setup.faults == 1 && !self.setup.only_walks {
            self.search_with_free_fault(&mut summary, &mut reached)?;
        }
        self.test_the_check(happy_path).map_err(Counterexample::without_schedule)?;
        summary.states += if self.setup.only_walks { 0 } else { new_states };
        self.list_unexercised(&reached, &mut summary);
        summary.took = started.elapsed();
        Ok(summary)
    }

    /// Executes the random schedules. Returns the number of states that they have reached and `search` has not.
    fn run_random_schedules(
        &self,
        search: &Search,
        summary: &mut Summary,
        reached: &mut Reached,
    ) -> Result<usize, Box<Counterexample>> {
        let mut new_states = HashSet::new();
        let random = usize::try_from(self.setup.walks).unwrap_or(usize::MAX);
        for offset in (0..random).step_by(self.batch_size()) {
            let executions = in_parallel(self.batch_size().min(random - offset), |number| {
                let strategy = Strategy::Random(self.setup.seed.wrapping_add((offset + number) as u64));
                // An empty set of explored states prunes nothing, but enables the hashing that the state count needs.
                let known = if self.setup.only_walks { None } else { Some(Default::default()) };
                self.compare_stores(self.execute(&Schedule::default(), strategy, known), Mode::CURRENT)
            });
            for execution in executions {
                self.note_reached(&execution, reached)?;
                self.note_excused(summary, &execution);
                let states = execution.visited.iter().map(|visited| visited.state);
                new_states.extend(states.filter(|state| !search.known.has(*state, Budget::default())));
                count_schedule(summary, &execution, || self.text_of(Mode::CURRENT, &execution))?;
            }
        }
        Ok(new_states.len())
    }

    /// Lists the steps and features that no schedule has exercised.
    fn list_unexercised(&self, reached: &Reached, summary: &mut Summary) {
        let family = definitions_of(self.sagas.definition());
        let all = family.values().copied().flat_map(Definition::steps);
        let missing = all.filter(|step| !reached.tried.contains(&step.function()) && !family.contains_key(step.name));
        summary.never_ran = BTreeSet::from_iter(missing.map(|step| step.name)).into_iter().collect();
        let mut unchecked = &reached.undone - &reached.checked;
        unchecked.retain(|step| self.runs_own_check(step));
        summary.skipped = coverage::skipped(&self.sagas, &self.setup, &summary.events, &unchecked);
        coverage::list_untested(&self.sagas, &self.setup, summary);
    }

    /// Executes every schedule within the budget, except those that reach an explored state.
    fn search(
        &self,
        budget: Budget,
        summary: &mut Summary,
        reached: &mut Reached,
    ) -> Result<Search, Box<Counterexample>> {
        let mut search = Search::new(budget);
        let has_free_fault = budget.faults > self.setup.faults;
        // Execute the happy path alone first. If it fails, the rest is irrelevant.
        let mut batch_size = usize::from(!self.setup.only_walks);
        loop {
            let batch = search.next(batch_size);
            batch_size = self.batch_size();
            if batch.is_empty() {
                break;
            }
            let executions = in_parallel(batch.len(), |number| {
                let candidate = &batch[number];
                let known = Some((search.known.clone(), search.left(candidate)));
                let mut chooser = Chooser::new(&candidate.schedule, Strategy::HappyPath, known);
                chooser.has_free_fault = has_free_fault;
                self.execute_on(None, chooser)
            });
            for (candidate, execution) in batch.iter().zip(executions) {
                self.note_reached(&execution, reached)?;
                self.note_excused(summary, &execution);
                count_events(summary, &execution);
                let end = || evaluate(&execution, || self.text_of(Mode::CURRENT, &execution));
                // A mistake in handling a fault may leave no trace, so the execution can still reach an explored state.
                if matches!(execution.end, ScheduleEnd::Violation(_)) {
                    end()?;
                }
                search.record(candidate, &execution.visited, execution.pruned_at, end)?;
                summary.played += 1;
                // A user's limit may date from a release without the free fault.
                if !has_free_fault {
                    self.check_count(summary.played)?;
                }
            }
        }
        Ok(search)
    }

    /// Searches again with a free refusal or cancel. Most sagas spend a single fault on starting their unwind, so no
    /// undo would ever fail. Two faults need no such help, and their search would take several times as long.
    ///
    /// Users' tests compare the first finding, the ends and the counts, so this search comes last and has its own
    /// count.
    fn search_with_free_fault(&self, summary: &mut Summary, reached: &mut Reached) -> Result<(), Box<Counterexample>> {
        let mut separate = Summary { excused: std::mem::take(&mut summary.excused), ..Summary::default() };
        self.search(Budget::WITH_FREE_FAULT, &mut separate, reached)?;
        summary.played_with_free_fault = separate.played;
        summary.excused = separate.excused;
        Ok(())
    }

    /// Records what an execution has reached, whether the search or a random schedule has chosen it.
    fn note_reached(&self, execution: &Execution, reached: &mut Reached) -> Result<(), Box<Counterexample>> {
        reached.tried.extend(&execution.tried);
        self.try_second_run(execution, reached)
    }

    /// Repeats an execution with a second run, if it is the first to undo a step that has a check of the user's. Earlier
    /// defaults have no second runs, because a released test may have a mock that cannot tell two runs apart.
    fn try_second_run(&self, execution: &Execution, reached: &mut Reached) -> Result<(), Box<Counterexample>> {
        let ScheduleEnd::Idle(end, _) = &execution.end else { return Ok(()) };
        if self.setup.retries.version() < Defaults::V1 {
            return Ok(());
        }
        let newly_undone = &second_run::undone_steps(end) - &reached.undone;
        reached.undone.extend(newly_undone.iter().cloned());
        if !newly_undone.iter().any(|step| self.runs_own_check(step)) {
            return Ok(());
        }
        let mut schedule = schedule_of(execution);
        schedule.0.push((execution.visited.len(), second_run::event()));
        let repeated = self.repeat(None, &schedule, Mode::CURRENT);
        if let ScheduleEnd::SecondRunPassed(checked) = &repeated.end {
            reached.checked.extend(checked.iter().cloned());
        }
        evaluate(&repeated, || self.text_of(Mode::CURRENT, &repeated)).map(drop)
    }

    /// Returns whether the step with this name has a check that no model replaces.
    fn runs_own_check(&self, name: &str) -> bool {
        let explored = self.sagas.definition();
        let mut steps = definitions_of(explored).into_values().filter_map(|saga| saga.step(name));
        steps.any(|step| step.verification.is_some() && self.setup.declared_output(step, explored).is_none())
    }

    fn check_count(&self, played: usize) -> Result<(), Box<Counterexample>> {
        let max = self.setup.max_schedules;
        if played > max {
            let violation = format!("more than {max} schedules: raise `.at_most(..)` or lower `.faults(..)`");
            return Err(Counterexample::without_schedule(violation));
        }
        Ok(())
    }

    fn search_restores(&self, summary: &mut Summary) -> Result<(), Box<Counterexample>> {
        let mut queue = VecDeque::new();
        if !self.setup.only_walks {
            queue.push_back(Schedule::default());
        }
        let before = summary.played;
        while let batch = Vec::from_iter(queue.drain(..queue.len().min(BATCH)))
            && !batch.is_empty()
        {
            let executions =
                in_parallel(batch.len(), |number| self.execute_with_restore(&batch[number], Strategy::HappyPath));
            for (schedule, execution) in batch.iter().zip(executions) {
                count_schedule(summary, &execution, || self.text_of(Mode::WITH_RESTORE, &execution))?;
                queue.extend(restore_search::extensions(schedule, &execution.visited));
            }
            self.check_count(summary.played - before)?;
        }
        for offset in (0..self.setup.walks).step_by(BATCH) {
            let strategy = |number| Strategy::Random(self.setup.seed.wrapping_add(offset + number as u64));
            let count = (self.setup.walks - offset).min(BATCH as u64) as usize;
            for execution in
                in_parallel(count, |number| self.execute_with_restore(&Schedule::default(), strategy(number)))
            {
                count_schedule(summary, &execution, || self.text_of(Mode::WITH_RESTORE, &execution))?;
            }
        }
        Ok(())
    }

    fn execute_with_restore(&self, schedule: &Schedule, strategy: Strategy) -> Execution {
        let mut chooser = Chooser::new(schedule, strategy, None);
        chooser.mode = Mode::WITH_RESTORE;
        self.execute_on(None, chooser)
    }

    pub(crate) fn replay(&self, schedule: &str) -> Result<Summary, Box<Counterexample>> {
        let mut summary = Summary::default();
        let (mode, schedule) = Mode::parse(schedule).map_err(Counterexample::without_schedule)?;
        let execution = self.play(&schedule, mode);
        let points = execution.visited.len();
        count_schedule(&mut summary, &execution, || mode.format(&schedule))?;
        summary.skipped = coverage::skipped(&self.sagas, &self.setup, &summary.events, &BTreeSet::new());
        coverage::list_untested(&self.sagas, &self.setup, &mut summary);
        // A choice that is never reached tests nothing. Either the saga has changed, or the choice's index is wrong.
        match schedule.0.iter().find(|(point, _)| *point >= points) {
            Some((point, choice)) => Err(Counterexample::without_schedule(format!(
                "`{point}={choice}` never happens: this schedule comes to only {points} places, numbered from 0"
            ))),
            None => Ok(summary),
        }
    }

    /// Executes a schedule as a replay does, in which no check is excused.
    fn play(&self, schedule: &Schedule, mode: Mode) -> Execution {
        let mut execution = self.repeat(None, schedule, mode);
        if !mode.has_restore {
            execution = self.compare_stores(execution, mode);
        }
        if let Some(violation) = violation_in_replay(&execution) {
            execution.end = ScheduleEnd::Violation(violation);
        }
        execution
    }

    fn repeat(&self, store: Option<&OtherStore>, schedule: &Schedule, mode: Mode) -> Execution {
        let mut chooser = Chooser::new(schedule, Strategy::HappyPath, None);
        chooser.mode = mode;
        self.execute_on(store, chooser)
    }

    fn note_excused(&self, summary: &mut Summary, execution: &Execution) {
        let ScheduleEnd::Idle(_, excused) = &execution.end else { return };
        for name in excused {
            summary.excused.entry(name.clone()).or_insert_with(|| self.text_of(Mode::CURRENT, execution));
        }
    }

    /// Returns the schedule of a failed execution. It has the oldest version in which it fails in the same way, because
    /// users' tests compare schedules.
    fn text_of(&self, mode: Mode, execution: &Execution) -> String {
        let schedule = schedule_of(execution);
        if self.setup.real_env.is_some() {
            return mode.format(&schedule);
        }
        let older = Version::ALL.into_iter().filter(|version| *version < mode.version);
        let mut older = older.map(|version| Mode { version, ..mode });
        let oldest = older.find(|older| fails_alike(execution, &self.play(&schedule, *older)));
        oldest.unwrap_or(mode).format(&schedule)
    }

    /// Repeats the execution on the test's other store, if any. A different final state is a violation.
    fn compare_stores(&self, execution: Execution, mode: Mode) -> Execution {
        let (Some(store), ScheduleEnd::Idle(end, _)) = (&self.setup.other_store, &execution.end) else {
            return execution;
        };
        let other = self.repeat(Some(store), &schedule_of(&execution), mode);
        let expected = describe_end(end);
        let found = match other.end {
            ScheduleEnd::Idle(end, _) => describe_end(&end),
            ScheduleEnd::Violation(violation) => violation,
            ScheduleEnd::Pruned | ScheduleEnd::SecondRunPassed(_) | ScheduleEnd::Endless => "no end".to_owned(),
        };
        if expected == found {
            return execution;
        }
        let violation = format!("the stores differ:\n  in memory: {expected}\n  the other: {found}");
        Execution { end: ScheduleEnd::Violation(violation), ..execution }
    }

    /// Fails if a message has no `.times(..)` and the saga waits for it again after every delivery, because the search
    /// would then never end.
    fn check_messages_are_bounded(&self) -> Result<(), Box<Counterexample>> {
        for (number, message) in self.setup.messages.iter().enumerate().filter(|(_, message)| message.times.is_none()) {
            let execution = self.execute(&Schedule::default(), Strategy::Always(number), None);
            if matches!(execution.end, ScheduleEnd::Endless) {
                let name = message.name;
                let number = number + 1;
                return Err(Counterexample::without_schedule(format!(
                    "`{name}`, message {number}, may arrive any number of times, and the saga waits for it each time: \
                     set a bound, such as `.times(2)`, after that `.signal(..)`"
                )));
            }
        }
        Ok(())
    }
}

/// Returns the violation of an execution, or else that of its first excused check.
fn violation_in_replay(execution: &Execution) -> Option<String> {
    match &execution.end {
        ScheduleEnd::Violation(violation) => Some(violation.clone()),
        ScheduleEnd::Idle(_, excused) => excused.first().map(|name| failed_check(name)),
        ScheduleEnd::Pruned | ScheduleEnd::SecondRunPassed(_) | ScheduleEnd::Endless => None,
    }
}

fn fails_alike(first: &Execution, second: &Execution) -> bool {
    let choices = |execution: &Execution| Vec::from_iter(execution.visited.iter().map(|point| point.taken));
    match (violation_in_replay(first), violation_in_replay(second)) {
        // A message can quote a request with a run's ID, which differs between executions.
        (Some(first_text), Some(second_text)) => first_text == second_text || choices(first) == choices(second),
        _ => matches!((&first.end, &second.end), (ScheduleEnd::Endless, ScheduleEnd::Endless)),
    }
}

fn count_schedule(
    summary: &mut Summary,
    execution: &Execution,
    schedule: impl FnOnce() -> String,
) -> Result<(), Box<Counterexample>> {
    summary.schedules = summary.schedules.saturating_add(1);
    summary.played += 1;
    count_events(summary, execution);
    if let Some(trace) = &execution.trace {
        summary.trace.push(format!("schedule {}", Mode::CURRENT.format(&schedule_of(execution))));
        summary.trace.extend_from_slice(&trace.lines);
    }
    if let Some(end) = evaluate(execution, schedule)? {
        *summary.ends.entry(end).or_default() += 1;
    }
    Ok(())
}

/// Describes the end of an execution, or returns `None` if it was pruned or had a second run. Fails with a
/// counterexample on a violation.
fn evaluate(execution: &Execution, schedule: impl FnOnce() -> String) -> Result<Option<String>, Box<Counterexample>> {
    let violation = match &execution.end {
        ScheduleEnd::Idle(end, _) => return Ok(Some(describe_end(end))),
        ScheduleEnd::Pruned | ScheduleEnd::SecondRunPassed(_) => return Ok(None),
        ScheduleEnd::Violation(violation) => violation.clone(),
        ScheduleEnd::Endless => format!(
            "the run is still busy after {MAX_CHOICE_POINTS} commits, attempts and waits: a loop has no end, \
             or too many iterations to explore; use an input that needs fewer"
        ),
    };
    Err(Box::new(Counterexample::new(violation, schedule(), execution.visited.clone())))
}

fn count_events(summary: &mut Summary, execution: &Execution) {
    let names = execution.visited.iter().filter_map(|visited| match visited.taken {
        Choice::Event(event) => Some(event.name()),
        _ => None,
    });
    for name in names.collect::<BTreeSet<_>>() {
        *summary.events.entry(name).or_default() += 1;
    }
}

/// Calls `execute` for `0..count` on all processors, and returns the results in order.
fn in_parallel(count: usize, execute: impl Fn(usize) -> Execution + Sync) -> Vec<Execution> {
    let next = AtomicUsize::new(0);
    let work = || {
        let numbers =
            std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed)).take_while(|number| *number < count);
        numbers.map(|number| (number, execute(number))).collect::<Vec<_>>()
    };
    let processors = std::thread::available_parallelism().map_or(1, NonZero::get);
    let mut results = std::thread::scope(|scope| {
        let others: Vec<_> = (1..processors.min(count)).map(|_| scope.spawn(work)).collect();
        let mut results = work();
        for other in others {
            results.extend(other.join().unwrap_or_else(|panicked| std::panic::resume_unwind(panicked)));
        }
        results
    });
    results.sort_by_key(|(number, _)| *number);
    results.into_iter().map(|(_, execution)| execution).collect()
}

fn schedule_of(execution: &Execution) -> Schedule {
    let deviations = execution.visited.iter().enumerate().filter(|(_, visited)| visited.deviates());
    Schedule(deviations.map(|(point, visited)| (point, visited.taken)).collect())
}

/// Describes the state, open review and existing effects of the run and of each child.
///
/// Users compare these texts in their tests, so they must not change.
fn describe_end(end: &End) -> String {
    let mut text = describe_run(end);
    for child in &end.children {
        text.push_str(&format!("; {} {}", child.run.saga, describe_run(child)));
    }
    text
}

fn describe_run(end: &End) -> String {
    let review = end.review.as_ref().map(|review| format!(" ({})", review.reason.name())).unwrap_or_default();
    let effects: Vec<&str> =
        end.run.steps().filter(|(call, _)| end.has_effect(*call)).map(|(_, step)| &*step.step).collect();
    let effects = if effects.is_empty() { "nothing".to_owned() } else { effects.join(", ") };
    let state = if end.run.next_turn.is_some() { "began again" } else { end.state.name() };
    format!("{state}{review}, there: {effects}")
}
