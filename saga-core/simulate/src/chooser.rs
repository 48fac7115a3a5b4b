//! Picks an option at each choice point, records the trace, and tracks which workers are dead or frozen.
//!
//! A *choice point* is a place where a fault or an event can occur, and its first option is the default. A *free*
//! choice does not count against the budget of faults and events. Workers are identified by their numbers, from 1.

use super::choice::event::Kind;
use super::choice::{Budget, Choice, Schedule};
use super::names::StepPath;
use super::notation::Mode;
use super::search::{ChoicePoint, ExploredStates};
use super::trace::Trace;
use saga_model::decide::Outcome;
use saga_model::journal::Phase;
use saga_model::run::{CallNumber, RunId};
use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// How options are picked at the choice points that the schedule does not list.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) enum Strategy {
    #[default]
    HappyPath,
    /// A random option, with faults made rare. Holds the generator's state.
    Random(u64),
    /// Delivers the message with this index whenever it can arrive, and otherwise picks the first option.
    Always(usize),
}

#[derive(Debug, Default)]
struct ChooserState {
    schedule: HashMap<usize, Choice>,
    strategy: Strategy,
    visited: Vec<ChoicePoint>,
    violation: Option<String>,
    dead: Vec<u32>,
    /// When each frozen worker resumes, and a hash of its pending work.
    frozen: HashMap<u32, (Instant, u64)>,
    /// The frozen workers that are not replaced, and when each resumes.
    disconnected: Vec<(u32, Instant)>,
    /// The explored state at which this execution was pruned.
    pruned_at: Option<u64>,
    /// The states of this execution, to detect cycles.
    states: HashSet<u64>,
    /// The calls into which a fault was injected, each with the phase that it hit.
    disturbed: HashSet<(RunId, CallNumber, Phase)>,
    /// Attempt outcomes that may not be in the journal yet, each with its worker, in order of completion.
    ended: Vec<(u32, RunId, CallNumber, Outcome)>,
    tried: BTreeSet<StepPath>,
    /// `None` unless the test has asked for a trace.
    trace: Option<Trace>,
}

#[derive(Debug, Clone)]
pub(crate) struct Chooser {
    inner: Arc<Mutex<ChooserState>>,
    pub(crate) wake_driver: Arc<Notify>,
    known: Option<(ExploredStates, Budget)>,
    first_new: usize,
    pub(crate) mode: Mode,
    /// Whether the schedule may have a refusal or a cancel beyond the user's number of faults.
    pub(crate) has_free_fault: bool,
}

impl Chooser {
    /// `known` enables pruning. It holds the explored states, and the budget that is left after the schedule.
    pub(crate) fn new(schedule: &Schedule, strategy: Strategy, known: Option<(ExploredStates, Budget)>) -> Chooser {
        let inner = ChooserState { schedule: schedule.0.iter().copied().collect(), strategy, ..Default::default() };
        let first_new = schedule.first_new();
        Chooser {
            inner: Arc::new(Mutex::new(inner)),
            wake_driver: Arc::default(),
            known,
            first_new,
            mode: Mode::CURRENT,
            has_free_fault: false,
        }
    }

    fn inner(&self) -> MutexGuard<'_, ChooserState> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the execution has passed the schedule's last choice. An earlier execution has already checked everything
    /// before that point.
    pub(crate) fn is_past_schedule(&self) -> bool {
        self.inner().visited.len() >= self.first_new
    }

    pub(crate) fn needs_state_hash(&self) -> bool {
        self.known.is_some() && self.is_past_schedule()
    }

    /// Whether a non-free event can be chosen next. Callers check this first, because listing the events is slow.
    pub(crate) fn allows_event(&self) -> bool {
        let inner = self.inner();
        let number = inner.visited.len();
        match inner.schedule.get(&number) {
            Some(choice) => matches!(choice, Choice::Event(_)),
            None if matches!(inner.strategy, Strategy::Random(_)) => true,
            None => number >= self.first_new && self.known.as_ref().is_some_and(|(_, left)| left.events > 0),
        }
    }

    /// Whether the schedule lists this choice for the next choice point.
    pub(crate) fn is_next(&self, choice: Choice) -> bool {
        let inner = self.inner();
        inner.schedule.get(&inner.visited.len()) == Some(&choice)
    }

    /// Whether `reduction` may omit options at the next choice point, which is neither random nor in the schedule.
    pub(crate) fn is_searching(&self) -> bool {
        let inner = self.inner();
        !matches!(inner.strategy, Strategy::Random(_)) && !inner.schedule.contains_key(&inner.visited.len())
    }

    /// Like [`Chooser::choose`], but never completes if the execution is pruned.
    pub(crate) async fn at(&self, label: String, options: Vec<Choice>, state: u64) -> Choice {
        match self.choose(label, options, state) {
            Some(choice) => choice,
            None => std::future::pending().await,
        }
    }

