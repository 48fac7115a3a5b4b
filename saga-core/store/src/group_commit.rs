//! A queue for group commit, independent of the job type and of whether a task or a thread commits.
//!
//! Each commit takes the jobs that arrived during the previous one, so the queue adds no delay. A caller that adds a
//! job may receive a [`Committer`], and is then responsible for committing the waiting jobs.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The settings of a [`CommitQueue`].
#[derive(Debug, Clone, Copy)]
pub struct Grouping {
    /// The total weight of jobs at which a group is full. It bounds the latency of each job.
    pub largest: usize,
    /// The number of waiting jobs at which a second, concurrent commit starts. `None` means never.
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
    /// Each job with its weight.
    waiting: VecDeque<(J, usize)>,
    committers: usize,
}

impl<J> CommitQueue<J> {
    /// Creates an empty queue.
    pub fn new(grouping: Grouping) -> Arc<Self> {
        Arc::new(CommitQueue { grouping, state: Mutex::new(State { waiting: VecDeque::new(), committers: 0 }) })
    }

    /// Adds a job. Returns `None` if an active committer will take it.
    pub fn push(self: &Arc<Self>, job: J, weight: usize) -> Option<Committer<J>> {
        let mut state = self.state();
        state.waiting.push_back((job, weight));
        if !self.try_start(&mut state) {
            return None;
        }
        Some(Committer { queue: Arc::clone(self), is_over: false })
    }

    /// Registers another committer if one is needed, and returns whether it did.
    fn try_start(&self, state: &mut State<J>) -> bool {
        let is_needed = match state.committers {
            0 => !state.waiting.is_empty(),
            1 => self.grouping.second_from.is_some_and(|many| state.waiting.len() >= many),
            _ => false,
        };
        state.committers += usize::from(is_needed);
        is_needed
    }

    fn state(&self) -> MutexGuard<'_, State<J>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The obligation to commit: take a [group](Committer::group), commit it, and call [`Committer::again`].
#[derive(Debug)]
#[must_use = "the jobs wait for this committer"]
pub struct Committer<J> {
    queue: Arc<CommitQueue<J>>,
    is_over: bool,
}

impl<J> Committer<J> {
    /// Returns the number of waiting jobs.
    pub fn waiting(&self) -> usize {
        self.queue.state().waiting.len()
    }

    /// Takes the oldest jobs until the group is full. The result is empty if another committer took them all.
    pub fn group<G: FromIterator<J>>(&self) -> G {
        let mut state = self.queue.state();
        let mut total = 0;
        // A job is taken if the jobs before it have not filled the group, so even an oversized one is committed.
        let fits = |(_, weight): &&(J, usize)| {
            total += weight;
            total - weight < self.queue.grouping.largest
        };
        let count = state.waiting.iter().take_while(fits).count();
        let group = state.waiting.drain(..count).map(|(job, _)| job).collect();
        if state.waiting.is_empty() {
            // Releases the memory that a burst allocated.
            state.waiting.shrink_to(self.queue.grouping.largest);
        }
        group
    }

    /// Returns `Some` if enough jobs are waiting for another commit, and otherwise ends the obligation.
    pub fn again(mut self) -> Option<Committer<J>> {
        let mut state = self.queue.state();
        state.committers -= 1;
        self.is_over = !self.queue.try_start(&mut state);
        drop(state);
        if self.is_over { None } else { Some(self) }
    }
}

impl<J> Drop for Committer<J> {
    /// A committer is dropped early if it panics or its runtime shuts down. If it was the last committer, it drops the
    /// waiting jobs. That closes their reply channels, so no caller waits forever.
    fn drop(&mut self) {
        if !self.is_over {
            let mut state = self.queue.state();
            state.committers -= 1;
            if state.committers == 0 {
                let abandoned = std::mem::take(&mut state.waiting);
                // Unlock first, so that the jobs' destructors do not run under the lock.
                drop(state);
                drop(abandoned);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backlog_starts_a_second_commit_but_never_a_third() {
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
    fn groups_are_bounded_by_weight_and_heavy_jobs_go_alone() {
        let queue = CommitQueue::new(Grouping { largest: 4, second_from: None });
        let committer = queue.push(9, 9).unwrap();
        assert!([1, 3, 2].into_iter().all(|weight| queue.push(weight, weight).is_none()));
        let groups: [Vec<usize>; 4] = std::array::from_fn(|_| committer.group());
        assert_eq!(groups, [vec![9], vec![1, 3], vec![2], vec![]]);
    }

    #[test]
    fn jobs_are_dropped_with_the_last_committer() {
        let (queue, job) = (CommitQueue::new(Grouping { largest: 9, second_from: Some(1) }), Arc::new(()));
        let (first, second) = (queue.push(job.clone(), 1), queue.push(job.clone(), 1));
        drop(first);
        assert_eq!(Arc::strong_count(&job), 3);
        drop(second);
        assert_eq!(Arc::strong_count(&job), 1);
    }
}
