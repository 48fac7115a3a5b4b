//! The queue of the exhaustive search, and the set of explored states.
//!
//! Schedules come in the order of their rank. The explored states are updated only between batches, in schedule
//! order, so the result does not depend on the number of processors.
//!
//! The search starts with the happy path. Each execution adds one schedule for each affordable option that it has not
//! taken, at each new choice point after its last deviation.

use super::choice::{Budget, Choice, Schedule};
use super::state_graph::{Next, StateGraph};
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::{Arc, PoisonError, RwLock};

#[derive(Debug, Clone)]
pub(crate) struct ChoicePoint {
    /// A description for the counterexample's table.
    pub(crate) label: String,
    /// The possible choices. The first is the happy path.
    pub(crate) options: Vec<Choice>,
    pub(crate) taken: Choice,
    /// The state hash, or 0 if none was needed.
    pub(crate) state: u64,
}

impl ChoicePoint {
    pub(crate) fn deviates(&self) -> bool {
        self.options.first() != Some(&self.taken)
    }
}

/// The explored states, each with the remaining budgets that it was explored with.
#[derive(Debug, Clone, Default)]
pub(crate) struct ExploredStates(Arc<RwLock<HashMap<u64, Vec<Budget>>>>);

impl ExploredStates {
    /// Whether this state was explored with at least this budget.
    pub(crate) fn has(&self, state: u64, left: Budget) -> bool {
        let known = self.0.read().unwrap_or_else(PoisonError::into_inner);
        known.get(&state).is_some_and(|budgets| budgets.iter().any(|budget| budget.covers(left)))
    }

    fn add(&self, state: u64, left: Budget) {
        self.0.write().unwrap_or_else(PoisonError::into_inner).entry(state).or_default().push(left);
    }
}

/// A schedule that waits to be executed.
#[derive(Debug, Default)]
pub(crate) struct Candidate {
    pub(crate) schedule: Schedule,
    /// The state in which the schedule makes its last choice, and that choice.
    last_choice: Option<(u64, Choice)>,
}

#[derive(Debug, Default)]
pub(crate) struct Search {
    budget: Budget,
    pub(crate) known: ExploredStates,
    graph: StateGraph,
    /// The state at the first choice point, which is the root of `graph`.
    first: Option<u64>,
    /// The waiting schedules by rank: whether they have a secondary choice, and then their total cost.
    queue: BTreeMap<(bool, usize), VecDeque<Candidate>>,
}

impl Search {
    pub(crate) fn new(budget: Budget) -> Search {
        let queue = BTreeMap::from([(Schedule::default().rank(), VecDeque::from([Candidate::default()]))]);
        Search { budget, queue, ..Search::default() }
    }

    /// Dequeues up to `max` schedules of the same rank.
    pub(crate) fn next(&mut self, max: usize) -> Vec<Candidate> {
        while let Some(mut bucket) = self.queue.first_entry() {
            if bucket.get().is_empty() {
                bucket.remove();
                continue;
            }
            let count = bucket.get().len().min(max);
            return bucket.get_mut().drain(..count).collect();
        }
        Vec::new()
    }

    /// Returns the budget that remains after the candidate's own choices.
    pub(crate) fn left(&self, candidate: &Candidate) -> Budget {
        self.budget.minus(candidate.schedule.cost())
    }

    /// Records an execution up to the first already explored state. Queues the alternatives at each new choice point.
    ///
    /// `pruned_at` is the state at which the execution was pruned. `describe_end` is called only if the execution has
    /// met no explored state.
    pub(crate) fn record<E>(
        &mut self,
        candidate: &Candidate,
        visited: &[ChoicePoint],
        pruned_at: Option<u64>,
        describe_end: impl FnOnce() -> Result<Option<String>, E>,
    ) -> Result<(), E> {
        let left = self.left(candidate);
        let mut explored = pruned_at;
        let mut path = Vec::from_iter(candidate.last_choice);
        for (index, point) in visited.iter().enumerate().skip(candidate.schedule.first_new()) {
            if self.known.has(point.state, left) {
                explored = Some(point.state);
                break;
            }
            self.known.add(point.state, left);
            path.push((point.state, point.taken));
            self.queue_alternatives(&candidate.schedule, index, point, left);
        }
        self.first = self.first.or(path.first().map(|(state, _)| *state));
        let end = match explored {
            Some(state) => Next::State(state),
            None => Next::End(describe_end()?.unwrap_or_default()),
        };
        self.add_path(&path, end);
        Ok(())
    }

    /// Queues `schedule` once with each other option of the choice point at `index` that the budget `left` allows.
    fn queue_alternatives(&mut self, schedule: &Schedule, index: usize, point: &ChoicePoint, left: Budget) {
        for &option in &point.options {
            if option == point.taken || !left.covers(option.cost()) {
                continue;
            }
            let next = Candidate { schedule: schedule.with(index, option), last_choice: Some((point.state, option)) };
            self.queue.entry(next.schedule.rank()).or_default().push_back(next);
        }
    }

    /// Adds a path to the graph. Each choice leads to the next state, and the last one to `end`.
    fn add_path(&mut self, path: &[(u64, Choice)], end: Next) {
        let successors = path.iter().skip(1).map(|(state, _)| Next::State(*state)).chain([end]);
        for (&(state, choice), next) in path.iter().zip(successors) {
            self.graph.add(state, choice, next);
        }
    }

    /// Returns the number of schedules that reach each end, and the number of (state, budget) pairs.
    pub(crate) fn ends(&self) -> (BTreeMap<String, usize>, usize) {
        self.first.map(|first| self.graph.ends(first, self.budget)).unwrap_or_default()
    }
}
