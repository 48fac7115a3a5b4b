//! The state of the ownership model: two workers, two runs and a real memory store.
//!
//! Each action calls the store and updates a simple reference model, `ExpectedRun`, which tracks the grants so far. A
//! response that differs from the reference model is recorded as a violation. The reference model must never read the
//! store.

use saga_core::RunId;
use saga_core::Timestamp;
use saga_core::decide::{RunSummary, State};
use saga_core::definition::Fingerprint;
use saga_core::store::{
    Append, Claim, DefinitionRow, Due, LeaseAction, ManualClock, MemoryStore, NewEntry, NewRun, Refused, Store,
    StoreFuture, WorkerId, Write, Written,
};
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

pub(crate) const TICK: Duration = Duration::from_secs(1);
/// The lease duration in ticks. With two ticks, a worker's leases can expire at different times.
pub(crate) const LEASE: u32 = 2;
pub(crate) const RUNS: [RunId; 2] = [RunId(uuid::Uuid::from_u128(1)), RunId(uuid::Uuid::from_u128(2))];

/// A transition of the model.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Action {
    /// A worker starts a run with a key, and claims it.
    Create { worker: usize, run: usize },
    /// A worker claims at most one due run.
    Claim { worker: usize },
    /// A worker renews its leases.
    Renew { worker: usize },
    /// A worker appends an entry with the last fence that it was given.
    Append { worker: usize, run: usize },
    /// A worker releases a run.
    Release { worker: usize, run: usize },
    /// A worker crashes and restarts with a new ID. Its requests in flight may still arrive.
    Crash { worker: usize },
    /// A worker shuts down cleanly and restarts with a new ID. Its requests in flight may still arrive.
    Leave { worker: usize },
    /// An append from a dead worker arrives, possibly as a duplicate.
    LateAppend { run: usize },
    /// A renewal from a dead worker arrives.
    LateRenew,
    /// The clock advances by one tick.
    Tick,
}

/// A situation that the search must reach at least once. These are tracked globally, because storing them in the state
/// would multiply the state space.
#[derive(Debug, Clone, Copy)]
pub(crate) enum RareEvent {
    TakenOver,
    LateAccepted,
    LateRefused,
    StaleRenewal,
    AllGrantedAndWritten,
}

static REACHED: [AtomicBool; 5] = [const { AtomicBool::new(false) }; 5];

impl RareEvent {
    pub(crate) fn record(self) {
        REACHED[self as usize].store(true, Ordering::Relaxed);
    }

    pub(crate) fn missed() -> Vec<RareEvent> {
        let all = [RareEvent::TakenOver, RareEvent::LateAccepted, RareEvent::LateRefused, RareEvent::StaleRenewal];
        let all = all.into_iter().chain([RareEvent::AllGrantedAndWritten]);
        all.filter(|event| !REACHED[*event as usize].load(Ordering::Relaxed)).collect()
    }
}

/// One incarnation of a worker, with the fence and journal length that it last saw for each run.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Worker {
    pub(crate) incarnation: u8,
    pub(crate) beliefs: [Option<(u64, u64)>; 2],
}

/// The reference model of one run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct ExpectedRun {
    /// The number of times that the run has been granted.
    pub(crate) epoch: u64,
    /// The holder's index and incarnation, and the tick at which its lease expires. `None` after a release.
    pub(crate) held: Option<(usize, u8, u32)>,
    /// The tick at which the run was released, while no worker holds it.
    pub(crate) due_since: Option<u32>,
    /// The epoch, worker index and incarnation of each accepted entry.
    pub(crate) accepted: Vec<(u64, usize, u8)>,
}

#[derive(Debug, Clone)]
pub(crate) struct ModelState {
    pub(crate) store: MemoryStore,
    pub(crate) ticks: u32,
    pub(crate) workers: [Worker; 2],
    /// The incarnation that has died, if any. Its requests may still be in flight.
    pub(crate) dead: Option<(usize, Worker)>,
    pub(crate) expected: [ExpectedRun; 2],
    pub(crate) violation: Option<String>,
}

pub(crate) fn clock(ticks: u32) -> ManualClock {
    ManualClock::at(Timestamp(0).plus(TICK * ticks))
}

/// Returns the result of a memory store request, which is always ready at the first poll.
pub(crate) fn ready<T>(mut future: StoreFuture<'_, T>) -> T {
    match future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result.unwrap(),
        Poll::Pending => panic!("the memory store does not wait"),
    }
}

pub(crate) fn worker_id(worker: usize, incarnation: u8) -> WorkerId {
    WorkerId(format!("w{worker}/{incarnation}"))
}

fn definition() -> DefinitionRow {
    DefinitionRow { saga: "saga".to_owned(), version: 1, fingerprint: Fingerprint(1) }
}

fn summary() -> RunSummary {
    RunSummary { state: State::Running, step: None, why: None, error: None, past_pivot: false, until: None }
}