    /// Picks one of `options`. Returns `None` if the execution is pruned.
    pub(crate) fn choose(&self, label: String, options: Vec<Choice>, state: u64) -> Option<Choice> {
        let mut inner = self.inner();
        let number = inner.visited.len();
        if inner.pruned_at.is_some() {
            return None;
        }
        if let Some((known, left)) = &self.known
            && number >= self.first_new
            && !matches!(inner.strategy, Strategy::Random(_))
        {
            let is_explored = known.has(state, *left);
            // The insert fails if this execution has been in the same state before, and so runs in a cycle.
            if is_explored || !inner.states.insert(state) {
                inner.pruned_at = Some(state);
                self.wake_driver.notify_one();
                return None;
            }
        }
        let default = options.first().copied().unwrap_or(Choice::Go);
        let taken = match inner.schedule.get(&number).copied() {
            Some(choice) if options.contains(&choice) => choice,
            Some(choice) => {
                let possible = options.iter().map(Choice::to_string).collect::<Vec<_>>().join(", ");
                let message = format!("`{number}={choice}` cannot happen at \"{label}\": expected one of {possible}");
                inner.violation.get_or_insert(message);
                self.wake_driver.notify_one();
                default
            }
            None => match &mut inner.strategy {
                Strategy::HappyPath => default,
                Strategy::Always(message) => {
                    let receive = Choice::Receive(*message);
                    if options.contains(&receive) { receive } else { default }
                }
                Strategy::Random(generator) => pick_at_random(generator, &options, default),
            },
        };
        inner.visited.push(ChoicePoint { label, options, taken, state });
        Some(taken)
    }

    pub(crate) fn has_taken(&self, fits: impl Fn(Choice) -> bool) -> bool {
        self.inner().visited.iter().any(|visited| fits(visited.taken))
    }

    /// Returns the index of the first choice point at which this choice was taken.
    pub(crate) fn position_of(&self, choice: Choice) -> Option<usize> {
        self.inner().visited.iter().position(|visited| visited.taken == choice)
    }

    pub(crate) fn last_choice(&self) -> Option<Choice> {
        self.inner().visited.last().map(|visited| visited.taken)
    }

    pub(crate) fn has_frozen_a_worker(&self) -> bool {
        self.has_taken(|choice| matches!(choice, Choice::Freeze | Choice::Disconnect | Choice::KeyForgotten))
    }

    pub(crate) fn mark_disturbed(&self, call: (RunId, CallNumber, Phase)) {
        self.inner().disturbed.insert(call);
    }

    pub(crate) fn has_disturbed(&self, call: (RunId, CallNumber, Phase)) -> bool {
        self.inner().disturbed.contains(&call)
    }

    /// Records the start of an attempt, which implies that the previous outcome of the call is committed.
    pub(crate) fn start_attempt(&self, step: StepPath, run: RunId, call: CallNumber) {
        let mut inner = self.inner();
        inner.tried.insert(step);
        inner.ended.retain(|(_, known, other, _)| (*known, *other) != (run, call));
    }

    pub(crate) fn end_attempt(&self, worker: u32, run: RunId, call: CallNumber, outcome: &Outcome) {
        self.inner().ended.push((worker, run, call, outcome.clone()));
    }

    pub(crate) fn tried(&self) -> BTreeSet<StepPath> {
        self.inner().tried.clone()
    }

    /// Returns the latest attempt outcomes of the run that a living worker still has in memory.
    pub(crate) fn ended(&self, run: RunId) -> Vec<(CallNumber, Outcome)> {
        let inner = self.inner();
        let known = inner.ended.iter().filter(|(worker, owner, ..)| *owner == run && !inner.dead.contains(worker));
        known.map(|(_, _, call, outcome)| (*call, outcome.clone())).collect()
    }

    /// Whether every choice so far was free, that is, neither a fault nor an event that counts against the bound.
    pub(crate) fn is_happy_path(&self) -> bool {
        !self.has_taken(|choice| !choice.is_free())
    }

    pub(crate) fn has_had_event(&self) -> bool {
        self.has_had_event_since(0)
    }

    /// Whether an event was chosen after the first `choice_points`.
    pub(crate) fn has_had_event_since(&self, choice_points: usize) -> bool {
        self.inner().visited.iter().skip(choice_points).any(|visited| visited.taken.cost().events > 0)
    }

    /// Marks the worker as dead from outside its own tasks, as after a clean stop or a restore.
    pub(crate) fn retire(&self, worker: u32) {
        self.inner().dead.push(worker);
    }

    /// Reports a violation. Only the first is kept, because later ones may be its consequences. A pruned
    /// execution has none, because its tasks are stopped at arbitrary points.
    pub(crate) fn report_violation(&self, message: String) {
        let mut inner = self.inner();
        if inner.pruned_at.is_none() {
            inner.violation.get_or_insert(message);
        }
        self.wake_driver.notify_one();
    }

