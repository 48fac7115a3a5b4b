//! Which schedules are still to be played, and what is known after each that was.
//!
//! Decides their order, the fewest faults first, and which of them need not be followed: those that come to a state from which everything was played.
//! What is known changes only between two batches, and in the order of the schedules, so that a walk finds the same on any number of processors.

use super::choice::{Budget, Choice, Schedule};
use super::ways::{Next, Ways};
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::{Arc, PoisonError, RwLock};

/// One place of a run.
#[derive(Debug, Clone)]
pub(crate) struct Visited {
    /// Where, in words.
    pub(crate) place: String,
    /// What can happen there; the first is the good day.
    pub(crate) options: Vec<Choice>,
    pub(crate) taken: Choice,
    /// The number of the state, where the walk is on new ground.
    pub(crate) state: u64,
}

/// States from which everything was played, each with the faults and events that could still happen then.
#[derive(Debug, Clone, Default)]
pub(crate) struct Known(Arc<RwLock<HashMap<u64, Vec<Budget>>>>);

impl Known {
    /// Whether no more can happen from this state than was played already.
    pub(crate) fn has(&self, state: u64, left: Budget) -> bool {
        let known = self.0.read().unwrap_or_else(PoisonError::into_inner);
        known.get(&state).is_some_and(|before| before.iter().any(|before| before.covers(left)))
    }

    fn add(&self, state: u64, left: Budget) {
        self.0.write().unwrap_or_else(PoisonError::into_inner).entry(state).or_default().push(left);
    }
}

/// A schedule that waits.
#[derive(Debug, Default)]
pub(crate) struct Waiting {
    pub(crate) schedule: Schedule,
    /// The choice that is new in it, and the state in which that is made.
    new: Option<(u64, Choice)>,
}

/// What a schedule adds to what is known.
pub(crate) struct Seen {
    choices: Vec<(u64, Choice)>,
    /// The state from which on nothing is new.
    known: Option<u64>,
}

impl Seen {
    /// Whether its end is one that no other schedule has come to.
    pub(crate) fn is_whole(&self) -> bool {
        self.known.is_none()
    }
}

/// Everything about a walk but its playing.
#[derive(Debug, Default)]
pub(crate) struct Walk {
    budget: Budget,
    pub(crate) known: Known,
    ways: Ways,
    first: Option<u64>,
    waiting: BTreeMap<usize, VecDeque<Waiting>>,
}

impl Walk {
    pub(crate) fn new(budget: Budget) -> Walk {
        let waiting = BTreeMap::from([(0, VecDeque::from([Waiting::default()]))]);
        Walk { budget, waiting, ..Walk::default() }
    }

    /// The next schedules, at most so many, all with the same number of faults and events.
    pub(crate) fn next(&mut self, most: usize) -> Vec<Waiting> {
        while let Some(mut bucket) = self.waiting.first_entry() {
            if bucket.get().is_empty() {
                bucket.remove();
                continue;
            }
            let count = bucket.get().len().min(most);
            return bucket.get_mut().drain(..count).collect();
        }
        Vec::new()
    }

    /// How many faults and events may still happen behind a schedule.
    pub(crate) fn left(&self, waiting: &Waiting) -> Budget {
        self.budget.minus(waiting.schedule.price())
    }

    /// Takes in what a schedule came to, up to the first state that is known; `cut` is one at which it was given up.
    pub(crate) fn see(&mut self, waiting: &Waiting, visited: &[Visited], cut: Option<u64>) -> Seen {
        let left = self.left(waiting);
        let mut seen = Seen { choices: waiting.new.into_iter().collect(), known: cut };
        for (place, visited) in visited.iter().enumerate().skip(waiting.schedule.first_new()) {
            if self.known.has(visited.state, left) {
                seen.known = Some(visited.state);
                break;
            }
            self.known.add(visited.state, left);
            seen.choices.push((visited.state, visited.taken));
            for option in
                visited.options.iter().filter(|option| **option != visited.taken && left.covers(option.price()))
            {
                let schedule = waiting.schedule.with(place, *option);
                let next = Waiting { schedule, new: Some((visited.state, *option)) };
                self.waiting.entry(next.schedule.price().total()).or_default().push_back(next);
            }
        }
        self.first = self.first.or(seen.choices.first().map(|(state, _)| *state));
        seen
    }

    /// Where that led.
    pub(crate) fn leads(&mut self, seen: Seen, end: Option<String>) {
        for (number, (state, choice)) in seen.choices.iter().enumerate() {
            let next = seen.choices.get(number + 1).map(|(next, _)| *next).or(seen.known);
            let next = next.map_or_else(|| Next::End(end.clone().unwrap_or_default()), Next::Place);
            self.ways.add(*state, *choice, next);
        }
    }

    /// How many schedules there are with up to so many faults, by their ends; and how many states, each with the faults that may still happen.
    pub(crate) fn ends(&self) -> (BTreeMap<String, usize>, usize) {
        self.first.map(|first| self.ways.ends(first, self.budget)).unwrap_or_default()
    }
}
