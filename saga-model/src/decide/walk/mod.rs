//! Walks random sagas through random worlds with nothing but the core: no store, no clock, no body.
//!
//! A world has a ledger of effects. After every walk: nothing was done twice that may not be, an ended run accounts for every
//! effect, undo ran in reverse order, and nothing went forward during an unwind. Property tests and the fuzzer both drive it;
//! where the script comes from it must not know.
#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a walk is a proof: it ends with a panic where the core is wrong"
)]
#![doc(hidden)]
#![cfg_attr(not(feature = "fuzzing"), allow(unreachable_pub, reason = "only the module `fuzzing` exports the walk"))]

mod body;
mod children;
mod invariants;
mod world;

pub use invariants::{ask, consistent};
pub use world::{AFTER_PIVOT, BEFORE_PIVOT, PIVOTS, Script, world};

use super::*;
use crate::contract::{Class, Idempotency};
use crate::exchange::Found;
use crate::journal::{Action, Decision, Parent, StepStatus};
use crate::run::RunId;
use body::Body;
use std::collections::BTreeMap;
use std::time::Duration;

/// One walk.
pub struct Walk {
    script: Script,
    definition: &'static Definition,
    contracts: &'static [StepContract],
    pub run: Run,
    pub journal: Vec<(Entry, Timestamp)>,
    body: Option<Body>,
    at: BodyState,
    /// Attempts whose end has not come.
    under_way: Vec<AttemptStart>,
    /// The most that were under way at a time.
    pub(crate) beside: usize,
    pub now: Timestamp,
    inbox: Vec<Item>,
    chosen: usize,
    /// Effects that are there, and how often each was really made.
    effects: BTreeMap<CallNumber, u32>,
    made: BTreeMap<CallNumber, u32>,
    undone: Vec<CallNumber>,
    said: children::Said,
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
        let definition = if script.branches > 1 { world::beside() } else { definition };
        Walk {
            script,
            definition,
            contracts,
            run,
            journal: vec![(first, Timestamp(0))],
            body: None,
            at: BodyState::Unknown,
            under_way: Vec::new(),
            beside: 0,
            now: Timestamp(0),
            inbox: Vec::new(),
            chosen: 0,
            effects: BTreeMap::new(),
            made: BTreeMap::new(),
            undone: Vec::new(),
            said: children::Said::default(),
            faults: true,
        }
    }

    fn choose(&mut self, among: u8) -> u8 {
        let choice = self.script.choices.get(self.chosen).copied().unwrap_or(0);
        self.chosen += 1;
        if self.faults { choice % among } else { 0 }
    }

    fn write(&mut self, entry: Entry) {
        if matches!(entry, Entry::StepIntended { .. } | Entry::AttemptStarted { phase: Phase::Forward, .. }) {
            assert_eq!(self.run.phase, RunPhase::Forward, "forward work during an unwind");
        }
        self.run.apply(&entry, self.now).unwrap_or_else(|broken| panic!("{broken}: {:?}", self.journal));
        self.inbox.retain(|item| !self.run.inbox_taken.contains(&item.number));
        self.listen(&entry);
        self.journal.push((entry, self.now));
        consistent(&self.run);
    }

    /// Everything in memory is gone; the journal stays.
    pub fn crash(&mut self) {
        self.run = refold(&self.journal);
        self.body = None;
        self.at = BodyState::Unknown;
        self.under_way.clear();
    }

    fn perform(&mut self, perform: AttemptStart) {
        let AttemptStart { call, phase, .. } = perform;
        let step = self.run.step(call).unwrap();
        let contract = self.definition.step(&step.step).unwrap();
        let had_output = step.output().is_some();
        let asked = self.now;
        let fail = |class| Outcome::Failed(FailureReport::internal(class, "walk", "walk"), None);
        let choice = self.choose(8);
        let brought = match phase {
            Phase::Forward => {
                // What does not commit with its outcome does not happen.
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
                0..=3 if self.effects.contains_key(&call) => Outcome::Found(Found::Applied(Payload::from_bytes(*b"1"))),
                0..=3 => Outcome::Found(Found::NotApplied),
                4 => Outcome::Found(Found::Pending),
                5 => Outcome::Found(Found::CannotTell),
                6 => return self.crash(),
                _ => fail(Class::Transient),
            },
            Phase::Undo => {
                let without = contract.undo_is_safe_when_absent() && !contract.is_transactional();
                assert!(had_output || without, "an undo without what it needs");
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
        for entry in outcome(&self.run, contract, call, phase, brought, asked, 0.5) {
            self.write(entry);
        }
    }

    fn poll(&mut self) {
        let body = self.body.get_or_insert_with(|| Body::of(&self.script, self.contracts));
        self.at = body.poll();
    }

    /// One decision and what follows from it; `true` when the run is over.
    pub(crate) fn step_once(&mut self) -> bool {
        let mut under_way: Vec<CallNumber> = self.under_way.iter().map(|attempt| attempt.call).collect();
        under_way.sort_unstable();
        let situation = Situation {
            run: &self.run,
            definition: self.definition,
            body: &self.at,
            inbox: &self.inbox,
            arrived: &[],
            now: self.now,
            under_way: &under_way,
            fresh: children::run_of(CallNumber(self.run.calls.len() as u32)),
            worker: "w",
            permits: Permits::default(),
        };
        match ask(&situation) {
            Next::Ended => return true,
            Next::Write(entries) => {
                let due = entries.iter().find_map(to_perform);
                entries.into_iter().for_each(|entry| self.write(entry));
                self.under_way.extend(due);
                self.beside = self.beside.max(self.under_way.len());
            }
            Next::Poll => self.poll(),
            Next::Answer(call, answer) => {
                if let Some(body) = &mut self.body {
                    body.answer(call, &answer);
                }
                self.poll();
            }
            Next::Suspend { until } if !self.under_way.is_empty() => {
                // One of them ends, or time passes before that.
                let among = self.under_way.len();
                let which = if among > 1 || until.is_some() { usize::from(self.choose(among as u8 + 1)) } else { 0 };
                match until {
                    Some(until) if which == among => self.now = until.max(self.now),
                    _ => {
                        let ends = self.under_way.remove(which % among);
                        self.perform(ends);
                    }
                }
            }
            Next::Suspend { .. } if self.relative_speaks() => {}
            Next::Suspend { until: Some(until) } => self.now = until.max(self.now),
            Next::Suspend { until: None } if self.run.open_review().is_some() => self.answer_review(),
            Next::Suspend { until: None } => assert!(self.waits_for_relatives(), "rests for ever: {:?}", self.journal),
            Next::Blocked { on, .. } => panic!("is blocked on {on:?}, although it needs no permit"),
            Next::Diverged(why) => panic!("{why}: {:?}", self.journal),
        }
        false
    }

    /// Drives until the run is over; a person answers every review with an action that it offers, truthfully.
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
        let there = review.call.is_some_and(|call| self.effects.contains_key(&call));
        let pick = usize::from(self.choose(6));
        let wanted: Vec<Action> = review
            .actions
            .iter()
            .copied()
            .filter(|action| match action {
                Action::Escalate => false,
                Action::MarkApplied => there,
                Action::MarkNotApplied | Action::MarkUndone => !there,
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
        self.check_said();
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
                        "{call} was left unnamed"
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
