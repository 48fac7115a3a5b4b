//! The other runs of a walk: children that report, and a parent that recalls or releases.
//!
//! Decides what they say, by the walk's choices; keeps what they were told, and holds it against what must have been said.

use super::super::{ChildEffect, Command, Item, child_effects};
use super::Walk;
use crate::journal::{ChildReport, End, Entry, StepState, StepStatus};
use crate::payload::Payload;
use crate::run::CallNumber;
use std::collections::BTreeMap;

/// What was said between the runs.
#[derive(Default)]
pub(super) struct Said {
    to_parent: Vec<ChildReport>,
    /// How often each child was released, and recalled.
    released: BTreeMap<CallNumber, u32>,
    recalled: BTreeMap<CallNumber, u32>,
    /// How many words the run was told.
    words: u64,
}

impl Walk {
    /// Hears what belongs to an entry that was just written.
    pub(super) fn listen(&mut self, entry: &Entry) {
        for effect in child_effects(&self.run, entry) {
            match effect {
                ChildEffect::Begin { .. } => {}
                ChildEffect::SendToParent(_, Command::ChildReported { report, .. }) => self.said.to_parent.push(report),
                ChildEffect::SendToChild(child, Command::Cancel { .. }) => {
                    *self.said.recalled.entry(call_of(child)).or_default() += 1
                }
                ChildEffect::SendToChild(child, Command::Release) => {
                    *self.said.released.entry(call_of(child)).or_default() += 1
                }
                other => panic!("nobody says that: {other:?}"),
            }
        }
    }

    /// Lets a child, or the parent, say something, if one of them has to.
    pub(super) fn relative_speaks(&mut self) -> bool {
        if self.run.open_review().is_some() || self.choose(6) == 5 {
            return false;
        }
        if self.run.waits_for_parent().is_some() && self.inbox.is_empty() {
            let recall = Command::Cancel { by: "its parent".to_owned(), reason: "undone".to_owned() };
            let command = if self.choose(2) == 0 { Command::Release } else { recall };
            self.says(command);
            return true;
        }
        let Some((call, step)) = self.silent_child() else { return false };
        let recalled = step.child.is_some_and(|child| child.recalled);
        let was_there = step.output().is_some();
        let report = match self.choose(6) {
            1 if !recalled => ChildReport::Refused { error: Payload::from_bytes(*b"1") },
            0 | 4 | 5 if !recalled => {
                self.effects.insert(call, 1);
                ChildReport::Completed { output: Payload::from_bytes(*b"1") }
            }
            3 => {
                if !was_there {
                    self.effects.insert(call, 1);
                }
                ChildReport::Abandoned { by: "somebody".to_owned() }
            }
            _ => {
                if self.effects.remove(&call).is_some() {
                    self.undone.push(call);
                }
                ChildReport::Cancelled { why: "undone".to_owned() }
            }
        };
        self.says(Command::ChildReported { call, report });
        true
    }

    /// Whether a child or the parent has still to say something.
    pub(super) fn waits_for_relatives(&self) -> bool {
        self.run.waits_for_parent().is_some() || self.silent_child().is_some()
    }

    fn silent_child(&self) -> Option<(CallNumber, &StepState)> {
        let silent = |step: &StepState| {
            step.child.is_some_and(|child| !child.gone && (child.recalled || step.status == StepStatus::Open))
        };
        let speaks = |call| {
            let said = |item: &Item| matches!(item.command, Command::ChildReported { call: of, .. } if of == call);
            self.inbox.iter().any(said)
        };
        self.run.unsettled_steps().find(|(call, step)| silent(step) && !speaks(*call))
    }

    fn says(&mut self, command: Command) {
        self.said.words += 1;
        self.inbox.push(Item { number: 1_000_000 + self.said.words, command });
    }

    /// A parent knows how its child ended, and a child that completed is told when nobody will want it undone any more.
    pub(super) fn check_said(&self) {
        let Some(end) = self.run.ended() else { return };
        let completes = |report: &ChildReport| matches!(report, ChildReport::Completed { .. });
        if self.run.parent.is_some() {
            let last =
                self.said.to_parent.last().unwrap_or_else(|| panic!("the parent heard nothing: {:?}", self.journal));
            let fits = match end {
                End::Completed { .. } => completes(last),
                End::Refused { .. } => matches!(last, ChildReport::Refused { .. }),
                End::Cancelled => matches!(last, ChildReport::Cancelled { .. }),
                End::Abandoned { .. } => matches!(last, ChildReport::Abandoned { .. }),
            };
            assert!(fits, "the parent heard {last:?} of {end:?}");
            assert!(self.said.to_parent.iter().filter(|report| completes(report)).count() <= 1, "completed twice");
        } else {
            assert!(self.said.to_parent.is_empty(), "there is no parent to hear {:?}", self.said.to_parent);
        }
        for (call, step) in self.run.steps().filter(|(_, step)| step.child.is_some()) {
            let times = |told: &BTreeMap<CallNumber, u32>| told.get(&call).copied().unwrap_or(0);
            assert!(times(&self.said.recalled) <= 1, "child {call} was recalled twice");
            let waits = step.output().is_some() && step.undone.is_none() && !step.pivot;
            let waits = waits && step.child.is_some_and(|child| !child.gone);
            assert!(!waits || times(&self.said.released) == 1, "child {call} waits for ever: {:?}", self.journal);
        }
    }
}

/// The run of a child, by its call.
pub(super) fn run_of(call: CallNumber) -> uuid::Uuid {
    uuid::Uuid::from_u128(1 + u128::from(call.0))
}

fn call_of(run: crate::run::RunId) -> CallNumber {
    CallNumber(u32::try_from(run.0.as_u128().saturating_sub(1)).unwrap_or(u32::MAX))
}
