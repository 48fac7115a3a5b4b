//! Model checking of run ownership: every interleaving of claims, renewals, appends and takeovers by two workers on two
//! runs.
//!
//! The search is exhaustive within its bounds: each run is granted and appended to a few times, and at most one worker
//! dies. A bug that needs a longer history is not found.
#![cfg(feature = "conformance")]
#![allow(clippy::unwrap_used, clippy::panic, reason = "test code")]
#![allow(clippy::print_stdout, reason = "the size of the state space is part of the result")]

mod world;

use saga_core::store::{Page, RunFilter, Store, WorkerId};
use stateright::{Checker, HasDiscoveries, Model, Property};
use std::hash::{Hash, Hasher};
use world::{Action, ExpectedRun, LEASE, ModelState, RUNS, RareEvent, Worker, append, body, claim, clock, ready};

/// The maximum length of each run's journal, including the `started` entry.
const ENTRIES: [u64; 2] = [3, 2];

/// The part of a state that can affect later transitions. The search uses it to deduplicate states. Times are relative
/// to the current tick.
#[derive(PartialEq, Eq, PartialOrd, Ord, Hash)]
struct CanonicalState<'a> {
    workers: [&'a Worker; 2],
    dead: Option<(usize, &'a Worker)>,
    violation: bool,
    runs: [CanonicalRun; 2],
    /// The order in which the runs became due, if both are due.
    first: Option<std::cmp::Ordering>,
}

/// A run's epoch, its holder, the ticks until it is due, and the length of its journal.
type CanonicalRun = (u64, Option<(usize, u8)>, i64, usize);

impl ModelState {
    /// Returns the canonical form. The workers are interchangeable, so a state equals the one with the workers swapped.
    fn canonical(&self) -> CanonicalState<'_> {
        self.canonical_with(0).min(self.canonical_with(1))
    }

    fn canonical_with(&self, first: usize) -> CanonicalState<'_> {
        let due =
            |expected: &ExpectedRun| expected.held.map(|(_, _, until)| until).or(expected.due_since).map(i64::from);
        let left = |expected: &ExpectedRun| due(expected).map_or(i64::MAX, |due| (due - i64::from(self.ticks)).max(0));
        let run = |expected: &ExpectedRun| {
            let holder = expected.held.map(|(worker, incarnation, _)| (worker ^ first, incarnation));
            (expected.epoch, holder, left(expected), expected.accepted.len())
        };
        let [one, other] = &self.expected;
        CanonicalState {
            workers: [&self.workers[first], &self.workers[1 - first]],
            dead: self.dead.as_ref().map(|(worker, dead)| (worker ^ first, dead)),
            violation: self.violation.is_some(),
            runs: [run(one), run(other)],
            first: (left(one) == 0 && left(other) == 0).then(|| due(one).cmp(&due(other))),
        }
    }
}

impl PartialEq for ModelState {
    fn eq(&self, other: &ModelState) -> bool {
        self.canonical() == other.canonical()
    }
}

impl Hash for ModelState {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.canonical().hash(hasher);
    }
}

struct Ownership {
    /// The maximum number of grants for each run. Three grants let a run return to the worker that lost it.
    grants: [u64; 2],
}

impl Model for Ownership {
    type State = ModelState;
    type Action = Action;

    fn init_states(&self) -> Vec<ModelState> {
        vec![ModelState::new()]
    }

    fn actions(&self, world: &ModelState, actions: &mut Vec<Action>) {
        for worker in 0..2 {
            for (run, entries) in ENTRIES.into_iter().enumerate() {
                let beliefs = world.workers[worker].beliefs[run];
                match beliefs {
                    None => actions.push(Action::Create { worker, run }),
                    Some((_, length)) if length < entries => actions.push(Action::Append { worker, run }),
                    Some(_) => {}
                }
                if beliefs.is_some() {
                    actions.push(Action::Release { worker, run });
                }
            }
            actions.extend([Action::Claim { worker }, Action::Renew { worker }]);
            if world.dead.is_none() {
                actions.extend([Action::Crash { worker }, Action::Leave { worker }]);
            }
        }
        if let Some((_, dead)) = &world.dead {
            actions.push(Action::LateRenew);
            let sent = |run: &usize| dead.beliefs[*run].is_some_and(|(_, length)| length < ENTRIES[*run]);
            actions.extend((0..2).filter(sent).map(|run| Action::LateAppend { run }));
        }
        actions.push(Action::Tick);
    }