pub(crate) fn body(epoch: u64, worker: usize, incarnation: u8) -> Vec<u8> {
    format!("{epoch} {worker} {incarnation}").into_bytes()
}

pub(crate) fn claim(store: &MemoryStore, worker: WorkerId, limit: u32) -> Vec<(usize, u64, u64)> {
    let claim = Claim::new(worker, TICK * LEASE, limit, vec![definition()]);
    let claimed = ready(store.claim(claim)).into_iter();
    claimed.map(|claimed| (index(claimed.row.run), claimed.row.fence, claimed.row.length)).collect()
}

pub(crate) fn append(
    store: &MemoryStore,
    run: usize,
    fence: u64,
    length: u64,
    entry: Option<Vec<u8>>,
) -> Result<(), Refused> {
    let then = if entry.is_some() { LeaseAction::Keep } else { LeaseAction::Release(Due::Now) };
    let entries =
        entry.into_iter().map(|body| NewEntry { kind: "value_drawn", call: None, step: None, body }).collect();
    let append = Append {
        run: RUNS[run],
        fence,
        length,
        entries,
        head: summary(),
        inbox_seen: None,
        inbox_taken: Vec::new(),
        reviews: Vec::new(),
        relatives: Vec::new(),
        then,
    };
    ready(store.commit(vec![Write::Append(append)])).remove(0).map(drop)
}

fn index(run: RunId) -> usize {
    usize::from(run == RUNS[1])
}

impl ModelState {
    pub(crate) fn new() -> ModelState {
        ModelState {
            store: MemoryStore::with_clock(clock(0)),
            ticks: 0,
            workers: Default::default(),
            dead: None,
            expected: Default::default(),
            violation: None,
        }
    }

    /// Returns the state after `action`, with its own fork of the store.
    pub(crate) fn after(&self, action: Action) -> ModelState {
        let ticks = self.ticks + u32::from(action == Action::Tick);
        let mut world = ModelState { store: self.store.fork(clock(ticks)), ticks, ..self.clone() };
        match action {
            Action::Create { worker, run } => world.create(worker, run),
            Action::Claim { worker } => world.claim(worker),
            Action::Renew { worker } => {
                let kept = world.renew(worker, self.workers[worker].incarnation);
                let lost = |run: &usize| !kept.contains(run);
                (0..2).filter(lost).for_each(|run| world.workers[worker].beliefs[run] = None);
            }
            Action::Append { worker, run } => {
                let beliefs = &mut world.workers[worker].beliefs[run];
                let Some((fence, length)) = *beliefs else { return world };
                *beliefs = Some((fence, length + 1));
                world.append(worker, self.workers[worker].incarnation, run, (fence, length));
            }
            Action::Release { worker, run } => world.release(worker, run),
            Action::Crash { worker } => world.restart(worker),
            Action::Leave { worker } => {
                let incarnation = world.workers[worker].incarnation;
                ready(world.store.leave(&worker_id(worker, incarnation)));
                for expected in &mut world.expected {
                    if expected.held.is_some_and(|(holder, holder_incarnation, _)| {
                        (holder, holder_incarnation) == (worker, incarnation)
                    }) {
                        (expected.held, expected.due_since) = (None, Some(ticks));
                    }
                }
                world.restart(worker);
            }
            Action::LateAppend { run } => {
                let Some((worker, dead)) = &self.dead else { return world };
                let Some(believed) = dead.beliefs[run] else { return world };
                let accepted = world.append(*worker, dead.incarnation, run, believed);
                RareEvent::record(if accepted { RareEvent::LateAccepted } else { RareEvent::LateRefused });
            }
            Action::LateRenew => {
                let Some((worker, dead)) = &self.dead else { return world };
                world.renew(*worker, dead.incarnation);
            }
            Action::Tick => {}
        }
        world
    }

    /// Records the first violation.
    fn check(&mut self, holds: bool, describe: impl FnOnce() -> String) {
        if !holds && self.violation.is_none() {
            self.violation = Some(describe());
        }
    }

    fn grant(&mut self, worker: usize, run: usize) {
        let (incarnation, until) = (self.workers[worker].incarnation, self.ticks + LEASE);
        let expected = &mut self.expected[run];
        (expected.epoch, expected.held, expected.due_since) =
            (expected.epoch + 1, Some((worker, incarnation, until)), None);
        self.workers[worker].beliefs[run] = Some((expected.epoch, expected.accepted.len() as u64));
    }

