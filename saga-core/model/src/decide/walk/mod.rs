//! Random walks: a scripted saga runs against simulated services, with no store, clock or real body.
//!
//! A walk keeps a ledger of effects. It asserts that no non-idempotent effect is duplicated, that an ended run accounts
//! for every effect, that undos run in reverse order, and that no forward work happens during an unwind. Property tests
//! and the fuzzer both supply scripts.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a walk is a test and reports a violation by panicking")]
#![doc(hidden)]
#![cfg_attr(not(feature = "fuzzing"), allow(unreachable_pub, reason = "only the module `fuzzing` exports the walk"))]

mod body;
mod children;
mod invariants;
mod world;

pub use invariants::{ask, consistent};
pub use world::{AFTER_PIVOT, BEFORE_PIVOT, PIVOTS, Script, world};

use super::*;
use crate::contract::{Class, Idempotency, StepContract};
use crate::exchange::{CheckResult, FailureReport};
use crate::journal::Phase;
use crate::journal::{Action, Decision, End, Parent, StepStatus};
use crate::run::RunId;
use body::Body;
use std::collections::BTreeMap;
use std::time::Duration;

/// The state of one walk.
pub struct Walk {
    script: Script,
    definition: &'static Definition,
    contracts: &'static [StepContract],
    pub run: Run,
    pub journal: Vec<(Entry, Timestamp)>,
    body: Option<Body>,
    body_state: BodyState,
    in_flight: Vec<AttemptStart>,
    /// The highest number of concurrent attempts so far.
    pub(crate) max_in_flight: usize,
    pub now: Timestamp,
    inbox: Vec<Item>,
    chosen: usize,
    /// The effects that currently exist. `made` counts how often each was applied.
    effects: BTreeMap<CallNumber, u32>,
    made: BTreeMap<CallNumber, u32>,
    undone: Vec<CallNumber>,
    messages: children::Messages,
    pub faults: bool,
}

impl Walk {
    pub fn new(script: Script, contracts: &'static [StepContract], definition: &'static Definition) -> Walk {
        let first = Entry::Started {
            saga: "walk".to_owned(),
            version: 1,
            fingerprint: definition.fingerprint(),
            tenant: String::new(),
            inputs: Payload::from_bytes(*b"{}"),
            deadline: Some(Duration::from_secs(3_600)),
            parent: script.child.map(|holds| Parent { run: RunId(Uuid::nil()), call: CallNumber(0), holds }),
        };
        let run = Run::begin(RunId(Uuid::nil()), &first, Timestamp(0)).unwrap();
        let definition = if script.branches > 1 { world::with_fork() } else { definition };
        Walk {
            script,
            definition,
            contracts,
            run,
            journal: vec![(first, Timestamp(0))],
            body: None,
            body_state: BodyState::Unknown,
            in_flight: Vec::new(),
            max_in_flight: 0,
            now: Timestamp(0),
            inbox: Vec::new(),
            chosen: 0,
            effects: BTreeMap::new(),
            made: BTreeMap::new(),
            undone: Vec::new(),
            messages: children::Messages::default(),
            faults: true,
        }
    }

    fn choose(&mut self, options: u8) -> u8 {
        let choice = self.script.choices.get(self.chosen).copied().unwrap_or(0);
        self.chosen += 1;
        if self.faults { choice % options } else { 0 }
    }

    fn write(&mut self, entry: Entry) {
        if matches!(entry, Entry::StepIntended { .. } | Entry::AttemptStarted { phase: Phase::Forward, .. }) {
            assert_eq!(self.run.phase, RunPhase::Forward, "forward work during an unwind");
        }
        self.run.apply(&entry, self.now).unwrap_or_else(|broken| panic!("{broken}: {:?}", self.journal));
        self.inbox.retain(|item| !self.run.inbox_taken.contains(&item.number));
        self.record_messages(&entry);
        self.journal.push((entry, self.now));
        consistent(&self.run);
    }

    /// Discards everything except the journal.
    pub fn crash(&mut self) {
        self.run = refold(&self.journal);
        self.body = None;
        self.body_state = BodyState::Unknown;
        self.in_flight.clear();
    }