    fn next_state(&self, world: &ModelState, action: Action) -> Option<ModelState> {
        let after = world.after(action);
        if (0..2).all(|run| {
            after.expected[run].epoch == self.grants[run] && after.expected[run].accepted.len() as u64 == ENTRIES[run]
        }) {
            RareEvent::record(RareEvent::AllGrantedAndWritten);
        }
        Some(after)
    }

    fn within_boundary(&self, world: &ModelState) -> bool {
        world.expected.iter().zip(self.grants).all(|(expected, grants)| expected.epoch <= grants)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("every store response matches the reference model", |_, world: &ModelState| {
                world.violation.is_none()
            }),
            Property::always("one worker for each epoch, and epochs only grow", |_, world: &ModelState| {
                world.expected.iter().all(|expected| {
                    expected.accepted.is_sorted_by_key(|(epoch, ..)| *epoch)
                        && expected.accepted.windows(2).all(|two| two[0].0 != two[1].0 || two[0] == two[1])
                })
            }),
            Property::always("no entry is lost, overwritten or out of sequence", |_, world: &ModelState| {
                (0..2).all(|run| journal_matches_model(world, run))
            }),
            Property::always("each run is held by the worker that it was granted to", |_, world: &ModelState| {
                let rows = ready(world.store.list(RunFilter::default(), Page::first(9)));
                let owner = |run: usize| {
                    world.expected[run].held.map(|(worker, incarnation, _)| world::worker_id(worker, incarnation))
                };
                rows.iter().all(|row| {
                    let run = usize::from(row.run == RUNS[1]);
                    row.worker == owner(run) && row.fence == world.expected[run].epoch
                })
            }),
            Property::always(
                "a run whose lease has ended can be taken over, and then only its new owner writes",
                |_, world: &ModelState| can_be_taken_over(world),
            ),
        ]
    }
}

fn journal_matches_model(world: &ModelState, run: usize) -> bool {
    let journal = ready(world.store.journal(RUNS[run], 0, 100));
    let accepted = &world.expected[run].accepted;
    journal.len() == accepted.len()
        && journal.iter().zip(accepted).zip(1..).all(|((entry, (epoch, worker, incarnation)), sequence)| {
            entry.sequence == sequence && entry.body == body(*epoch, *worker, *incarnation)
        })
}

/// Checks, in a fork of the store after all leases have expired, that a new worker can claim and append to every run,
/// and that all earlier fences are rejected.
fn can_be_taken_over(world: &ModelState) -> bool {
    let later = world.store.fork(clock(world.ticks + LEASE));
    let claimed = claim(&later, WorkerId("stranger/1".to_owned()), 9);
    let created = world.expected.iter().filter(|expected| expected.epoch > 0).count();
    let believed = |run: usize| {
        let workers = world.workers.iter().chain(world.dead.iter().map(|(_, dead)| dead));
        workers.filter_map(move |worker| worker.beliefs[run])
    };
    claimed.len() == created
        && claimed.iter().all(|(run, fence, length)| {
            let stale = |(fence, _): (u64, u64)| append(&later, *run, fence, *length, Some(Vec::new())).is_err();
            *fence == world.expected[*run].epoch + 1
                && believed(*run).all(stale)
                && append(&later, *run, *fence, *length, Some(Vec::new())).is_ok()
                && believed(*run).all(stale)
        })
}

#[test]
fn no_interleaving_gives_a_run_two_owners_or_loses_an_entry() {
    let is_short = std::env::var_os("SAGA_SHORT_TESTS").is_some();
    let (grants, min_states) = if is_short { ([3, 1], 10_000) } else { ([3, 2], 90_000) };
    let checker = Ownership { grants }.checker().threads(2).finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
    let (states, steps, depth) = (checker.unique_state_count(), checker.state_count(), checker.max_depth());
    println!("{states} states, {steps} transitions, depth {depth}");
    checker.assert_properties();
    assert!(RareEvent::missed().is_empty(), "the search never reached {:?}", RareEvent::missed());
    assert!(states > min_states, "only {states} states: the search space has shrunk");
}