    fn create(&mut self, worker: usize, run: usize) {
        let incarnation = self.workers[worker].incarnation;
        let new = NewRun {
            tenant: String::new(),
            run: RUNS[run],
            key: format!("key {run}"),
            owner: "support".to_owned(),
            definition: definition(),
            input_digest: "digest".to_owned(),
            input_size: 2,
            entries: vec![NewEntry { kind: "started", call: None, step: None, body: body(1, worker, incarnation) }],
            head: summary(),
            claim: Some((worker_id(worker, incarnation), TICK * LEASE)),
            then: LeaseAction::Keep,
        };
        let written = ready(self.store.commit(vec![Write::Create(new)])).remove(0);
        let first = self.expected[run].epoch == 0;
        let is_correct = if first {
            matches!(written, Ok(Written::Created { .. }))
        } else {
            matches!(written, Ok(Written::Existing(_)))
        };
        self.check(is_correct, || format!("creating a run returned {written:?}"));
        if first {
            self.expected[run].accepted.push((1, worker, incarnation));
            self.grant(worker, run);
        }
    }

    fn claim(&mut self, worker: usize) {
        let incarnation = self.workers[worker].incarnation;
        let claimed = claim(&self.store, worker_id(worker, incarnation), 1);
        let ticks = self.ticks;
        // A worker never gets a run that it already holds, because it may still be working on it.
        let due = move |expected: &ExpectedRun| match (expected.held, expected.due_since) {
            (Some((holder, holder_incarnation, until)), _) => {
                (holder, holder_incarnation) != (worker, incarnation) && until <= ticks
            }
            (None, due_since) => due_since.is_some_and(|since| since <= ticks),
        };
        let any = self.expected.iter().any(due);
        self.check(claimed.len() == usize::from(any), || format!("claimed {claimed:?}; a run was due: {any}"));
        for (run, fence, length) in claimed {
            let expected = &self.expected[run];
            let is_correct = due(expected) && fence == expected.epoch + 1 && length == expected.accepted.len() as u64;
            let taken = expected.held.is_some();
            self.check(is_correct, || format!("run {run} was granted with fence {fence} and length {length}"));
            self.grant(worker, run);
            if taken {
                RareEvent::record(RareEvent::TakenOver);
            }
        }
    }

    /// Renews a worker's leases, and returns the runs that it still holds.
    fn renew(&mut self, worker: usize, incarnation: u8) -> Vec<usize> {
        let leases = ready(self.store.renew(&worker_id(worker, incarnation), TICK * LEASE));
        let kept: Vec<(usize, u64)> = leases.iter().map(|lease| (index(lease.run), lease.fence)).collect();
        let mine = |expected: &ExpectedRun| {
            expected
                .held
                .is_some_and(|(holder, holder_incarnation, _)| (holder, holder_incarnation) == (worker, incarnation))
        };
        let owned: Vec<(usize, u64)> =
            (0..2).filter(|run| mine(&self.expected[*run])).map(|run| (run, self.expected[run].epoch)).collect();
        self.check(kept == owned, || format!("w{worker}/{incarnation} has {owned:?}, and renewed {kept:?}"));
        let believed = &self.workers[worker];
        if believed.incarnation == incarnation
            && (0..2).any(|run| believed.beliefs[run].is_some() && !mine(&self.expected[run]))
        {
            RareEvent::record(RareEvent::StaleRenewal);
        }
        for (run, _) in owned {
            self.expected[run].held = Some((worker, incarnation, self.ticks + LEASE));
        }
        kept.into_iter().map(|(run, _)| run).collect()
    }

    /// Appends an entry, and returns whether the store accepted it.
    fn append(&mut self, worker: usize, incarnation: u8, run: usize, (fence, length): (u64, u64)) -> bool {
        let written = append(&self.store, run, fence, length, Some(body(fence, worker, incarnation)));
        let expected = &self.expected[run];
        let owns = expected.held.is_some() && expected.epoch == fence;
        let is_correct = owns && expected.accepted.len() as u64 == length;
        let matches_model = match (owns, &written) {
            (true, Err(Refused::WrongLength { .. })) => !is_correct,
            (false, Err(Refused::StaleFence { .. })) => true,
            (_, written) => is_correct && written.is_ok(),
        };
        self.check(matches_model, || {
            format!("w{worker}/{incarnation} appended with fence {fence} at {length}: {written:?}")
        });
        if written.is_ok() {
            self.expected[run].accepted.push((fence, worker, incarnation));
        } else if self.workers[worker].incarnation == incarnation {
            self.workers[worker].beliefs[run] = None;
        }
        written.is_ok()
    }

    fn release(&mut self, worker: usize, run: usize) {
        let Some((fence, length)) = self.workers[worker].beliefs[run].take() else { return };
        let written = append(&self.store, run, fence, length, None);
        let owns = self.expected[run].held.is_some() && self.expected[run].epoch == fence;
        self.check(written.is_ok() == owns, || format!("w{worker} released with fence {fence}: {written:?}"));
        if written.is_ok() {
            (self.expected[run].held, self.expected[run].due_since) = (None, Some(self.ticks));
        }
    }

    fn restart(&mut self, worker: usize) {
        let incarnation = self.workers[worker].incarnation + 1;
        let dead = std::mem::replace(&mut self.workers[worker], Worker { incarnation, ..Worker::default() });
        self.dead = Some((worker, dead));
    }
}