    fn perform(&mut self, perform: AttemptStart) {
        let AttemptStart { call, phase, .. } = perform;
        let step = self.run.step(call).unwrap();
        let contract = self.definition.step(&step.step).unwrap();
        let had_output = step.output().is_some();
        let started = self.now;
        let fail = |class| Outcome::Failed(FailureReport::internal(class, "walk", "walk"), None);
        let choice = self.choose(8);
        let result = match phase {
            Phase::Forward => {
                // A transactional effect exists only if it commits together with its outcome.
                let applies = choice == 0 || !contract.is_transactional() && matches!(choice, 4 | 6);
                if applies {
                    *self.made.entry(call).or_default() += u32::from(
                        self.effects.insert(call, 1).is_none()
                            || contract.idempotency == Idempotency::NotIdempotent
                            || contract.is_transactional(),
                    );
                }
                match choice {
                    0 | 7 if applies => Outcome::Done(Payload::from_bytes(*b"1")),
                    1 => fail(Class::Transient),
                    2 => fail(Class::Refused),
                    3 | 4 => fail(Class::Unknown),
                    5 | 6 => return self.crash(),
                    _ => Outcome::Interrupted,
                }
            }
            Phase::Check => match choice {
                0..=3 if self.effects.contains_key(&call) => {
                    Outcome::Found(CheckResult::Applied(Payload::from_bytes(*b"1")))
                }
                0..=3 => Outcome::Found(CheckResult::NotApplied),
                4 => Outcome::Found(CheckResult::Pending),
                5 => Outcome::Found(CheckResult::CannotTell),
                6 => return self.crash(),
                _ => fail(Class::Transient),
            },
            Phase::Undo => {
                let without = contract.undo_is_safe_when_absent() && !contract.is_transactional();
                assert!(had_output || without, "the undo lacks the output that it needs");
                if choice == 0 || !contract.is_transactional() && matches!(choice, 4 | 6) {
                    self.effects.remove(&call);
                    self.undone.push(call);
                }
                match choice {
                    0 => Outcome::Undone,
                    2 => fail(Class::Refused),
                    5 | 6 => return self.crash(),
                    7 => Outcome::Interrupted,
                    _ => fail(Class::Unknown),
                }
            }
        };
        self.now = self.now.plus(Duration::from_millis(10));
        for entry in outcome(&self.run, contract, call, phase, result, started, 0.5) {
            self.write(entry);
        }
    }

    fn poll(&mut self) {
        let body = self.body.get_or_insert_with(|| Body::of(&self.script, self.contracts));
        self.body_state = body.poll();
    }

    /// Makes one decision and carries it out. Returns `true` when the run has ended.
    pub(crate) fn step_once(&mut self) -> bool {
        let mut calls: Vec<CallNumber> = self.in_flight.iter().map(|attempt| attempt.call).collect();
        calls.sort_unstable();
        let situation = Situation {
            types: Default::default(),
            keeps: &[],
            run: &self.run,
            definition: self.definition,
            body: &self.body_state,
            inbox: &self.inbox,
            arrived: &[],
            reports: &ChildReports::among(&self.inbox),
            now: self.now,
            under_way: &calls,
            previous_lease_end: None,
            store_id: None,
            recovery: None,
            fresh: children::run_of(CallNumber(self.run.calls.len() as u32)),
            worker: "w",
            permits: Permits::default(),
            retries: &RetryDefaults::BUILT_IN,
        };
        match ask(&situation) {
            Next::Ended => return true,
            Next::Write(entries) => {
                let due = entries.iter().find_map(to_perform);
                entries.into_iter().for_each(|entry| self.write(entry));
                self.in_flight.extend(due);
                self.max_in_flight = self.max_in_flight.max(self.in_flight.len());
            }
            Next::Poll => self.poll(),
            Next::Answer(call, answer) => {
                if let Some(body) = &mut self.body {
                    body.answer(call, &answer);
                }
                self.poll();
            }
            Next::Suspend { until } if !self.in_flight.is_empty() => {
                // Either one attempt ends, or the timer fires first.
                let options = self.in_flight.len();
                let which =
                    if options > 1 || until.is_some() { usize::from(self.choose(options as u8 + 1)) } else { 0 };
                match until {
                    Some(until) if which == options => self.now = until.max(self.now),
                    _ => {
                        let ends = self.in_flight.remove(which % options);
                        self.perform(ends);
                    }
                }
            }
            Next::Suspend { .. } if self.deliver_family_message() => {}
            Next::Suspend { until: Some(until) } => self.now = until.max(self.now),
            Next::Suspend { until: None } if self.run.open_review().is_some() => self.answer_review(),
            Next::Suspend { until: None } => assert!(self.waits_for_family(), "suspended forever: {:?}", self.journal),
            Next::Blocked { on, .. } => panic!("is blocked on {on:?}, although it needs no permit"),
            Next::Unreadable(unreadable) => panic!("{unreadable:?}: {:?}", self.journal),
            Next::Diverged(reason) => panic!("{reason}: {:?}", self.journal),
        }
        false
    }

