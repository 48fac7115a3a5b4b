//! Random walks: a scripted saga runs against simulated services, with no store, clock or real body.
//!
//! A walk keeps a ledger of effects. It asserts that no non-idempotent effect is duplicated, that an ended run accounts
//! for every effect, that undos run in reverse order, and that no forward work happens during an unwind. Property tests
//! and the fuzzer both supply scripts.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a walk is a test and reports a violation by panicking")]
#![doc(hidden)]
#![cfg_attr(not(feature = "fuzzing"), allow(unreachable_pub, reason = "only the module `fuzzing` exports the walk"))]

mod attempts;
mod body;
mod children;
mod invariants;
mod ledger;
mod world;

pub use invariants::{ask, consistent};
pub use world::{AFTER_PIVOT, BEFORE_PIVOT, PIVOTS, Script, world};

use super::*;
use crate::contract::StepContract;
use crate::definition::Definition;
use crate::journal::{Action, Decision, Entry, Parent, Phase, Run, RunPhase};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};
use body::Body;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use uuid::Uuid;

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
    /// The number of the script's choices that have been used.
    chosen: usize,
    /// The calls whose effects currently exist.
    effects: BTreeSet<CallNumber>,
    /// How often each call has taken effect.
    times_applied: BTreeMap<CallNumber, u32>,
    /// The calls whose undo has taken effect.
    undone: Vec<CallNumber>,
    messages: children::Messages,
    /// If `false`, every choice is the one without a fault.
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
            effects: BTreeSet::new(),
            times_applied: BTreeMap::new(),
            undone: Vec::new(),
            messages: children::Messages::default(),
            faults: true,
        }
    }

    /// Returns the script's next choice, which is below `options`. Choice 0 never injects a fault.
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
            bindings: &Default::default(),
            reports: &ChildReports::among(&self.inbox),
            now: self.now,
            under_way: &calls,
            previous_lease_end: None,
            store_id: None,
            recovery: None,
            server_change: None,
            fresh: children::run_of(CallNumber(self.run.calls.len() as u32)),
            worker: "w",
            permits: Permits::default(),
            retries: &RetryDefaults::BUILT_IN,
        };
        match ask(&situation) {
            Next::Ended => return true,
            Next::Write(entries) => {
                let due = entries.iter().find_map(to_perform);
                for entry in entries {
                    self.write(entry);
                }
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
            Next::Suspend { until } if !self.in_flight.is_empty() => self.end_attempt_or_fire_timer(until),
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

    /// Chooses what happens first: one of the attempts in flight ends, or the timer fires.
    fn end_attempt_or_fire_timer(&mut self, timer: Option<Timestamp>) {
        let attempts = self.in_flight.len();
        let has_alternatives = attempts > 1 || timer.is_some();
        let choice = if has_alternatives { usize::from(self.choose(attempts as u8 + 1)) } else { 0 };
        if let Some(timer) = timer
            && choice == attempts
        {
            self.now = timer.max(self.now);
        } else {
            let attempt = self.in_flight.remove(choice % attempts);
            self.perform(attempt);
        }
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
        let is_applied = review.call.is_some_and(|call| self.effects.contains(&call));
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
}

pub(crate) fn refold(journal: &[(Entry, Timestamp)]) -> Run {
    let mut run = Run::begin(RunId(Uuid::nil()), &journal[0].0, journal[0].1).unwrap();
    for (entry, at) in &journal[1..] {
        run.apply(entry, *at).unwrap_or_else(|broken| panic!("{broken}: {journal:?}"));
    }
    run
}
