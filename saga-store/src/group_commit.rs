//! Decides what travels in one commit, and when a commit begins. Knows neither what a job is nor what commits it, a task or a thread.
//!
//! A commit takes whatever arrived while the one before it ran, so the queue adds no delay. Whoever adds a job may get a [`Turn`], and then has to
//! see to it that the waiting jobs are committed.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// How a queue groups its jobs.
#[derive(Debug, Clone, Copy)]
pub struct Grouping {
    /// A group takes no more jobs when it has this weight: no answer waits for too many others.
    pub largest: usize,
    /// A second commit begins beside the first when so many jobs wait. `None`: never.
    pub second_from: Option<usize>,
}

/// Jobs that wait for a commit.
#[derive(Debug)]
pub struct CommitQueue<J> {
    grouping: Grouping,
    state: Mutex<State<J>>,
}

#[derive(Debug)]
struct State<J> {
    /// Each with its weight.
    waiting: VecDeque<(J, usize)>,
    turns: usize,
}

impl<J> CommitQueue<J> {
    /// An empty queue.
    pub fn new(grouping: Grouping) -> Arc<Self> {
        Arc::new(CommitQueue { grouping, state: Mutex::new(State { waiting: VecDeque::new(), turns: 0 }) })
    }

    /// Adds a job. Without a turn for the caller, one that is under way takes the job.
    pub fn push(self: &Arc<Self>, job: J, weight: usize) -> Option<Turn<J>> {
        let mut state = self.state();
        state.waiting.push_back((job, weight));
        self.begins(&mut state).then(|| Turn { queue: Arc::clone(self), is_over: false })
    }

    /// Counts one more turn, if one is to begin now.
    fn begins(&self, state: &mut State<J>) -> bool {
        let begins = match state.turns {
            0 => !state.waiting.is_empty(),
            1 => self.grouping.second_from.is_some_and(|many| state.waiting.len() >= many),
            _ => false,
        };
        state.turns += usize::from(begins);
        begins
    }

    fn state(&self) -> MutexGuard<'_, State<J>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The duty to commit: take a group, commit it, and ask whether there is more.
#[derive(Debug)]
#[must_use = "the jobs wait for this turn"]
pub struct Turn<J> {
    queue: Arc<CommitQueue<J>>,
    is_over: bool,
}

impl<J> Turn<J> {
    /// How many jobs wait.
    pub fn waiting(&self) -> usize {
        self.queue.state().waiting.len()
    }

    /// The oldest jobs, as many as fit into one commit. Another turn may have taken them all.
    pub fn group<G: FromIterator<J>>(&self) -> G {
        let (mut state, mut total) = (self.queue.state(), 0);
        let fits = |(_, weight): &&(J, usize)| {
            total += weight;
            total - weight < self.queue.grouping.largest
        };
        let count = state.waiting.iter().take_while(fits).count();
        let group = state.waiting.drain(..count).map(|(job, _)| job).collect();
        if state.waiting.is_empty() {
            // A burst must not keep its memory for good.
            state.waiting.shrink_to(self.queue.grouping.largest);
        }
        group
    }

    /// Ends the turn, unless enough has arrived for another commit.
    pub fn again(mut self) -> Option<Turn<J>> {
        let mut state = self.queue.state();
        state.turns -= 1;
        self.is_over = !self.queue.begins(&mut state);
        drop(state);
        (!self.is_over).then_some(self)
    }
}

impl<J> Drop for Turn<J> {
    /// A turn is dropped before its end when its committer panics or its runtime is gone. Nobody may wait for ever then: the last turn drops the
    /// waiting jobs, and with them the channels of their answers.
    fn drop(&mut self) {
        if !self.is_over {
            let mut state = self.queue.state();
            state.turns -= 1;
            let forsaken = (state.turns == 0).then(|| std::mem::take(&mut state.waiting));
            drop((state, forsaken));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_commit_begins_where_many_wait_and_a_third_never() {
        let queue = CommitQueue::new(Grouping { largest: 9, second_from: Some(2) });
        let first = queue.push(1, 1).unwrap();
        assert_eq!(first.group::<Vec<u8>>(), [1]);
        assert!(queue.push(2, 1).is_none());
        let second = queue.push(3, 1).unwrap();
        assert!(queue.push(4, 1).is_none());
        assert_eq!(second.group::<Vec<u8>>(), [2, 3, 4]);
        assert!(queue.push(5, 1).is_none());
        assert!(first.again().is_none(), "one job is not worth a second commit");
        let last = second.again().unwrap();
        assert_eq!(last.group::<Vec<u8>>(), [5]);
        assert!(last.again().is_none());
        assert!(queue.push(6, 1).is_some());
    }

    #[test]
    fn a_group_ends_at_its_weight_and_takes_a_heavier_job_alone() {
        let queue = CommitQueue::new(Grouping { largest: 4, second_from: None });
        let turn = queue.push(9, 9).unwrap();
        assert!([1, 3, 2].into_iter().all(|weight| queue.push(weight, weight).is_none()));
        let groups: [Vec<usize>; 4] = std::array::from_fn(|_| turn.group());
        assert_eq!(groups, [vec![9], vec![1, 3], vec![2], vec![]]);
    }

    #[test]
    fn jobs_are_dropped_with_the_last_turn_that_could_commit_them() {
        let (queue, job) = (CommitQueue::new(Grouping { largest: 9, second_from: Some(1) }), Arc::new(()));
        let (first, second) = (queue.push(job.clone(), 1), queue.push(job.clone(), 1));
        drop(first);
        assert_eq!(Arc::strong_count(&job), 3);
        drop(second);
        assert_eq!(Arc::strong_count(&job), 1);
    }
}