    /// Drives the run to its end. A simulated operator settles each review truthfully, with an offered action.
    pub fn drive(&mut self) {
        for _ in 0..2_000 {
            if self.choose(40) == 39 && !self.run.past_pivot() && self.run.phase == RunPhase::Forward {
                let number = self.run.inbox_taken.len() as u64 + self.inbox.len() as u64 + 1;
                let command = Command::Cancel { by: "walk".to_owned(), reason: String::new() };
                self.inbox.push(Item { number: number + 1_000, command });
            }
            if self.step_once() {
                return;
            }
        }
        panic!("the walk does not end, with {:?} in its inbox: {:#?}", self.inbox, self.journal);
    }

    fn answer_review(&mut self) {
        let Some(review) = self.run.open_review().cloned() else { return };
        assert!(review.actions.contains(&Action::Abandon) && review.actions.contains(&Action::Escalate));
        let is_applied = review.call.is_some_and(|call| self.effects.contains_key(&call));
        let pick = usize::from(self.choose(6));
        let wanted: Vec<Action> = review
            .actions
            .iter()
            .copied()
            .filter(|action| match action {
                Action::Escalate => false,
                Action::MarkApplied => is_applied,
                Action::MarkNotApplied | Action::MarkUndone => !is_applied,
                _ => true,
            })
            .collect();
        let decision = match wanted[pick % wanted.len()] {
            Action::Retry => Decision::Retry,
            Action::Verify => Decision::Verify,
            Action::Compensate => Decision::Compensate,
            Action::MarkApplied => Decision::MarkApplied { output: Payload::from_bytes(*b"1") },
            Action::MarkNotApplied => Decision::MarkNotApplied,
            Action::MarkUndone => Decision::MarkUndone,
            Action::Escalate | Action::Abandon => Decision::Abandon,
        };
        let number = self.journal.len() as u64;
        let command =
            Command::Decide { review: review.number, decision, by: "walk".to_owned(), note: "seen".to_owned() };
        self.inbox.push(Item { number, command });
    }

    pub fn check(&self) {
        self.check_messages();
        for (call, times) in &self.made {
            let step = self.run.step(*call).unwrap();
            let contract = self.definition.step(&step.step).unwrap();
            let counts = contract.idempotency == Idempotency::NotIdempotent || contract.is_transactional();
            let once = counts && !contract.is_read_only();
            if once && !self.undone.contains(call) {
                assert!(*times <= 1, "`{}` was done {times} times: {:#?}", step.step, self.journal);
            }
        }
        let left: Vec<CallNumber> = self.effects.keys().copied().collect();
        match self.run.ended().unwrap() {
            End::Completed { .. } => {
                for (call, step) in self.run.steps() {
                    assert!(matches!(step.status, StepStatus::Done { .. }), "completed with {step:?}");
                    assert!(left.contains(&call), "completed without the effect of `{}`", step.step);
                }
            }
            End::Refused { .. } | End::Cancelled => {
                for call in left {
                    let step = self.run.step(call).unwrap();
                    let read_only = step.step.ends_with("look");
                    assert!(step.kept || read_only, "ended undone, but `{}` is left: {:#?}", step.step, self.journal);
                }
            }
            End::Abandoned { left: named, .. } => {
                for call in left {
                    assert!(
                        named.contains(&call) || self.run.step(call).unwrap().step.ends_with("look"),
                        "`left` omits call {call}"
                    );
                }
            }
        }
        let completed =
            |call: CallNumber| self.run.step(call).filter(|step| step.output().is_some()).and_then(|step| step.settled);
        let undo_order: Vec<u64> = self
            .journal
            .iter()
            .skip_while(|(entry, _)| !matches!(entry, Entry::UnwindStarted { .. }))
            .filter_map(|(entry, _)| match entry {
                Entry::Undone { call, .. } => completed(*call),
                _ => None,
            })
            .collect();
        assert!(undo_order.is_sorted_by(|earlier, later| earlier > later), "undone out of order: {undo_order:?}");
    }
}

pub(crate) fn refold(journal: &[(Entry, Timestamp)]) -> Run {
    let mut run = Run::begin(RunId(Uuid::nil()), &journal[0].0, journal[0].1).unwrap();
    for (entry, at) in &journal[1..] {
        run.apply(entry, *at).unwrap_or_else(|broken| panic!("{broken}: {journal:?}"));
    }
    run
}