    pub(crate) fn violation(&self) -> Option<String> {
        self.inner().violation.clone()
    }

    pub(crate) fn visited(&self) -> Vec<ChoicePoint> {
        self.inner().visited.clone()
    }

    pub(crate) fn start_trace(&self) {
        self.inner().trace = Some(Trace::default());
    }

    /// Calls `add` if this execution records a trace.
    pub(crate) fn trace(&self, add: impl FnOnce(&mut Trace)) {
        if let Some(trace) = &mut self.inner().trace {
            add(trace);
        }
    }

    pub(crate) fn take_trace(&self) -> Option<Trace> {
        self.inner().trace.take()
    }

    pub(crate) fn pruned_at(&self) -> Option<u64> {
        self.inner().pruned_at
    }

    /// Returns how often the message with this index has arrived. After a restore or to a second run, it can be sent
    /// again.
    pub(crate) fn arrivals(&self, message: usize) -> usize {
        let delivers = |visited: &&ChoicePoint| match visited.taken {
            Choice::Post(index) | Choice::Receive(index) => index == message,
            Choice::Event(event) => {
                let sends =
                    matches!(event.kind, Kind::Answer | Kind::AnswerLate | Kind::AnswerSecond | Kind::StateSend);
                sends && event.number() == message
            }
            _ => false,
        };
        let starts_anew = |choice: Choice| choice.is_restore() || choice == Choice::Event(Kind::SecondRun.event());
        self.inner().visited.iter().rev().take_while(|visited| !starts_anew(visited.taken)).filter(delivers).count()
    }

    pub(crate) fn count(&self) -> usize {
        self.inner().visited.len()
    }

    /// Whether a cancel was already injected. A second one would add nothing.
    pub(crate) fn was_cancelled(&self) -> bool {
        self.has_taken(|choice| choice == Choice::Cancel)
    }

    /// Marks the worker as dead, and never completes. A task cannot be killed from outside, so its calls hang instead.
    pub(crate) async fn die<T>(&self, worker: u32) -> T {
        self.inner().dead.push(worker);
        self.wake_driver.notify_one();
        std::future::pending().await
    }

    /// Stalls the worker. `pending_work` is a hash of what it will do when it resumes.
    pub(crate) fn freeze(&self, worker: u32, duration: Duration, pending_work: u64) {
        self.inner().frozen.insert(worker, (Instant::now() + duration, pending_work));
        self.wake_driver.notify_one();
    }

    /// Like [`Chooser::freeze`], but no other worker replaces it.
    pub(crate) fn disconnect(&self, worker: u32, duration: Duration) {
        self.inner().disconnected.push((worker, Instant::now() + duration));
        self.freeze(worker, duration, 0);
    }

    pub(crate) fn take_disconnected(&self) -> Option<(u32, Instant)> {
        self.inner().disconnected.pop()
    }

    /// Returns the hashes of the work that frozen workers will resume.
    pub(crate) fn frozen_work(&self) -> Vec<u64> {
        let inner = self.inner();
        let frozen = inner.frozen.values().filter(|(until, _)| *until > Instant::now());
        let mut frozen_work: Vec<u64> = frozen.map(|(_, pending_work)| *pending_work).collect();
        frozen_work.sort_unstable();
        frozen_work
    }

    /// Waits while the worker is frozen. Never completes if it is dead.
    pub(crate) async fn gate(&self, worker: u32) {
        while !self.is_dead(worker) {
            let Some(until) = self.frozen_until(worker) else { return };
            tokio::time::sleep_until(until).await;
        }
        std::future::pending().await
    }

    fn frozen_until(&self, worker: u32) -> Option<Instant> {
        self.inner().frozen.get(&worker).map(|(until, _)| *until).filter(|until| *until > Instant::now())
    }

    pub(crate) fn is_dead(&self, worker: u32) -> bool {
        self.inner().dead.contains(&worker)
    }

    pub(crate) fn is_healthy(&self, worker: u32) -> bool {
        self.frozen_until(worker).is_none() && !self.is_dead(worker)
    }
}

/// Draws one of `options`. If it counts against the budget, usually returns `default` instead, so that faults are rare.
///
/// Always draws two numbers, in the same order, so that a seed keeps its schedule.
fn pick_at_random(generator: &mut u64, options: &[Choice], default: Choice) -> Choice {
    let roll = next_random(generator);
    let index = next_random(generator) % options.len().max(1) as u64;
    let candidate = options[index as usize];
    if candidate.is_free() || default.is_restore() {
        return candidate;
    }
    // Few choice points offer events but no faults, so take their events more often.
    let odds = if options.iter().all(|option| option.cost().faults == 0) { 3 } else { 8 };
    if roll.is_multiple_of(odds) { candidate } else { default }
}

/// SplitMix64, which is small and gives the same sequence on every platform.
fn next_random(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut z = *state;
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}
